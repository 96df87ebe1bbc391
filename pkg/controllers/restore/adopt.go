package restore

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// restoreWindow is how long after the restored hub's first start new objects count as part of the restore. A later Cluster
// only has the same name, and must not get the Secrets in the namespace.
const restoreWindow = 10 * time.Minute

func (h handler) onCluster(key string, c *fleet.Cluster) (*fleet.Cluster, error) {
	restoredAt := h.Identity.Get().RestoredAt()
	if restoredAt.IsZero() || registration.IsSkipped(c) {
		return c, nil
	}
	place, err := registration.PlaceOf(c.Annotations)
	if err != nil {
		return c, nil // the cluster controller reports it
	}
	ns, err := kube.Optional(h.Namespaces.Cache().Get(names.ClusterPlace(c.Namespace, c.Name, place.Next(c.Spec.Revoked).Round)))
	if err != nil || ns == nil || !shouldAdopt(c, ns, restoredAt) {
		return c, err
	}
	updated := c.DeepCopy()
	metav1.SetMetaDataAnnotation(&updated.ObjectMeta, names.RestoredAnnotation, registration.Adoption(ns, c))
	if updated, err = h.Clusters.Update(updated); err != nil {
		return c, fmt.Errorf("adopting namespace %s for restored cluster %s: %w", ns.Name, key, err)
	}
	return updated, nil
}

func shouldAdopt(c *fleet.Cluster, ns *corev1.Namespace, restoredAt time.Time) bool {
	if ns.DeletionTimestamp != nil || registration.IsAdopted(ns, c) || registration.IsPlaceOf(ns, c) {
		return false
	}
	deadline := restoredAt.Add(restoreWindow)
	if _, owned := names.ParseOwnerRef(ns.Annotations[names.OwnerAnnotation]); !owned {
		deadline = restoredAt // upstream Fleet sets no owner, but a tenant can create such a namespace too
	}
	return c.CreationTimestamp.Time.Before(deadline) && ns.CreationTimestamp.Time.Before(deadline) &&
		ns.Annotations[names.ClusterNamespaceAnnotation] == c.Namespace && ns.Annotations[names.ClusterAnnotation] == c.Name
}
