package delivery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/internal/rollout/bundleplan"
	"github.com/rancher/fleet/pkg/internal/rollout/decision"
	"github.com/rancher/fleet/pkg/internal/rollout/pause"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
	"github.com/rancher/fleet/pkg/summary"
	"github.com/rancher/fleet/pkg/target"
)

// maxListed is how many resources of a cluster are named.
const maxListed = 10

// head returns the part of an explanation that needs no other object than the Bundle.
func (l Look) head() Explanation {
	bundle := l.facts.Bundle
	return Explanation{
		Workspace: bundle.Namespace, Name: bundle.Name, Paused: bundle.Spec.Paused, Leaving: bundle.DeletionTimestamp != nil,
		Pause: pause.While(bundle.Spec.Paused, bundle), WorkspacePause: pause.WorkspaceMessage(l.facts.namespace(bundle.Namespace)),
		Created: bundle.CreationTimestamp, Content: l.Content, Unknown: l.facts.Unknown,
		Behind:   bundle.Status.ObservedGeneration < bundle.Generation,
		Clusters: []Cluster{},
	}
}

// Explain tells how far the bundle is on each cluster.
func (l Look) Explain() Explanation {
	if l.facts.StatusOnly {
		return l.explainFromStatus()
	}
	bundle, e := l.facts.Bundle, l.head()
	e.Rollout = l.rollout()
	for _, t := range l.Targets {
		e.Clusters = append(e.Clusters, l.cluster(t))
	}
	for _, r := range l.Refusals {
		e.Clusters = append(e.Clusters, l.refusedCluster(r))
	}
	e.Clusters = append(e.Clusters, l.left()...)
	slices.SortStableFunc(e.Clusters, func(a, b Cluster) int {
		return compareKeys(types.NamespacedName{Namespace: a.Workspace, Name: a.Name}, types.NamespacedName{Namespace: b.Workspace, Name: b.Name})
	})
	e.count()
	if l.Problem != nil {
		e.Problem = l.Problem.Error()
		e.State = "Blocked"
		if condition := conditions.GetCondition(bundle.Status.Conditions, fleet.BundleConditionReady); condition != nil && condition.Reason != "" {
			e.State = condition.Reason
		}
	}
	if l.Problem == nil && slices.ContainsFunc(l.Targets, func(t target.Target) bool { return bdstatus.Held(l.places[t.Key()].Deployment) }) {
		e.State = fleet.BundleDeploymentReasonHeldAfterRestore
	}
	if e.Leaving {
		e.State = "Leaving"
	}
	l.addHealth(&e)
	return e
}

// count sums up the clusters. Those that are left as they are count as little here as in the bundle's status.
func (e *Explanation) count() {
	var states []fleet.BundleState
	ready := 0
	for _, c := range e.Clusters {
		if c.Step == StepLeft {
			continue
		}
		states = append(states, c.State)
		if c.State == fleet.Ready {
			ready++
		}
	}
	e.ReadyClusters = fmt.Sprintf("%d/%d", ready, len(states))
	e.State = string(cmp.Or(summary.Worst(states...), fleet.Ready))
}

func (l Look) rollout() Rollout {
	plan := l.forecast.Rollout
	r := Rollout{
		Unavailable: plan.Unavailable, MaxUnavailable: plan.MaxUnavailable, WaitsFor: plan.Wait, Waiting: plan.Waiting,
		UnavailablePartitions: plan.UnavailablePartitions, MaxUnavailablePartitions: plan.MaxUnavailablePartitions,
	}
	for i, p := range plan.Partitions {
		r.Partitions = append(r.Partitions, Partition{Name: p.Name, Clusters: p.Count, Unavailable: p.Unavailable, MaxUnavailable: p.MaxUnavailable, Waiting: plan.WaitingIn[i]})
	}
	r.addStatus(l.facts.Bundle)
	if denied := l.candidate.Denied; denied != nil && r.WaitsFor != "" && r.RolledBack == "" {
		r.WaitsFor = denied.Error() + "; " + r.WaitsFor
	}
	return r
}

// cluster is a cluster that gets the bundle.
func (l Look) cluster(t target.Target) Cluster {
	p, next := l.places[t.Key()], l.forecast.Clusters[t.Key()]
	t = next.Goal.Target
	bd := p.Deployment
	c := l.row(t.Cluster, bd)
	c.Version, c.Partition = t.DeploymentID, l.partitionOf(t.Key())
	c.Target = target.Explain(l.facts.Facts, t.Cluster).Target
	state := bdstatus.Of(bd, bdstatus.Target{Bundle: l.facts.Bundle, Cluster: t.Cluster, Want: t.DeploymentID})
	c.State, c.Step = state.Released, stepOf(bd, t.DeploymentID)
	c.setHealth(t.Cluster, state.Reason.IsFailure(), state.Unready())
	if c.State == fleet.Ready {
		c.LastError, c.Reason = "", ""
		return c
	}
	if l.violation != nil {
		next = bundleplan.ClusterForecast{} // no approval or soak ends this wait
	}
	c.WaitsFor = cmp.Or(p.Blocked, holdOf(bd), waitOf(t.Cluster, next), l.waitsFor(c, t.Cluster, bd, state))
	return c
}

// holdOf returns why the hub holds a release after a restore, or an empty string. bd may be nil.
func holdOf(bd *fleet.BundleDeployment) string {
	if bd == nil {
		return ""
	}
	if proposal, ok := decision.ProposalOf(bd); ok {
		return fleet.BundleDeploymentReasonHeldAfterRestore + ": " + proposal.Reason
	}
	return ""
}

// waitOf describes the planner's cause, and names the field that sets a pause.
func waitOf(cluster *fleet.Cluster, next bundleplan.ClusterForecast) string {
	switch next.Cause {
	case bundleplan.CauseBundlePaused:
		return "the bundle is paused: spec.paused"
	case bundleplan.CauseClusterPaused:
		return "the cluster is paused: spec.paused of Cluster " + cluster.Namespace + "/" + cluster.Name
	}
	return next.Wait
}

// waitsFor is what a cluster waits for whose turn it is.
func (l Look) waitsFor(c Cluster, cluster *fleet.Cluster, bd *fleet.BundleDeployment, state bdstatus.State) string {
	silent := ""
	if c.NeverConnected {
		silent = "its agent, which has never connected"
	} else if c.Silent {
		silent = "its agent, which is offline: see `fleet cluster explain`"
	}
	switch {
	case l.Problem != nil:
		return "the bundle: " + l.Problem.Error()
	case c.Step == StepNone || c.Step == StepEarlier || c.Step == StepStaged:
		return l.whyNotReleased(c)
	case bd.Spec.WaitingForValues:
		return fmt.Sprintf("the deployed version's values: Secret %s/%s is missing or modified; rolling out a new version resolves this", bd.Namespace, bd.Name)
	case bd.Spec.OffSchedule:
		return "the cluster's schedule"
	case silent != "":
		return silent
	case bdstatus.Held(bd):
		return "HeldAfterRestore: a confirmation with `fleet bundle confirm`"
	case state.Reason == bdstatus.MissingDependency:
		return "a fix of dependsOn: " + state.Cause
	case state.Reason == bdstatus.Agent:
		return agentWait(cluster, bd, l.facts.Now)
	case state.Phase == bdstatus.Waiting, state.Phase == bdstatus.Applying:
		return state.Cause
	case c.Reason == fleet.BundleDeploymentReasonQuarantined:
		return "its quarantine to expire, or a change to the bundle"
	case c.Reason == fleet.BundleDeploymentReasonRetrying:
		return "the next attempt: the agent retries with backoff"
	case c.State == fleet.ErrApplied, c.LastError != "":
		return "a fix for the last error"
	case bdstatus.ManualChangeNotice(&bd.Status) != "":
		return state.Cause
	case c.State == fleet.Modified && bd.Spec.CorrectDrift != nil && bd.Spec.CorrectDrift.Enabled:
		return "the next drift correction"
	case state.Reason == bdstatus.PodError:
		return "a fix for " + state.Cause
	case c.State == fleet.NotReady:
		return "resources that are not ready yet"
	case c.State == fleet.Modified:
		return "the drift to be reverted, manually or by correctDrift"
	}
	return ""
}

// reportOverdue is longer than an agent needs to replace a stalled watch.
const reportOverdue = 10 * time.Minute

// agentWait describes a connected agent that has not reported on its version. Agents of earlier releases do not notice a stalled watch.
func agentWait(cluster *fleet.Cluster, bd *fleet.BundleDeployment, now time.Time) string {
	switch {
	case cluster.Status.Agent.SyncError != "":
		return "its agent, which sends heartbeats but does not receive updates: see `fleet cluster explain`"
	case decision.Of(bd).At.Before(decision.StampAt(now.Add(-reportOverdue))):
		return "its agent to apply the new version, which is over 10 minutes old: if this lasts, check the proxies in front of the hub and restart the agent"
	}
	return "its agent to apply the new version"
}

const anyDependency = "the current version of the bundles in dependsOn"

// dependencyWait repeats what the Bundle's status says about dependencies, which Facts does not have. The status lists only a few
// clusters, so the others get a general message.
func dependencyWait(bundle *fleet.Bundle, c Cluster) string {
	if bundle.Status.ObservedGeneration != bundle.Generation {
		return ""
	}
	ready := conditions.GetCondition(bundle.Status.Conditions, fleet.BundleConditionReady)
	anyWaits := ready != nil && ready.Reason == fleet.BundleDeploymentReasonWaitingForDependency
	for _, entry := range bundle.Status.Summary.NonReadyResources {
		reason := bdstatus.Reason(entry.Reason)
		namesDependency := reason == bdstatus.Dependency || (anyWaits && reason == bdstatus.EarlierVersionNotReady)
		if !namesDependency {
			continue
		}
		if entry.Name == c.Workspace+"/"+c.Name {
			return entry.Message
		}
		anyWaits = true
	}
	if anyWaits {
		return anyDependency
	}
	return ""
}

// whyNotReleased describes a cluster that lacks its version although the forecast has no wait for it.
func (l Look) whyNotReleased(c Cluster) string {
	if wait := dependencyWait(l.facts.Bundle, c); wait != "" {
		return wait
	}
	status := l.facts.Bundle.Status
	isAwaited := func(a fleet.ApprovalStatus) bool { return a.Waiting > 0 }
	// An approval that a commit has removed is recorded only in the revisions, and a Policy may be unreadable too.
	isIncomplete := len(l.facts.Revisions) == 0 || len(l.facts.Unknown) > 0
	if isIncomplete && status.Rollout != nil && slices.ContainsFunc(status.Rollout.Approvals, isAwaited) {
		return status.Rollout.Message
	}
	// The reason of such a cluster in the status is its outage, even while it waits for a dependency.
	isDown := c.Health.State == string(fleet.NotReady)
	if isDown && len(l.facts.Bundle.Spec.DependsOn) > 0 && status.ObservedGeneration == l.facts.Bundle.Generation {
		return anyDependency
	}
	return "the hub to reconcile the bundle"
}

// refusedCluster is a cluster that is left as it is.
func (l Look) refusedCluster(r target.Refusal) Cluster {
	bd := l.places[r.Key()].Deployment
	c := l.row(r.Cluster, bd)
	c.State, c.WaitsFor = fleet.ErrApplied, r.Field+": "+r.Err.Error()
	c.Step = stepOf(bd, "")
	c.Health.Failing = !r.Quiet
	if r.Quiet {
		c.State, c.Step, c.WaitsFor = bdstatus.Of(bd, bdstatus.Target{}).Released, StepLeft, r.Err.Error()
	}
	return c
}

// left are the deployments of clusters that are no longer targeted.
func (l Look) left() []Cluster {
	var list []Cluster
	known := map[string]bool{}
	for _, r := range l.Refusals {
		known[r.Cluster.Status.Namespace] = true
	}
	for _, r := range l.forecast.Verdict.Remove {
		c := l.row(r.Cluster, r.Deployment)
		c.State, c.Step = bdstatus.Of(r.Deployment, bdstatus.Target{}).Released, StepLeft
		c.WaitsFor = "its removal: " + removalReason(r)
		list = append(list, c)
	}
	for _, k := range l.forecast.Verdict.Keep {
		if known[k.Deployment.Namespace] {
			continue
		}
		c := l.row(nil, k.Deployment)
		c.State, c.Step = bdstatus.Of(k.Deployment, bdstatus.Target{}).Released, StepLeft
		c.WaitsFor = "kept: " + k.Reason
		list = append(list, c)
	}
	return list
}

// row is what is told of any cluster.
func (l Look) row(cluster *fleet.Cluster, bd *fleet.BundleDeployment) Cluster {
	var c Cluster
	if cluster != nil {
		c = Cluster{Workspace: cluster.Namespace, Name: cluster.Name, Namespace: cluster.Status.Namespace, Silent: isSilent(cluster)}
	}
	c.CrashLog = l.crashLogOf(cluster, bd)
	if bd == nil {
		return c
	}
	c.Namespace, c.Release, c.Resources = bd.Namespace, bd.Status.Release, len(bd.Status.Resources)
	if running := bdstatus.Running(bd); running != nil && bdstatus.ManualChangeNotice(&bd.Status) == "" {
		c.Running = running
		c.Content = manifestOf(c.Running.DeploymentID)
	}
	c.LastError, c.Reason = lastError(bd, bdstatus.Of(bd, bdstatus.Target{Cluster: cluster}))
	c.Warnings = bd.Status.Warnings
	c.addResources(bd.Status.NonReadyStatus, bd.Status.ModifiedStatus)
	return c
}

func (c *Cluster) addResources(unready []fleet.NonReadyStatus, modified []fleet.ModifiedStatus) {
	for _, n := range unready[:min(len(unready), maxListed)] {
		c.NonReady = append(c.NonReady, bdstatus.DescribeUnready(n))
	}
	for _, m := range modified[:min(len(modified), maxListed)] {
		what := "changed"
		switch {
		case m.Create && m.Exist:
			what = "not owned by this bundle"
		case m.Create:
			what = "missing"
		case m.Delete:
			what = "extra"
		}
		c.Modified = append(c.Modified, fmt.Sprintf("%s %s: %s", m.Kind, named(m.Namespace, m.Name), what))
	}
}

// lastError returns the agent's whole message about a failure, and the reason of its condition. A wait has only a reason.
func lastError(bd *fleet.BundleDeployment, state bdstatus.State) (message, reason string) {
	kinds := []string{fleet.BundleDeploymentConditionMonitored}
	switch {
	case state.Reason == bdstatus.MissingDependency && state.Phase == bdstatus.Failed:
		return state.Cause, string(state.Reason)
	case state.Reason == bdstatus.Dependency, state.Reason == bdstatus.MissingDependency:
		return "", fleet.BundleDeploymentReasonWaitingForDependency
	case state.Reason == bdstatus.HeldAfterRestore:
		return "", fleet.BundleDeploymentReasonHeldAfterRestore
	case state.Phase == bdstatus.Applying, state.Reason == bdstatus.Download:
		return "", fleet.BundleDeploymentReasonApplying
	case state.Reason == bdstatus.DriftCorrectionFailed:
		return state.Cause, ""
	case state.DeployFailed():
		kinds = []string{fleet.BundleDeploymentConditionDeployed, fleet.BundleDeploymentConditionInstalled}
	}
	for _, kind := range kinds {
		if c := conditions.GetCondition(bd.Status.Conditions, kind); c != nil && c.Status == corev1.ConditionFalse {
			return c.Message, c.Reason
		}
	}
	return "", ""
}

func named(namespace, name string) string {
	if namespace == "" {
		return name
	}
	return namespace + "/" + name
}

// stepOf is how far a version is at a cluster.
func stepOf(bd *fleet.BundleDeployment, want string) string {
	switch {
	case bd == nil:
		return StepNone
	case want == "":
		return StepEarlier
	case bdstatus.Runs(bd, want):
		return StepApplied
	case bd.Spec.DeploymentID == want:
		return StepReleased
	case bd.Spec.StagedDeploymentID == want:
		return StepStaged
	}
	return StepEarlier
}
