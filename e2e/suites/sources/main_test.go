// Package sources_test deploys HelmOps and `fleet apply` folders through a real hub and agent, with a Helm repository and an
// OCI registry on loopback. One control plane is both the hub and the downstream cluster.
package sources_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/proc"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

const (
	timeout   = 2 * time.Minute
	workspace = "fleet-local"
)

var (
	helmOps    = fleet.SchemeGroupVersion.WithResource("helmops")
	policies   = fleet.SchemeGroupVersion.WithResource("policies")
	configMaps = corev1.SchemeGroupVersion.WithResource("configmaps")
	secrets    = corev1.SchemeGroupVersion.WithResource("secrets")
)

func TestMain(m *testing.M) { os.Exit(stage.Main(m)) }

type env struct {
	*stage.Stage
	gitJob *proc.Process
}

var shared stage.SharedBed[env]

func setup(t *testing.T) *env {
	t.Helper()
	e := shared.Of(t, func() *env {
		s, err := stage.NewForSuite(stage.SharedClusters(t, stage.SharedPlane{Name: "hub"})[0].ControlPlane)
		require.NoError(t, err)
		s.Env = stage.Election(60*time.Second, 50*time.Second, time.Second)
		ctx := stage.Until(t, 2*timeout)
		require.NoError(t, s.InstallHub(ctx, nil))
		_, err = s.StartController(ctx)
		require.NoError(t, err)
		gitJob, err := s.StartGitJob(ctx)
		require.NoError(t, err)
		_, err = s.RunPods(ctx, s.Hub)
		require.NoError(t, err)
		_, err = s.AwaitConnected(ctx, workspace, fleet.LocalClusterName)
		require.NoError(t, err)
		return &env{s, gitJob}
	})
	e.ExplainFailure(t)
	return e
}

// put creates or replaces an object in the workspace.
func (e *env) put(t *testing.T, resource schema.GroupVersionResource, kind, name, body string) {
	t.Helper()
	manifest := fmt.Appendf(nil, "apiVersion: %s\nkind: %s\nmetadata: {name: %s}\n%s", resource.GroupVersion(), kind, name, body)
	_, err := e.Hub.Dynamic.Resource(resource).Namespace(workspace).
		Patch(t.Context(), name, types.ApplyPatchType, manifest, metav1.PatchOptions{FieldManager: "test", Force: new(true)})
	require.NoError(t, err)
}

func (e *env) remove(t *testing.T, resource schema.GroupVersionResource, name string) {
	t.Helper()
	require.NoError(t, e.Hub.Dynamic.Resource(resource).Namespace(workspace).Delete(t.Context(), name, metav1.DeleteOptions{}))
}

func (e *env) awaitGone(t *testing.T, resource schema.GroupVersionResource, namespace, name string) {
	t.Helper()
	stage.AwaitWithin(t, timeout, resource.Resource+"/"+name+" to be deleted", func(ctx context.Context) (bool, string, error) {
		object, err := stage.Get[metav1.PartialObjectMetadata](ctx, e.Hub, resource, namespace, name)
		return err == nil && object == nil, "it exists", err
	})
}

// awaitValue waits for a deployed ConfigMap.
func (e *env) awaitValue(t *testing.T, name, want string) {
	t.Helper()
	stage.AwaitWithin(t, timeout, "ConfigMap "+name+" to have "+want, func(ctx context.Context) (bool, string, error) {
		found, err := stage.Get[corev1.ConfigMap](ctx, e.Hub, configMaps, "default", name)
		if found == nil {
			return false, "not found", err
		}
		return found.Data["value"] == want, found.Data["value"], nil
	})
}

func (e *env) bundle(t *testing.T, name string) *fleet.Bundle {
	t.Helper()
	bundle, err := stage.Get[fleet.Bundle](t.Context(), e.Hub, stage.Bundles, workspace, name)
	require.NoError(t, err)
	require.NotNil(t, bundle, name)
	return bundle
}
