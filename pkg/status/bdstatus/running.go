package bdstatus

import (
	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/common/conditions"
)

// Held reports whether the hub or the agent keeps what a cluster has after a restore, and its replacement is not confirmed.
func Held(bd *fleet.BundleDeployment) bool {
	if bd == nil {
		return false
	}
	if _, proposed := decision.ProposalOf(bd); proposed {
		return true
	}
	return HeldByAgent(bd)
}

// HeldByAgent reports whether the agent refuses spec.deploymentID, and neither the hub nor a user has answered that.
func HeldByAgent(bd *fleet.BundleDeployment) bool {
	deployed := falseCondition(bd, fleet.BundleDeploymentConditionDeployed)
	if deployed == nil || deployed.Reason != fleet.BundleDeploymentReasonHeldAfterRestore || handoff.IsConfirmed(bd, bd.Status.Running) {
		return false
	}
	if bd.Status.LostDecision == "" { // an agent of an earlier release
		return bd.Status.Running != nil
	}
	_, isLost := decision.Lost(bd)
	return isLost
}

// ForRollout returns a held BundleDeployment as if it were ready at its running version, and any other unchanged. A rollout
// updates broken clusters regardless of its limits, and would otherwise replace all held releases concurrently.
func ForRollout(bd *fleet.BundleDeployment) *fleet.BundleDeployment {
	if bd == nil || bd.Status.Running == nil || !HeldByAgent(bd) {
		return bd
	}
	healthy, running := *bd, bd.Status.Running.DeploymentID
	healthy.Spec.DeploymentID, healthy.Status.AppliedDeploymentID, healthy.Status.Ready = running, running, true
	return &healthy
}

// Available reports whether the last known phase of a BundleDeployment, which may be nil, is Ready or Drifted. A held release
// counts with the readiness that ForRollout gives it. This is not evidence for a gate: see State.ReadyOn.
func Available(bd *fleet.BundleDeployment) bool {
	if bd == nil || !bd.Status.Ready || bd.Status.AppliedDeploymentID != bd.Spec.DeploymentID {
		return false
	}
	// A plan asks this several times for each cluster, and nearly all of them report nothing else.
	reportsProblem := falseCondition(bd, fleet.BundleDeploymentConditionDeployed) != nil || falseCondition(bd, fleet.BundleDeploymentConditionInstalled) != nil
	if !reportsProblem || Held(bd) {
		return true
	}
	d := delivery{bd: bd}
	d.report = d.currentReport()
	phase := d.progress().Phase
	return phase == Ready || phase == Drifted
}

// HasHealthyRelease is Available, and also true for a ready release whose BundleDeployment has only a staged version. A cluster
// has that after it has rejoined behind a closed gate.
func HasHealthyRelease(bd *fleet.BundleDeployment) bool {
	if bd != nil && bd.Spec.DeploymentID == "" && bd.Status.Running != nil {
		return bd.Status.Ready
	}
	return Available(bd)
}

// Running returns the last version that was applied successfully, or nil if there is none or it is unknown. Older agents
// report only appliedDeploymentID, which also names a version that failed to install.
func Running(bd *fleet.BundleDeployment) *fleet.RunningVersion {
	reported, applied := bd.Status.Running, bd.Status.AppliedDeploymentID
	installed := conditions.GetCondition(bd.Status.Conditions, fleet.BundleDeploymentConditionInstalled)
	if applied == "" || installed != nil && installed.Status != corev1.ConditionTrue {
		return reported
	}
	if reported != nil && (reported.DeploymentID == applied || !conditions.IsTrue(bd.Status.Conditions, fleet.BundleDeploymentConditionDeployed)) {
		return reported
	}
	running := &fleet.RunningVersion{DeploymentID: applied}
	if applied == bd.Spec.DeploymentID {
		if source, ok := handoff.SourceOf(bd); ok {
			running.Commit = source.Commit
		} else if applied == bd.Spec.StagedDeploymentID && bd.Spec.HelmChartOptions == nil {
			running.Commit = bd.Labels[fleet.CommitLabel]
		}
	}
	return running
}

// Runs reports whether a version is the running one.
func Runs(bd *fleet.BundleDeployment, deploymentID string) bool {
	running := Running(bd)
	return running != nil && running.DeploymentID == deploymentID
}

// RunsOnly is Runs, unless the agent reports an unfinished deployment. A failed upgrade may have replaced some of the objects.
func RunsOnly(bd *fleet.BundleDeployment, deploymentID string) bool {
	isUnfinished := falseCondition(bd, fleet.BundleDeploymentConditionDeployed) != nil || falseCondition(bd, fleet.BundleDeploymentConditionInstalled) != nil
	return Runs(bd, deploymentID) && !isUnfinished
}
