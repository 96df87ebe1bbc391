package delivery

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
)

func TestNextStepAsksForAFixOnlyIfTheVersionFails(t *testing.T) {
	for name, tc := range map[string]struct {
		reason bdstatus.Reason
		states []string
		want   string
	}{
		"unknown outcome":     {bdstatus.PodError, []string{bdstatus.StateUnknownOutcome}, "run it again"},
		"without a Pod error": {bdstatus.Resources, []string{bdstatus.StateUnknownOutcome}, "run it again"},
		"outdated Pod":        {bdstatus.PodError, []string{bdstatus.StateOutdatedPod}, "Delete the outdated Pod"},
		"lost node":           {bdstatus.Resources, []string{bdstatus.StateNodeLost}, "lost node"},
		"beside a crash loop": {bdstatus.PodError, []string{bdstatus.StateUnknownOutcome, bdstatus.StateCrashLoop}, "Fix the Bundle"},
		"another problem":     {bdstatus.MissingDependency, []string{bdstatus.StateUnknownOutcome}, "dependsOn"},
	} {
		t.Run(name, func(t *testing.T) {
			unready := make([]fleet.NonReadyStatus, len(tc.states))
			for i, state := range tc.states {
				unready[i].Summary.State = state
			}
			cluster := Cluster{Workspace: "stores", Name: "edge-1"}
			cluster.addResources(unready, nil, false)
			sameName := Cluster{Workspace: "plants", Name: "edge-1", Offline: true}
			a := advisor{Explanation: &Explanation{Clusters: []Cluster{sameName, cluster}}, bundle: &fleet.Bundle{}, cluster: "stores/edge-1"}
			a.causes.Problem.Reason = tc.reason

			assert.Contains(t, a.forProblem(), tc.want)
		})
	}
}
