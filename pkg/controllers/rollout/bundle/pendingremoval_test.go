package bundle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/capability"
	"github.com/rancher/fleet/pkg/bundle/deployment"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/shard"
	"github.com/rancher/fleet/pkg/controllers/controllertest"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
)

func readsRemovals(c *fleet.Cluster) { c.Status.Agent.Capabilities = &[]string{capability.Removals} }
func clusterPaused(c *fleet.Cluster) { c.Spec.Paused = true }
func windowClosed(c *fleet.Cluster)  { c.Status.Scheduled = true }
func mayChange(c *fleet.Cluster)     { c.Spec.Paused, c.Status.ActiveSchedule = false, true }

func keepingResources(b *fleet.Bundle) { b.Spec.KeepResources, b.Generation = true, b.Generation+1 }

// worldOfTwo runs app on the clusters a and b.
func worldOfTwo(t *testing.T, agent ...func(*fleet.Cluster)) *world {
	w := newWorld(t).withRevisions()
	w.addCluster("a", prod, agent...)
	w.addCluster("b", prod, agent...)
	w.bundles.Add(newBundle())
	w.mustLook()
	w.agentsReport()
	return w
}

func (w *world) changeCluster(name string, change func(*fleet.Cluster)) {
	c := w.clusters.Live(workspace, name)
	change(c)
	w.clusters.Add(c)
}

// deleteBundle requires that the deletion finishes without any time passing.
func (w *world) deleteBundle(name string) {
	w.t.Helper()
	w.changeBundle(name, func(b *fleet.Bundle) { b.DeletionTimestamp = &metav1.Time{Time: w.clock.Now().Add(-time.Minute)} })
	for range 2 {
		_, err := w.h.onChange(workspace+"/"+name, w.bundles.Live(workspace, name))
		require.NoError(w.t, err)
	}
	require.Empty(w.t, w.bundles.Live(workspace, name).Finalizers)
	w.bundles.Remove(workspace, name)
}

func (w *world) pendingWait(cluster string) deployment.RemovalWait {
	w.t.Helper()
	require.NotNil(w.t, w.deployment(cluster))
	pending, _ := deployment.PendingRemovalOf(w.deployment(cluster))
	return pending.Wait
}

func TestDeploymentOutlivesItsBundleUntilTheClusterMayChange(t *testing.T) {
	for wait, stop := range map[deployment.RemovalWait]func(*fleet.Cluster){deployment.WaitClusterPaused: clusterPaused, deployment.WaitOffSchedule: windowClosed} {
		t.Run(string(wait), func(t *testing.T) {
			w := worldOfTwo(t)
			w.changeCluster("a", stop)

			w.deleteBundle(app)

			assert.Nil(t, w.deployment("b"))
			assert.Equal(t, wait, w.pendingWait("a"))
			assert.True(t, w.deployment("a").Spec.Paused || w.deployment("a").Spec.OffSchedule, "the agent is stopped too")
			assert.Zero(t, w.removalIn(placeOf("a")))
			w.h = newHandler(w.h.Clients)
			w.takeCalls()
			w.bury()
			assert.Empty(t, w.takeCalls(), "a wait costs no request")

			w.h = newHandler(w.h.Clients)
			w.changeCluster("a", mayChange)
			w.lookMissing()
			assert.Nil(t, w.deployment("a"))
			assert.Equal(t, handoff.Dropped, w.removalIn(placeOf("a")).Cause)
		})
	}
}

func TestDeletionObeysAScheduleThatTheClusterDoesNotShowYet(t *testing.T) {
	w := worldOfTwo(t)
	w.schedules.Add(&fleet.Schedule{ObjectMeta: metav1.ObjectMeta{Namespace: workspace, Name: "night"}, Spec: fleet.ScheduleSpec{
		Schedule: "0 0 13 * * *", Duration: metav1.Duration{Duration: time.Hour}, Targets: fleet.ScheduleTargets{Clusters: []fleet.ScheduleTarget{{ClusterName: "a"}}},
	}})
	w.deleteBundle(app)
	assert.Equal(t, deployment.WaitOffSchedule, w.pendingWait("a"))
}

func TestPausedClusterKeepsABundleThatNoLongerTargetsIt(t *testing.T) {
	w := worldOfTwo(t)
	w.changeCluster("a", clusterPaused)
	w.changeBundle(app, targetingOnlyB)
	w.reconcileLater()
	assert.NotNil(t, w.deployment("a"))
	assert.Contains(t, w.readyMessage(), "removal from 1 cluster is waiting for paused clusters to be resumed")

	w.changeCluster("a", mayChange)
	w.mustLook()
	assert.Nil(t, w.deployment("a"))
}

// If it waited, a version that targets the cluster again would prune the kept objects.
func TestLeavingTheTargetsWithKeepResourcesDoesNotWaitForTheCluster(t *testing.T) {
	for name, stop := range map[string]func(*fleet.Cluster){"paused": clusterPaused, "outside its Schedule": windowClosed} {
		t.Run(name, func(t *testing.T) {
			w := worldOfTwo(t, readsRemovals)
			w.changeCluster("a", stop)
			w.changeBundle(app, keepingResources)
			w.changeBundle(app, targetingOnlyB)

			w.reconcileLater()

			assert.Nil(t, w.deployment("a"))
			assert.True(t, w.removalIn(placeOf("a")).KeepResources)
		})
	}
}

func TestPausedClusterStaysWithKeepResourcesIfItsAgentWouldUninstall(t *testing.T) {
	w := worldOfTwo(t)
	w.changeCluster("a", clusterPaused)
	w.changeBundle(app, keepingResources)
	w.changeBundle(app, targetingOnlyB)

	w.reconcileLater()
	w.agentsReport()
	w.reconcileLater()

	assert.NotNil(t, w.deployment("a"))
	assert.Contains(t, w.readyMessage(), "removal from 1 cluster is waiting, because "+deployment.WaitClusterPaused.Cause())
}

func TestRecreatedBundleAdoptsAWaitingDeployment(t *testing.T) {
	for name, pausesWorkspace := range map[string]bool{"active workspace": false, "paused workspace": true} {
		t.Run(name, func(t *testing.T) {
			w := worldOfTwo(t)
			before := w.deployment("a")
			w.changeCluster("a", clusterPaused)
			w.deleteBundle(app)
			assert.NotContains(t, w.deployment("a").Annotations, revision.DeploymentAnnotation)
			w.pauseWorkspace(pausesWorkspace)

			w.bundles.Add(newBundle(func(b *fleet.Bundle) { b.UID = "recreated" }))
			w.mustLook()
			assert.Empty(t, w.pendingWait("a"))
			w.pauseWorkspace(false)
			w.changeCluster("a", mayChange)
			w.mustLook()

			after := w.deployment("a")
			assert.Equal(t, []any{before.UID, before.Spec.DeploymentID, false}, []any{after.UID, after.Spec.DeploymentID, after.Spec.Paused})
			assert.Zero(t, w.removalIn(placeOf("a")))
		})
	}
}

func TestWaitingDeploymentAfterItsClusterIsResumed(t *testing.T) {
	for name, test := range map[string]struct {
		meanwhile func(*world)
		// wait is empty if the BundleDeployment is deleted.
		wait  deployment.RemovalWait
		cause handoff.Cause
	}{
		"the Bundle is back, but not in the cache": {meanwhile: func(w *world) {
			w.bundles.Add(newBundle())
		}, wait: deployment.WaitClusterPaused},
		"the workspace is paused": {meanwhile: func(w *world) { w.pauseWorkspace(true) }, wait: deployment.WaitWorkspacePaused},
		"the hub is paused":       {meanwhile: (*world).pauseForRestore, wait: deployment.WaitRestorePaused},
		"the hub was restored":    {meanwhile: func(w *world) { w.setRestoreState(restorepause.State{ResumeID: "1"}) }, cause: handoff.Orphaned},
		"the Cluster is being deleted": {meanwhile: func(w *world) {
			w.changeCluster("a", func(c *fleet.Cluster) { c.DeletionTimestamp = &metav1.Time{Time: now} })
		}, wait: deployment.WaitClusterPaused},
		"the Cluster is gone":      {meanwhile: func(w *world) { w.clusters.Remove(workspace, "a") }, wait: deployment.WaitClusterPaused},
		"the CRD is being deleted": {meanwhile: func(w *world) { w.definition = nil }, wait: deployment.WaitClusterPaused},
		"it belongs to a shard": {meanwhile: func(w *world) {
			bd := w.deployment("a")
			bd.Labels[shard.RefLabel] = "east"
			w.deployments.Add(bd)
			w.h.Shard = shard.Shard{Named: []string{"east"}}
		}, cause: handoff.Dropped},
	} {
		t.Run(name, func(t *testing.T) {
			w := worldOfTwo(t, readsRemovals)
			w.changeCluster("a", clusterPaused)
			w.deleteBundle(app)
			w.changeCluster("a", mayChange)
			test.meanwhile(w)

			w.lookMissing()

			assert.Equal(t, test.cause, w.removalIn(placeOf("a")).Cause)
			if test.wait == "" {
				assert.Nil(t, w.deployment("a"))
			} else {
				assert.Equal(t, test.wait, w.pendingWait("a"))
			}
		})
	}
}

func TestDeletingAWorkspaceDoesNotWaitForAPausedCluster(t *testing.T) {
	w := worldOfTwo(t, readsRemovals)
	w.changeCluster("a", clusterPaused)
	w.namespaces.Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: workspace, DeletionTimestamp: &metav1.Time{Time: now}}})
	w.deleteBundle(app)
	assert.Empty(t, w.pendingWait("a"), "it is deleted with the cluster namespace, which uninstalls nothing")
}

func TestWaitingDeploymentsAreRemovedDependentsFirst(t *testing.T) {
	remove := map[string]func(w *world, name string){
		"deleted":    (*world).deleteBundle,
		"retargeted": func(w *world, name string) { w.changeBundle(name, targetingOnlyB) },
	}
	for name, removeApp := range remove {
		for dependentName, removeDependent := range remove {
			t.Run(name+" with a "+dependentName+" dependent", func(t *testing.T) {
				w := worldWithDependent(t)
				reconcile := func(name string) {
					_, err := w.h.onChange(workspace+"/"+name, w.bundles.Live(workspace, name))
					require.NoError(t, err)
				}
				w.changeCluster("a", clusterPaused)
				removeDependent(w, dependent)
				reconcile(dependent)
				removeApp(w, app)
				w.changeCluster("a", mayChange)

				reconcile(app)
				require.NotNil(t, w.deployment("a"))
				reconcile(dependent)
				require.Nil(t, w.deployments.Live(placeOf("a"), dependent))
				reconcile(app)
				assert.Nil(t, w.deployment("a"))
			})
		}
	}
}

func TestRemovalCarriesKeepResources(t *testing.T) {
	for name, test := range map[string]struct {
		remove func(*world)
		// cause is Orphaned if an agent of 0.12.0 would otherwise uninstall the release.
		cause handoff.Cause
	}{
		"applied": {func(w *world) {
			w.changeBundle(app, keepingResources)
			w.mustLook()
			w.agentsReport()
			w.deleteBundle(app)
		}, handoff.Dropped},
		"not applied": {func(w *world) { w.changeBundle(app, keepingResources); w.mustLook(); w.deleteBundle(app) }, handoff.Orphaned},
		"paused":      {func(w *world) { w.changeBundle(app, paused, keepingResources); w.mustLook(); w.deleteBundle(app) }, handoff.Orphaned},
		"not planned": {func(w *world) { w.changeBundle(app, keepingResources); w.deleteBundle(app) }, handoff.Orphaned},
		"retargeted":  {func(w *world) { w.changeBundle(app, keepingResources, targetingOnlyB); w.mustLook() }, handoff.Orphaned},
		"relabeled before the GitRepo has synced": {func(w *world) {
			repos := controllertest.New[*fleet.GitRepo, *fleet.GitRepoList](group, "gitrepos")
			w.h.GitRepos = repos
			repos.Add(&fleet.GitRepo{
				ObjectMeta: metav1.ObjectMeta{Namespace: workspace, Name: "repo"}, Spec: fleet.GitRepoSpec{Paused: true, KeepResources: true},
			})
			w.changeBundle(app, fromGit)
			w.changeCluster("a", func(c *fleet.Cluster) { c.Labels = nil })
			w.mustLook()
		}, handoff.Orphaned},
		"set by a target": {func(w *world) {
			w.changeBundle(app, func(b *fleet.Bundle) {
				b.Spec.Targets = append([]fleet.BundleTarget{{ClusterName: "a", BundleDeploymentOptions: fleet.BundleDeploymentOptions{KeepResources: true}}}, b.Spec.Targets...)
			})
			w.deleteBundle(app)
			assert.False(w.t, w.removalIn(placeOf("b")).KeepResources)
		}, handoff.Orphaned},
		"after a wait": {func(w *world) {
			w.changeCluster("a", func(c *fleet.Cluster) { c.Spec.Paused, c.Status.Agent.Capabilities = true, nil })
			w.changeBundle(app, keepingResources)
			w.deleteBundle(app)
			require.Equal(w.t, deployment.WaitClusterPaused, w.pendingWait("a"))
			w.changeCluster("a", readsRemovals)
			w.h = newHandler(w.h.Clients)
			w.lookMissing()
		}, handoff.Orphaned},
	} {
		t.Run(name, func(t *testing.T) {
			w := worldOfTwo(t, readsRemovals)
			test.remove(w)
			entry := w.removalIn(placeOf("a"))
			assert.Nil(t, w.deployment("a"))
			assert.Equal(t, test.cause, entry.Cause)
			assert.True(t, entry.KeepResources)
			assert.False(t, entry.LeavesRelease())
		})
	}
}

func TestDeletionThatKeepsResourcesDoesNotWaitForTheCluster(t *testing.T) {
	for name, stop := range map[string]func(*fleet.Cluster){"paused": clusterPaused, "outside its Schedule": windowClosed} {
		t.Run(name, func(t *testing.T) {
			w := worldOfTwo(t, readsRemovals)
			w.changeCluster("a", stop)
			w.changeBundle(app, keepingResources)

			w.deleteBundle(app)

			assert.Nil(t, w.deployment("a"))
			assert.True(t, w.removalIn(placeOf("a")).KeepResources)
		})
	}
}

func TestAgentThatReadsNoRecordKeepsItsDeploymentUntilItCanKeepTheRelease(t *testing.T) {
	for name, proceed := range map[string]func(*world){
		"it applies keepResources": (*world).agentsReport,
		"it is upgraded":           func(w *world) { w.changeCluster("a", readsRemovals) },
	} {
		t.Run(name, func(t *testing.T) {
			w := worldOfTwo(t)
			w.changeBundle(app, keepingResources)
			w.mustLook()
			w.deleteBundle(app)
			w.bury()
			require.Equal(t, deployment.WaitKeepResources, w.pendingWait("a"))
			require.True(t, w.deployment("a").Spec.Options.KeepResources)

			proceed(w)
			w.lookMissing()

			assert.Nil(t, w.deployment("a"))
			assert.True(t, w.removalIn(placeOf("a")).KeepResources)
		})
	}
	t.Run("retargeted", func(t *testing.T) {
		w := worldOfTwo(t)
		w.changeBundle(app, keepingResources, targetingOnlyB)
		w.mustLook()
		w.agentsReport()
		w.reconcileLater()
		assert.NotNil(t, w.deployment("a"))
		assert.Contains(t, w.readyMessage(), "has not applied keepResources")
	})
}
