package bdstatus_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

func TestAvailableAgreesWithThePhase(t *testing.T) {
	for _, status := range []string{`{}`, runsV2, `status: {ready: true}`, `status: {appliedDeploymentID: v2}`} {
		for _, report := range []string{
			`{}`, paused, `status: {nonModified: false}`, `status: {conditions: [{type: Installed, status: "False"}]}`,
			notDeployed("Retrying", "refused", "{deploymentID: v2}"), notDeployed("Applying", "waiting for a hook", "{deploymentID: v2}"),
		} {
			bd := parse[fleet.BundleDeployment](t, wantsV2, status, report)
			phase := bdstatus.Of(bd, bdstatus.Target{}).Phase
			assert.Equal(t, phase == bdstatus.Ready || phase == bdstatus.Drifted, bdstatus.Available(bd), "%s with %s", status, report)
		}
	}
	assert.False(t, bdstatus.Available(nil))

	held := parse[fleet.BundleDeployment](t, wantsV2, `status: {running: {deploymentID: v3}}`, notDeployed("HeldAfterRestore", "", "null"))
	assert.True(t, bdstatus.Available(bdstatus.ForRollout(held)))
}

func TestRunsOnlyIsFalseAfterAFailedUpgrade(t *testing.T) {
	const runsV1 = `status: {running: {deploymentID: v1}}`
	assert.True(t, bdstatus.RunsOnly(parse[fleet.BundleDeployment](t, runsV1), "v1"))
	for _, conditions := range []string{
		`[{type: Deployed, status: "False"}]`,
		`[{type: Deployed, status: "True"}, {type: Installed, status: "False"}]`,
	} {
		bd := parse[fleet.BundleDeployment](t, runsV1, "status: {conditions: "+conditions+"}")
		assert.True(t, bdstatus.Runs(bd, "v1"), conditions)
		assert.False(t, bdstatus.RunsOnly(bd, "v1"), conditions)
	}
}
