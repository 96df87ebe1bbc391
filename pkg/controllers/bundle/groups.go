package bundle

import (
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// groupsInDoubt is said of a cluster that keeps the version that it has.
const groupsInDoubt = "left unchanged: the bundle targets ClusterGroups, and their workspace or a Fleet CRD is being deleted"

// holdWhileGroupsGo takes out of a decision what may follow from groups that went with their workspace or their kind. A cluster
// would fall to a later target, and lose what only the options of the earlier one had brought.
func (h *handler) holdWhileGroupsGo(bundle *fleet.Bundle, d *decision) error {
	if !choosesByGroup(bundle) {
		return nil
	}
	dismantled := map[string]bool{}
	var sure []change
	for _, c := range d.changes {
		workspace := c.key.Namespace
		if _, asked := dismantled[workspace]; !asked {
			var err error
			if dismantled[workspace], err = h.isDismantled(workspace); err != nil {
				return err
			}
		}
		if dismantled[workspace] {
			d.problems[c.key] = groupsInDoubt
		} else {
			sure = append(sure, c)
		}
	}
	d.changes = sure
	return nil
}

func choosesByGroup(bundle *fleet.Bundle) bool {
	return slices.ContainsFunc(bundle.Spec.Targets, func(t fleet.BundleTarget) bool {
		return t.ClusterGroup != "" || t.ClusterGroupSelector != nil
	})
}
