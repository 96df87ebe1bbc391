package bundle

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/target"
)

var everyCluster = fleet.BundleTarget{ClusterSelector: &metav1.LabelSelector{}}

func (w *world) setBounds(targets ...fleet.GitTarget) {
	b := w.bundles.Live(workspace, app).DeepCopy()
	target.SetBounds(b, &fleet.GitRepo{Spec: fleet.GitRepoSpec{Targets: targets}})
	w.bundles.Add(b)
	w.mustLook()
}

func TestGitRepoTargetsBoundThoseOfABundle(t *testing.T) {
	w := newWorldOfThree(t, fleet.BundleTarget{ClusterName: "a"})
	w.setBounds(fleet.GitTarget{ClusterGroup: "default"})
	w.setTargets(everyCluster)
	w.agentsReport()
	w.mustLook()
	assert.Equal(t, []string{"a", "b"}, w.deployedOn())
	assert.Equal(t, "True  the GitRepo's targets leave out 1 cluster that the Bundle selects: ws/c", w.readyMessage())

	w.relabel("b", envLabel("green"))
	w.mustLook()
	assert.Equal(t, []string{"a"}, w.deployedOn(), "a cluster that leaves the bounds")
	w.setBounds()
	assert.Equal(t, []string{"a", "b", "c"}, w.deployedOn(), "a GitRepo without targets")
}

func TestClusterThatHadTheBundleOutsideTheBoundsKeepsIt(t *testing.T) {
	w := newWorldOfThree(t, everyCluster)
	settle := func() {
		for range 6 {
			w.agentsReport()
			w.mustLook()
		}
	}
	w.editBundle(`spec: {rolloutStrategy: {maxFailures: 0, partitions: [{name: first, clusterSelector: {}}]}}`)
	settle()
	before := w.deployment("c").DeepCopy()
	w.setBounds(fleet.GitTarget{ClusterSelector: envTarget("prod").ClusterSelector})
	w.editBundle(`spec: {defaultNamespace: other}`)
	settle()
	assert.Equal(t, before.Spec, w.deployment("c").Spec)
	assert.Equal(t, "other", w.deployment("b").Spec.Options.DefaultNamespace)
	assert.Regexp(t, `^False .*targets: the GitRepo does not target this cluster.*ws/c`, w.readyMessage())
	assert.Equal(t, fleet.RevisionReady, w.status().History[0].Outcome)

	w.setBounds(fleet.GitTarget{ClusterSelector: everyCluster.ClusterSelector})
	settle()
	assert.Equal(t, "other", w.deployment("c").Spec.Options.DefaultNamespace)
	w.setBounds(fleet.GitTarget{ClusterSelector: envTarget("prod").ClusterSelector})
	settle()
	assert.Equal(t, []string{"a", "b", "c"}, w.deployedOn(), "the remedy is undone")

	w.setTargets(envTarget("prod"))
	assert.Equal(t, []string{"a", "b"}, w.deployedOn())
}

func TestRenamedBundleKeepsRunningOutsideTheBounds(t *testing.T) {
	l := labWithClaim(t)
	l.define("renamed", "v1", "", withManifest("PersistentVolumeClaim", "data"), func(b *fleet.Bundle) {
		target.SetBounds(b, &fleet.GitRepo{Spec: fleet.GitRepoSpec{Targets: []fleet.GitTarget{{ClusterName: "prod"}}}})
	})
	l.prune()
	assert.Equal(t, []string{"canary", "prod"}, l.prunedRunsOn())
	l.settle()
	assert.Equal(t, []string{"canary"}, l.prunedRunsOn())

	renamed := l.bundles.Live(workspace, "renamed")
	target.SetBounds(renamed, &fleet.GitRepo{})
	l.bundles.Add(renamed)
	l.settle()
	assert.Empty(t, l.prunedRunsOn(), "the GitRepo no longer leaves the cluster out")
}
