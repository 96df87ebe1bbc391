package bundleplan

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/bdstatus"
	"github.com/rancher/fleet/pkg/internal/handoff"
	"github.com/rancher/fleet/pkg/internal/resync"
	"github.com/rancher/fleet/pkg/internal/revision"
	"github.com/rancher/fleet/pkg/names"
)

// hold is the moment at which the controller first saw an agent hold a release after a restore. Whatever happens later is
// known not to come from the backup. An earlier write proves nothing: it may be the restore itself.
type hold struct {
	since      time.Time
	generation int64
	rollback   string
}

// planHolds finds the held releases that may be replaced, and requests a sync for the others. A HelmOp gets no request: it
// comes from the backup too, so its Bundle counts as current only if it changes.
func (p *planner) planHolds() {
	bundle, before := p.History.Bundle, p.memory.holds
	p.memory.holds = map[types.UID]hold{}
	needsSync := false
	for i := range p.clusters {
		c := &p.clusters[i]
		bd := c.candidate.Deployment
		// A confirmed hold is remembered until the agent ends it. Until then the agent may still correct a restored
		// status.running, which invalidates the confirmation, but not the change of the Bundle that led to it.
		if bdstatus.Of(bd, bdstatus.Target{}).Reason != bdstatus.HeldAfterRestore {
			continue
		}
		seen, known := before[bd.UID]
		if !known || seen.generation > bundle.Generation {
			seen = hold{since: p.now, generation: bundle.Generation, rollback: bundle.Annotations[revision.RollbackAnnotation]}
		}
		if p.memory.firstSynced == 0 && p.hasChangedSince(seen) {
			p.memory.firstSynced = p.History.Current()
		}
		p.memory.holds[bd.UID] = seen
		if bdstatus.Held(bd) {
			c.mayConfirm = p.isNewerThanBackup(c.candidate, seen)
			needsSync = needsSync || !c.mayConfirm && !p.hasChangedSince(seen) && !p.contradictsAgent(bd.Status.Running)
		}
	}
	fromGit := bundle.Labels[fleet.RepoLabel] != "" && bundle.Spec.HelmOpOptions == nil
	p.plan.RequestSync = needsSync && fromGit && !resync.Pending(bundle)
}

func (p *planner) isNewerThanBackup(t *Target, seen hold) bool {
	bundle := p.History.Bundle
	generatedByHub := names.IsAgentBundle(bundle, t.Cluster)
	rolledBackByUser := bundle.Annotations[revision.RollbackAnnotation] != seen.rollback && p.History.Rollback.Reason == fleet.BundleReasonRollbackRequested
	running := t.Deployment.Status.Running
	hasNewPlaintext := p.memory.firstSynced > 0 && p.History.Current() > p.memory.firstSynced
	mayLoseRollback := p.contradictsAgent(running) || p.mayBeRejectedPlaintext(running) && !hasNewPlaintext
	return generatedByHub || rolledBackByUser || p.hasChangedSince(seen) && !mayLoseRollback
}

func (p *planner) hasChangedSince(seen hold) bool {
	bundle := p.History.Bundle
	return bundle.Generation > seen.generation || resync.Between(bundle, seen.since, p.now)
}

// mayBeRejectedPlaintext reports whether the spec may be the version of a lost rollback, encrypted again. The hub cannot compare
// the two without a revision of the rejected version.
func (p *planner) mayBeRejectedPlaintext(running *fleet.RunningVersion) bool {
	hist := p.History
	lostRollback := running.Rejected != "" && running.Rollbacks > hist.Rollbacks()
	isRecorded := func(rev *fleet.BundleRevision) bool { return rev.Spec.Version == running.Rejected }
	return lostRollback && hist.Bundle.Spec.Decryption != nil && !slices.ContainsFunc(hist.Revisions, isRecorded)
}

// runsReleaseThatWasHeld reports whether a hold has been confirmed, but the agent has not replaced the release yet. If the new version
// is withdrawn, the cluster must keep that release, because every earlier revision may be older than it. bd may be nil.
func runsReleaseThatWasHeld(bd *fleet.BundleDeployment) bool {
	if bd == nil || bd.Status.Running == nil {
		return false
	}
	confirmed := bd.Annotations[handoff.ConfirmAnnotation]
	return confirmed != "" && confirmed == handoff.Confirmation(*bd.Status.Running) && bd.Status.Running.DeploymentID != bd.Spec.DeploymentID
}

// contradictsAgent reports whether the hub has lost a rollback or an undo that an agent has carried out, and would reverse it. A sync
// cannot tell whether that is wanted, because neither is in Git.
func (p *planner) contradictsAgent(running *fleet.RunningVersion) bool {
	hist := p.History
	if running.Rejected != "" && running.Rejected == hist.Version && hist.Rollback.To > 0 {
		return false // the version has been rejected again
	}
	return running.Rollbacks > hist.Rollbacks() && (hist.Rollback.To > 0 || running.Rejected == hist.Version)
}
