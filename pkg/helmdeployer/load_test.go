package helmdeployer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// H01: however far an upgrade came, the next agent sees that there was one, and no longer once it has deployed.
func TestAnUpgradeThatNobodyReportedIsFound(t *testing.T) {
	for point, done := int64(0), false; !done; point++ {
		w := newWorld(t)
		job := raw("app", configMap("a", "one"))
		first, err := w.deployer().Deploy(t.Context(), job)
		require.NoError(t, err)
		died := w.dies(point)
		_, _ = w.deployer().Deploy(t.Context(), raw("app", configMap("a", "two")))
		done = !died()
		w.breaks(nil)

		next := w.deployer()
		overtaken, err := next.Overtaken(t.Context(), first.ID)
		require.NoError(t, err)
		require.Equal(t, len(w.states(appNamespace, "app")) > 1, overtaken, "died after %d writes", point)
		again, err := next.Deploy(t.Context(), job)
		require.NoError(t, err)
		overtaken, err = next.Overtaken(t.Context(), again.ID)
		require.NoError(t, err)
		require.False(t, overtaken, "died after %d writes", point)
	}
}
