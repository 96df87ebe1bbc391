package delivery_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/count"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// C07, C08, C09, and the budget: once all is ready, nothing is written but Leases and what agents say at their check-ins;
// a heartbeat starts no other work.
func TestNothingIsWrittenWhileNothingChanges(t *testing.T) {
	f := sharedFixture(t)
	f.postponeHubProgressDeadlines(t)
	const name = "quiet"
	f.create(t, newBundle(name, toBoth(), configMap("cm", "a"),
		file("app.yaml", "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: app}\nspec:\n  selector: {matchLabels: {app: app}}\n"+
			"  template: {metadata: {labels: {app: app}}, spec: {containers: [{name: c, image: nginx}]}}\n")))
	f.awaitReady(t, name, 2)
	f.awaitQuiet(t)
	// The agent polls for the end of an earlier test's uninstall, so it reports that later.
	f.awaitLeftovers(t, "no uninstall is in progress", func(l fleet.AgentLeftovers) bool {
		return !slices.ContainsFunc(l.Releases, func(r fleet.LeftoverRelease) bool {
			return r.Reason == fleet.LeftoverReasonWaitingForDependents
		})
	})
	f.awaitQuiet(t)

	watched := stage.Reduced(t, "seconds of quiet", 40, 300) // longer than two heartbeats
	var leases int
	all := count.Counts{}
	deadline := time.Now().Add(time.Duration(watched) * time.Second)
	for time.Now().Before(deadline) {
		time.Sleep(time.Second) // the observation window
		require.NoError(t, f.log.Read(func(e count.Entry) {
			switch {
			case !e.Key.Write() || e.UserAgent == "stage" || count.Events(e.Key) || count.Reviews(e.Key):
			case count.Leases(e.Key):
				leases++
			case e.Key.Resource == "clusters" && e.Key.Subresource == "status" && e.UserAgent == "fleet-agent": // lastSeen
			default:
				all[e.Key]++
			}
		}))
	}
	require.Zero(t, all.Total(), "written while nothing changed:\n%s", all)
	require.NotZero(t, leases, "no Lease was renewed, so this shows nothing")
}

// postponeHubProgressDeadlines keeps Kubernetes from writing the status of the chart's Deployments ten minutes after their
// creation. They never get ready Pods, because the hub runs as processes.
func (f *fixture) postponeHubProgressDeadlines(t *testing.T) {
	t.Helper()
	deployments := f.Hub.Kube.AppsV1().Deployments(stage.SystemNamespace)
	list, err := deployments.List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	patch := []byte(`{"spec":{"progressDeadlineSeconds":86400}}`)
	for _, deployment := range list.Items {
		_, err := deployments.Patch(t.Context(), deployment.Name, types.MergePatchType, patch, metav1.PatchOptions{})
		require.NoError(t, err)
	}
}

// The agent's own bundle is adopted and Ready, and that has restarted no agent.
func TestAgentBundlesAreReady(t *testing.T) {
	f := sharedFixture(t)
	for _, name := range []string{one, two} {
		f.awaitReady(t, "fleet-agent-"+name, 1)
		require.Len(t, f.nodes[name].Agents(stage.SystemNamespace), 1)
		deployment, err := f.AwaitAgent(stage.Context(t), f.clusters[name], stage.SystemNamespace)
		require.NoError(t, err)
		require.Equal(t, "1", deployment.Annotations["deployment.kubernetes.io/revision"], "the agent of %s was rolled", name)
		bd, err := f.deployment(t.Context(), "fleet-agent-"+name, name)
		require.NoError(t, err)
		require.NotNil(t, bd)
		require.NotEmpty(t, bd.Labels[fleet.BundleLabel])
	}
}
