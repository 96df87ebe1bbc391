package delivery

import (
	"cmp"
	"errors"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/rollout/bundleplan"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
	"github.com/rancher/fleet/pkg/summary"
	"github.com/rancher/fleet/pkg/target"
)

// setHealth needs c.State. cluster may be nil.
func (c *Cluster) setHealth(cluster *fleet.Cluster, isFailing, isUnready bool) {
	c.NeverConnected = bdstatus.IsWait(c.State) && bdstatus.NeverConnected(cluster)
	c.Health.Failing = isFailing && c.State != fleet.Ready
	if isUnready && c.State == fleet.WaitApplied {
		c.Health.State = string(fleet.NotReady)
	}
}

// addHealth sets the health of an explanation that is otherwise complete.
func (l Look) addHealth(e *Explanation) {
	stored := cmp.Or(l.facts.Stored, l.facts.Bundle)
	if e.Problem != "" && l.SelectionError() != nil {
		// The hub selects no clusters, so its last count applies, as in the other commands.
		e.ReadyClusters = RowOf(stored).ReadyClusters
		e.Clusters = slices.DeleteFunc(e.Clusters, func(c Cluster) bool { return c.Running == nil && l.facts.at(c.Namespace) == nil })
		return
	}
	counts := stored.Status.Summary
	if !l.facts.StatusOnly {
		counts = l.summary()
	}
	e.Health = bdstatus.HealthOf(counts)
	isStateOfClusters := fleet.StateRank[fleet.BundleState(e.State)] > 0
	isOutdated := l.facts.StatusOnly && e.Behind
	if !isStateOfClusters || isOutdated || e.Health.State == e.State {
		e.Health.State = ""
	}
	stage := RowOf(stored).Rollout
	hidesFailure := stage != fleet.BundleReasonRolloutFailed && slices.ContainsFunc(counts.NonReadyResources, bdstatus.IsUnhealthy)
	if stage != "" && isStateOfClusters && !e.Behind && !hidesFailure {
		e.Health.State = stage // as in the lists
	}
	neverConnected := map[string]int{}
	for _, c := range e.Clusters {
		if c.NeverConnected {
			neverConnected[c.Partition]++
		}
	}
	for i, p := range e.Rollout.Partitions {
		e.Rollout.Partitions[i].NeverConnected = min(neverConnected[p.Name], p.Clusters)
	}
}

// summary counts the clusters as the Bundle's status will.
func (l Look) summary() (counts fleet.BundleSummary) {
	for _, t := range l.Targets {
		bd, want := l.places[t.Key()].Deployment, l.forecast.Clusters[t.Key()].Goal.DeploymentID
		entry := summary.EntryOf(t.Key().String(), bd, want)
		entry.State = bdstatus.Of(bd, bdstatus.Target{Bundle: l.facts.Bundle, Cluster: t.Cluster, Want: want}).Released
		entry.Cluster = t.Cluster
		summary.Add(&counts, entry)
	}
	for _, r := range l.Refusals {
		if !r.Quiet {
			summary.Add(&counts, summary.Entry{Name: r.Key().String(), State: fleet.ErrApplied, Cluster: r.Cluster})
		}
	}
	return counts
}

// SelectionError returns why the bundle's targets or partitions are invalid, or nil.
func (l Look) SelectionError() error {
	if refusal, ok := errors.AsType[*bundleplan.Error](l.Problem); ok && refusal.Reason == "InvalidRollout" {
		return refusal
	}
	bundle := *l.facts.Bundle
	bundle.Spec.ValuesHash = "" // the values select no cluster
	return target.Problem(target.Facts{Bundle: &bundle})
}
