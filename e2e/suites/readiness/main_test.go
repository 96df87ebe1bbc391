// Package readiness_test checks on real Pods that a bundle is Ready only if its workloads run, and that the hub names the cause if
// they do not. All cases run concurrently, in one namespace of one cluster.
//
// `scripts/test integration readiness -update` records the statuses that the unit tests replay. With --full, the suite also rolls
// out liveness probes with the rollout guide's deadline and soak, which takes half an hour.
//
// TestRolloutTests rolls out a version that is ready and answers only with errors, once with a test hook and once with a Prometheus.
//
// TestIncidentFitsOnOneScreen breaks six bundles with one commit, and reads the CLI on a pseudo-terminal of 120 columns and 40
// lines. If FLEET_SCREENSHOTS is the absolute path of a directory, it saves those screens and the dashboard's there, which needs
// chromium. docs/guides/status.md shows them. Without control planes, `go test ./pkg/cli -v -run ScreensOfAnIncident` prints the
// screens of a simulated incident in color, at 80 and 120 columns.
package readiness_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/yaml"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

const (
	// timeout limits a wait, which shares the machine with all other cases.
	timeout   = 8 * time.Minute
	namespace = "workloads"
	// edge is the cluster with a real node. It shares the workspace of the hub's own cluster, whose node is simulated.
	edge      = "edge"
	workspace = stage.LocalWorkspace
	// deniedResource has a quota of zero.
	deniedResource = "example.com/dongle"
)

func TestMain(m *testing.M) { os.Exit(stage.MainWithTimeout(m, timeout)) }

type fixture struct {
	*stage.Fixture
	edge *stage.Cluster
	// missingImage is in a registry that has no images.
	missingImage string

	mu sync.Mutex
	// seen has every version of each Bundle, so that no case polls the hub or misses a moment of readiness.
	seen map[string][]*fleet.Bundle
}

func TestReadiness(t *testing.T) {
	f := newFixture(t)
	_, err := f.StartAgent(stage.Context(t), f.edge, stage.SystemNamespace, "agent")
	require.NoError(t, err)
	_, err = f.AwaitConnected(stage.Context(t), workspace, edge)
	require.NoError(t, err)

	concurrently(t, map[string]func(*testing.T){
		"broken":    f.brokenWorkloads,
		"ready":     f.readyWorkloads,
		"canary":    f.canaryWithAStuckJob,
		"dependent": f.dependentOfAStuckJob,
		"expired":   f.failedJobThatItsTTLRemoves,
	})
	// Beside the many Pods above, a healthy one can take longer to start than these rollouts' deadline.
	concurrently(t, map[string]func(*testing.T){
		"liveness":   f.canariesWithLivenessProbes,
		"leak":       f.canaryWithALeak,
		"sidecar":    f.canaryWithAKilledSidecar,
		"autoscaler": f.canaryWithoutAMetricsServer,
	})
}

// concurrently runs subtests without the limit of -parallel, because they mostly wait.
func concurrently(t *testing.T, tests map[string]func(*testing.T)) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}

// newFixture starts control planes for one test, because it installs the hub and joins the cluster.
func newFixture(t *testing.T) *fixture {
	lab.NeedNodes(t)
	f := &fixture{Fixture: stage.StartHub(t, lab.New(t), stage.HubOptions{}), seen: map[string][]*fleet.Bundle{}}
	f.edge = stage.NewCluster(t, lab.WithNodes(1))
	f.prepareEdge(t)
	require.NoError(t, f.JoinByManager(t.Context(), f.edge, workspace, edge, nil))
	f.JoinLocal(t)
	f.watchBundles(t)
	return f
}

func (f *fixture) prepareEdge(t *testing.T) {
	registry := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(registry.Close)
	require.NoError(t, f.edge.PullPlainly(registry.Listener.Addr().String()))
	f.missingImage = registry.Listener.Addr().String() + "/missing:1"

	// The agent runs as a process, so its Pod must stay off the node.
	core := f.edge.Kube.CoreV1()
	taint := []byte(`{"spec": {"taints": [{"key": "example.com/tests-only", "effect": "NoSchedule"}]}}`)
	_, err := core.Nodes().Patch(t.Context(), f.edge.Nodes()[0], types.MergePatchType, taint, metav1.PatchOptions{})
	require.NoError(t, err)

	_, err = core.Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}, metav1.CreateOptions{})
	require.NoError(t, err)
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Name: "dongles"}}
	quota.Spec.Hard = corev1.ResourceList{"requests." + deniedResource: resource.MustParse("0")}
	_, err = core.ResourceQuotas(namespace).Create(t.Context(), quota, metav1.CreateOptions{})
	require.NoError(t, err)
	stage.AwaitNamespaceContents(t, f.edge, namespace)
	stage.AwaitObject(t, f.edge, corev1.SchemeGroupVersion.WithResource("resourcequotas"), namespace, quota.Name, "is enforced",
		func(q *corev1.ResourceQuota) bool { return len(q.Status.Used) > 0 })
}

func (f *fixture) watchBundles(t *testing.T) {
	see := func(object any) {
		bundle := &fleet.Bundle{}
		if runtime.DefaultUnstructuredConverter.FromUnstructured(object.(*unstructured.Unstructured).Object, bundle) == nil {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.seen[bundle.Name] = append(f.seen[bundle.Name], bundle)
		}
	}
	informer := dynamicinformer.NewFilteredDynamicInformer(f.Hub.Dynamic, stage.Bundles, workspace, 0, cache.Indexers{}, nil).Informer()
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: see, UpdateFunc: func(_, object any) { see(object) }})
	require.NoError(t, err)
	go informer.RunWithContext(t.Context())
}

// apply creates or replaces a Bundle for the cluster edge, and returns its generation. options are further fields of its spec.
func (f *fixture) apply(t *testing.T, name, options string, manifests ...string) int64 {
	t.Helper()
	spec := map[string]any{"defaultNamespace": namespace, "targets": []any{map[string]any{"clusterName": edge}}}
	require.NoError(t, yaml.Unmarshal([]byte("{"+options+"}"), &spec))
	spec["resources"] = []any{map[string]any{"name": "all.yaml", "content": strings.Join(manifests, "\n---\n")}}
	bundle := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	bundle.SetGroupVersionKind(fleet.SchemeGroupVersion.WithKind("Bundle"))
	bundle.SetName(name)
	applied, err := f.Hub.Dynamic.Resource(stage.Bundles).Namespace(workspace).Apply(t.Context(), name, bundle, metav1.ApplyOptions{FieldManager: "test", Force: true})
	require.NoError(t, err)
	return applied.GetGeneration()
}

func (f *fixture) history(name string) []*fleet.Bundle {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.seen[name])
}

// await waits until the status of a Bundle describes at least a generation, and satisfies done.
func (f *fixture) await(t *testing.T, name string, generation int64, what string, done func(*fleet.Bundle) bool) {
	t.Helper()
	stage.Eventually(t, fmt.Sprintf("Bundle %s: %s", name, what), func(context.Context) (bool, string, error) {
		history := f.history(name)
		if len(history) == 0 {
			return false, "it does not exist", nil
		}
		bundle := history[len(history)-1]
		return bundle.Status.ObservedGeneration >= generation && done(bundle), causeOf(bundle), nil
	})
}

func (f *fixture) awaitCause(t *testing.T, name string, generation int64, cause string) {
	t.Helper()
	f.await(t, name, generation, "is not ready because of "+cause, func(b *fleet.Bundle) bool { return !isReady(b) && strings.Contains(causeOf(b), cause) })
}

func isReady(b *fleet.Bundle) bool {
	return b.Status.Summary.Ready > 0 && stage.IsTrue(b.Status.Conditions, fleet.BundleConditionReady)
}

func causeOf(b *fleet.Bundle) string {
	if ready := stage.Condition(b.Status.Conditions, fleet.BundleConditionReady); ready != nil {
		return ready.Message
	}
	return ""
}

// pod is the spec of a Pod with one container. Each of its fields is YAML in flow style.
type pod struct{ image, args, container, spec string }

// render returns the spec. Unless the fields change that, the container runs until it is stopped.
func (p pod) render(restartPolicy string) string {
	if p.image == "" {
		p.image = lab.PauseImage
	}
	return fmt.Sprintf("{restartPolicy: %s, terminationGracePeriodSeconds: 1, tolerations: [{operator: Exists}], "+
		"containers: [{name: main, image: %q, args: [%s], %s}], %s}", restartPolicy, p.image, p.args, p.container, p.spec)
}

// succeeds is the argument with which the container exits with 0.
const succeeds = "reach"

// manifest returns a workload. spec has further fields of its spec.
func manifest(kind, name, spec string, p pod) string {
	const template = "{apiVersion: %s, kind: %s, metadata: {name: %s}, spec: {template: {metadata: {labels: {app: %[3]s}}, spec: %s}, %s}}"
	switch kind {
	case "Pod":
		return fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: %s}", name, p.render("Always"))
	case "Job":
		return fmt.Sprintf(template, "batch/v1", kind, name, p.render("Never"), spec)
	}
	return fmt.Sprintf(template, "apps/v1", kind, name, p.render("Always"), "selector: {matchLabels: {app: "+name+"}}, "+spec)
}

func configMap(name string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + "}}"
}
