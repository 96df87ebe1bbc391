package bundle

import (
	"slices"
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/target"
)

// removalWindow is the longest gap between removals that count as one targeting change. Relabeling many Clusters arrives
// as many small changes.
const removalWindow = 10 * time.Minute

// recentRemovals counts the BundleDeployments that the current targeting change has deleted.
type recentRemovals struct {
	count int
	last  time.Time
	// paused keeps the count, so that a pause does not end with the window. resumed is set for the reconcile that ends a
	// pause: a user has accepted its removals, so they are not counted.
	paused, resumed bool
}

// guardRemovals returns the BundleDeployments that are no longer targeted, and an error if their removal needs confirmation.
// It then blocks new BundleDeployments too: they would raise a percentage limit until the pause ends unconfirmed.
func (h *handler) guardRemovals(in *input) (verdict target.Verdict, paused error) {
	verdict = target.Unwanted(in.facts, in.targets, in.refusals, in.existing, in.outside)
	verdict.Remove = slices.DeleteFunc(verdict.Remove, func(r target.Removal) bool { return h.isLeaving(r.Deployment) })
	key := in.bundle.Namespace + "/" + in.bundle.Name
	recent := h.state.bundles.get(key).removals
	ready := conditions.GetCondition(in.bundle.Status.Conditions, fleet.BundleConditionReady)
	if recent == (recentRemovals{}) && ready != nil && ready.Reason == reasonRemovalPaused {
		recent = recentRemovals{count: target.RecentRemovals(ready.Message), paused: true} // a restart must not end a pause
	}
	if !recent.paused && h.Clock.Since(recent.last) > removalWindow {
		recent.count = 0
	}
	if len(verdict.Remove)+len(verdict.Deferred) > 0 {
		deployed := len(slices.DeleteFunc(slices.Clone(in.existing), h.isLeaving))
		paused = target.CheckRemovals(in.bundle, h.Config.Get().MaxRemoved, verdict, deployed, recent.count)
	}
	if recent.paused && paused == nil {
		recent = recentRemovals{resumed: true}
	} else {
		recent.paused, recent.resumed = paused != nil, false
	}
	h.state.bundles.update(key, func(s *bundleState) { s.removals = recent })
	if paused != nil {
		for _, p := range in.places {
			if p.deployment == nil && p.blocked == "" {
				p.blocked = "waiting until the paused removal from other clusters is confirmed or reverted"
			}
		}
	}
	return verdict, paused
}

// countRemovals records those of the removals that were carried out.
func (h *handler) countRemovals(in *input, removals []target.Removal) {
	h.state.bundles.update(in.bundle.Namespace+"/"+in.bundle.Name, func(s *bundleState) {
		for _, r := range removals {
			if !s.removals.resumed && h.isLeaving(r.Deployment) {
				s.removals.count++
				s.removals.last = h.Clock.Now()
			}
		}
	})
}
