package bundleplan

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/chartref"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/deployment"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
)

// review describes a release that may change only when a user confirms it.
type review struct {
	// Decision is the cluster's last one. isLost is set if the agent has reported it, because the hub does not know it.
	decision.Decision
	isLost bool
	// deploymentID is the version that the cluster has, or is about to apply. It is empty if there is none, or none is known.
	deploymentID string
}

func reviewOf(bd *fleet.BundleDeployment) *review {
	running := cmp.Or(bd.Status.Running, &fleet.RunningVersion{}).DeploymentID
	if lost, isLost := restorepause.LostDecision(bd); isLost {
		return &review{Decision: lost, isLost: true, deploymentID: running}
	}
	return &review{Decision: decision.Of(bd), deploymentID: cmp.Or(bd.Spec.DeploymentID, running)}
}

// choiceUnderReview lets a cluster keep the version that the hub wants, or get one that a user has confirmed. Otherwise it is held.
func (p *planner) choiceUnderReview(c *cluster) choice {
	bd := c.candidate.Deployment
	r := reviewOf(bd)
	if !r.isLost && c.isOnlyWithdrawn() {
		return c.choice
	}
	hasCandidate := c.candidate.DeploymentID == r.deploymentID
	version, goal := p.goal(c)
	if hasCandidate {
		version, goal = p.Candidate, c.candidate
	}
	isAgent := names.IsAgentBundle(p.History.Bundle, goal.Cluster)

	// Other data in the copied Secrets and ConfigMaps would redeploy the same version.
	hasOtherCopies := (goal.IsReleased() || r.isLost) && deployment.HasOtherCopies(bd, goal.Copies.Generation())
	if goal.DeploymentID == r.deploymentID && !hasOtherCopies {
		kept := keepRelease(version, goal)
		kept.review = r
		if mayEnd := isAgent || !p.Restore.Paused && p.isSynced() && !p.needsCurrentCaches(r); mayEnd {
			kept.outcome = resumes
			kept.isReviewed = !isAgent
		}
		return kept
	}

	proposal := p.proposalFor(r, version, goal)
	isConfirmed := isAgent || bd.Annotations[decision.AcceptedAnnotation] == proposal.ID
	// During an automatic rollback, there may be no revision that the cluster's partition has admitted.
	hasGoal := !p.History.Rollback.PerCluster || c.outcome.hasRevision()
	// Such a cluster may get the candidate behind the closed gate. Its values may have been encrypted with another key since.
	hasFailedCandidate := c.outcome == getsRevision && c.version == p.Candidate && c.hasVersion() && p.blocksRollout(c)
	isAdmitted := c.outcome == getsCandidate || p.History.Rollback.PerCluster && hasGoal || hasFailedCandidate
	isPaused := p.Candidate.Bundle.Spec.Paused || goal.Cluster.Spec.Paused
	mayGetGoal := goal.IsReleased() || isAdmitted && !isPaused
	if isConfirmed && mayGetGoal {
		// The candidate may have failed there because the agent reconnected after the deadline. Only applying it ends that.
		endsFailure := goal.IsReleased() && p.blocksRollout(c)
		runsHealthyRelease := r.deploymentID != "" && bd.Status.Ready
		confirmed := choice{
			outcome: resumes, version: version, wanted: goal, step: target.Step{Stage: true, Promote: true}, review: r, fallback: c.fallback,
			isReviewed: !isAgent, // without a sync too, because a source may never answer
			needsRoom:  !endsFailure && (runsHealthyRelease || isAvailable(bd)),
		}
		if confirmed.needsRoom {
			confirmed.proposal = proposal.String() // for the case that it has to wait
		}
		return confirmed
	}

	hold := choice{outcome: held, version: c.version, wanted: c.wanted, review: r, fallback: c.fallback}
	if hasCandidate {
		hold.version = version
		hold.wanted = goal
	}
	if hasGoal {
		hold.proposal = proposal.String()
	}
	if hasGoal && !isConfirmed {
		hold.holdReason = proposal.Reason
	}
	return hold
}

// runsStagedCandidate reports whether the agent has applied the candidate although it is only staged, as after a late withdrawal.
func (c *cluster) runsStagedCandidate() bool {
	bd, id := c.candidate.Deployment, c.candidate.DeploymentID
	return bd.Spec.DeploymentID == "" && bd.Status.AppliedDeploymentID == id && bd.Status.Running != nil && bd.Status.Running.DeploymentID == id
}

// isOnlyWithdrawn reports whether the rollout takes back a candidate that the agent has not applied, which changes no release.
func (c *cluster) isOnlyWithdrawn() bool {
	returnsToRunning := c.outcome == goesBack && !c.wanted.IsReleased() && runningID(c.candidate.Deployment) == c.wanted.DeploymentID
	return c.candidate.IsReleased() && (c.outcome == unreleased || returnsToRunning)
}

// blocksRollout reports whether the candidate has failed on a cluster.
func (p *planner) blocksRollout(c *cluster) bool {
	return p.stages.Record != nil && slices.Contains(p.stages.Record.FailedClusters, c.candidate.Key().String())
}

func (p *planner) proposalFor(r *review, v *Version, t *Target) decision.Proposal {
	bundle := p.History.Bundle
	proposal := decision.Proposal{
		ID:       names.Hex(r.Name()+" "+r.deploymentID+" "+t.DeploymentID, 24),
		Revision: v.Revision,
		Commit:   SourceOf(v.Bundle).Commit,
		Reason:   p.holdReason(t.Deployment, v.Revision, r),
	}
	if helm := t.Options.Helm; helm != nil && bundle.Spec.HelmOpOptions != nil {
		proposal.ChartVersion = chartref.Of(helm).DisplayVersion()
	}
	return proposal
}

// holdReason takes the number of the revision that is proposed.
func (p *planner) holdReason(bd *fleet.BundleDeployment, number int64, r *review) string {
	command, warning := restorepause.ConfirmCommand(p.History.Bundle, number), ""
	if rev := revision.Find(p.History.Revisions, number); rev != nil && recordedAt(rev).Before(r.RecordedAt) {
		warning = ", which is probably a downgrade" // the cluster got its version after a later revision was recorded
	}
	switch {
	case restorepause.IsUnreported(bd):
		return "waiting for the cluster to report what it runs after the restore"
	case bd != nil && restorepause.LacksRelease(bd):
		return fmt.Sprintf("the restored hub wants a bundle that is not installed on the cluster: `%s` installs it", command)
	}
	return fmt.Sprintf("the restored hub wants another version than the cluster has%s: `%s` deploys it, and with --dry-run shows what differs", warning, command)
}

// heldChange passes only a pause, the Schedule and the state of the review to a cluster that is held or paused by a restriction.
// The other settings belong to another version.
func (p *planner) heldChange(c *cluster) Change {
	t := c.candidate
	before, bd := t.Deployment, t.Deployment.DeepCopy()
	bd.Spec.Paused, bd.Spec.OffSchedule = p.Candidate.Bundle.Spec.Paused || t.Cluster.Spec.Paused, target.OffSchedule(t.Cluster)
	bd.Spec.Paused = bd.Spec.Paused || c.isPaused() && HasUnappliedChange(bd)
	changed := p.annotateReview(c, bd, c.proposal) || bd.Spec.Paused != before.Spec.Paused || bd.Spec.OffSchedule != before.Spec.OffSchedule
	if deployment.HasPendingRemoval(bd) {
		delete(bd.Annotations, deployment.PendingRemovalAnnotation)
		changed = true
	}
	if c.needsAnswer() {
		p.dropLostRevisions(c, bd)
		p.annotateDecision(c, bd)
		changed = true
	}
	return Change{Cluster: t.Key(), Before: *t.Place, Deployment: bd, WriteDeployment: changed, target: t}
}

// needsAnswer reports whether the agent has a decision that the hub does not know, although the hub has lost nothing. The agent
// waits until the hub's next decision names it.
func (c *cluster) needsAnswer() bool {
	bd := c.candidate.Deployment
	if bd == nil || c.review != nil {
		return false
	}
	_, isLost := restorepause.LostDecision(bd)
	return isLost
}

// hasOnlyMissedDecisions reports whether the agent waits for an answer only because it was offline for more versions than the chain
// names. It then applies the version that was released to it. bd may be nil.
func (p *planner) hasOnlyMissedDecisions(bd *fleet.BundleDeployment) bool {
	if bd == nil || bd.Spec.DeploymentID == "" {
		return false
	}
	lost, isLost := decision.Lost(bd)
	return isLost && decision.Of(bd).HasDropped(lost) && !p.Restore.Reviews(bd)
}

// annotateReview sets or removes the proposal, and marks a review that has ended. It reports whether that changed bd.
func (p *planner) annotateReview(c *cluster, bd *fleet.BundleDeployment, proposal string) (changed bool) {
	changed = bd.Annotations[decision.ProposalAnnotation] != proposal
	delete(bd.Annotations, decision.ProposalAnnotation)
	if proposal != "" {
		metav1.SetMetaDataAnnotation(&bd.ObjectMeta, decision.ProposalAnnotation, proposal)
	}
	isWithheld := c.review != nil && (bd.Spec.DeploymentID != c.wanted.DeploymentID || proposal != "")
	if c.isReviewed && !isWithheld && p.Restore.MarkReviewed(bd, c.candidate.Deployment == nil, p.now) {
		changed = true
	}
	return changed
}

// runsReleaseThatWasHeld reports whether a hold has ended, but the agent has not replaced the release yet. If the new version
// is withdrawn, the cluster must keep that release, because every earlier revision may be older than it. bd may be nil.
func runsReleaseThatWasHeld(bd *fleet.BundleDeployment) bool {
	return bd != nil && handoff.IsConfirmed(bd, bd.Status.Running) && bd.Status.Running.DeploymentID != bd.Spec.DeploymentID
}
