package bundle

import (
	"fmt"
	"testing"
	"time"

	"github.com/rancher/wrangler/v3/pkg/genericcondition"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
)

func TestDelaysGrowWithTheFleetExceptForFailures(t *testing.T) {
	pending := &fleet.BundleDeployment{Spec: fleet.BundleDeploymentSpec{DeploymentID: "v1"}}
	failed := pending.DeepCopy()
	failed.Status.Conditions = []genericcondition.GenericCondition{{Type: "Deployed", Status: "False", Reason: "Error", Message: "invalid chart"}}
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		state                   bundleState
		change, report, failure time.Duration
	}{
		"small fleet":             {bundleState{clusters: 10, expectedReports: 10}, 53 * ms, 100 * ms, 100 * ms},
		"canary of a large fleet": {bundleState{clusters: 5000, expectedReports: 1}, 1550 * ms, maxUrgentDelay, maxUrgentDelay},
		"wave of a large fleet":   {bundleState{clusters: 5000, expectedReports: 2000}, 1550 * ms, 6 * time.Second, maxUrgentDelay},
		"limits":                  {bundleState{clusters: 50000, expectedReports: 50000}, maxUrgentDelay, maxReportDelay, maxUrgentDelay},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, tc.change, tc.state.changeDelay())
			require.Equal(t, tc.report, tc.state.reportDelay(pending))
			require.Equal(t, tc.failure, tc.state.reportDelay(failed))
		})
	}
}

func TestLargeBatchIsFollowedByANewObservation(t *testing.T) {
	w := newWorld(t)
	for i := range maxCreated + 1 {
		w.addCluster(fmt.Sprint("c", i), prod)
	}
	w.bundles.Add(newBundle(func(b *fleet.Bundle) { b.Spec.RolloutStrategy = &fleet.RolloutStrategy{MaxNew: new(maxCreated)} }))

	w.mustLook()

	require.Equal(t, maxCreated, w.status().NewlyCreated)
	require.Equal(t, maxCreated, w.h.stateOf(workspace, app).expectedReports)
	require.True(t, w.woken())
}

func TestAReconnectingClusterRequeuesItsBundles(t *testing.T) {
	w := newWorld(t)
	w.addCluster("c", prod)
	w.bundles.Add(newBundle())
	w.mustLook()
	w.woken()
	connected := w.clusters.Live(workspace, "c")
	reconnecting := connected.DeepCopy()
	conditions.SetCondition(&reconnecting.Status.Conditions, "AgentConnected", "True", "Reconnecting", "", time.Now())

	w.h.onCluster(reconnecting, reconnecting)
	require.False(t, w.woken())
	w.h.onCluster(reconnecting, connected)
	require.True(t, w.woken())
}
