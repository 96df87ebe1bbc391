// Package content_test sends realistic content through a hub and its local agent. It compares the result with the helm
// command, deploys upstream Fleet's examples, and checks how failures are reported and recovered from.
package content_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

const (
	timeout   = 2 * time.Minute
	workspace = stage.LocalWorkspace
	// addressSpace limits each process, so that a bundle can exhaust the agent without exhausting the machine.
	addressSpace = 16 << 30
)

var bundleDeployments = fleet.SchemeGroupVersion.WithResource("bundledeployments")

func TestMain(m *testing.M) { os.Exit(stage.Main(m)) }

type env struct {
	*stage.Stage
	clusterNamespace string
}

var shared stage.SharedBed[env]

func sharedEnv(t *testing.T) *env {
	t.Helper()
	e := shared.Of(t, func() *env { return startEnv(t) })
	e.ExplainFailure(t)
	return e
}

func startEnv(t *testing.T) *env {
	s, err := stage.NewForSuite(lab.Shared(t, "hub"))
	require.NoError(t, err)
	// Some examples name hosts on the internet. Every request that is not for loopback ends at this proxy.
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	s.Env = append(stage.Election(time.Minute, 50*time.Second, time.Second),
		"HTTP_PROXY="+proxy.URL, "HTTPS_PROXY="+proxy.URL, "NO_PROXY=127.0.0.1")
	limited := filepath.Join(s.Hub.Dir, "fleet")
	script := fmt.Sprintf("#!/bin/sh\nulimit -v %d && exec %q \"$@\"\n", addressSpace>>10, s.Program)
	require.NoError(t, os.WriteFile(limited, []byte(script), 0o700))
	s.Program = limited

	ctx := stage.Until(t, 2*timeout)
	require.NoError(t, s.InstallHub(ctx, nil))
	_, err = s.StartController(ctx)
	require.NoError(t, err)
	_, err = s.RunPods(ctx, s.Hub)
	require.NoError(t, err)
	cluster, err := s.AwaitConnected(ctx, workspace, "local")
	require.NoError(t, err)
	e := &env{Stage: s, clusterNamespace: cluster.Status.Namespace}
	e.awaitReady(t, "fleet-agent-local")
	return e
}

func await(t *testing.T, what string, done stage.Look) {
	t.Helper()
	require.NoError(t, stage.AwaitEvery(stage.Until(t, timeout), 250*time.Millisecond, what, done))
}

// files maps the paths of a bundle's resources to their content.
type files map[string]string

const chartYAML = "{apiVersion: v2, name: sample, version: 1.0.0}"

func configMap(name, value string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\ndata: {value: '%s'}\n", name, value)
}

// newBundle returns a bundle that deploys to a namespace of the same name.
func newBundle(name string, content files) *fleet.Bundle {
	b := &fleet.Bundle{ObjectMeta: metav1.ObjectMeta{Name: name}}
	b.Spec.DefaultNamespace = name
	b.Spec.Targets = []fleet.BundleTarget{{ClusterName: "local"}}
	for _, path := range slices.Sorted(maps.Keys(content)) {
		b.Spec.Resources = append(b.Spec.Resources, fleet.BundleResource{Name: path, Content: content[path]})
	}
	return b
}

func (e *env) apply(t *testing.T, b *fleet.Bundle) {
	t.Helper()
	b.SetGroupVersionKind(fleet.SchemeGroupVersion.WithKind("Bundle"))
	b.Namespace = workspace
	data, err := json.Marshal(b)
	require.NoError(t, err)
	_, err = e.Hub.Dynamic.Resource(stage.Bundles).Namespace(workspace).
		Patch(t.Context(), b.Name, types.ApplyPatchType, data, metav1.PatchOptions{FieldManager: "test", Force: new(true)})
	require.NoError(t, err)
}

// remove deletes a bundle and waits until its namespace has no Helm release left.
func (e *env) remove(t *testing.T, name, namespace string) {
	t.Helper()
	require.NoError(t, e.Hub.Dynamic.Resource(stage.Bundles).Namespace(workspace).Delete(t.Context(), name, metav1.DeleteOptions{}))
	await(t, name+" is uninstalled", func(ctx context.Context) (bool, string, error) {
		list, err := e.Hub.Kube.CoreV1().Secrets(namespace).List(ctx, metav1.ListOptions{LabelSelector: "owner=helm"})
		return err == nil && len(list.Items) == 0, "a release Secret exists", err
	})
}

// awaitMessage waits until the Bundle's Ready condition matches. An empty message waits for Ready.
func (e *env) awaitMessage(t *testing.T, name, message string) {
	t.Helper()
	await(t, fmt.Sprintf("bundle %s reports %q", name, message), func(ctx context.Context) (bool, string, error) {
		b, err := stage.Get[fleet.Bundle](ctx, e.Hub, stage.Bundles, workspace, name)
		if err != nil || b == nil || b.Status.ObservedGeneration != b.Generation {
			return false, "not observed yet", err
		}
		seen := stage.Conditions(b.Status.Conditions)
		return (b.Status.Summary.Ready == 1) == (message == "") && strings.Contains(seen, message), seen, nil
	})
}

func (e *env) awaitReady(t *testing.T, name string) {
	t.Helper()
	e.awaitMessage(t, name, "")
}

func (e *env) status(t *testing.T, name string) fleet.BundleDeploymentStatus {
	t.Helper()
	bd, err := stage.Get[fleet.BundleDeployment](t.Context(), e.Hub, bundleDeployments, e.clusterNamespace, name)
	require.NoError(t, err)
	require.NotNil(t, bd)
	return bd.Status
}

func (e *env) awaitValue(t *testing.T, namespace, name, want string) (cm *corev1.ConfigMap) {
	t.Helper()
	await(t, fmt.Sprintf("ConfigMap %s/%s has %q", namespace, name, want), func(ctx context.Context) (ok bool, seen string, err error) {
		cm, err = e.Hub.Kube.CoreV1().ConfigMaps(namespace).Get(ctx, name, metav1.GetOptions{})
		return cm.Data["value"] == want, cm.Data["value"], err
	})
	return cm
}

// explain returns the output of `fleet bundle explain` as one line.
func (e *env) explain(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), e.Binary(), "bundle", "explain", "--kubeconfig", e.Hub.Kubeconfig(), workspace+"/"+name).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return strings.Join(strings.Fields(string(out)), " ")
}
