package cli

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/bubbletest"
	"github.com/rancher/fleet/pkg/kube/kubetest"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
)

type interceptor = func(http.ResponseWriter, *http.Request) bool

const appIsReady = "Bundle fleet-default/app is ready on 1/1 clusters."

// endWatchesOnTime honors timeoutSeconds, as a real API server does.
func endWatchesOnTime(_ http.ResponseWriter, r *http.Request) bool {
	if timeout, err := time.ParseDuration(r.URL.Query().Get("timeoutSeconds") + "s"); err == nil {
		ctx, cancel := context.WithCancel(r.Context())
		time.AfterFunc(timeout, cancel)
		*r = *r.WithContext(ctx)
	}
	return false
}

func onWatches(answer interceptor) interceptor {
	return func(w http.ResponseWriter, r *http.Request) bool { return kubetest.IsWatch(r) && answer(w, r) }
}

// stalls holds back the events of the watches whose path has a part.
func (h *testHub) stalls(part string) interceptor {
	return onWatches(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, part) {
			h.Hang(r)
			return true
		}
		return false
	})
}

// setReady changes only the BundleDeployment, so that a wait has to read the clusters.
func setReady(h *testHub, isReady bool) {
	bd := h.appOn("one")
	bd.Status.Ready = isReady
	h.put("BundleDeployment", bd)
}

func startWaitForUnreadyCluster(t *testing.T, h *testHub, intercept ...interceptor) *runningCommand {
	setReady(h, false)
	h.identify("jane", intercept...)
	h.Reset()
	command := startCommand(t, "gitrepo wait apps")
	command.await("cluster fleet-default/one is NotReady")
	return command
}

func TestWaitListsOnceAndThenWatches(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		command := startWaitForUnreadyCluster(t, h, endWatchesOnTime)
		h.Reset()
		time.Sleep(2 * time.Minute)
		for _, r := range h.Requests() {
			assert.True(t, r.Verb == "watch" || strings.HasSuffix(r.Path, "/leases") && r.FieldSelector == "", "%+v", r)
		}
		setReady(h, true)
		command.await(appIsReady)
		assert.Equal(t, 1, countLists(h.Requests(), "bundledeployments"), "the result is confirmed by a list")
	})
}

func TestWaitSucceedsBeforeItsNextPoll(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		command := startWaitForUnreadyCluster(t, h, endWatchesOnTime)
		began := time.Now()

		setReady(h, true)

		command.await(appIsReady)
		assert.Less(t, time.Since(began), time.Second, "the clock is simulated")
	})
}

func TestWaitListsSharedObjectsOnceForAllBundles(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		other := stored[fleet.Bundle](h, "Bundle", "fleet-default", "app")
		other.Name = "other"
		h.delivered(other)
		editRepo(func(r *fleet.GitRepo) { r.Status.Commit = "1111111" })(h)
		h.Reset()
		command := startCommand(t, "gitrepo wait apps --commit 2222222")
		command.await("not 2222222")
		editRepo(func(r *fleet.GitRepo) { r.Status.Commit = "2222222" })(h)
		command.await(appIsReady)
		for resource, want := range map[string]int{"clusters": 1, "namespaces": 1, "bundledeployments": 2} {
			assert.Equal(t, want, countLists(h.Requests(), resource), resource)
		}
	})
}

func TestWaitDoesNotSucceedOnAWatchThatLags(t *testing.T) {
	for resource, test := range map[string]struct {
		change func(*testHub)
		reason string
	}{
		"/bundles":  {editApp(func(b *fleet.Bundle) { b.Generation++ }), "has not reconciled the latest change"},
		"/gitrepos": {editRepo(func(r *fleet.GitRepo) { r.Generation++ }), "is not synced yet"},
		"/clusters": {func(h *testHub) { h.disconnect("one") }, "is offline"},
	} {
		t.Run(resource, func(t *testing.T) {
			bubbletest.Run(t, func(t *testing.T) {
				h := hubWithReadyBundle(t)
				command := startWaitForUnreadyCluster(t, h, h.stalls(resource))
				test.change(h)
				setReady(h, true)
				command.await(test.reason)
				assert.Equal(t, 1, command.interrupt())
			})
		})
	}
}

func TestWaitDoesNotFailOnAWatchThatLags(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		healthy, readyBundle := h.appOn("one"), stored[fleet.Bundle](h, "Bundle", "fleet-default", "app")
		reports("Installed", "Error", "YAML parse error", nil)(h)
		failedBundle := stored[fleet.Bundle](h, "Bundle", "fleet-default", "app")
		h.put("Bundle", readyBundle)
		h.identify("jane", h.stalls("/bundledeployments"))
		command := startCommand(t, "gitrepo wait apps")
		command.await("cluster fleet-default/one is ")

		// The cluster recovers before the Bundle's status reports its failure.
		h.put("BundleDeployment", healthy)
		h.put("Bundle", failedBundle)
		time.Sleep(5 * time.Second)
		h.put("Bundle", readyBundle)
		command.await(appIsReady)
	})
}

func TestWaitFinishesWithoutWorkingWatches(t *testing.T) {
	for name, intercept := range map[string]func(*testHub) interceptor{
		"forbidden": func(*testHub) interceptor { return onWatches(forbids("/")) },
		"stalled":   func(h *testHub) interceptor { return h.stalls("/") },
	} {
		t.Run(name, func(t *testing.T) {
			bubbletest.Run(t, func(t *testing.T) {
				h := hubWithReadyBundle(t)
				command := startWaitForUnreadyCluster(t, h, intercept(h))
				setReady(h, true)
				command.await(appIsReady)
				assert.Zero(t, command.interrupt())
			})
		})
	}
}

func TestWaitListsAgainBeforeItTimesOut(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		setReady(h, false)
		h.identify("jane", endWatchesOnTime, h.stalls("/")) // each watch looks healthy, and reports no change
		command := startCommand(t, "gitrepo wait apps --timeout 1m")
		command.await("cluster fleet-default/one is NotReady")
		setReady(h, true)
		time.Sleep(55 * time.Second)
		command.await(appIsReady)
		assert.Zero(t, command.interrupt())
	})
}

func TestSyncWatchesItsGitRepo(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		h.identify("jane", endWatchesOnTime)
		command := startCommand(t, "gitrepo sync apps")
		command.await("Waiting for the hub to start the sync")
		h.Reset()
		time.Sleep(time.Minute)
		for _, r := range h.Requests() {
			assert.Equal(t, "watch", r.Verb, r.Path)
		}
		editRepo(func(r *fleet.GitRepo) {
			readyStatus(&r.Status)
			r.Status.ObservedGeneration, r.Status.ObservedSyncRequest = r.Generation, r.Annotations[restorepause.SyncRequestedAnnotation]
		})(h)
		command.await("Ready, 2/2 clusters ready")
		assert.Zero(t, command.interrupt())
	})
}

func TestWaitNeedsOnlyGetOnANamedBundle(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		setStatus := func(status corev1.ConditionStatus) {
			editApp(func(b *fleet.Bundle) { b.Status.Conditions[0].Status = status })(h)
		}
		setStatus(corev1.ConditionFalse)
		h.identify("jane", func(w http.ResponseWriter, r *http.Request) bool {
			return strings.HasSuffix(r.URL.Path, "/bundles") && forbids("/")(w, r)
		})
		command := startCommand(t, "bundle wait app")
		command.await("Waiting: ")
		setStatus(corev1.ConditionTrue)
		command.await(appIsReady)
	})
}

// An API server that starts answers requests before it has loaded the roles.
func TestWaitToleratesARefusalOnlyWhileAServerMayBeStarting(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		var refuses atomic.Bool
		refusal := func(w http.ResponseWriter, _ *http.Request) bool {
			if !refuses.Load() {
				return false
			}
			kubetest.Fail(w, http.StatusForbidden, metav1.StatusReasonForbidden, "no role")
			return true
		}
		command := startWaitForUnreadyCluster(t, h, refusal)
		refuses.Store(true)
		h.Disconnect()
		command.await("Waiting: no role")
		setReady(h, true)
		time.Sleep(10 * time.Second)
		refuses.Store(false)
		command.await(appIsReady)

		command = startWaitForUnreadyCluster(t, h, refusal)
		refuses.Store(true)
		h.Disconnect()
		time.Sleep(time.Minute)
		refuses.Store(false)
		setReady(h, true)
		time.Sleep(time.Minute)
		assert.Equal(t, 1, command.interrupt())
	})
}
