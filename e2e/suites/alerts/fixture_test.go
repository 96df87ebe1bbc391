package alerts_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/proc"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

const (
	// The guide routes the alerts of the workspace shop to its team, and all others to the platform team.
	shop, otherWorkspace = "shop", "lab"
	firstPod, secondPod  = "controller-0", "controller-1"
	heartbeat            = "5s"
)

// fixture is a hub whose agents run in namespaces of its own cluster.
type fixture struct {
	*stage.Fixture
	prometheus prometheus
	alerts     *webhook
	// metrics has the metrics address of each Pod, and processes the running controllers and agents.
	metrics   map[string]string
	processes map[string]*proc.Process
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	requirePrograms(t)
	f := &fixture{
		alerts: &webhook{}, processes: map[string]*proc.Process{},
		metrics: map[string]string{firstPod: stage.FreeAddress(t), secondPod: stage.FreeAddress(t), "gitjob": stage.FreeAddress(t)},
	}
	// FleetControllerDown fires after 30 seconds, so a standby must take over well before that.
	f.Fixture = stage.NewFixture(t, lab.New(t), stage.HubOptions{
		WithoutLocalCluster: true, Heartbeat: heartbeat, Election: stage.Election(12*time.Second, 10*time.Second, time.Second),
	})
	f.InstallCharts(t)
	f.CreateWorkspace(t, shop)
	f.CreateWorkspace(t, otherWorkspace)
	f.startController(t, firstPod)
	f.RunGitJob(t, "--metrics-bind-address", f.metrics["gitjob"])
	return f
}

func (f *fixture) startController(t *testing.T, pod string) {
	t.Helper()
	var err error
	f.processes[pod], err = f.StartControllerAs(stage.Context(t), pod, "--metrics-bind-address", f.metrics[pod])
	require.NoError(t, err)
}

// awaitLeader waits until Prometheus has the totals of a controller.
func (f *fixture) awaitLeader(t *testing.T, pod string) {
	t.Helper()
	f.prometheus.await(t, fmt.Sprintf("fleet_clusters{pod=%q}", pod))
}

func (f *fixture) newToken(t *testing.T, cluster string) map[string]any {
	t.Helper()
	values, err := f.NewToken(stage.Context(t), shop, cluster, fleet.ClusterRegistrationTokenSpec{TTL: &metav1.Duration{Duration: time.Hour}, ClusterName: cluster})
	require.NoError(t, err)
	return values
}

func (f *fixture) join(t *testing.T, cluster string) {
	t.Helper()
	require.NoError(t, f.Hub.PrepareAgent(t.Context(), cluster, cluster))
	require.NoError(t, f.Hub.WriteBootstrap(t.Context(), cluster, f.newToken(t, cluster)))
	f.startAgent(t, cluster)
}

func (f *fixture) startAgent(t *testing.T, cluster string) {
	t.Helper()
	var err error
	f.processes[cluster], err = f.StartBareAgent(stage.Context(t), f.Hub, cluster, cluster, "HEARTBEAT_INTERVAL="+heartbeat)
	require.NoError(t, err)
	_, err = f.AwaitConnected(stage.Context(t), shop, cluster)
	require.NoError(t, err)
}

func (f *fixture) stop(t *testing.T, name string) {
	t.Helper()
	_, err := f.processes[name].Stop(time.Minute)
	require.NoError(t, err)
}

func (f *fixture) apply(t *testing.T, kind, workspace, name, spec string) {
	t.Helper()
	body := fmt.Appendf(nil, "{apiVersion: fleet.cattle.io/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s}}", kind, name, spec)
	_, err := f.Hub.Dynamic.Resource(fleet.SchemeGroupVersion.WithResource(strings.ToLower(kind)+"s")).Namespace(workspace).
		Patch(t.Context(), name, types.ApplyPatchType, body, metav1.PatchOptions{FieldManager: "test"})
	require.NoError(t, err)
}

func (f *fixture) runCLI(t *testing.T, args ...string) string {
	t.Helper()
	out, err := f.CLI(stage.Context(t), args...)
	require.NoError(t, err, out)
	return out
}
