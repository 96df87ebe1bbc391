package registration

import (
	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/names"
)

// Adoption is the value of names.RestoredAnnotation that assigns a restored namespace to its Cluster. It is stored on the
// Cluster because the hub may not update namespaces, and has both UIDs so that a copy of it assigns nothing.
func Adoption(ns *corev1.Namespace, c *fleet.Cluster) string {
	return string(c.UID) + "/" + string(ns.UID)
}

// IsAdopted reports whether the Cluster adopted the namespace after a restore.
func IsAdopted(ns *corev1.Namespace, c *fleet.Cluster) bool {
	return c.Annotations[names.RestoredAnnotation] == Adoption(ns, c)
}
