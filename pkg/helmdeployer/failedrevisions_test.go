package helmdeployer

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// failAfterCreating deploys a version that creates a ConfigMap and then fails.
func (w *world) failAfterCreating(t *testing.T, name string) {
	t.Helper()
	w.refuses()
	defer w.acceptRequests()
	_, err := w.deployer().Deploy(t.Context(), raw("app", configMap(name, "x"), widget))
	require.ErrorContains(t, err, "a webhook says no")
	require.True(t, w.has("ConfigMap", appNamespace, name))
}

func (w *world) acceptRequests() {
	w.breaks(func(http.ResponseWriter, *http.Request) bool { return false })
}

func (w *world) deployValid(t *testing.T, value string) {
	t.Helper()
	_, err := w.deployer().Deploy(t.Context(), raw("app", configMap("valid", value)))
	require.NoError(t, err)
}

func TestObjectsOfSeveralFailedVersionsAreDeleted(t *testing.T) {
	for name, test := range map[string]struct {
		installed, uninstall bool
		revisions            int
	}{
		"by an upgrade":                       {installed: true, revisions: 2},
		"by an install":                       {revisions: 2},
		"by an uninstall":                     {installed: true, uninstall: true},
		"by an uninstall of a failed install": {uninstall: true},
	} {
		t.Run(name, func(t *testing.T) {
			w, created := newWorld(t), []string{"a", "b", "c", "d"}
			if test.installed {
				w.deployValid(t, "one")
			}
			for _, object := range created {
				w.failAfterCreating(t, object)
			}
			if test.uninstall {
				require.NoError(t, w.deployer().Uninstall(t.Context(), "app"))
			} else {
				w.deployValid(t, "two")
			}
			for _, object := range created {
				assert.False(t, w.has("ConfigMap", appNamespace, object), object)
			}
			assert.Len(t, w.states(appNamespace, "app"), test.revisions)
		})
	}
}

func TestObjectsOfAFailedVersionAreDeletedAfterAnInterruptedUpgrade(t *testing.T) {
	for writes := int64(0); ; writes++ {
		w := newWorld(t)
		w.deployValid(t, "one")
		w.failAfterCreating(t, "a")
		died := w.dies(writes)
		_, err := w.deployer().Deploy(t.Context(), raw("app", configMap("valid", "two")))
		if !died() {
			require.NoError(t, err)
			require.Positive(t, writes)
			return
		}
		w.acceptRequests()
		w.deployValid(t, "three")
		assert.False(t, w.has("ConfigMap", appNamespace, "a"), "interrupted after %d writes", writes)
	}
}

func TestFailedRevisionsAreLimited(t *testing.T) {
	w := newWorld(t)
	w.deployValid(t, "one")
	for range 3 {
		w.failAfterCreating(t, "same")
	}
	assert.Equal(t, []string{"1 deployed", "4 failed"}, w.states(appNamespace, "app"), "retries of one version")
	for i := range maxFailedRevisions + 2 {
		w.failAfterCreating(t, fmt.Sprint("generated-", i))
	}
	assert.Len(t, w.states(appNamespace, "app"), 1+maxFailedRevisions)
}
