package bundleplan

import (
	"fmt"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/rollout/stages"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

// outcome is which version a cluster gets. Its step says how far that goes in this round.
type outcome uint8

const (
	// getsCandidate follows the rollout.
	getsCandidate outcome = iota
	// getsRevision may not get the candidate. It keeps its own revision, or gets the one that its partition admitted last.
	getsRevision
	// goesBack leaves a failed or rejected version for an earlier revision.
	goesBack
	// unreleased leaves such a version before it was applied. There is no revision for it, so the version is only staged again.
	unreleased
	// waits may not get the candidate, and there is no revision for it. A new cluster gets the candidate staged.
	waits
	// held keeps what it has after a restore, although the hub wants something else.
	held
	// keepsRelease has what the hub wants. If it is under review, it stays so, because the hub may still want something else.
	keepsRelease
	// resumes is under review, and either has what the hub wants at the end of that, or gets what a user has confirmed.
	resumes
)

func (o outcome) hasRevision() bool { return o == getsRevision || o == goesBack }

// choice is the version that a cluster should have, and the step toward it. Restrictions may shorten the step.
type choice struct {
	// version is what the BundleDeployment is built from, and wanted is that version's target. That is the candidate, unless the
	// cluster keeps or gets an earlier revision.
	version *Version
	wanted  *Target
	step    target.Step
	outcome outcome
	// needsRoom is set if the step replaces a healthy release, and has yet to be checked against the limits.
	needsRoom bool
	// isReviewed is set if the last resume is no reason for a review, once the cluster has its wanted version.
	isReviewed bool
	// review is nil unless the release is under review after a restore. proposal is what a user may confirm then.
	review   *review
	proposal string
	// holdReason is the proposal's reason, until a user has confirmed it.
	holdReason string
	// fallback says why another version could not be chosen: the candidate is denied, or a revision cannot be deployed.
	fallback wait
}

// choose sets each cluster's choice. The rollout or an automatic rollback decides first, and the review after a restore overrules
// both. It stops early if it sets Plan.Rollback or adds to Plan.Missing.
func (p *planner) choose() error {
	placements := p.placements()
	staged := placements
	if p.History.returnsToPartial() {
		staged = p.placementsWithJobs()
	}
	err := p.advanceStages(staged)
	if err != nil || p.plan.Rollback != nil {
		return err
	}
	if p.History.Rollback.PerCluster {
		err = p.chooseInRollback()
	} else {
		err = p.chooseInRollout(placements)
	}
	if err != nil || len(p.plan.Missing) > 0 {
		return err
	}
	if err := p.chooseOwnSteps(); err != nil {
		return err
	}
	for i := range p.clusters {
		c := &p.clusters[i]
		c.choice = p.choiceAfterRestore(c)
	}
	return nil
}

// chooseInRollout gives the candidate to the clusters that may have it. Each of the others is reconciled with a revision that it may
// have, so that it gets none of the candidate's settings and copies.
func (p *planner) chooseInRollout(placements []stages.Placement) (err error) {
	p.closeToDenied()
	if p.plan.Rollout, err = p.stages.Plan(p.Candidate.Bundle, placements); err != nil {
		return err
	}
	returnsToGood := p.History.IsGood(p.History.Rollback.To)
	byRevision := map[int64][]*cluster{}
	for i := range p.clusters {
		c := &p.clusters[i]
		step := p.plan.Rollout.Place[c.candidate.Key()]
		if returnsToGood {
			step = p.repairFirst(c.candidate, step)
		}
		switch number, result := p.revisionInRollout(c, step); {
		case result == getsCandidate:
			step.Stage = step.Stage || c.receivesObjects()
			c.step = step
		case result != goesBack && c.receivesObjects():
			c.outcome = waits
			c.step = target.Step{Stage: true}
		default:
			c.outcome = result
			byRevision[number] = append(byRevision[number], c)
		}
	}
	p.chooseRevisions(byRevision)
	return nil
}

// chooseInRollback returns the clusters that have the rejected version to their own previous one. The others keep theirs.
func (p *planner) chooseInRollback() (err error) {
	byRevision := map[int64][]*cluster{}
	for i := range p.clusters {
		c := &p.clusters[i]
		number, result := p.revisionInRollback(c)
		c.outcome = result
		if number <= 0 {
			c.fallback = waitFor(CauseNoRevision, whyNoRollback(p.heldBy(c)))
		}
		byRevision[number] = append(byRevision[number], c)
	}
	p.chooseRevisions(byRevision)
	if len(p.plan.Missing) > 0 {
		return nil
	}
	var placements []stages.Placement
	for i := range p.clusters {
		if c := &p.clusters[i]; c.outcome.hasRevision() && p.takesPart(c.wanted) {
			placements = append(placements, p.markRollback(placementOf(c.wanted)))
		}
	}
	if p.plan.Rollout, err = stages.Rollout(p.Candidate.Bundle, placements); err != nil {
		return err
	}
	for i := range p.clusters {
		if c := &p.clusters[i]; c.outcome.hasRevision() {
			c.step = p.repairFirst(c.wanted, p.plan.Rollout.Place[c.wanted.Key()])
		}
	}
	return nil
}

// chooseRevisions gives each cluster its revision, if that may be deployed. The number 0 stands for none.
func (p *planner) chooseRevisions(byRevision map[int64][]*cluster) {
	for number, clusters := range byRevision {
		if number > 0 && number == p.Candidate.Revision {
			continue
		}
		var v *Version
		if number > 0 {
			v = p.earlier(number, clusters)
		}
		for _, c := range clusters {
			c.choice = p.choiceOfRevision(c, number, v)
		}
	}
}

// choiceOfRevision completes the choice of a cluster that needs a revision. v is nil if there is none.
func (p *planner) choiceOfRevision(c *cluster, number int64, v *Version) choice {
	next, key, bd := c.choice, c.candidate.Key(), c.candidate.Deployment
	if v != nil && v.Requested[key] != nil {
		next.version = v
		next.wanted = v.Requested[key]
		return next
	}
	needsAnotherVersion := c.outcome == goesBack || !c.hasVersion()
	if v != nil && v.Refused != nil && needsAnotherVersion {
		p.requeueIn(RefusalRetry)
		next.fallback = waitFor(CauseNoRevision, fmt.Sprintf("revision %d cannot be deployed: %v", number, v.Refused))
	}
	next.outcome = waits
	if c.outcome == goesBack && !bdstatus.Runs(bd, bd.Spec.DeploymentID) && !c.hasFailed() {
		next.outcome = unreleased
		next.step = target.Step{Stage: true}
	}
	return next
}

// chooseOwnSteps sets the steps outside the candidate's rollout: a held-back cluster keeps or redeploys its version, gets its first
// one or leaves a failed one, and every other target gets at least a staged version. restrictToLimits applies maxUnavailable to them.
func (p *planner) chooseOwnSteps() error {
	var clusters []*cluster
	for i := range p.clusters {
		c := &p.clusters[i]
		lacksDeployment := c.wanted.Deployment == nil && !c.step.Create && !p.plan.Rollout.More
		// An automatic rollback is a rollout of each cluster's revision.
		followsRollout := c.outcome == getsCandidate || c.outcome.hasRevision() && p.History.Rollback.PerCluster
		if !p.isBlocked(c.wanted) && (lacksDeployment || !followsRollout && c.mayMove()) {
			clusters = append(clusters, c)
		}
	}
	if len(clusters) == 0 {
		return nil
	}
	placements := make([]stages.Placement, len(clusters))
	for i, c := range clusters {
		placements[i] = placementOf(c.wanted)
	}
	spec := &p.Candidate.Bundle.Spec
	limits := &fleet.RolloutStrategy{MaxNew: new(p.plan.Rollout.MaxNew - p.plan.Rollout.NewlyCreated)}
	rollout, err := stages.Rollout(&fleet.Bundle{Spec: fleet.BundleSpec{Paused: spec.Paused, RolloutStrategy: limits}}, placements)
	for _, c := range clusters {
		step := rollout.Place[c.wanted.Key()]
		step.Promote = step.Promote && c.outcome.hasRevision()
		if c.outcome == getsRevision && !step.Promote && c.lacksForcedSync() {
			step = target.Step{} // isOnlyForcedSync can recognize an ID of upstream Fleet only while nothing else is staged
		}
		c.step = step
		c.needsRoom = step.Promote && c.replacesHealthyRelease()
	}
	batchIsFull := p.plan.Rollout.NewlyCreated > 0 && *limits.MaxNew == 0
	p.plan.Rollout.More = p.plan.Rollout.More || rollout.More || batchIsFull
	return err
}

// choiceAfterRestore overrules the choice for a release that is under review.
func (p *planner) choiceAfterRestore(c *cluster) choice {
	next, bd := c.choice, c.candidate.Deployment
	switch {
	case names.IsAgentBundle(p.History.Bundle, c.candidate.Cluster):
		if bd != nil && bdstatus.HeldByAgent(bd) {
			next = p.choiceUnderReview(c)
		}
	case bd == nil:
		next.isReviewed = !p.Restore.Paused
	case p.Restore.Reviews(bd):
		next = p.choiceUnderReview(c)
		p.awaitSync(next.outcome == held)
		p.awaitCaches(reviewOf(bd))
	default:
		if c.runsStagedCandidate() {
			next = keepRelease(p.Candidate, c.candidate)
		}
		next.isReviewed = true
	}
	return next
}

// keepRelease releases the version that a cluster already has, which needs no approval and deploys nothing.
func keepRelease(version *Version, t *Target) choice {
	return choice{outcome: keepsRelease, version: version, wanted: t, step: target.Step{Stage: true, Sync: true}}
}

// placements returns the targets that take part in the candidate's rollout.
func (p *planner) placements() []stages.Placement {
	list := p.placementsWithJobs()
	if p.upgradesInRollback() {
		return list
	}
	for i := range list {
		list[i] = p.markRollback(list[i])
	}
	return list
}

func (p *planner) placementsWithJobs() []stages.Placement {
	list := make([]stages.Placement, 0, len(p.clusters))
	for i := range p.clusters {
		t := p.clusters[i].candidate
		if !p.takesPart(t) {
			continue
		}
		placement := placementOf(t)
		if placement.Offline || t.Cluster.Spec.Paused {
			placement.EarlierID = p.earlierID(&p.clusters[i])
			placement.SilentSince = p.silentSince(t.Cluster)
		}
		if p.hasOnlyMissedDecisions(t.Deployment) {
			placement.Deployment = t.Deployment // it is not held, so the gates apply as after a short outage
		}
		list = append(list, placement)
	}
	return list
}

// takesPart is false for a cluster that cannot get a BundleDeployment, and would only use up the limits.
func (p *planner) takesPart(t *Target) bool { return t.Deployment != nil || !p.isBlocked(t) }

// earlierID returns Placement.EarlierID.
func (p *planner) earlierID(c *cluster) string {
	t, has := c.candidate, p.heldBy(c)
	bd := t.Deployment
	switch {
	case bd == nil || bd.Status.AppliedDeploymentID == t.DeploymentID || p.Candidate.Revision == 0:
	case has.Applied == p.Candidate.Revision:
		return bd.Status.AppliedDeploymentID
	case has.Wanted == p.Candidate.Revision && !t.IsReleased():
		return bd.Spec.DeploymentID
	case has.Wanted == 0 && c.isOnlyForcedSync(): // a recreated Bundle has lost the revision
		return bd.Spec.DeploymentID
	}
	return ""
}

func placementOf(t *Target) stages.Placement {
	return stages.Placement{Target: t.Target, Deployment: bdstatus.ForRollout(t.Deployment), Offline: bdstatus.IsOffline(t.Cluster) || t.Unsupported != ""}
}
