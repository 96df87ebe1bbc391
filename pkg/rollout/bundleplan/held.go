package bundleplan

import (
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/revision"
)

// previousIsLost stands for a previous revision that a restore has removed from the history. The remaining ones may be much older,
// so only a user can choose one of them.
const previousIsLost = -1

// HeldRevisions are the revisions that a cluster has. A number is 0 if it is unknown or lost. A Bundle that has lost revisions uses
// their numbers again, so a lost number may belong to another version now.
//
// A number that is set has no BundleRevision if a user or the history's limit has deleted that one.
type HeldRevisions struct {
	// Wanted is the revision of spec.deploymentID, Applied that of status.appliedDeploymentID, and Running that of the release.
	Wanted, Applied, Running int64
	// WantedIsLost tells a lost revision from an unknown one.
	WantedIsLost bool
	// Previous is the revision before Wanted. PreviousWorked is false if an earlier release has recorded only that it ran.
	Previous       int64
	PreviousWorked bool
	// PreviousIsLost is set if the review after a restore has recorded previousIsLost.
	PreviousIsLost bool
}

// Held returns the revisions that a BundleDeployment names. bd may be nil. Nothing else in this package reads those numbers.
func (h History) Held(bd *fleet.BundleDeployment) HeldRevisions {
	if bd == nil {
		return HeldRevisions{}
	}
	isLost := h.lostNumbers(bd)
	unlessLost := func(number int64) int64 {
		if number <= 0 || isLost(number) {
			return 0
		}
		return number
	}
	wanted := revision.Of(bd, bd.Spec.DeploymentID, h.Revisions)
	of := func(deploymentID string) int64 {
		if deploymentID == bd.Spec.DeploymentID { // saves a digest on most clusters
			return unlessLost(wanted)
		}
		return unlessLost(revision.Of(bd, deploymentID, h.Revisions))
	}
	previous, worked := revision.Previous(bd)
	return HeldRevisions{
		Wanted: unlessLost(wanted), Applied: of(bd.Status.AppliedDeploymentID), Running: of(runningID(bd)), WantedIsLost: isLost(wanted),
		Previous: unlessLost(previous), PreviousWorked: worked, PreviousIsLost: previous == previousIsLost,
	}
}

// HasLostPrevious reports whether a restore has lost the version that a cluster ran before its current one. bd may be nil.
func HasLostPrevious(bd *fleet.BundleDeployment) bool { return History{}.Held(bd).PreviousIsLost }

// heldBy is Held for a target of the candidate. It reads the BundleDeployment again only if Snapshot.Update has replaced it.
func (p *planner) heldBy(c *cluster) HeldRevisions {
	if bd := c.candidate.Deployment; bd != c.revisionsFrom {
		c.revisions, c.revisionsFrom = p.History.Held(bd), bd
	}
	return c.revisions
}

// dropLostRevisions removes the lost numbers from the annotations of bd, which is about to get a new decision. Only its last
// decision shows that they are lost.
func (p *planner) dropLostRevisions(c *cluster, bd *fleet.BundleDeployment) {
	before := c.candidate.Deployment
	if before == nil {
		return
	}
	revision.Forget(bd, p.History.lostNumbers(before))
	keepsWantedVersion := bd.Spec.DeploymentID == before.Spec.DeploymentID && c.wanted.IsReleased()
	if keepsWantedVersion && p.heldBy(c).WantedIsLost && c.version.Revision > 0 {
		revision.Annotate(bd, c.version.Revision, runningID(bd))
	}
}

// lostNumbers returns a function that reports whether the history has lost a revision that a BundleDeployment names.
func (h History) lostNumbers(bd *fleet.BundleDeployment) func(number int64) bool {
	d := decision.Of(bd)
	lacksRevision := h.lacksRevision(bd, d)
	return func(number int64) bool {
		if number <= 0 || !lacksRevision {
			return false
		}
		rev := revision.Find(h.Revisions, number)
		return rev == nil || recordedAt(rev) > d.RecordedAt
	}
}

// lacksRevision reports whether the history has lost the revision that was the newest when a decision was made. One that is missing
// below the newest was deleted because of the history's limit, unless a lower number was recorded after it.
func (h History) lacksRevision(bd *fleet.BundleDeployment, d decision.Decision) bool {
	var newest int64
	if h.Enabled && len(h.Revisions) > 0 {
		newest = h.Revisions[0].Spec.Revision
	}
	if d.At == 0 {
		return newest > 0 && revision.Of(bd, bd.Spec.DeploymentID, h.Revisions) > newest
	}
	if rev := revision.Find(h.Revisions, d.Revision); rev != nil {
		return recordedAt(rev) != d.RecordedAt
	}
	return d.Revision > newest || slices.ContainsFunc(h.Revisions, func(rev *fleet.BundleRevision) bool {
		return rev.Spec.Revision < d.Revision && recordedAt(rev) > d.RecordedAt
	})
}
