package hub

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/sets"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// EachRegistrationFor visits the ClusterRegistrations that were granted to a cluster, and those that were granted to none. It may
// visit others of the workspace too.
func EachRegistrationFor(ctx context.Context, h *Client, cluster Ref, visit func(*fleet.ClusterRegistration) error) error {
	visited := sets.New[string]()
	visitOnce := func(r *fleet.ClusterRegistration) error {
		if visited.Has(r.Name) {
			return nil
		}
		visited.Insert(r.Name)
		return visit(r)
	}
	// In this order, one that is granted in between is not missed.
	for _, name := range []string{"", cluster.Name} {
		options := metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("status.clusterName", name).String()}
		err := Each(ctx, h, Registrations, cluster.Workspace, options, visitOnce)
		if apierrors.IsBadRequest(err) { // Kubernetes 1.30 and upstream Fleet's CRD cannot select by this field
			return Each(ctx, h, Registrations, cluster.Workspace, metav1.ListOptions{}, visitOnce)
		} else if err != nil {
			return err
		}
	}
	return nil
}
