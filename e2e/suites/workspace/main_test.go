// Package workspace_test covers what is configured per workspace (Policies, Schedules, OCI storage) with a real hub and
// agent. Tests that affect every Bundle or restart the hub do not run in parallel.
package workspace_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"github.com/rancher/fleet/e2e/proc"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube"
)

const timeout = 2 * time.Minute

func TestMain(m *testing.M) { os.Exit(stage.Main(m)) }

// env is a hub with one downstream cluster, "edge".
type env struct {
	*stage.Stage
	edge       *stage.Cluster
	cluster    *fleet.Cluster
	controller *proc.Process
}

var shared stage.SharedBed[env]

func setup(t *testing.T) *env {
	e := shared.Of(t, func() *env {
		hub, edge := stage.HubAndEdge(t)
		hub.Env = stage.Election(60*time.Second, 50*time.Second, time.Second)
		ctx := stage.Until(t, 2*timeout)
		require.NoError(t, hub.InstallHub(ctx, map[string]any{"bootstrap": map[string]any{"enabled": false}}))
		controller, err := hub.StartController(ctx)
		require.NoError(t, err)
		_, err = hub.RunPods(ctx, edge)
		require.NoError(t, err)
		require.NoError(t, hub.JoinByManager(ctx, edge, stage.Workspace, "edge", map[string]string{"env": "prod"}))
		cluster, err := hub.AwaitConnected(ctx, stage.Workspace, "edge")
		require.NoError(t, err)
		return &env{Stage: hub, edge: edge, cluster: cluster, controller: controller}
	})
	e.ExplainFailure(t)
	return e
}

func (e *env) whileHubIsStopped(t *testing.T, do func()) {
	_, err := e.controller.Stop(timeout)
	require.NoError(t, err)
	defer func() {
		e.controller, err = e.StartController(stage.Until(t, timeout))
		require.NoError(t, err)
	}()
	do()
}

func eventually(t *testing.T, check func(*assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, check, timeout, 200*time.Millisecond)
}

func (e *env) client(kind string) dynamic.ResourceInterface {
	resource := strings.Replace(strings.ToLower(kind)+"s", "policys", "policies", 1)
	namespace := stage.Workspace
	if kind == "BundleDeployment" {
		namespace = e.cluster.Status.Namespace
	}
	return e.Hub.Dynamic.Resource(fleet.SchemeGroupVersion.WithResource(resource)).Namespace(namespace)
}

// create creates a Fleet object from YAML, and deletes it after the test.
func (e *env) create(t *testing.T, kind, name, body string) {
	t.Helper()
	var obj unstructured.Unstructured
	require.NoError(t, yaml.Unmarshal([]byte(body), &obj.Object))
	obj.SetGroupVersionKind(fleet.SchemeGroupVersion.WithKind(kind))
	obj.SetName(name)
	_, err := e.client(kind).Create(t.Context(), &obj, metav1.CreateOptions{FieldValidation: "Strict"})
	require.NoError(t, err)
	t.Cleanup(func() { e.delete(t, kind, name) })
}

func (e *env) patch(t *testing.T, kind, name, body string, subresource ...string) {
	t.Helper()
	patch, err := yaml.YAMLToJSON([]byte(body))
	require.NoError(t, err)
	_, err = e.client(kind).Patch(t.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{FieldValidation: "Strict"}, subresource...)
	require.NoError(t, err)
}

func (e *env) delete(t *testing.T, kind, name string) {
	t.Helper()
	require.NoError(t, kube.IgnoreNotFound(e.client(kind).Delete(context.Background(), name, metav1.DeleteOptions{})))
	e.await(t, kind, name, fmt.Sprintf("%q not found", name))
}

// get returns an object as JSON, or the error.
func (e *env) get(kind, name string) string {
	obj, err := e.client(kind).Get(context.Background(), name, metav1.GetOptions{})
	if err != nil {
		return err.Error()
	}
	obj.SetManagedFields(nil)
	text, _ := obj.MarshalJSON() // it was just decoded from JSON
	return string(text)
}

func (e *env) await(t *testing.T, kind, name, text string) {
	t.Helper()
	eventually(t, func(c *assert.CollectT) { assert.Contains(c, e.get(kind, name), text) })
}

func (e *env) awaitEvent(t *testing.T, name, reason string) {
	t.Helper()
	eventually(t, func(c *assert.CollectT) {
		events, err := e.Hub.Kube.CoreV1().Events(stage.Workspace).List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=" + name + ",reason=" + reason})
		require.NoError(c, err)
		assert.NotEmpty(c, events.Items)
	})
}

func configMap(name, value string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\ndata: {value: %q}\n", name, value)
}

// bundle deploys one ConfigMap to the namespace "default".
func bundle(name, value string) string {
	return fmt.Sprintf(`spec: {targets: [{clusterName: edge}], resources: [{name: cm.yaml, content: %q}]}`, configMap(name, value))
}

// value returns what a ConfigMap on the downstream cluster holds, or "" if it does not exist.
func (e *env) value(t require.TestingT, name string) string {
	cm, err := e.edge.Kube.CoreV1().ConfigMaps("default").Get(context.Background(), name, metav1.GetOptions{})
	require.NoError(t, kube.IgnoreNotFound(err))
	return cm.Data["value"]
}

func (e *env) awaitValue(t *testing.T, name, want string) {
	t.Helper()
	eventually(t, func(c *assert.CollectT) {
		got := e.value(c, name)
		assert.True(c, got == want, "ConfigMap %s has %.20q, want %.20q", name, got, want)
	})
}
