package stages

// This file has the rules for a strategy that only lists partitions. Its author has asked for an order and not for evidence, so a
// partition that never got the version is skipped.

import (
	"cmp"
	"fmt"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

// StateSkipped replaces Passed for a stage without a cluster that has run the version.
const StateSkipped fleet.StageState = "Skipped"

// isEverywhere reports whether the version was released without a record, as by an earlier release of the hub, and no cluster has
// another. Its rollout is over then, and a broken canary must not keep it from the clusters that join.
func (e *evaluation) isEverywhere() bool {
	// After an unfinished rollout, a new version may be the same broken one for the canary, and the first for the other clusters.
	if e.Record != nil || e.Previous != nil && (e.Previous.Version == e.Version || !e.Previous.Finished) {
		return false
	}
	isReleased := false
	for _, s := range e.stages {
		for _, c := range s.members {
			if bd := c.Deployment; bd != nil && (!c.released && bd.Spec.DeploymentID != "" || e.isOfEarlierBundle(bd)) {
				return false
			}
			isReleased = isReleased || c.released
		}
	}
	return isReleased
}

// isOfEarlierBundle reports whether the Bundle was recreated since, as after a restore has pruned it or while a paused cluster
// kept its release. The record that was lost with it may have held the version back from some clusters.
func (e *evaluation) isOfEarlierBundle(bd *fleet.BundleDeployment) bool {
	source, ok := handoff.SourceOf(bd)
	return ok && source.BundleUID != e.Bundle.UID
}

// isAway reports whether all clusters of a stage, if it has any, are offline or paused. One that is reconnecting is about to report.
func (s *stage) isAway() bool {
	isPresent := func(c *cluster) bool { return !bdstatus.IsOffline(c.Cluster) && !c.Cluster.Spec.Paused }
	return s.pending == 0 && !slices.ContainsFunc(s.members, isPresent)
}

// unproven returns a cluster that has begun to apply the version, if no cluster of its stage has been ready on it. It is nil once
// the next stage has admitted the version, because a canary that shuts down may have lost its readiness in its last report.
func (e *evaluation) unproven(s *stage) *cluster {
	if next := slices.Index(e.stages, s) + 1; next < len(e.stages) && Admits(e.recorded, e.stages[next].id, false) {
		return nil
	}
	if s.firstWith(worked) != nil {
		return nil
	}
	return cmp.Or(s.firstWith(failing), s.firstWith(started))
}

// isSkipped reports whether the rollout continues although the version is not known to work on any cluster of a stage.
func (e *evaluation) isSkipped(s *stage) bool {
	return e.onlyOrders && s.isAway() && s.firstWith(worked) == nil && e.unproven(s) == nil
}

// keepsOrder reports whether later stages wait for this one. It must be called once for each stage, in their order.
// Rollout enforces a partition's own maxUnavailable, and only stages the version of a paused Bundle.
func (e *evaluation) keepsOrder(s *stage) bool {
	if s.passed || s.MaxUnavailable != nil || e.Bundle.Spec.Paused {
		return false
	}
	e.unreadyPartitions++
	return e.unreadyPartitions > e.maxUnavailablePartitions
}

// describeSkipped names the first partition that the version has skipped, or is empty. An empty partition is named only during
// the rollout, because a repository may list it for other workspaces.
func (e *evaluation) describeSkipped() string {
	for i, s := range e.stages {
		hasMovedOn := slices.ContainsFunc(e.stages[i+1:], func(later *stage) bool { return later.released > 0 })
		switch {
		case !hasMovedOn || !e.isSkipped(s):
		case len(s.members) > 0:
			_, clusters := s.unusableClusters()
			return fmt.Sprintf("partition %.64q is skipped, because %s", s.Name, clusters)
		case !e.status.Finished:
			return fmt.Sprintf("partition %.64q is skipped, because it has no clusters", s.Name)
		}
	}
	return ""
}
