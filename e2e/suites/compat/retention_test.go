package compat_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestUpgradeEndsTheDefaultDeadlines(t *testing.T) { testDeadlines(t, latestRelease, nil) }

func TestUpgradeFromTheEleventhReleaseEndsTheDefaultDeadlines(t *testing.T) {
	stage.RequireFull(t, "it builds another binary and starts another control plane")
	testDeadlines(t, eleventhRelease, nil)
}

func TestUpgradeKeepsTheDeadlinesOfADataRetention(t *testing.T) {
	stage.RequireFull(t, "it starts another control plane")
	testDeadlines(t, latestRelease, map[string]any{"dataRetention": "24h"})
}

// testDeadlines upgrades the hub, and then the agent. The control plane fails the test if a claim disappears.
func testDeadlines(t *testing.T, from release, values map[string]any) {
	oldRoot, oldProgram := stage.BuildRelease(t, from.commit)
	hub := stage.NewFixture(t, lab.New(t), stage.HubOptions{Heartbeat: "2s", Values: values})
	local := downstream{hub.Hub, hub.Hub, stage.LocalWorkspace, "local", stage.LocalAgentNamespace}
	newRoot, newProgram := hub.Root, hub.Program
	hub.ProgramsByTag = map[string]string{"dev": oldProgram, "next": newProgram}
	hub.Root, hub.Program = oldRoot, oldProgram
	hub.InstallCharts(t)
	hub.RunController(t)
	hub.JoinLocal(t)
	running := local.dropClaim(t, from, "before").Deadline
	require.WithinDuration(t, time.Now().Add(24*time.Hour), running.Time, timeout)

	hub.StopController(t)
	hub.Root, hub.Program = newRoot, newProgram
	hub.InstallCharts(t)
	hub.RunController(t)
	isSet := values != nil
	local.awaitRetained(t, "PersistentVolumeClaim", "before", "as the old agent understands the new hub", func(v fleet.RetainedVolume) bool {
		return isSet && v.Deadline.Equal(&running) || !isSet && v.Deadline.After(time.Now().AddDate(90, 0, 0))
	})
	local.dropClaim(t, from, "after")

	require.NoError(t, hub.InstallHub(stage.Context(t), hub.Values(map[string]any{
		"agentImage": map[string]any{"tag": "next"}, "agentUpgrade": map[string]any{"soak": "0s"},
	})))
	local.awaitAgent(t, "next")
	volume := local.awaitRetained(t, "PersistentVolumeClaim", "before", "by the new agent", func(v fleet.RetainedVolume) bool {
		return v.Size == "1Gi" && (isSet && v.Deadline.Equal(&running) || !isSet && v.Deadline.IsZero())
	})
	assert.WithinDuration(t, running.Add(-24*time.Hour), volume.Since.Time, time.Second)
	local.awaitRetained(t, "Namespace", "before", "without a deadline", func(v fleet.RetainedVolume) bool { return v.Deadline.IsZero() })

	hub.Hub.ExpectVolumeDeletion("before/before")
	hub.RunCLI(t, "cluster", "prune", "local", "-n", local.workspace, "--volume", "before/before", "--yes")
	stage.AwaitDeleted(t, local.Cluster, corev1.SchemeGroupVersion.WithResource("namespaces"), "", "before")
}

// dropClaim deploys and then drops a Namespace and a claim of this name.
func (c downstream) dropClaim(t *testing.T, agent release, name string) fleet.RetainedVolume {
	manifests := fmt.Sprintf("{apiVersion: v1, kind: Namespace, metadata: {name: %s}}\n---\n{apiVersion: v1, kind: PersistentVolumeClaim, "+
		"metadata: {namespace: %[1]s, name: %[1]s}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}", name)
	require.NoError(t, stage.Create(t.Context(), c.hub, stage.Bundles, "Bundle", c.workspace, &fleet.Bundle{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: fleet.BundleSpec{
			Resources: []fleet.BundleResource{{Name: "all.yaml", Content: "---\n" + manifests}}, Targets: []fleet.BundleTarget{{ClusterName: c.name}},
		},
	}))
	stage.AwaitObject(t, c.hub, stage.BundleDeployments, c.object(t).Status.Namespace, name, "deployed", func(bd *fleet.BundleDeployment) bool {
		return bd.Status.Running != nil
	})
	if agent == eleventhRelease { // it deletes the volumes of a Bundle that a user deletes
		stage.Patch(t, c.hub, stage.Bundles, c.workspace, name, fmt.Sprintf(
			`{"spec": {"resources": [{"name": "all.yaml", "content": "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}}"}]}}`, name))
	} else {
		stage.DeleteAndAwait(t, c.hub, stage.Bundles, c.workspace, name)
	}
	c.awaitRetained(t, "Namespace", name, "after the drop", func(fleet.RetainedVolume) bool { return true })
	return c.awaitRetained(t, "PersistentVolumeClaim", name, "after the drop", func(fleet.RetainedVolume) bool { return true })
}

func (c downstream) awaitRetained(t *testing.T, kind, name, how string, check func(fleet.RetainedVolume) bool) (found fleet.RetainedVolume) {
	stage.AwaitObject(t, c.hub, stage.Clusters, c.workspace, c.name, fmt.Sprintf("retains %s %s %s", kind, name, how), func(cluster *fleet.Cluster) bool {
		leftovers := cluster.Status.Agent.Leftovers
		return leftovers != nil && slices.ContainsFunc(leftovers.Volumes, func(v fleet.RetainedVolume) bool {
			found = v
			return v.Kind == kind && v.Name == name && check(v)
		})
	})
	return found
}
