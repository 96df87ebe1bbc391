package controllers

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/rancher/fleet/pkg/kube/process"
)

// probeAPIServer returns a check that fails while the API server may be unable to serve agents. Reading the leader Lease is not
// enough: a restarted API server answers that long before it has loaded the ServiceAccounts and RoleBindings of a large fleet.
func probeAPIServer(clients kubernetes.Interface, election process.Election) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := clients.CoordinationV1().Leases(election.Namespace).Get(ctx, election.Name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("reading the leader Lease: %w", err)
		}
		err = clients.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
		// An administrator or a proxy may have hidden the endpoint.
		if err == nil || apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("the API server is not ready: %w", err)
	}
}
