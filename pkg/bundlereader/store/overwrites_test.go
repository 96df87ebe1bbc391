package store

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestObjectsThatMoveBetweenBundlesAreRecorded(t *testing.T) {
	bundle := func(name, namespace string, services ...string) *fleet.Bundle {
		b := &fleet.Bundle{}
		b.Name, b.Spec.DefaultNamespace = name, namespace
		for _, service := range services {
			b.Spec.Resources = append(b.Spec.Resources, fleet.BundleResource{
				Name: service + ".yaml", Content: "{apiVersion: v1, kind: Service, metadata: {name: " + service + "}}",
			})
		}
		return b
	}
	existing := map[string]*fleet.Bundle{"a": bundle("a", "shop", "stays", "moves"), "b": bundle("b", "shop"), "d": bundle("d", "shop", "moves")}
	a, b, elsewhere := bundle("a", "shop", "stays"), bundle("b", "shop", "stays", "moves", "added"), bundle("c", "other", "moves")
	unchanged := bundle("d", "shop", "moves")
	wanted := []*fleet.Bundle{a, b, elsewhere, unchanged}
	w := &writer{dropped: droppedObjects(existing, wanted)}
	for _, want := range wanted {
		w.setOverwrites(existing[want.Name], want)
	}
	assert.Empty(t, a.Spec.Overwrites)
	assert.Equal(t, []fleet.OverwrittenResource{{Kind: "Service", Name: "moves"}}, b.Spec.Overwrites)
	assert.Empty(t, elsewhere.Spec.Overwrites)
	assert.Empty(t, unchanged.Spec.Overwrites)
}

func TestAnUnreadableBundleDoesNotChangeOthers(t *testing.T) {
	web := []fleet.OverwrittenResource{{Kind: "Service", Name: "web"}}
	declared := &fleet.Bundle{}
	declared.Spec.Resources = []fleet.BundleResource{{Name: "web.yaml", Content: "{apiVersion: v1, kind: Service, metadata: {name: web}}"}}
	recorded := declared.DeepCopy()
	recorded.Spec.Overwrites = web
	for name, tc := range map[string]struct {
		have       *fleet.Bundle
		incomplete bool
		want       []fleet.OverwrittenResource
	}{
		"an equal name":       {have: declared, incomplete: true},
		"a renamed folder":    {incomplete: true, want: web},
		"a moved object":      {have: &fleet.Bundle{}, incomplete: true, want: web},
		"an earlier move":     {have: recorded, incomplete: true, want: web},
		"the other is pruned": {have: declared, want: web},
	} {
		t.Run(name, func(t *testing.T) {
			built := declared.DeepCopy()
			w := &writer{leaving: web, incomplete: tc.incomplete}
			w.setOverwrites(tc.have, built)
			assert.Equal(t, tc.want, built.Spec.Overwrites)
		})
	}
}
