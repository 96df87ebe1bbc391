package summary

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
)

// maxCountedClusters limits perClusterResourceCounts, so that the status fits into etcd.
const maxCountedClusters = 3000

// Aggregate sets every field of a GitRepo's or HelmOp's status except its conditions, from its Bundles and their
// BundleDeployments. It returns the status and message for the Ready condition.
func Aggregate(status *fleet.StatusBase, bundles []*fleet.Bundle, deployments []*fleet.BundleDeployment) (ready bool, message string) {
	*status = fleet.StatusBase{Conditions: status.Conditions, PerClusterResourceCounts: map[string]*fleet.ResourceCounts{}}
	deployments = slices.DeleteFunc(slices.Clone(deployments), func(bd *fleet.BundleDeployment) bool { return bd.DeletionTimestamp != nil })
	slices.SortFunc(deployments, func(a, b *fleet.BundleDeployment) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Namespace, b.Namespace))
	})
	clusters, notReady := map[string]bool{}, map[string]bool{}
	for _, bd := range deployments {
		cluster := clusterOf(bd)
		entry := EntryOf(bd.Name, bd, bd.Spec.DeploymentID)
		Add(&status.Summary, entry)
		clusters[cluster] = true
		if entry.State != fleet.Ready {
			notReady[cluster] = true
		}
		countResources(status, cluster, bd.Status.ResourceCounts)
	}
	Bound(&status.Summary)
	desired, unready := len(clusters), len(notReady)
	for _, bundle := range bundles {
		// A cluster that waits for its turn, a soak or an approval has a ready BundleDeployment of the earlier version, or none.
		if c := conditions.GetCondition(bundle.Status.Conditions, fleet.BundleConditionReady); c != nil && c.Status != corev1.ConditionTrue && bundle.DeletionTimestamp == nil {
			s := bundle.Status.Summary
			desired, unready = max(desired, s.DesiredReady), max(unready, s.DesiredReady-s.Ready)
		}
	}
	status.DesiredReadyClusters, status.ReadyClusters = desired, desired-unready
	status.NeverConnectedClusters = neverConnectedClusters(bundles, unready)
	status.Resources = limitResources(Resources(deployments))

	shown := problem{state: WorstOf(status.Summary), headline: sourceHeadline(status.Summary, bundles), urgency: urgencyOf(status.Summary)}
	_, shown.message = ReadyCondition(status.Summary, "Bundle")
	shown.health = string(shown.urgency.State)
	if status.NeverConnectedClusters > 0 && !bdstatus.IsUnhealthy(shown.urgency) {
		// Only the Bundles know which of the BundleDeployments that wait belong to clusters that have joined.
		shown.urgency = fleet.NonReadyResource{NeverConnected: true}
	}
	for _, bundle := range slices.SortedFunc(slices.Values(bundles), func(a, b *fleet.Bundle) int { return cmp.Compare(b.Name, a.Name) }) {
		p := bundleProblem(bundle)
		worst := Worst(shown.state, p.state)
		if p.state != "" && p.outranks(shown) {
			shown = p
		}
		shown.state = worst
	}
	if advice := approvalAdvice(bundles); advice != "" {
		shown.message, shown.headline = shown.message+"; "+advice, shown.headline+"; "+advice
	}
	status.Display = fleet.StatusDisplay{
		ReadyBundleDeployments: fmt.Sprintf("%d/%d", status.Summary.Ready, status.Summary.DesiredReady),
		State:                  string(shown.state), Message: shortened(shown.headline, conditions.MaxMessage), Error: shown.state == fleet.ErrApplied,
	}
	if shown.health == bdstatus.StateNeverConnected && status.Summary.Ready > 0 { // another bundle runs on a cluster
		shown.health = string(fleet.Ready)
	}
	if shown.health != status.Display.State {
		status.Display.Health = shown.health
	}
	return shown.message == "", shown.message
}

// sourceHeadline describes a source's summary. Only a Bundle knows that an unready workload is not that of its newest version.
func sourceHeadline(own fleet.BundleSummary, bundles []*fleet.Bundle) string {
	first := urgencyOf(own)
	for _, bundle := range bundles {
		isUnready := bundle.Name == first.Name && first.State == fleet.NotReady
		if isUnready && urgencyOf(bundle.Status.Summary).Reason == string(bdstatus.EarlierVersionNotReady) {
			return bundleHeadline(bundle)
		}
	}
	return bdstatus.Headline(own, "bundle")
}

func bundleHeadline(bundle *fleet.Bundle) string {
	return bdstatus.Headline(bundle.Status.Summary, "bundle "+bundle.Name+" on cluster")
}

// neverConnectedClusters returns how many of a source's unready clusters have never connected. Bundles only count them, so the
// result can be too low while bundles with different targets are not ready on the same joined cluster.
func neverConnectedClusters(bundles []*fleet.Bundle, unready int) int {
	largest, total, joinedUnready := 0, 0, 0
	for _, bundle := range bundles {
		if s := bundle.Status.Summary; bundle.DeletionTimestamp == nil {
			largest = max(largest, s.NeverConnected)
			total += s.NeverConnected
			joinedUnready += s.DesiredReady - s.Ready - s.NeverConnected
		}
	}
	return min(max(largest, unready-joinedUnready), total, unready)
}

func clusterOf(bd *fleet.BundleDeployment) string {
	return bd.Labels[fleet.ClusterNamespaceLabel] + "/" + bd.Labels[fleet.ClusterLabel]
}

func countResources(status *fleet.StatusBase, cluster string, counts fleet.ResourceCounts) {
	AddCounts(&status.ResourceCounts, counts)
	if status.PerClusterResourceCounts[cluster] == nil {
		if len(status.PerClusterResourceCounts) == maxCountedClusters {
			return
		}
		status.PerClusterResourceCounts[cluster] = &fleet.ResourceCounts{}
	}
	AddCounts(status.PerClusterResourceCounts[cluster], counts)
}

// problem is why a source is not ready. message is for its Ready condition, and headline for tables.
type problem struct {
	state             fleet.BundleState
	message, headline string
	// urgency decides which of several problems is shown.
	urgency fleet.NonReadyResource
	// health is the state that views show for this problem. If it is empty, they show the worst state.
	health string
}

// outranks is also true for an equally urgent problem: a Bundle's names the cluster, which the source's own summary does not.
func (p problem) outranks(other problem) bool {
	return other.message == "" || bdstatus.CompareUrgency(p.urgency, other.urgency) <= 0
}

func urgencyOf(s fleet.BundleSummary) fleet.NonReadyResource {
	if len(s.NonReadyResources) == 0 {
		return fleet.NonReadyResource{State: WorstOf(s)}
	}
	return slices.MinFunc(s.NonReadyResources, bdstatus.CompareUrgency)
}

// bundleProblem returns the zero value for a healthy Bundle. A Bundle can fail before it has any BundleDeployment.
func bundleProblem(bundle *fleet.Bundle) problem {
	ready, counts := conditions.GetCondition(bundle.Status.Conditions, fleet.BundleConditionReady), bundle.Status.Summary
	named := func(state fleet.BundleState, message, headline string) problem {
		suffix := " (Bundle " + bundle.Name + ")"
		return problem{state: state, message: message + suffix, headline: headline + suffix, urgency: fleet.NonReadyResource{State: state}}
	}
	switch rollback := failureRollback(bundle); {
	case bundle.DeletionTimestamp != nil:
		return problem{}
	case rollback != nil:
		return named(fleet.ErrApplied, rollback.Message, rollback.Message)
	case ready == nil || ready.Status == corev1.ConditionTrue && bundle.Status.ObservedGeneration != bundle.Generation:
		const unprocessed = "waiting for the controller to process it"
		p := named(fleet.Pending, unprocessed, unprocessed)
		p.urgency.Reason = string(bdstatus.Rollout)
		return p
	case ready.Status == corev1.ConditionTrue:
		return problem{}
	case isRolloutWait(ready.Reason), ready.Reason == fleet.BundleReasonWaitingForOtherRollouts, ready.Reason == fleet.BundleReasonClusterGroupMissing:
		p := named(cmp.Or(WorstOf(counts), fleet.Pending), ready.Message, ready.Message)
		if first := urgencyOf(counts); isRolloutWait(ready.Reason) && bdstatus.IsUnhealthy(first) {
			p.urgency = first
		}
		if counts.NeverConnected > 0 { // they keep the other bundles unready, so RolloutReason does not report this one
			p.health = ready.Reason
		}
		return p
	}
	p := named(cmp.Or(WorstOf(counts), fleet.ErrApplied), ready.Message, ready.Message)
	switch {
	case ready.Reason == fleet.BundleReasonRolloutFailed:
		p.urgency.State = fleet.ErrApplied
	case len(counts.NonReadyResources) > 0:
		p.urgency = urgencyOf(counts)
		health := bdstatus.BundleHealth(bundle)
		p.health = cmp.Or(health.State, string(p.state))
		p.urgency.NeverConnected = health.WaitsOnlyForFirstJoins()
	}
	if bdstatus.ShowsSummary(ready) && len(counts.NonReadyResources) > 0 {
		p.headline = bundleHeadline(bundle)
	}
	return p
}
