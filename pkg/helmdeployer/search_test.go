package helmdeployer

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/bubbletest"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

const keptWidget = "name: kept, annotations: {helm.sh/resource-policy: keep}"

func isSearchFor(resource string, r *http.Request) bool {
	return strings.HasSuffix(r.URL.Path, "/"+resource) && r.URL.Query().Get("limit") == "250"
}

func TestConcurrentUninstallsShareASearchThatBeginsAfterTheirPlan(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		const releases = 20
		w := newNamespaceWorld(t)
		for i := range releases {
			w.deploy(declaring(fmt.Sprint("app-", i)))
		}
		// The first search has listed every other kind when the kept object appears.
		proceed := make(chan struct{})
		w.breaks(func(_ http.ResponseWriter, r *http.Request) bool {
			if isSearchFor("services", r) {
				<-proceed
			}
			return false
		})
		w.Reset()
		var group sync.WaitGroup
		for i := range releases {
			group.Go(func() { assert.NoError(t, w.d.Uninstall(t.Context(), deleting, fmt.Sprint("app-", i))) })
			if synctest.Wait(); i == 0 {
				w.putIn(appNamespace, "Widget", keptWidget, w.referenceTo("ConfigMap", "app-7"))
			}
		}
		close(proceed)
		group.Wait()

		w.assertAnchored("Widget", "kept")
		assert.Equal(t, 2, w.takeRequestCounts("widgets")["list"], "one search for the first uninstall, and one for all others")
		assert.Equal(t, []string{"apps/app"}, w.Names("ConfigMap"))
	})
}

func TestCanceledUninstallDoesNotCancelASharedSearch(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		w := newNamespaceWorld(t)
		w.deploy(declaring("canceled"), declaring("other"))
		w.breaks(func(_ http.ResponseWriter, r *http.Request) bool {
			if isSearchFor("services", r) {
				time.Sleep(10 * time.Second)
			}
			return false
		})
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		var group sync.WaitGroup
		group.Go(func() { assert.NoError(t, w.d.Uninstall(t.Context(), deleting, "app")) })
		synctest.Wait()
		group.Go(func() { assert.Error(t, w.d.Uninstall(ctx, deleting, "canceled")) })
		synctest.Wait()
		group.Go(func() { assert.NoError(t, w.d.Uninstall(t.Context(), deleting, "other")) })
		group.Wait()

		assert.Equal(t, []string{"apps/canceled"}, w.Names("ConfigMap"))
	})
}

func TestSearchesInAllNamespacesShareOneLimit(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		w := newNamespaceWorld(t)
		namespaces := []string{"a", "b", "c", "d", "e"}
		for _, name := range namespaces {
			w.deploy(releasedIn(name, declaring(name)))
		}
		var running atomic.Int32
		proceed := make(chan struct{})
		w.breaks(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Get("limit") == "250" && !r.URL.Query().Has("labelSelector") {
				running.Add(1)
				<-proceed
			}
			return false
		})
		var group sync.WaitGroup
		for _, name := range namespaces {
			group.Go(func() { assert.NoError(t, w.d.Uninstall(t.Context(), deleting, name)) })
			synctest.Wait()
		}
		assert.EqualValues(t, 8, running.Load())
		close(proceed)
		group.Wait()
	})
}

func TestListThatTimesOutIsRetriedAndNeverSkipped(t *testing.T) {
	answer := func(code int, reason metav1.StatusReason, message string) http.HandlerFunc {
		return func(rw http.ResponseWriter, _ *http.Request) { kubetest.Fail(rw, code, reason, message) }
	}
	for name, fail := range map[string]http.HandlerFunc{
		"no answer":      func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"server timeout": answer(http.StatusGatewayTimeout, metav1.StatusReasonTimeout, "timeout"),
		"throttled":      answer(http.StatusTooManyRequests, metav1.StatusReasonTooManyRequests, "too many requests"),
		"slow etcd":      answer(http.StatusInternalServerError, "", "etcdserver: request timed out"),
	} {
		t.Run(name, func(t *testing.T) {
			bubbletest.Run(t, func(t *testing.T) {
				w := newNamespaceWorld(t)
				w.putIn(appNamespace, "Widget", keptWidget, w.referenceTo("ConfigMap", "app"))
				var failures atomic.Int32
				w.breaks(func(rw http.ResponseWriter, r *http.Request) bool {
					fails := isSearchFor("widgets", r) && failures.Add(1) <= 5
					if fails {
						fail(rw, r)
					}
					return fails
				})

				require.ErrorContains(t, w.d.Uninstall(t.Context(), deleting, "app"), "listing widgets.example.com")
				require.True(t, w.has("ConfigMap", appNamespace, "app"))
				w.uninstall("app")

				assert.False(t, w.has("ConfigMap", appNamespace, "app"))
				w.assertAnchored("Widget", "kept")
			})
		})
	}
}

func TestAPIThatNeverAnswersIsSkippedOnlyIfItIsAggregated(t *testing.T) {
	for _, path := range []string{"/apis/example.com/v1", "/apis/example.com/v1/namespaces/apps/widgets"} {
		for spec, isSkipped := range map[string]bool{`{}`: false, `{"service": {"name": "widgets"}}`: true} {
			bubbletest.Run(t, func(t *testing.T) {
				w := newNamespaceWorld(t)
				w.breaks(func(rw http.ResponseWriter, r *http.Request) bool {
					switch r.URL.Path {
					case path:
						<-r.Context().Done()
					case "/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com":
						rw.Header().Set("Content-Type", "application/json")
						_, _ = fmt.Fprintf(rw, `{"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "spec": %s}`, spec)
					default:
						return false
					}
					return true
				})

				err := w.d.Uninstall(t.Context(), deleting, "app")

				assert.Equal(t, isSkipped, err == nil, "%s, %s: %v", path, spec, err)
				assert.Equal(t, !isSkipped, w.has("ConfigMap", appNamespace, "app"))
			})
		}
	}
}

func TestClaimSurvivesTheConcurrentUninstallsOfItsTwoOwners(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		w := newNamespaceWorld(t)
		w.deploy(declaring("first"), declaring("second"))
		w.putIn(appNamespace, claimKind, "name: data", w.referenceTo("ConfigMap", "first"), w.referenceTo("ConfigMap", "second"))
		proceed := make(chan struct{})
		w.breaks(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodDelete && onPath(r, "/configmaps/") {
				<-proceed
			}
			return false
		})
		guards, retained := retaining()
		var group sync.WaitGroup
		for _, name := range []string{"first", "second"} {
			group.Go(func() { assert.NoError(t, w.d.Uninstall(t.Context(), guards, name)) })
			synctest.Wait()
		}
		close(proceed)
		group.Wait()

		w.assertAnchored(claimKind, "data")
		assert.Contains(t, retained.volumes, "data")
	})
}

func TestBundleThatTakesAnObjectBackRemovesItsAnchor(t *testing.T) {
	w := newNamespaceWorld(t)
	w.putIn(appNamespace, claimKind, "name: data", w.referenceTo("ConfigMap", "app"))
	w.putIn(appNamespace, "Widget", keptWidget, w.referenceTo("ConfigMap", "app"))
	w.putKeptSecret(appNamespace, w.referenceTo("ConfigMap", "app"))
	guards, _ := retaining()
	require.NoError(t, w.d.Uninstall(t.Context(), guards, "app"))
	w.assertAnchored(claimKind, "data")
	w.assertAnchored("Widget", "kept")
	restored := w.Object("Secret", appNamespace, "kept")
	restored.SetOwnerReferences(append(restored.GetOwnerReferences(), goneOwner))
	w.Put(restored)
	job := raw("next", claim, "{apiVersion: example.com/v1, kind: Widget, metadata: {"+keptWidget+"}}", "{apiVersion: v1, kind: Secret, metadata: {name: kept}}")
	job.Options.Helm = &fleet.HelmOptions{TakeOwnership: true}

	mustDeployWith(t, w.d, guards, job)

	assert.Empty(t, w.Object(claimKind, appNamespace, "data").GetOwnerReferences())
	assert.Empty(t, w.Object("Widget", appNamespace, "kept").GetOwnerReferences())
	assert.Len(t, w.Object("Secret", appNamespace, "kept").GetOwnerReferences(), 2, "it would be deleted with the other owner")
}

func TestUnavailableAPIStopsNoPruning(t *testing.T) {
	w := newNamespaceWorld(t)
	w.failLists("example.com/v1", http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable)
	w.uninstall("app")
	assert.False(t, w.has("ConfigMap", appNamespace, "app"))
}

func TestOnlyARelatedObjectWithAnUnreadableOwnerStopsPruning(t *testing.T) {
	const role = "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: x}}"
	for name, test := range map[string]struct {
		prepare func(w *world, pruned metav1.OwnerReference)
		err     string
	}{
		"a Namespace with a namespaced owner": {prepare: func(w *world, _ metav1.OwnerReference) {
			w.putIn("", "Namespace", "name: tenant-b", w.putIn(appNamespace, "ConfigMap", "name: tenant"))
		}},
		"a Namespace with a namespaced owner and the pruned one": {prepare: func(w *world, pruned metav1.OwnerReference) {
			w.putIn("", "Namespace", "name: tenant-b", pruned, w.putIn(appNamespace, "Pod", "name: db"))
		}},
		"a Namespace with a cluster-scoped owner": {prepare: func(w *world, _ metav1.OwnerReference) {
			w.putIn("", "Namespace", "name: tenant-b", w.putIn("", "PersistentVolume", "name: tenant"))
		}},
		"an unrelated claim": {prepare: func(w *world, _ metav1.OwnerReference) {
			w.putIn(appNamespace, claimKind, "name: data", w.putIn(appNamespace, "Widget", "name: db"))
		}},
		"a related claim": {func(w *world, pruned metav1.OwnerReference) {
			w.putIn(appNamespace, claimKind, "name: data", w.putIn(appNamespace, "Widget", "name: db", pruned))
		}, `reading its owner Widget "db"`},
		"a claim below a kind that is not listed": {func(w *world, pruned metav1.OwnerReference) {
			w.putIn(appNamespace, claimKind, "name: data", w.putIn(appNamespace, "Pod", "name: db", pruned))
		}, `reading its owner Pod "db"`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newNamespaceWorld(t)
			w.deploy(raw("app", configMap("app", "x"), role))
			test.prepare(w.world, metav1.OwnerReference{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRole", Name: "x", UID: w.Object("ClusterRole", "", "x").GetUID()})
			w.failLists("db", http.StatusInternalServerError, metav1.StatusReasonInternalError)
			guards, retained := retaining()

			_, err := w.d.Deploy(t.Context(), guards, declaring("app"))

			if test.err == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, test.err)
			}
			assert.Equal(t, test.err != "", w.has("ClusterRole", "", "x"))
			assert.Empty(t, retained.volumes)
		})
	}
}

func TestOnlyAnOwnerThatStaysEndsARetention(t *testing.T) {
	for name, test := range map[string]struct {
		owner func(*world) metav1.OwnerReference
		want  VolumeState
	}{
		"a deleted owner":     {func(*world) metav1.OwnerReference { return goneOwner }, VolumeGone},
		"a terminating owner": {func(w *world) metav1.OwnerReference { return w.putIn(appNamespace, "Widget", "name: db, "+terminating) }, VolumeGone},
		"one below that": {func(w *world) metav1.OwnerReference {
			return w.putIn(appNamespace, "Widget", "name: instance", w.putIn(appNamespace, "Widget", "name: db, "+terminating))
		}, VolumeGone},
		"an unreadable owner": {func(w *world) metav1.OwnerReference {
			w.forbidsReading("/widgets/db")
			return w.putIn(appNamespace, "Widget", "name: db")
		}, VolumeInUse},
		"a new owner": {func(w *world) metav1.OwnerReference { return w.putIn(appNamespace, "Widget", "name: db") }, VolumeAdopted},
	} {
		t.Run(name, func(t *testing.T) {
			w := newNamespaceWorld(t)
			w.putIn(appNamespace, claimKind, "name: data", w.referenceTo("ConfigMap", "app"))
			guards, retained := retaining()
			require.NoError(t, w.d.Uninstall(t.Context(), guards, "app"))
			w.assertAnchored(claimKind, "data")
			live, owner := w.Object(claimKind, appNamespace, "data"), test.owner(w.world)
			live.SetOwnerReferences(append(live.GetOwnerReferences(), owner))
			w.Put(live)

			assertExpiry(t, w.d, guards, retained.volumes["data"], test.want, "")

			if test.want == VolumeAdopted {
				assert.Equal(t, []metav1.OwnerReference{owner}, w.Object(claimKind, appNamespace, "data").GetOwnerReferences())
			}
		})
	}
}

func TestAnchoredClaimIsRetainedWithItsNextOwner(t *testing.T) {
	w := newNamespaceWorld(t)
	anchor := metav1.OwnerReference{APIVersion: "v1", Kind: "Namespace", Name: appNamespace, UID: w.Object("Namespace", "", appNamespace).GetUID()}
	w.putIn(appNamespace, claimKind, "name: data", anchor, w.putIn(appNamespace, "Widget", "name: old, "+terminating), w.referenceTo("ConfigMap", "app"))
	guards, retained := retaining()

	require.NoError(t, w.d.Uninstall(t.Context(), guards, "app"))

	assert.Contains(t, retained.volumes, "data")
	w.assertAnchored(claimKind, "data")
}

func TestUninstallIsMarkedAsBegunBeforeItDeletes(t *testing.T) {
	w := newNamespaceWorld(t)
	var states atomic.Value
	w.breaks(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete && onPath(r, "/configmaps/") {
			states.Store(w.states(appNamespace, "app"))
		}
		return false
	})

	w.uninstall("app")

	assert.Equal(t, []string{"1 uninstalling"}, states.Load(), "after a crash, the release would seem deployed without its objects")
}

func TestUninstallReportsNoSearchAfterItsFirstDeletion(t *testing.T) {
	w := newNamespaceWorld(t)
	w.deploy(declaring("app", "shop"))
	var hadObject []bool
	ctx := OnProgress(t.Context(), func(message string) {
		if message != "" {
			hadObject = append(hadObject, w.has("ConfigMap", appNamespace, "app"))
		}
	})

	require.NoError(t, w.d.Uninstall(ctx, deleting, "app"))

	assert.False(t, w.has("Namespace", "", "shop"))
	assert.Equal(t, []bool{true}, hadObject, "a bundle that returns cancels a reported wait, and skips its install hooks")
}
