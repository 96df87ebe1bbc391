package bundleplan

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/rollout/stages"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

// withoutJobInRollback keeps a Job that a rollback has started on one cluster from delaying the others.
func (p *planner) withoutJobInRollback(placement stages.Placement) stages.Placement {
	if p.History.Rollback.To > 0 {
		placement.Deployment = bdstatus.WithoutRunningJob(placement.Deployment)
	}
	return placement
}

// upgradesInRollback reports whether a rollback's revision is newer than that of an unpaused cluster. It is a new version for that
// cluster, which therefore waits for the Jobs of the others.
func (p *planner) upgradesInRollback() bool {
	rollback := p.History.Rollback
	if rollback.To == 0 || rollback.PerCluster {
		return false
	}
	for i := range p.clusters {
		if t := p.clusters[i].candidate; t.Deployment != nil && !t.Cluster.Spec.Paused {
			if own := p.revisionOf(t.Deployment); own > 0 && own < rollback.To {
				return true
			}
		}
	}
	return false
}

// waitsOnlyForJob reports whether a revision runs a Job, and is otherwise ready on all connected clusters that have it.
func (s *Snapshot) waitsOnlyForJob(number int64) (hasJob bool) {
	for i := range s.Candidate.Targets {
		t := &s.Candidate.Targets[i]
		bd := t.Deployment
		if bd == nil || bdstatus.IsOffline(t.Cluster) || revision.Of(bd, bd.Spec.DeploymentID, s.History.Revisions) != number {
			continue
		}
		if !bdstatus.Of(bdstatus.WithoutRunningJob(bd), bdstatus.Target{Cluster: t.Cluster}).ReadyOn(bd.Spec.DeploymentID) {
			return false
		}
		hasJob = hasJob || bdstatus.RunningJob(bd) != ""
	}
	return hasJob
}

// returnsToPartial reports whether a command has returned to a good revision that some partitions never admitted. It is a new
// version for those, so they wait for the earlier ones and their Jobs.
func (h History) returnsToPartial() bool {
	rev := revision.Find(h.Revisions, h.Rollback.To)
	return rev != nil && !h.Rollback.PerCluster && h.IsGood(h.Rollback.To) && !stages.AdmittedEverywhere(rev.Spec.Rollout)
}

// runningJob describes a Job of the wanted version on the first connected cluster that runs one, or is empty.
func (p *planner) runningJob() string {
	for i := range p.clusters {
		_, t := p.goal(&p.clusters[i])
		if job := bdstatus.RunningJob(t.Deployment); job != "" && t.IsReleased() && !bdstatus.IsOffline(t.Cluster) {
			return fmt.Sprintf("cluster %s: %s", t.Key(), job)
		}
	}
	return ""
}

// setRunningJob writes the condition from which users who cannot read BundleDeployments learn of a Job.
func (r Report) setRunningJob(status *fleet.BundleStatus) {
	if r.runningJob == "" {
		RemoveCondition(status, bdstatus.ConditionJobRunning)
		return
	}
	conditions.SetCondition(&status.Conditions, bdstatus.ConditionJobRunning, metav1.ConditionTrue, "", r.runningJob, r.planner.now)
}
