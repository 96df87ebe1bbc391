package controllers

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// requiredCRDs are all checked, because Rancher creates some of them before it installs the fleet-crd chart.
var requiredCRDs = []string{
	fleet.BundleResourceName, fleet.BundleDeploymentResourceName, fleet.BundleNamespaceMappingResourceName,
	fleet.ClusterResourceName, fleet.ClusterGroupResourceName, fleet.ClusterRegistrationResourceName,
	fleet.ClusterRegistrationTokenResourceName, fleet.ContentResourceName, fleet.GitRepoResourceName,
	fleet.GitRepoRestrictionResourceName, fleet.HelmOpResourceName, fleet.ImageScanResourceName,
	fleet.PolicyResourceName, fleet.ScheduleResourceName,
}

// awaitCRDs waits until the API server serves Fleet's CRDs, and returns false if ctx ends first. The pod must report
// Ready meanwhile: Rancher may wait for the fleet chart before it installs fleet-crd.
func awaitCRDs(ctx context.Context, clients kubernetes.Interface) bool {
	var logged string
	return wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		missing, err := missingCRDs(ctx, clients)
		if err == nil && len(missing) == 0 {
			return true, nil
		}
		cause := "install the fleet-crd chart; missing: " + strings.Join(missing, ", ")
		if err != nil {
			cause = err.Error()
		}
		if cause != logged && ctx.Err() == nil {
			logrus.Warnf("Waiting for CRDs: %s", cause)
			logged = cause
		}
		return false, nil
	}) == nil
}

func missingCRDs(ctx context.Context, clients kubernetes.Interface) ([]string, error) {
	var served metav1.APIResourceList
	err := clients.Discovery().RESTClient().Get().AbsPath("/apis", fleet.SchemeGroupVersion.String()).Timeout(15 * time.Second).Do(ctx).Into(&served)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(requiredCRDs), func(name string) bool {
		return slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool { return r.Name == name })
	}), nil
}
