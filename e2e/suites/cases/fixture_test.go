package cases

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/proc"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// fixture is a hub with its controller and one downstream cluster.
type fixture struct {
	*stage.Fixture
	edge *stage.Cluster
}

var shared, second stage.SharedBed[fixture]

// sharedFixture returns the fixture of the tests that affect only their own workspace. The hub does not register itself:
// no test runs its agent, so the hub would keep redeploying it while tests count requests.
func sharedFixture(t *testing.T) *fixture {
	t.Helper()
	f := shared.Of(t, func() *fixture {
		clusters := stage.SharedClusters(t, stage.Audited("hub"), stage.Audited("edge"))
		values := map[string]any{"bootstrap": map[string]any{"enabled": false, "namespace": ""}}
		options := stage.HubOptions{Values: values, Heartbeat: heartbeat, Election: election, Shared: true}
		return &fixture{Fixture: stage.StartHub(t, clusters[0].ControlPlane, options), edge: clusters[1]}
	})
	if !f.Controller.Running() {
		f.RunController(t)
	}
	return f
}

// secondFixture returns another shared hub for the same downstream cluster. It soon deletes unused ClusterRegistrations, and its
// agents' grace period is longer than their leader's Lease, as in production.
func secondFixture(t *testing.T) *fixture {
	t.Helper()
	f := second.Of(t, func() *fixture {
		clusters := stage.SharedClusters(t, stage.Audited("second"), stage.Audited("edge"))
		values := map[string]any{"registration": map[string]any{"ttlUngranted": shortest.String()}}
		options := stage.HubOptions{Values: values, WithoutLocalCluster: true, Heartbeat: "10s", Election: election, Shared: true}
		return &fixture{Fixture: stage.StartHub(t, clusters[0].ControlPlane, options), edge: clusters[1]}
	})
	f.ExplainFailure(t)
	return f
}

// newFixture starts a hub for one test. The downstream cluster is the shared one.
func newFixture(t *testing.T, values map[string]any, hubOptions ...lab.Option) *fixture {
	t.Helper()
	edge := stage.SharedClusters(t, stage.Audited("edge"))[0]
	plane := lab.New(t, append(hubOptions, lab.WithAudit())...)
	options := stage.HubOptions{Values: values, Heartbeat: heartbeat, Election: election}
	return &fixture{Fixture: stage.StartHub(t, plane, options), edge: edge}
}

// manage writes a Cluster with its kubeconfig secret; the agent gets a namespace of its own.
func (f *fixture) manage(t *testing.T, p stage.Tenant, name string) {
	t.Helper()
	f.CreateWorkspace(t, p.Workspace)
	f.writeKubeconfig(t, p.Workspace, name)
	f.writeCluster(t, p, name)
}

func (f *fixture) writeKubeconfig(t *testing.T, workspace, name string) {
	t.Helper()
	secret, err := stage.KubeconfigSecret(f.edge, workspace, kubeconfigOf(name))
	require.NoError(t, err)
	_, err = f.Hub.Kube.CoreV1().Secrets(workspace).Create(t.Context(), secret, metav1.CreateOptions{})
	require.NoError(t, err)
}

func kubeconfigOf(name string) string {
	if len(name) > 200 {
		name = name[:200]
	}
	return name + "-kubeconfig"
}

func (f *fixture) writeCluster(t *testing.T, p stage.Tenant, name string) {
	t.Helper()
	require.NoError(t, stage.Create(t.Context(), f.Hub, stage.Clusters, "Cluster", p.Workspace, &fleet.Cluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.Workspace, Name: name},
		Spec:       fleet.ClusterSpec{KubeConfigSecret: kubeconfigOf(name), AgentNamespace: p.AgentNamespace},
	}))
	// A cluster without its agent would be healed for as long as the hub lives, beside the tests that follow.
	t.Cleanup(func() {
		err := f.Hub.Dynamic.Resource(stage.Clusters).Namespace(p.Workspace).Delete(context.Background(), name, metav1.DeleteOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			t.Errorf("cleaning up: %v", err)
		}
	})
}

func (f *fixture) deleteCluster(t *testing.T, workspace, name string) {
	t.Helper()
	require.NoError(t, f.Hub.Dynamic.Resource(stage.Clusters).Namespace(workspace).Delete(t.Context(), name, metav1.DeleteOptions{}))
}

// agent starts the agent of a tenant and ends it with the test.
func (f *fixture) agent(t *testing.T, p stage.Tenant, pod string) *proc.Process {
	t.Helper()
	process, err := f.StartAgent(stage.Context(t), f.edge, p.AgentNamespace, pod)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("--- the end of the log of the controller\n%s", f.Controller.Tail(60))
		}
	})
	process.EndWithTest(t)
	return process
}

func (f *fixture) connected(t *testing.T, p stage.Tenant, name string) *fleet.Cluster {
	t.Helper()
	cluster, err := f.AwaitConnected(stage.Context(t), p.Workspace, name)
	require.NoError(t, err)
	return cluster
}

// userObject is something of a user's on the downstream cluster; the returned function says that it is still that one.
func (f *fixture) userObject(t *testing.T) (stillThere func()) {
	t.Helper()
	cm, err := f.edge.Kube.CoreV1().ConfigMaps("default").Create(t.Context(), &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "user-"},
	}, metav1.CreateOptions{})
	require.NoError(t, err)
	return func() {
		t.Helper()
		now, err := f.edge.Kube.CoreV1().ConfigMaps("default").Get(t.Context(), cm.Name, metav1.GetOptions{})
		require.NoError(t, err)
		require.Equal(t, cm.UID, now.UID)
	}
}

// requests are the registration requests of a workspace.
func (f *fixture) requests(t *testing.T, workspace string) []fleet.ClusterRegistration {
	t.Helper()
	list, err := stage.List[fleet.ClusterRegistration](t.Context(), f.Hub, stage.Registrations, workspace)
	require.NoError(t, err)
	return list
}
