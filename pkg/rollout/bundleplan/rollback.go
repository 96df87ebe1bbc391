package bundleplan

import (
	"cmp"
	"fmt"
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

const (
	// RefusalRetry requeues a Bundle whose revision is refused, because GitRepos and Contents send no events for it.
	RefusalRetry = 30 * time.Second
	// maxRollbackMessage limits the text in the annotation.
	maxRollbackMessage = 2000
)

// planAutomaticRollback rejects a failed candidate if the strategy asks for that, or adds to the status why it cannot.
func (p *planner) planAutomaticRollback() {
	if p.stages.Failure == "" || p.Candidate.Bundle.Spec.RolloutStrategy.OnFailure != fleet.OnFailureRollback {
		return
	}
	to, obstacle := p.rollbackTarget()
	if obstacle != "" {
		p.stages.Status = p.stages.Status.DeepCopy()
		p.stages.Status.Message += "; not rolled back, because " + obstacle
		return
	}
	p.plan.Rollback = &revision.Rollback{
		To: to, PerCluster: true, Rejected: p.History.Version, Reason: fleet.BundleReasonRolloutFailed, Failure: p.stages.ShortFailure,
		Message: safetext.Printable(safetext.Shorten(p.stages.Failure, maxRollbackMessage), maxRollbackMessage),
	}
}

// rollbackTarget returns the newest revision that a cluster returns to in an automatic rollback, or why there is none.
func (p *planner) rollbackTarget() (number int64, obstacle string) {
	hist := p.History
	if hist.undone() || hist.Rollback.To > 0 {
		return 0, "a user has chosen this version with `fleet bundle rollback`"
	}
	if lost := p.lostWayBack(); lost != nil {
		return 0, fmt.Sprintf("a restore has lost the version that cluster %s ran before, and the remaining ones may be much older", lost.candidate.Key())
	}
	if good := hist.lastGood(); good != nil {
		number = good.Revision
	}
	for i := range p.clusters {
		c := &p.clusters[i]
		if p.heldBy(c).Wanted != p.Candidate.Revision {
			continue
		}
		if previous := p.previousRevision(c); previous > number && revision.Find(hist.Revisions, previous).Spec.Version != hist.Version {
			number = previous
		}
	}
	if number == 0 {
		return 0, "there is no good version"
	}
	if v := p.earlier(number, nil); v != nil && v.Refused != nil {
		p.requeueIn(RefusalRetry)
		return 0, fmt.Sprintf("revision %d is refused: %v", number, v.Refused)
	}
	return number, ""
}

// lostWayBack returns a cluster with the candidate whose previous revision is lost, unless another one could be rolled back.
func (p *planner) lostWayBack() (lost *cluster) {
	for i := range p.clusters {
		c := &p.clusters[i]
		switch has := p.heldBy(c); {
		case has.Wanted != p.Candidate.Revision:
		case has.PreviousIsLost:
			lost = cmp.Or(lost, c)
		case p.previousRevision(c) > 0 || p.lastAdmitted(c) > 0:
			return nil
		}
	}
	return lost
}

// revisionInRollback returns the revision for a cluster during an automatic rollback, or 0 if there is none.
func (p *planner) revisionInRollback(c *cluster) (int64, outcome) {
	number := p.heldBy(c).Wanted
	switch {
	case !c.hasVersion():
		return p.lastAdmitted(c), getsRevision
	case p.heldBy(c).WantedIsLost:
		return p.lastAdmitted(c), getsRevision // the review only proposes it
	case number == 0 || number == p.History.Current() || p.wasTestingRejectedVersion(c):
		return cmp.Or(p.previousRevision(c), p.lastAdmitted(c)), goesBack
	}
	return number, getsRevision
}

// whyNoRollback describes a cluster for which revisionInRollback has found none.
func whyNoRollback(has HeldRevisions) string {
	if has.PreviousIsLost {
		return "a restore has lost this cluster's previous version: release a fix, or choose a revision, which may be much older, with `fleet bundle rollback --to`"
	}
	return "no earlier version was released to this cluster's partition"
}

// repairFirst lets a rollback reach the clusters that are failing or have not applied the rejected version, regardless of the
// order of partitions. They count as unavailable, so earlier partitions might otherwise wait for them forever.
func (p *planner) repairFirst(t *Target, step target.Step) target.Step {
	bd := bdstatus.ForRollout(t.Deployment)
	if bd == nil || bd.Spec.DeploymentID == "" || bd.Spec.DeploymentID == t.DeploymentID {
		return step
	}
	paused := p.Candidate.Bundle.Spec.Paused || t.Cluster.Spec.Paused
	if paused || bdstatus.Available(bd) {
		return step
	}
	return target.Step{Stage: true, Promote: true}
}

// needsForce reports whether a cluster returns from a version with helm.force, whose changes Helm can undo only in the same way.
// The option stays until the cluster gets a new version, because removing it would take another write.
func (p *planner) needsForce(c *cluster) bool {
	bd := c.wanted.Deployment
	rollingBack := p.History.Rollback.To > 0
	if bd == nil || !rollingBack && c.version == p.Candidate {
		return false
	}
	forces := func(o *fleet.BundleDeploymentOptions) bool { return o.Helm != nil && o.Helm.Force }
	if forces(&bd.Spec.Options) {
		return true
	}
	// An earlier release of the hub has started the rollback without the option.
	return rollingBack && c.wanted.IsReleased() && c.hasFailed() && forces(&p.History.Bundle.Spec.BundleDeploymentOptions)
}
