package manageagent

import (
	"context"
	"fmt"
	"time"

	"github.com/rancher/wrangler/v3/pkg/genericcondition"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/registration"
)

// status holds the conditions that this controller owns.
type status struct {
	// reason and message are set if Reconciled is False.
	reason, message string
	upgrade         upgradeStatus
}

// report sets the Cluster's conditions Reconciled and AgentUpgraded. An ordinary join sets neither.
func (h *handler) report(_ context.Context, in observed, d decision, s status, err error) error {
	if err != nil || d.action == deleteBundle {
		return err
	}
	_, err = kube.UpdateStatus(h.Clusters, in.cluster, kube.ClusterStatus, func(stored *fleet.ClusterStatus) {
		if s.reason != "" {
			conditions.SetCondition(&stored.Conditions, fleet.ClusterConditionReconciled, metav1.ConditionFalse, s.reason, s.message, in.now)
			return
		}
		// Reconciled is set to True only after a failure, which saves a write per join.
		if conditions.GetCondition(stored.Conditions, fleet.ClusterConditionReconciled) != nil {
			conditions.SetCondition(&stored.Conditions, fleet.ClusterConditionReconciled, metav1.ConditionTrue, "", "", in.now)
		}
		if v := s.upgrade; v.reason != "" {
			conditions.SetCondition(&stored.Conditions, fleet.ClusterConditionAgentUpgraded, v.status, v.reason, v.message, in.now)
		}
	})
	return err
}

// Reasons of condition AgentUpgraded, besides those that agents report.
const (
	reasonUpgraded  = "Upgraded"
	reasonWaiting   = "Waiting"
	reasonUpgrading = "Upgrading"
	reasonStalled   = "Stalled"
)

// upgradeStatus is condition AgentUpgraded. Without a reason, the condition is left as it is.
type upgradeStatus struct {
	status          metav1.ConditionStatus
	reason, message string
	// recheckAt is when time alone changes the condition, or zero for never.
	recheckAt time.Time
}

// upgradeCondition returns the state of an agent's upgrade. waitsFor is empty unless the agent waits for a wave. Success is
// reported only after another state, which saves a write per join.
func upgradeCondition(c *fleet.Cluster, a agent, waitsFor string, now time.Time) upgradeStatus {
	have := conditions.GetCondition(c.Status.Conditions, fleet.ClusterConditionAgentUpgraded)
	switch u := c.Status.Agent.Upgrade; {
	case waitsFor != "":
		return upgradeStatus{status: metav1.ConditionUnknown, reason: reasonWaiting, message: waitsFor}
	case a.running == a.written && (u == nil || u.Reason == registration.UpgradeTakenBack):
		// A generation that was rolled back is no longer the desired one.
		if have == nil {
			return upgradeStatus{}
		}
		return upgradeStatus{status: metav1.ConditionTrue, reason: reasonUpgraded}
	case u != nil && u.Reason != "" && a.reachable:
		return upgradeStatus{status: metav1.ConditionFalse, reason: registration.UpgradeReason(u.Reason), message: registration.UpgradeMessage(u.Message)}
	case a.running != a.written && !a.reachable && isInProgress(have, c):
		return upgradeStatus{status: metav1.ConditionUnknown, reason: reasonWaiting, message: unavailableReason(c)}
	case a.running == a.written, !a.reachable:
		return upgradeStatus{} // its last report may be outdated
	}
	return pendingUpgradeCondition(a, have, now)
}

// isInProgress reports whether the condition shows an upgrade without a problem of its own. A hold explains a stalled upgrade, but
// an agent that stalled and then went offline may have done so because of the upgrade.
func isInProgress(have *genericcondition.GenericCondition, c *fleet.Cluster) bool {
	if have == nil {
		return false
	}
	_, held := registration.CloneOf(c.Annotations)
	return have.Reason == reasonUpgrading || have.Reason == reasonWaiting || have.Reason == reasonStalled && held
}

// pendingUpgradeCondition handles an agent that does not run the desired version and reports no reason.
func pendingUpgradeCondition(a agent, have *genericcondition.GenericCondition, now time.Time) upgradeStatus {
	v := upgradeStatus{
		status: metav1.ConditionUnknown, reason: reasonUpgrading,
		message: fmt.Sprintf("generation %s was sent to the agent, which has not reported running it yet", a.written),
	}
	// The timeout starts when the condition is written. The Bundle may be much older, as when a repair has reinstalled the agent.
	since, joinEnds := now, a.writtenAt.Add(upgradeTimeout)
	switch {
	case have == nil && !a.releasedByWave && now.Before(joinEnds):
		return upgradeStatus{recheckAt: joinEnds} // it has just joined
	case have == nil:
	case have.Reason == reasonStalled:
		return upgradeStatus{}
	case have.Reason == reasonUpgrading && have.Status == corev1.ConditionUnknown:
		// A condition that is older than the Bundle's generation is about an earlier upgrade.
		if t, err := time.Parse(time.RFC3339, have.LastUpdateTime); err == nil && !t.Before(a.writtenAt) {
			since = t
		}
	}
	if ends := since.Add(upgradeTimeout); now.Before(ends) {
		v.recheckAt = ends
		return v
	}
	running := "another generation"
	if a.running == "" {
		running = "an unknown generation"
	}
	return upgradeStatus{
		status: metav1.ConditionFalse, reason: reasonStalled,
		message: fmt.Sprintf("generation %s was sent to the agent more than %s ago, but %s is still running; check Deployment fleet-agent and its pods on the downstream cluster", a.written, upgradeTimeout, running),
	}
}
