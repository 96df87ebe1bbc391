package cluster

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// forwardPrune copies spec.pruneReleases to the heartbeat Lease. The agent cannot watch its Cluster, but receives the Lease
// with every heartbeat.
func (h *handler) forwardPrune(in input) error {
	var request string
	if ids := in.cluster.Spec.PruneReleases; len(ids) > 0 {
		request = fmt.Sprintf("%d %s", in.cluster.Generation, strings.Join(ids, " "))
	}
	if in.lease == nil || in.lease.Annotations[names.PruneAnnotation] == request ||
		in.namespace == nil || !registration.IsPlaceOf(in.namespace, in.cluster) {
		return nil
	}
	lease := in.lease.DeepCopy()
	if request == "" {
		delete(lease.Annotations, names.PruneAnnotation)
	} else {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, names.PruneAnnotation, request)
	}
	if _, err := h.Leases.Update(lease); err != nil {
		return fmt.Errorf("writing the prune request to Lease %s/%s: %w", lease.Namespace, lease.Name, err)
	}
	// A request that is withdrawn before the cache has this write would otherwise stay on the Lease.
	h.Clusters.EnqueueAfter(in.cluster.Namespace, in.cluster.Name, debounceInterval)
	return nil
}
