package controllers

import (
	"context"
	"errors"
	"fmt"

	"github.com/sirupsen/logrus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/rancher/fleet/pkg/kube/process"
)

// probeAPIServer returns the probe of the hub's APIMonitor. It logs when the result changes.
func probeAPIServer(clients kubernetes.Interface, election process.Election) func(context.Context) error {
	failing := false
	return func(ctx context.Context) error {
		err := checkAPIServer(ctx, clients, election)
		switch {
		case errors.Is(err, context.Canceled): // the controller is shutting down
		case err != nil && !failing:
			logrus.Warnf("The check of the hub's API server failed; no cluster is marked offline while this continues: %v", err)
		case err == nil && failing:
			logrus.Info("The check of the hub's API server passes again")
		}
		failing = err != nil
		return err
	}
}

// checkAPIServer fails while the API server may be unable to serve agents. Reading the leader Lease is not enough: a restarted
// API server with thousands of agents can answer that long before it is ready.
func checkAPIServer(ctx context.Context, clients kubernetes.Interface, election process.Election) error {
	// The leader may read its Lease, so Forbidden means that permissions are not loaded yet.
	_, err := clients.CoordinationV1().Leases(election.Namespace).Get(ctx, election.Name, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("reading the leader Lease: %w", err)
	}
	err = clients.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
	// An administrator or a proxy may have hidden the endpoint.
	if err == nil || apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return fmt.Errorf("reading /readyz: %w", err)
}
