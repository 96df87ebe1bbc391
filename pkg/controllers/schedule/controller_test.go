package schedule

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/controllers/controllertest"
)

func TestAClusterWithoutSchedulesLosesOnlyItsScheduleStatus(t *testing.T) {
	const group = "fleet.cattle.io"
	clusters := controllertest.New[*fleet.Cluster, *fleet.ClusterList](group, "clusters")
	clusters.Add(&fleet.Cluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ws", Name: "edge"},
		Status:     fleet.ClusterStatus{Namespace: "cluster-ws-edge", Scheduled: true, ActiveSchedule: true},
	})
	h := &handler{Deps: Deps{
		Clusters:  controllertest.OwnedStatus(t, "schedule", clusters),
		Schedules: controllertest.New[*fleet.Schedule, *fleet.ScheduleList](group, "schedules"),
		Groups:    controllertest.New[*fleet.ClusterGroup, *fleet.ClusterGroupList](group, "clustergroups"),
		Clock:     clock.RealClock{},
	}}

	require.NoError(t, h.reconcile(t.Context(), "ws"))

	assert.Equal(t, fleet.ClusterStatus{Namespace: "cluster-ws-edge"}, clusters.Live("ws", "edge").Status)
}
