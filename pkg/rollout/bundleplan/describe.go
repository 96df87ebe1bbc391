package bundleplan

// This file decides which cause is reported when several apply. Each function lists its causes by rank: the first one wins.
// Nothing here changes what a cluster gets, and every restriction takes effect whether or not it is reported.
//
// The status reports what a user has to fix, so an obstacle wins over a pause. The forecast reports what stops the next step, so a
// pause wins over an obstacle. For example, when a Policy denies a Bundle in a paused workspace:
//
//	the Bundle's Ready condition       readiness      the denial, with the reason PolicyViolation
//	a cluster in status.summary        statusWait     the denial
//	a cluster in the Forecast          forecastWait   the workspace's pause, and the denial once that has ended
//
// Every view shows the status. `fleet bundle explain` adds the Forecast's cause if that is another one.

import (
	"cmp"
	"fmt"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/common/plural"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
	"github.com/rancher/fleet/pkg/rollout/stages"
	"github.com/rancher/fleet/pkg/status/bdstatus"
	"github.com/rancher/fleet/pkg/status/summary"
	"github.com/rancher/fleet/pkg/status/verdict"
)

// statusWait returns the hub's cause for a cluster that is not ready. If there is none, summaryEntry describes its BundleDeployment.
func (p *planner) statusWait(c *cluster, goal *Target, state fleet.BundleState) wait {
	var pause wait
	if state == fleet.WaitApplied || state == fleet.Pending { // a pause must not hide a failure
		pause = c.pauseWait()
	}
	return cmp.Or(
		c.obstacle(),
		p.blocker(c.wanted),
		waitFor(CauseOldAgent, goal.Unsupported),
		pause,
	)
}

// forecastWait returns why a cluster does not get its goal in this round.
func (p *planner) forecastWait(c *cluster, goal *Target) wait {
	var hold, pause wait
	if c.outcome == held && c.holdReason != "" {
		hold = waitFor(CauseHeld, fleet.BundleDeploymentReasonHeldAfterRestore+": "+c.holdReason)
	}
	// A requested rollback passes the workspace's pause, so resuming the workspace would not end its wait.
	waitsForItsTurn := p.plan.Rollout.Place[goal.Key()].Wait != "" && !p.stages.Closed.Has(goal.Key())
	rollbackWaits := PassesPause(p.History.Rollback) && waitsForItsTurn
	if goal.awaitsDelivery() && !rollbackWaits {
		pause = c.pauseWait()
	}
	return cmp.Or(
		p.blocker(c.wanted),
		hold,
		pause,
		c.obstacle(),
		waitFor(CauseOldAgent, goal.Unsupported),
		p.rolloutWait(c, goal),
	)
}

// obstacle ranks the causes that keep a version from this cluster in particular.
func (c *cluster) obstacle() wait {
	return cmp.Or(
		waitFor(CauseBlocked, c.writeProblem),
		c.restrictedBy(CauseDenied, CauseMissingGroup, CauseOldAgent, CauseDependency, CauseLimit, CauseRestorePause).wait,
		c.fallback, // CauseNoRevision, or else CauseDenied for a cluster that has an allowed revision to stay on
	)
}

// pauseWait ranks the causes that pause a BundleDeployment.
func (c *cluster) pauseWait() wait {
	if !c.isPaused() {
		return wait{}
	}
	return c.restrictedBy(CauseWorkspacePause, CauseWithdrawal, CauseDenied).wait
}

// rolloutWait ranks the causes for which the rollout has not reached a cluster.
func (p *planner) rolloutWait(c *cluster, goal *Target) wait {
	step, isBehindGate := p.plan.Rollout.Place[goal.Key()], p.stages.Closed.Has(goal.Key())
	// The rollout stages a version before it checks spec.paused. A cluster without one waits for maxNew or an earlier partition.
	isStaged := step.Stage && !step.Sync
	switch {
	case c.step.Promote && c.wanted == goal:
		return wait{}
	case isBehindGate && p.stages.Failure != "":
		// The gate's message starts with the error of another cluster, which would read as if it were this one's.
		return waitFor(CauseFailedElsewhere, "waiting for a fix or a rollback, because the new version failed on another cluster")
	case p.History.Rollback.PerCluster && (c.outcome == waits || c.outcome == held):
		return waitFor(CauseRolledBack, "after an automatic rollback, each cluster stays on the last version that worked there")
	case isBehindGate:
		return waitFor(CauseGate, step.Wait)
	case step.Wait == "":
		return wait{}
	case isStaged && p.Candidate.Bundle.Spec.Paused:
		return waitFor(CauseBundlePaused, step.Wait)
	case isStaged && goal.Cluster.Spec.Paused:
		return waitFor(CauseClusterPaused, step.Wait)
	}
	return waitFor(CauseLimit, step.Wait)
}

// describeFor returns the wait for a view of one cluster, which names the field that sets a pause. The message of a pause is the
// same word for all clusters, because previews group by it and print it in JSON.
func (w wait) describeFor(cluster *fleet.Cluster) verdict.Cause {
	described := verdict.Cause{Reason: bdstatus.Reason(w.cause), Message: w.message}
	switch w.cause {
	case CauseBundlePaused:
		described.Message = "the bundle is paused: spec.paused"
	case CauseClusterPaused:
		described.Message = verdict.ClusterPausedMessage(cluster)
	}
	return described
}

// summaryEntry returns a cluster's entry in status.summary, and the cause of the wait or the hold that its message names.
func (p *planner) summaryEntry(c *cluster) (summary.Entry, Cause) {
	_, t := p.goal(c)
	want := t.DeploymentID
	if c.hasVersion() && (p.Candidate.Bundle.Spec.Paused || t.Cluster.Spec.Paused) {
		want = t.Deployment.Spec.DeploymentID // a version that is held back makes the cluster out of sync, and not late
	}
	entry := summary.EntryOf(t.Key().String(), t.Deployment, want)
	if !c.hasVersion() {
		entry.State = fleet.Pending
	}
	if entry.State == fleet.Ready {
		return entry, ""
	}
	status := p.statusWait(c, t, entry.State)
	w := cmp.Or(status, p.deliveryWait(c, t, entry))
	entry.Reason = string(summaryReason(entry, w, status.applies(), t))
	if w.applies() {
		entry.Causes = entry.Causes.WithWait(w.describeFor(t.Cluster))
	}
	entry.Message = entry.Causes.String()
	if !w.applies() && hasProposal(t.Deployment) {
		if restorepause.IsUnreported(t.Deployment) {
			entry.Causes.Wait.Reason = bdstatus.Reason(CauseUnreported)
			return entry, CauseUnreported
		}
		return entry, CauseHeld
	}
	return entry, w.cause
}

// The causes in an entry that only the Cluster shows. They restrict no step.
const (
	causeSchedule = Cause(bdstatus.Schedule)
	causeOffline  = Cause(bdstatus.Offline)
)

// deliveryWait ranks the waits that remain if statusWait has none. It is the zero value if the BundleDeployment says enough.
func (p *planner) deliveryWait(c *cluster, goal *Target, entry summary.Entry) wait {
	isLate, own := entry.State == fleet.WaitApplied, entry.Causes
	switch {
	case isLate && target.OffSchedule(goal.Cluster):
		return waitFor(causeSchedule, bdstatus.ScheduleCause(goal.Cluster))
	case !own.IsWaitVague() && own.Wait.Reason != bdstatus.Agent:
		return wait{}
	case !goal.IsReleased():
		return cmp.Or(c.pauseWait(), p.rolloutWait(c, goal))
	case isLate && bdstatus.IsOffline(goal.Cluster):
		return waitFor(causeOffline, bdstatus.OfflineCause(goal.Cluster))
	}
	return wait{}
}

// hasProposal reports whether the hub asks a user to confirm a BundleDeployment, which may be nil.
func hasProposal(bd *fleet.BundleDeployment) bool {
	if bd == nil {
		return false
	}
	_, ok := decision.ProposalOf(bd)
	return ok
}

// summaryReason returns the API's single reason for an entry with the wait w. isStatusWait says whether w comes from statusWait.
func summaryReason(entry summary.Entry, w wait, isStatusWait bool, goal *Target) bdstatus.Reason {
	own := bdstatus.Reason(entry.Reason)
	agentHasReported := !goal.Cluster.Status.Agent.LastSeen.IsZero()
	switch {
	case w.cause == causeSchedule, w.cause == causeOffline:
		return bdstatus.Reason(w.cause)
	case w.cause == CauseOldAgent && goal.Unsupported != "" && agentHasReported:
		return bdstatus.AgentTooOld
	case !isStatusWait, own == bdstatus.EarlierVersionNotReady:
		return own
	case w.cause == CauseDependency:
		return bdstatus.Dependency
	case w.cause == CauseWorkspacePause:
		return bdstatus.Paused
	}
	return own
}

// readiness returns the Bundle's Ready condition.
func (p *planner) readiness(counts fleet.BundleSummary) readiness {
	denial, denialMessage := p.firstDenial()
	switch {
	case p.Candidate.Violation != "":
		return blockedBy(p.Candidate.Denied.Reason, joinMessages(p.Candidate.Violation, p.stages.Failure), counts)
	case p.removals.paused != nil && !p.Unverified:
		return blockedBy(ReasonRemovalPaused, p.removals.paused.Error(), counts)
	case p.groupWait != "":
		return blockedBy(fleet.BundleReasonClusterGroupMissing, p.groupWait, counts)
	case denial != nil && denial == p.Candidate.Denied && p.stages.Failure == "":
		// Neither time, an approval nor a resume ends a denial.
		return p.withNotes(blockedBy(denial.Reason, denialMessage, counts))
	}
	r := p.stageReadiness(p.clusterReadiness(counts), counts)
	if denial != nil { // of an earlier revision, or of a candidate that has also failed
		r = readiness{reason: cmp.Or(r.reason, denial.Reason), message: joinMessages(r.message, denialMessage)}
	}
	r = p.withNotes(r)
	r.message = joinMessages(r.message, DescribeLeftOut(p.Candidate.LeftOut))
	return r
}

// stageReadiness ranks what the stages wait for above the clusters' reason, unless that is a hold. A workspace's pause adds only
// a message.
func (p *planner) stageReadiness(clusters readiness, counts fleet.BundleSummary) readiness {
	status := cmp.Or(p.stages.Status, &fleet.RolloutStatus{})
	progressing := status.Reason == stages.ReasonProgressing
	switch {
	case status.Reason == "", status.Reason == stages.ReasonRolledBack, progressing && len(p.stages.Closed) == 0, p.soakBlocksNoCluster():
		return clusters
	case progressing && p.pauseStopsStages() && p.summaryQuotes(CauseWorkspacePause, counts),
		progressing && p.summaryQuotes(CauseGate, counts):
		return readiness{reason: clusters.reason, message: clusters.message}
	case progressing && slices.ContainsFunc(counts.NonReadyResources, verdict.HasProblem):
		return readiness{reason: clusters.reason, message: joinMessages(clusters.message, status.Message)}
	case progressing, clusters.reason == fleet.BundleDeploymentReasonHeldAfterRestore:
		return readiness{reason: clusters.reason, message: joinMessages(status.Message, clusters.message)}
	}
	return blockedBy(status.Reason, status.Message, counts)
}

// blockedBy returns a reason that concerns the whole Bundle, with a message that also has the problems of its clusters.
func blockedBy(reason, message string, counts fleet.BundleSummary) readiness {
	return readiness{reason: reason, message: verdict.WithProblems(counts, reason, message)}
}

// holdWait describes the held clusters. One that needs a confirmation comes before those that have not reported.
func (p *planner) holdWait() wait {
	var confirmation, report wait
	for i := range p.clusters {
		bd := p.clusters[i].candidate.Deployment
		if !hasProposal(bd) {
			continue
		}
		if proposal, _ := decision.ProposalOf(bd); restorepause.IsUnreported(bd) {
			report = cmp.Or(report, waitFor(CauseUnreported, proposal.Reason))
		} else {
			confirmation = cmp.Or(confirmation, waitFor(CauseHeld, proposal.Reason))
		}
	}
	rollout := waitFor(CauseHeld, fmt.Sprintf("the held clusters wait for the rollout: see `fleet bundle confirm %s --dry-run`", nameOf(p.History.Bundle)))
	return cmp.Or(confirmation, report, rollout)
}

// clusterReadiness ranks a hold above a failure, which has no reason of its own, and that above a dependency.
func (p *planner) clusterReadiness(counts fleet.BundleSummary) readiness {
	heldClusters, waitsForDependency := 0, false
	for i := range p.clusters {
		c := &p.clusters[i]
		bd := c.candidate.Deployment
		if bdstatus.Held(bd) {
			heldClusters++
		}
		state := bdstatus.Of(bd, bdstatus.Target{})
		agentWaits := state.Phase == bdstatus.Waiting && (state.Reason == bdstatus.Dependency || state.Reason == bdstatus.MissingDependency)
		waitsForDependency = waitsForDependency || agentWaits || c.obstacle().cause == CauseDependency
	}
	ready, message := summary.ReadyCondition(counts, "Cluster")
	switch {
	case heldClusters > 0:
		if hold := p.holdWait(); !p.summaryQuotes(hold.cause, counts) {
			message = joinMessages(hold.message, message)
		}
		count := plural.Count(heldClusters, "cluster") + " held after a restore"
		if verdict.HasFailure(counts) {
			message = joinMessages(message, count)
		} else {
			message = joinMessages(count, message)
		}
		return readiness{reason: fleet.BundleDeploymentReasonHeldAfterRestore, message: message}
	case waitsForDependency && counts.ErrApplied+counts.NotReady == 0:
		return readiness{ready: ready, reason: fleet.BundleDeploymentReasonWaitingForDependency, message: message}
	}
	return readiness{ready: ready, message: message}
}
