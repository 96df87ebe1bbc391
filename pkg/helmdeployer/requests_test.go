package helmdeployer

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRequestsPerObject(t *testing.T) {
	w := newWorld(t)
	d := w.deployer()
	deploy := func(value string) (verbs []string) {
		w.Reset()
		_, err := d.Deploy(t.Context(), raw("app", configMap("a", value)))
		require.NoError(t, err)
		for _, request := range w.Requests() {
			if strings.Contains(request.Path, "/configmaps") {
				verbs = append(verbs, request.Verb)
			}
		}
		return verbs
	}
	assert.Equal(t, []string{"get", "patch"}, deploy("one"), "install")
	assert.Equal(t, []string{"get", "patch"}, deploy("two"), "changed")
	assert.Equal(t, []string{"get"}, deploy("two"), "unchanged")
}
