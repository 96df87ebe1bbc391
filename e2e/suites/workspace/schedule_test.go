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
	e := setup(t)
	const name, waiting = "scheduled", "next Schedule window"
	location, err := time.LoadLocation("Asia/Kolkata")
	require.NoError(t, err)
	opensIn := func(d time.Duration) string {
		return fmt.Sprintf(`spec: {schedule: "%s * * *", duration: 1h, location: %s, targets: {clusters: [{clusterSelector: {matchLabels: {env: prod}}}]}}`,
			time.Now().Add(d).In(location).Format("5 4 15"), location)
	}
	e.create(t, "Schedule", name, opensIn(time.Hour)+"\nmetadata: {finalizers: [fleet.cattle.io/schedule-finalizer]}")
	e.await(t, "Schedule", name, `"matchingClusters":["edge"]`)
	e.await(t, "Cluster", "edge", `"scheduled":true`)
	e.create(t, "Bundle", name, bundle(name, "1"))
	e.await(t, "Bundle", name, waiting)
	assert.Empty(t, e.value(t, name))

	t.Log("the window opens on time, and stays open after a restart")
	e.patch(t, "Schedule", name, opensIn(2*time.Second))
	e.awaitValue(t, name, "1")
	e.await(t, "Schedule", name, `"active":true`)
	e.whileHubIsStopped(t, func() { e.patch(t, "Bundle", name, bundle(name, "2")) })
	e.awaitValue(t, name, "2")

	t.Log("the window closes while the hub is stopped")
	e.whileHubIsStopped(t, func() {
		e.patch(t, "Schedule", name, opensIn(-2*time.Hour))
		e.patch(t, "Bundle", name, bundle(name, "3"))
	})
	e.await(t, "Bundle", name, waiting)
	assert.Equal(t, "2", e.value(t, name))

	t.Log("removal waits too, until the Schedule is deleted")
	e.patch(t, "Bundle", name, `spec: {targets: []}`)
	e.await(t, "Bundle", name, "removal from 1 cluster(s) is waiting")
	assert.Equal(t, "2", e.value(t, name))
	e.delete(t, "Schedule", name)
	e.awaitValue(t, name, "")
}
