package store

import (
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/content"
	"github.com/rancher/fleet/pkg/userfile"
)

// setOverwrites records the objects that moved to want from a Bundle that will be pruned, so that agents recreate them if the
// old release deletes them. Entries are kept while want has the object, because a cluster may be offline during the move.
func (w *writer) setOverwrites(have, want *fleet.Bundle) {
	moved := sets.New(w.leaving...)
	if have != nil {
		moved.Insert(have.Spec.Overwrites...)
	}
	if len(moved) == 0 {
		return
	}
	for _, object := range plainObjects(want) {
		if moved.Has(object) && !slices.Contains(want.Spec.Overwrites, object) {
			want.Spec.Overwrites = append(want.Spec.Overwrites, object)
		}
	}
}

// plainObjects returns the objects of a Bundle that can be identified without rendering it.
func plainObjects(bundle *fleet.Bundle) []fleet.OverwrittenResource {
	manifest, err := content.New(bundle.Spec.Resources)
	if err != nil {
		return nil
	}
	files, _ := manifest.Files() // invalid resources were never deployed
	var found []fleet.OverwrittenResource
	for _, file := range files {
		if !slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(file.Name)) {
			continue
		}
		objects, _, _ := userfile.Objects(file.Data) // templates do not parse
		for _, object := range objects {
			if object.GetName() != "" {
				found = append(found, fleet.OverwrittenResource{Kind: object.GetKind(), Name: object.GetName(), Namespace: object.GetNamespace()})
			}
		}
	}
	return found
}
