package restore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

func TestOnlyARestoredClusterAdoptsTheNamespace(t *testing.T) {
	restoredAt := time.Unix(1e9, 0)
	c := &fleet.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "edge", UID: "new"}}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: names.ClusterNamespace("team", "edge"), UID: "ns", Annotations: map[string]string{
		names.ClusterNamespaceAnnotation: "team", names.ClusterAnnotation: "edge",
		names.OwnerAnnotation: names.OwnerRef{Kind: "Cluster", Namespace: "team", Name: "edge", UID: "old"}.String(),
	}}}
	assert.True(t, shouldAdopt(c, ns, restoredAt))
	c.Annotations = map[string]string{names.RestoredAnnotation: registration.Adoption(ns, c)}
	assert.True(t, registration.IsPlaceOf(ns, c))
	assert.False(t, shouldAdopt(c, ns, restoredAt), "already adopted")

	c.UID, c.CreationTimestamp.Time = "later", restoredAt.Add(time.Hour)
	assert.False(t, registration.IsPlaceOf(ns, c), "a copied annotation")
	assert.False(t, shouldAdopt(c, ns, restoredAt), "a later Cluster of the same name")
}
