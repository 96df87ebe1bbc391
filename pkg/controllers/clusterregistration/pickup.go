package clusterregistration

import (
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// pickupLead is ample time for the credentialaccess controller to send its Role update once the credential exists.
const pickupLead = 10 * time.Millisecond

// yieldToPickup reports whether to finish a new grant a moment later, and requeues it if so. The API server serves RBAC
// escalation checks only every 100 ms, and the first should go to the Role that lets the agent read its credential.
// While other agents wait it does not yield: the checks are shared then, and the queue is long.
func (h *handler) yieldToPickup(r *fleet.ClusterRegistration) bool {
	key := refusalKey(r)
	if h.pickupLead == 0 || r.Status.Granted || h.waiting() > 1 {
		h.yielding.Delete(key)
		return false
	}
	now := h.Clock.Now()
	until, _ := h.yielding.LoadOrStore(key, now.Add(h.pickupLead))
	left := until.(time.Time).Sub(now)
	if left <= 0 {
		return false
	}
	h.Registrations.EnqueueAfter(r.Namespace, r.Name, left)
	return true
}
