package bundle

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/bdstatus"
	"github.com/rancher/fleet/pkg/internal/resync"
	"github.com/rancher/fleet/pkg/internal/revision"
	"github.com/rancher/fleet/pkg/names"
)

// hold is the moment at which the controller first saw an agent hold a release after a restore. Whatever happens later is
// known not to come from the backup. An earlier write proves nothing: it may be the restore itself.
type hold struct {
	since      time.Time
	bundle     types.UID
	generation int64
	rollback   string
}

// observeHolds finds the held releases that may be replaced, and requests a sync for the others. A HelmOp gets no request: it
// comes from the backup too, so its Bundle counts as current only if it changes.
func (h *handler) observeHolds(in *input) error {
	bundle, needsSync := in.bundle, false
	for i := range in.targets {
		p := in.places[in.targets[i].Key()]
		if !bdstatus.Held(p.deployment) {
			h.forgetEndedHold(p.deployment)
			continue
		}
		seen := h.holdOf(bundle, p.deployment)
		// The hub generates agent bundles from its current settings.
		p.mayConfirm = names.IsAgentBundle(bundle, in.targets[i].Cluster) || bundle.Generation > seen.generation ||
			resync.Between(bundle, seen.since, h.Clock.Now()) ||
			bundle.Annotations[revision.RollbackAnnotation] != seen.rollback && in.history.rollback.Reason == fleet.BundleReasonRollbackRequested
		needsSync = needsSync || !p.mayConfirm
	}
	if !needsSync || bundle.Labels[fleet.RepoLabel] == "" || bundle.Spec.HelmOpOptions != nil || resync.Pending(bundle) {
		return nil
	}
	patch := fmt.Appendf(nil, `{"metadata":{"resourceVersion":%q,"annotations":{%q:%q}}}`,
		bundle.ResourceVersion, resync.RequestedAnnotation, h.Clock.Now().UTC().Format(resync.Layout))
	if _, err := h.Bundles.Patch(bundle.Namespace, bundle.Name, types.MergePatchType, patch); err != nil && !isOutdated(err) {
		return fmt.Errorf("requesting a sync: %w", err)
	}
	return nil
}

func (h *handler) holdOf(bundle *fleet.Bundle, bd *fleet.BundleDeployment) (seen hold) {
	h.state.deployments.update(bd.UID, func(s *deploymentState) {
		if s.hold.since.IsZero() || s.hold.bundle != bundle.UID || s.hold.generation > bundle.Generation {
			s.hold = hold{h.Clock.Now(), bundle.UID, bundle.Generation, bundle.Annotations[revision.RollbackAnnotation]}
		}
		seen = s.hold
	})
	return seen
}

// forgetEndedHold waits for the agent to end the hold. Until then it may still correct a restored status.running, which
// invalidates the confirmation, but not the change of the Bundle that led to it.
func (h *handler) forgetEndedHold(bd *fleet.BundleDeployment) {
	if bd != nil && bdstatus.WaitReason(bd) != fleet.BundleDeploymentReasonHeldAfterRestore && !h.state.deployments.get(bd.UID).hold.since.IsZero() {
		h.state.deployments.update(bd.UID, func(s *deploymentState) { s.hold = hold{} })
	}
}
