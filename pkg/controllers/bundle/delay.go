package bundle

import (
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
)

// A reconcile visits every cluster of its Bundle. Events are therefore collected for longer the more clusters it has, which keeps
// the CPU time for each event independent of the size of the fleet.
const (
	// soon collects the changes that come together, such as many deletions.
	soon = 50 * time.Millisecond
	// maxUrgentDelay limits the delay of a failure, of a change to a Cluster, and of reports while few clusters are unavailable.
	maxUrgentDelay = 3 * time.Second
	maxReportDelay = 30 * time.Second

	changeDelayPerCluster  = 300 * time.Microsecond
	reportDelayPerCluster  = 5 * time.Millisecond
	reportDelayPerExpected = 3 * time.Millisecond
)

// changeDelay is how long changes to the Clusters and other inputs of a Bundle are collected.
func (s bundleState) changeDelay() time.Duration {
	return min(soon+time.Duration(s.clusters)*changeDelayPerCluster, maxUrgentDelay)
}

// reconnectDelay is how long Clusters that start or stop reconnecting are collected. Many do so at once, while the hub is busy.
func (s bundleState) reconnectDelay() time.Duration {
	return min(soon+time.Duration(s.clusters)*reportDelayPerCluster, maxReportDelay)
}

// urgentReportDelay is how long reports are collected if the rollout may have to act on one of them.
func (s bundleState) urgentReportDelay() time.Duration {
	return min(soon+time.Duration(s.clusters)*reportDelayPerCluster, maxUrgentDelay)
}

// reportDelay is longer while thousands of other reports are expected, unless the report is a failure.
func (s bundleState) reportDelay(bd *fleet.BundleDeployment) time.Duration {
	urgent := s.urgentReportDelay()
	bulk := min(time.Duration(s.expectedReports)*reportDelayPerExpected, maxReportDelay)
	if bulk <= urgent || bdstatus.Of(bd, bdstatus.Target{}).Phase == bdstatus.Failed {
		return urgent
	}
	return bulk
}

func (h *handler) stateOf(namespace, name string) bundleState {
	return h.state.Get(namespace + "/" + name)
}

// enqueueChanged requeues a Bundle after a change to one of its inputs.
func (h *handler) enqueueChanged(namespace, name string) {
	h.waker.Wake(namespace, name, h.stateOf(namespace, name).changeDelay())
}
