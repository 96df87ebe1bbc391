package cli

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/bubbletest"
)

// hubWithVolumes has the connected cluster edge, which retains the claim data in each namespace. That is also the claim's ID.
func hubWithVolumes(t *testing.T, namespaces ...string) *testHub {
	h := newTestHub(t, "")
	h.put("Cluster", aCluster("fleet-default", "edge", func(c *fleet.Cluster) {
		for _, kind := range []string{fleet.ClusterConditionRegistered, fleet.ClusterConditionAgentConnected} {
			c.Status.Conditions = append(c.Status.Conditions, conditionNow(kind, corev1.ConditionTrue, "", ""))
		}
	}))
	h.retains("", namespaces...)
	return h
}

func (h *testHub) edge() *fleet.Cluster {
	return stored[fleet.Cluster](h, "Cluster", "fleet-default", "edge")
}

func (h *testHub) retains(problem string, namespaces ...string) {
	c, leftovers := h.edge(), &fleet.AgentLeftovers{VolumeCount: len(namespaces)}
	for _, namespace := range namespaces {
		leftovers.Volumes = append(leftovers.Volumes, fleet.RetainedVolume{ID: namespace, Kind: "PersistentVolumeClaim", Namespace: namespace, Name: "data", Error: problem})
	}
	c.Status.Agent.Leftovers = leftovers
	h.put("Cluster", c)
}

func TestConcurrentPrunesKeepEachOthersRequests(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithVolumes(t, "a", "b")
		c := h.edge()
		c.Spec.PruneReleases = []string{"obsolete"}
		h.put("Cluster", c)
		first := startCommand(t, "cluster prune edge --volume a/data --yes")
		synctest.Wait() // in one process, the commands share the library's help flag
		second := startCommand(t, "cluster prune edge --volume b/data --yes")
		synctest.Wait()
		assert.Equal(t, []string{"a", "b"}, slices.Sorted(slices.Values(h.edge().Spec.PruneReleases)))

		h.retains("", "a")
		second.await("Done")
		assert.Equal(t, []string{"a"}, h.edge().Spec.PruneReleases)
		h.retains("")
		first.await("Done")
		assert.Empty(t, h.edge().Spec.PruneReleases)
	})
}

func TestPruneWaitsForAnUninstallThatHasJustBegun(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithVolumes(t)
		command := startCommand(t, "cluster prune edge --volume shop/data --yes")
		command.await("to list the volumes")
		h.retains("", "shop")
		command.await("next heartbeat")
		h.retains("it is mounted by Pod shop/web", "shop")
		synctest.Sleep(30 * time.Second)
		h.retains("")
		command.await("Done")
		assert.Zero(t, command.interrupt())
	})
}

func TestPruneGivesUpOnAVolume(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h, start := hubWithVolumes(t, "shop-1"), time.Now()
		for _, flag := range []string{"--dry-run", "--yes"} {
			out := commandOutput(t, 1, "cluster prune edge --volume shop-2/data "+flag)
			assert.Contains(t, out, "is not a retained volume")
			assert.NotContains(t, out, "shop-1")
		}
		assert.Less(t, time.Since(start), 90*time.Second)
		assert.Empty(t, h.Writes())

		command := startCommand(t, "cluster prune edge --volume shop-1/data --yes")
		command.await("next heartbeat")
		h.retains("it is mounted by Pod shop-1/web", "shop-1")
		synctest.Sleep(90 * time.Second)
		command.await("volume shop-1/data: it is mounted")
		assert.Empty(t, h.edge().Spec.PruneReleases)
	})
}

// dropsAgain gives each retained volume a new ID.
func (h *testHub) dropsAgain(bundle string) {
	c := h.edge()
	for i := range c.Status.Agent.Leftovers.Volumes {
		volume := &c.Status.Agent.Leftovers.Volumes[i]
		volume.ID, volume.Bundle = volume.ID+"-again", bundle
	}
	h.put("Cluster", c)
	synctest.Sleep(10 * time.Second)
}

func TestPruneFollowsAVolumeThatItsBundleDropsAgain(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithVolumes(t, "shop", "other")
		command := startCommand(t, "cluster prune edge --volume shop/data --yes")
		command.await("next heartbeat")

		h.dropsAgain("")
		assert.Equal(t, []string{"shop-again"}, h.edge().Spec.PruneReleases)

		h.retains("", "other")
		command.await("Done")
		assert.Empty(t, h.edge().Spec.PruneReleases)
	})
}

func TestPruneFollowsNoOtherVolumeOfTheSameName(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithVolumes(t, "a", "b")
		startCommand(t, "cluster prune edge --volume a/data --volume b/data --yes").await("next heartbeat")
		h.retains("", "b")
		synctest.Sleep(10 * time.Second)

		h.retains("", "a", "b")
		h.dropsAgain("")
		assert.Equal(t, []string{"b-again"}, h.edge().Spec.PruneReleases, "a was deleted and recreated")

		h.dropsAgain("another")
		assert.Equal(t, []string{"b-again"}, h.edge().Spec.PruneReleases, "another bundle has used b")
	})
}

func TestRepeatedPruneReportsAVolumeThatStays(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h, start := hubWithVolumes(t), time.Now()
		h.retains("it stays, and is no longer retained", "shop")
		assert.Contains(t, commandOutput(t, 1, "cluster prune edge --volume shop/data --yes"), "volume shop/data: it stays")
		assert.Less(t, time.Since(start), 90*time.Second)
	})
}
