package bundle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// B18: agents refuse such a Content, and would for ever.
func TestAnEmptiedOrDamagedContentIsRepaired(t *testing.T) {
	for name, data := range map[string][]byte{"emptied": nil, "damaged": []byte("nonsense")} {
		w := newWorld(t)
		w.addCluster("a", prod)
		w.bundles.Add(newBundle())
		w.mustLook()
		whole := w.contents.Live("", w.deployment("a").Labels[fleet.ContentNameLabel])
		broken := whole.DeepCopy()
		broken.Content, broken.Generation = data, whole.Generation+1
		w.contents.Add(broken)
		w.h.onContent(whole, broken)
		assert.True(t, w.woken(), name)
		w.mustLook()
		assert.Equal(t, whole.Content, w.contents.Live("", whole.Name).Content, name)
		w.takeCalls()
		w.mustLook()
		assert.Empty(t, w.takeCalls(), "%s: it is read once", name)
	}
}
