package helmdeployer

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

var (
	seedHook     = hookOf("Job", "seed", "post-install", 0, "hook-failed")
	ownNamespace = namespaceWith(appNamespace, "labels: {}") + "\n"
	complete     = map[string]any{"conditions": []any{map[string]any{"type": "Complete", "status": "True"}}}
)

func (w *hookWorld) failRequests(method, pathSuffix string) {
	w.breaks(func(rw http.ResponseWriter, r *http.Request) bool {
		fails := r.Method == method && strings.HasSuffix(r.URL.Path, pathSuffix)
		if fails {
			kubetest.Fail(rw, http.StatusInternalServerError, metav1.StatusReasonInternalError, "failed calling webhook")
		}
		return fails
	})
}

// installWithHook installs a chart with its Namespace and a hook whose Job stays, together with that Job's Pod.
func installWithHook(t *testing.T, objects ...string) (*hookWorld, Job) {
	w := newHookWorld(t)
	job := chartWithHooks("1", append(objects, seedHook, ownNamespace)...)
	_, err := w.deploy(job, 0)
	require.NoError(t, err)
	owner := metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: "seed", UID: w.Object("Job", appNamespace, "seed").GetUID()}
	w.putIn(appNamespace, "Pod", "name: seed-x7k2p", owner)
	return w, job
}

func TestSucceededHookDoesNotKeepItsNamespace(t *testing.T) {
	w, _ := installWithHook(t)

	_, err := w.uninstall(0)

	require.NoError(t, err)
	assert.False(t, w.has("Namespace", "", appNamespace))
}

func TestEachReinstallInAKeptNamespaceRunsItsHook(t *testing.T) {
	w, job := installWithHook(t)
	w.putIn(appNamespace, "Secret", "name: theirs")
	for _, uid := range []string{"second", "third"} { // a Namespace is adopted by a Bundle with another UID
		_, err := w.uninstall(0)
		require.NoError(t, err)
		require.False(t, w.has("Job", appNamespace, "seed"))

		job.UID = uid
		created, err := w.deploy(job, 0)

		require.NoError(t, err)
		assert.Equal(t, "jobs", created)
		assert.True(t, w.has("Secret", appNamespace, "theirs"))
	}
}

func TestUninstallLeavesTheHookOfAnotherRelease(t *testing.T) {
	w, _ := installWithHook(t)
	w.putIn(appNamespace, "Secret", "name: theirs")
	theirs := w.Object("Job", appNamespace, "seed")
	theirs.SetName("theirs")
	theirs.SetUID("theirs")
	w.Put(theirs)

	_, err := w.uninstall(0)

	require.NoError(t, err)
	assert.False(t, w.has("Job", appNamespace, "seed"))
	assert.True(t, w.has("Job", appNamespace, "theirs"))
}

func TestInterruptedUninstallDoesNotRepeatAHookInAKeptNamespace(t *testing.T) {
	w, _ := installWithHook(t, hookOf("Job", "before", "pre-delete", 0, "hook-failed"), hookOf("Job", "after", "post-delete", 0, "hook-failed"))
	w.putIn(appNamespace, "Secret", "name: theirs")
	_, err := w.uninstall(2)
	require.ErrorIs(t, err, context.Canceled)

	created, err := w.uninstall(0)

	require.NoError(t, err)
	assert.Empty(t, created)
}

func TestHookIsDeletedAlthoughAPostDeleteHookFails(t *testing.T) {
	w, _ := installWithHook(t, hookOf("ServiceAccount", "after", "post-delete", 0, ""))
	w.putIn(appNamespace, "Secret", "name: theirs")
	w.failRequests(http.MethodPost, "/serviceaccounts")

	_, err := w.uninstall(0)

	require.ErrorContains(t, err, "failed calling webhook")
	assert.False(t, w.has("Job", appNamespace, "seed"))
}

func TestUndoneInstallDeletesItsHook(t *testing.T) {
	w := newHookWorld(t)
	last := "{apiVersion: example.com/v1, kind: Widget, metadata: {name: last, annotations: {helm.sh/hook: post-install, helm.sh/hook-weight: '1'}}}\n"
	job := chartWithHooks("1", seedHook, ownNamespace, hookOf("ServiceAccount", "first", "post-install", -1, ""), last)
	job.Options.Helm = &fleet.HelmOptions{Atomic: true}
	w.failRequests(http.MethodPost, "/widgets")

	_, err := w.deploy(job, 0)

	require.ErrorContains(t, err, "uninstalled due to atomic")
	assert.True(t, w.has("Namespace", "", appNamespace))
	assert.False(t, w.has("Job", appNamespace, "seed"))
}

func TestHookStaysWithAClaimInAnotherNamespace(t *testing.T) {
	namespace := namespaceWith("db", "labels: {}") + "\n"
	for name, objects := range map[string][]string{
		"with an object": {namespace, "{apiVersion: v1, kind: ConfigMap, metadata: {name: db, namespace: db}}\n"},
		"only declared":  {namespace},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := installWithHook(t, objects...)
			w.putIn(appNamespace, "Secret", "name: theirs")
			w.putIn("db", claimKind, "name: data")

			_, err := w.uninstall(0)

			require.NoError(t, err)
			assert.True(t, w.has("Job", appNamespace, "seed"))
		})
	}
}

func TestHookStaysInASystemNamespace(t *testing.T) {
	w := newHookWorld(t)
	w.putNamespace("default")
	hook := strings.Replace(seedHook, "name: seed\n", "name: seed\n  namespace: default\n", 1)
	w.Put(&unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "batch/v1", "kind": "Job", "metadata": map[string]any{"namespace": "default", "name": "seed", "annotations": map[string]any{"helm.sh/hook": "post-upgrade"}},
		"status": complete,
	}})
	_, err := w.deploy(takingOwnership(chartWithHooks("1", strings.Replace(hook, "post-install", "post-upgrade", 1), namespaceWith("default", "labels: {}")+"\n")), 0)
	require.NoError(t, err)

	_, err = w.uninstall(0)

	require.NoError(t, err)
	assert.True(t, w.has("Job", "default", "seed"))
}

func TestWhatKeepsAHookInADroppedNamespace(t *testing.T) {
	changeJob := func(status map[string]any, annotations map[string]string) func(*hookWorld) {
		return func(w *hookWorld) {
			job := w.Object("Job", appNamespace, "seed")
			job.Object["status"] = status
			job.SetAnnotations(annotations)
			w.Put(job)
		}
	}
	hook := map[string]string{"helm.sh/hook": "post-install"}
	for name, prepare := range map[string]func(*hookWorld){
		"a claim":       func(w *hookWorld) { w.putIn(appNamespace, claimKind, "name: data") },
		"a kept object": func(w *hookWorld) { w.putKeptSecret(appNamespace) },
		"another release": func(w *hookWorld) {
			w.putIn(appNamespace, "Secret", "name: sh.helm.release.v1.db.v1, labels: {owner: helm, name: db}")
		},
		"an unknown kind":   func(w *hookWorld) { w.failLists("widgets", http.StatusForbidden, metav1.StatusReasonForbidden) },
		"the Job runs":      changeJob(map[string]any{"active": int64(1)}, hook),
		"the Job failed":    func(w *hookWorld) { w.finish("seed", "Failed") },
		"the Job is kept":   changeJob(complete, map[string]string{"helm.sh/hook": "post-install", "helm.sh/resource-policy": "keep"}),
		"a user's Job":      changeJob(complete, nil),
		"a webhook is down": func(w *hookWorld) { w.failRequests(http.MethodDelete, "/jobs/seed") },
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := installWithHook(t)
			w.putIn(appNamespace, "Secret", "name: theirs")
			prepare(w)

			_, err := w.uninstall(0)

			require.NoError(t, err)
			assert.True(t, w.has("Namespace", "", appNamespace))
			assert.True(t, w.has("Job", appNamespace, "seed"))
		})
	}
}

func TestKeepResourcesKeepsASucceededHook(t *testing.T) {
	w, _ := installWithHook(t)

	require.NoError(t, w.deployer().Forget(t.Context(), deleting, "app"))

	assert.True(t, w.has("Job", appNamespace, "seed"))
}

func TestSucceededHookStaysUntilTheLastRetainedClaimIsDeleted(t *testing.T) {
	w, _ := installWithHook(t, claim+"\n")
	d := w.deployer()
	guards, retained := retaining()
	require.NoError(t, d.Uninstall(t.Context(), guards, "app"))
	require.True(t, w.has("Job", appNamespace, "seed"))

	assertExpiry(t, d, guards, retained.volumes["data"], VolumeGone, "")

	assertExpiry(t, d, guards, retained.volumes[appNamespace], VolumeGone, "")
}
