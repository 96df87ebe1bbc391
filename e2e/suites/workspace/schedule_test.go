package workspace_test

import (
	"fmt"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestScheduleHoldsChangesAcrossRestarts(t *testing.T) {
	f := sharedFixture(t)
	const name, waiting = "scheduled", "next Schedule window"
	location, err := time.LoadLocation("Asia/Kolkata")
	require.NoError(t, err)
	opensIn := func(d time.Duration) string {
		return fmt.Sprintf(`spec: {schedule: "%s * * *", duration: 1h, location: %s, targets: {clusters: [{clusterSelector: {matchLabels: {env: prod}}}]}}`,
			time.Now().Add(d).In(location).Format("5 4 15"), location)
	}
	f.create(t, "Schedule", name, opensIn(time.Hour)+"\nmetadata: {finalizers: [fleet.cattle.io/schedule-finalizer]}")
	f.await(t, "Schedule", name, `"matchingClusters":["edge"]`)
	f.await(t, "Cluster", "edge", `"scheduled":true`)
	f.create(t, "Bundle", name, bundle(name, "1"))
	f.await(t, "Bundle", name, waiting)
	assert.Empty(t, f.value(t, name))

	t.Log("the window opens on time, and stays open after a restart")
	f.patch(t, "Schedule", name, opensIn(2*time.Second))
	f.awaitValue(t, name, "1")
	f.await(t, "Schedule", name, `"active":true`)
	f.whileHubIsStopped(t, func() { f.patch(t, "Bundle", name, bundle(name, "2")) })
	f.awaitValue(t, name, "2")

	t.Log("the window closes while the hub is stopped")
	f.whileHubIsStopped(t, func() {
		f.patch(t, "Schedule", name, opensIn(-2*time.Hour))
		f.patch(t, "Bundle", name, bundle(name, "3"))
	})
	f.await(t, "Bundle", name, waiting)
	assert.Equal(t, "2", f.value(t, name))

	t.Log("removal waits too, until the Schedule is deleted")
	f.patch(t, "Bundle", name, `spec: {targets: []}`)
	f.await(t, "Bundle", name, "removal from 1 cluster is waiting")
	assert.Equal(t, "2", f.value(t, name))
	f.delete(t, "Schedule", name)
	f.awaitValue(t, name, "")
}
