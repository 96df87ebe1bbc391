package delivery

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/status/detail"
	"github.com/rancher/fleet/pkg/overview"
)

func TestOnlyACurrentStatusAddsAnUnreleasedVersion(t *testing.T) {
	running := func(state fleet.BundleState, commit string, revision int64) overview.Deployment {
		return overview.Deployment{State: state, Running: &fleet.RunningVersion{Commit: commit}, Detail: &detail.Deployment{RunningRevision: revision}}
	}
	waiting := running(fleet.WaitApplied, "aaa", 1)
	waiting.Behind, waiting.Message = true, "waiting for its turn in the rollout"
	assert.Equal(t, waiting, withUnreleasedVersion(running(fleet.Ready, "aaa", 1), waiting))

	for name, deployed := range map[string]overview.Deployment{
		"newer commit":                 running(fleet.Ready, "bbb", 1),
		"newer revision of one commit": running(fleet.Ready, "aaa", 2),
		"failure":                      running(fleet.NotReady, "aaa", 1),
		"unknown running version":      {State: fleet.Ready},
	} {
		assert.Equal(t, deployed, withUnreleasedVersion(deployed, waiting), name)
	}
	ready := running(fleet.Ready, "aaa", 1)
	assert.Equal(t, ready, withUnreleasedVersion(ready, overview.Deployment{}), "the status does not name the cluster")
}

func TestClusterThatWaitsIsNotListedAsReady(t *testing.T) {
	version := &fleet.RunningVersion{Commit: "aaa"}
	deployed := overview.Deployment{State: fleet.Ready, Running: version, Detail: &detail.Deployment{RunningRevision: 2}}
	for name, test := range map[string]struct {
		running *fleet.RunningVersion
		status  detail.Deployment
		want    fleet.BundleState
	}{
		"a denied version has no revision":        {version, detail.Deployment{WaitsForHub: true, RunningRevision: 2, WantedRevision: 2}, fleet.WaitApplied},
		"the clusters run several revisions":      {nil, detail.Deployment{WaitsForHub: true, WantedRevision: 3}, fleet.WaitApplied},
		"a rollback waits":                        {nil, detail.Deployment{WaitsForHub: true, WantedRevision: 1}, fleet.WaitApplied},
		"the status is older than the deployment": {nil, detail.Deployment{WaitsForHub: true, WantedRevision: 2}, fleet.Ready},
		"a forced sync has just been applied":     {version, detail.Deployment{RunningRevision: 2, WantedRevision: 2}, fleet.Ready},
	} {
		reported := overview.Deployment{State: fleet.WaitApplied, Running: test.running, Detail: &test.status}
		got := withUnreleasedVersion(deployed, reported)
		assert.Equal(t, test.want, got.State, name)
		assert.Equal(t, test.want != fleet.Ready, got.Behind, name)
	}
}
