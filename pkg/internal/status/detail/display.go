package detail

import (
	"cmp"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/explain/delivery"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
)

// ForDisplay returns a row as text and the dashboard show it: with its health instead of the API's state and counts, and not
// Ready if it is deployed nowhere.
func ForDisplay(r delivery.Row) delivery.Row {
	r.State = cmp.Or(r.Health.State, r.State)
	r.ReadyClusters = cmp.Or(r.Health.ReadyClusters, r.ReadyClusters)
	return MarkNoTargets(r)
}

// MarkNoTargets changes the state of a row that is Ready only because it is deployed nowhere.
func MarkNoTargets(r delivery.Row) delivery.Row {
	if r.State == string(fleet.Ready) && r.ReadyClusters == "0/0" {
		r.State, r.Message = "NoTargets", "no cluster is targeted, so nothing is deployed: check spec.targets"
	}
	return r
}

// Health returns what views show for a deployment in a state. A workload that is down reads NotReady, even if a newer version
// waits. d may be nil.
func (d *Deployment) Health(state fleet.BundleState) (h bdstatus.Health) {
	if d == nil || state == fleet.Ready {
		return h
	}
	isDownOnEarlierVersion := state == fleet.WaitApplied && d.Unready
	if isDownOnEarlierVersion {
		h.State = string(fleet.NotReady)
	}
	isCrashing := d.PodError && (state == fleet.NotReady || isDownOnEarlierVersion)
	h.Failing = d.Failed || isCrashing
	return h
}
