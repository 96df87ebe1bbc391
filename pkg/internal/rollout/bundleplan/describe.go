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
// `fleet bundle explain` shows the Forecast, unless a Policy rejects the Bundle's own spec. It then shows that for all clusters.

import (
	"cmp"
	"fmt"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/rollout/decision"
	"github.com/rancher/fleet/pkg/internal/rollout/stages"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
	"github.com/rancher/fleet/pkg/summary"
	"github.com/rancher/fleet/pkg/target"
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
	if c.outcome == held && c.proposal != "" {
		hold = waitFor(CauseHeld, fleet.BundleDeploymentReasonHeldAfterRestore+": "+p.holdReason())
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
		return waitFor(CauseFailedElsewhere, "a fix or a rollback, because the new version failed on another cluster")
	case p.History.Rollback.PerCluster && (c.outcome == waits || c.outcome == held):
		return waitFor(CauseRolledBack, "after an automatic rollback, each cluster stays on the last version that worked there")
	case isBehindGate:
		return waitFor(CauseGate, step.Wait)
	case isStaged && p.Candidate.Bundle.Spec.Paused:
		return waitFor(CauseBundlePaused, step.Wait)
	case isStaged && goal.Cluster.Spec.Paused:
		return waitFor(CauseClusterPaused, step.Wait)
	}
	return waitFor(CauseLimit, step.Wait)
}

// summaryEntry returns a cluster's entry in status.summary, and its cause if that is a hold or comes from statusWait.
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
	late := entry.State == fleet.WaitApplied
	isDown := entry.Reason == string(bdstatus.EarlierVersionNotReady)
	switch w := p.statusWait(c, t, entry.State); {
	case w.applies() && isDown && w.cause != CauseOldAgent: // an old agent is a failure with its own reason
		entry.Message = joinMessages(entry.Message, w.message) // the version that waits may be the fix
		return entry, w.cause
	case w.applies():
		entry.Reason = cmp.Or(string(summaryReason(w.cause, t)), entry.Reason)
		entry.Message = w.message
		return entry, w.cause
	case late && target.OffSchedule(t.Cluster):
		entry.Reason = string(bdstatus.Schedule)
		entry.Message = "waiting for the cluster's next Schedule window"
	case hasProposal(t.Deployment):
		return entry, CauseHeld
	case entry.Message != "": // what the agent reports
	case late && t.IsReleased() && bdstatus.IsOffline(t.Cluster):
		entry.Reason = string(bdstatus.Offline)
		entry.Message = bdstatus.OfflineCause(t.Cluster)
	default:
		entry.Message = p.plan.Rollout.Place[t.Key()].Wait
	}
	return entry, ""
}

// hasProposal reports whether the hub asks a user to confirm a BundleDeployment, which may be nil.
func hasProposal(bd *fleet.BundleDeployment) bool {
	if bd == nil {
		return false
	}
	_, ok := decision.ProposalOf(bd)
	return ok
}

// summaryReason returns the API's reason for a cause. It is empty if the entry keeps the reason of its BundleDeployment.
func summaryReason(cause Cause, goal *Target) bdstatus.Reason {
	agentHasReported := !goal.Cluster.Status.Agent.LastSeen.IsZero()
	switch {
	case cause == CauseOldAgent && goal.Unsupported != "" && agentHasReported:
		return bdstatus.AgentTooOld
	case cause == CauseDependency:
		return bdstatus.Dependency
	case cause == CauseWorkspacePause:
		return bdstatus.Paused
	}
	return ""
}

// readiness returns the Bundle's Ready condition.
func (p *planner) readiness(counts fleet.BundleSummary) readiness {
	denial, denialMessage := p.firstDenial()
	switch {
	case p.Candidate.Violation != "":
		return readiness{reason: p.Candidate.Denied.Reason, message: joinMessages(p.Candidate.Violation, p.stages.Failure)}
	case p.removals.paused != nil && !p.Unverified:
		return readiness{reason: ReasonRemovalPaused, message: p.removals.paused.Error()}
	case p.groupWait != "":
		return readiness{reason: fleet.BundleReasonClusterGroupMissing, message: p.groupWait}
	case denial != nil && denial == p.Candidate.Denied && p.stages.Failure == "":
		// Neither time, an approval nor a resume ends a denial.
		return p.withNotes(readiness{reason: denial.Reason, message: denialMessage})
	}
	r := p.stageReadiness(p.clusterReadiness(counts), counts)
	if denial != nil { // of an earlier revision, or of a candidate that has also failed
		r = readiness{reason: cmp.Or(r.reason, denial.Reason), message: joinMessages(r.message, denialMessage)}
	}
	return p.withNotes(r)
}

// stageReadiness ranks what the stages wait for above the clusters' reason, unless that is a hold. A workspace's pause adds only
// a message.
func (p *planner) stageReadiness(clusters readiness, counts fleet.BundleSummary) readiness {
	status := cmp.Or(p.stages.Status, &fleet.RolloutStatus{})
	progressing := status.Reason == stages.ReasonProgressing
	switch {
	case status.Reason == "", status.Reason == stages.ReasonRolledBack, progressing && len(p.stages.Closed) == 0, p.soakBlocksNoCluster():
		return clusters
	case progressing && p.pauseStopsStages() && p.summaryQuotes(CauseWorkspacePause, counts):
		return readiness{reason: clusters.reason, message: clusters.message}
	case progressing, clusters.reason == fleet.BundleDeploymentReasonHeldAfterRestore:
		return readiness{reason: clusters.reason, message: joinMessages(status.Message, clusters.message)}
	case status.Reason != fleet.BundleReasonRolloutFailed && slices.ContainsFunc(counts.NonReadyResources, bdstatus.IsUnhealthy):
		return readiness{reason: status.Reason, message: joinMessages(bdstatus.Headline(counts, "cluster"), status.Message)}
	}
	return readiness{reason: status.Reason, message: status.Message}
}

// clusterReadiness ranks a hold above a failure, which has no reason of its own, and that above a dependency.
func (p *planner) clusterReadiness(counts fleet.BundleSummary) readiness {
	heldClusters, advice, waitsForDependency := 0, "", false
	for i := range p.clusters {
		c := &p.clusters[i]
		bd := c.candidate.Deployment
		if bdstatus.Held(bd) {
			proposal, _ := decision.ProposalOf(bd)
			advice = cmp.Or(advice, proposal.Reason)
			heldClusters++
		}
		state := bdstatus.Of(bd, bdstatus.Target{})
		agentWaits := state.Phase == bdstatus.Waiting && (state.Reason == bdstatus.Dependency || state.Reason == bdstatus.MissingDependency)
		waitsForDependency = waitsForDependency || agentWaits || c.obstacle().cause == CauseDependency
	}
	ready, message := summary.ReadyCondition(counts, "Cluster")
	switch {
	case heldClusters > 0:
		advice = cmp.Or(advice, fmt.Sprintf("they wait for the rollout: see `fleet bundle confirm %s --dry-run`", nameOf(p.History.Bundle)))
		if !p.summaryQuotes(CauseHeld, counts) {
			message = joinMessages(advice, message)
		}
		message = fmt.Sprintf("%d cluster(s) are held after a restore; %s", heldClusters, message)
		return readiness{reason: fleet.BundleDeploymentReasonHeldAfterRestore, message: message}
	case waitsForDependency && counts.ErrApplied+counts.NotReady == 0:
		return readiness{ready: ready, reason: fleet.BundleDeploymentReasonWaitingForDependency, message: message}
	}
	return readiness{ready: ready, message: message}
}
