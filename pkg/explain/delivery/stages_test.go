package delivery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
)

func TestExplainStages(t *testing.T) {
	facts := world(t, bundle("cm.yaml=1"), cluster("a", prod), cluster("b", prod))
	facts.Bundle = bundle("cm.yaml=2")
	facts.Bundle.Spec.RolloutStrategy = &fleet.RolloutStrategy{Partitions: []fleet.Partition{
		{Name: "first", ClusterName: "a", RequireApproval: true}, {Name: "second", ClusterName: "b", RequireApproval: true},
	}}
	facts.Bundle.Status.Rollout = &fleet.RolloutStatus{Reason: "WaitingForApproval", Message: "needs approval", Stages: []fleet.StageStatus{
		{Name: "first", State: fleet.StagePassed, ApprovedBy: "reviewer"}, {Name: "second", State: fleet.StageWaitingForApproval},
	}}
	e := At(facts).Explain()
	assert.Equal(t, "needs approval", e.Rollout.WaitsFor)
	assert.Equal(t, "reviewer", e.Rollout.Partitions[0].ApprovedBy)
	assert.Equal(t, fleet.StageWaitingForApproval, e.Rollout.Partitions[1].State)
	assert.Equal(t, []string{"the hub to reconcile the bundle", "needs approval"}, []string{e.Clusters[0].WaitsFor, e.Clusters[1].WaitsFor})

	facts.Bundle.Status.Rollout.Reason, facts.Bundle.Status.Rollout.Message = fleet.BundleReasonRolloutFailed, "Pod web crashes (cluster ws/a)"
	e = At(facts).Explain()
	assert.Equal(t, "Pod web crashes (cluster ws/a)", e.Rollout.WaitsFor)
	assert.Equal(t, "a fix or a rollback, because the new version failed on another cluster", e.Clusters[1].WaitsFor)

	facts.Bundle.Status.Rollout = nil
	conditions.SetCondition(&facts.Bundle.Status.Conditions, fleet.ConditionRolledBack, "True", "RolloutFailed", "a failed", time.Time{})
	e = At(facts).Explain()
	assert.Equal(t, "a failed", e.Rollout.RolledBack)
	assert.Equal(t, "a new version, or `fleet bundle rollback ws/app --undo`", e.Rollout.WaitsFor)
}

func TestExplainCountsAClusterInTheFirstPartitionThatSelectsIt(t *testing.T) {
	facts := world(t, bundle("cm.yaml=1"), cluster("canary", prod), cluster("prod", prod))
	facts.Bundle.Spec.RolloutStrategy = &fleet.RolloutStrategy{Partitions: []fleet.Partition{
		{Name: "canary", ClusterName: "canary", Soak: &metav1.Duration{Duration: time.Second}}, {Name: "rest", ClusterSelector: &metav1.LabelSelector{}},
	}}
	e := At(facts).Explain()
	sizes := map[string]int{}
	for _, p := range e.Rollout.Partitions {
		sizes[p.Name] = p.Clusters
	}
	assert.Equal(t, map[string]int{"canary": 1, "rest": 1}, sizes)
	assert.Equal(t, []string{"canary", "rest"}, []string{e.Clusters[0].Partition, e.Clusters[1].Partition})
}
