package helmdeployer

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/kube/kubetest"
)

// installWithHook installs a chart with its Namespace and a hook whose Job stays, together with that Job's Pod.
func installWithHook(t *testing.T, objects ...string) (*hookWorld, Job) {
	w := newHookWorld(t)
	job := chartWithHooks("1", append(objects, hookOf("Job", "seed", "post-install", 0, "hook-failed"), namespaceWith(appNamespace, "labels: {}")+"\n")...)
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

func TestWhatKeepsAHookInADroppedNamespace(t *testing.T) {
	changeJob := func(status map[string]any, annotations map[string]string) func(*hookWorld) {
		return func(w *hookWorld) {
			job := w.Object("Job", appNamespace, "seed")
			job.Object["status"] = status
			job.SetAnnotations(annotations)
			w.Put(job)
		}
	}
	hook, complete := map[string]string{"helm.sh/hook": "post-install"}, map[string]any{"conditions": []any{map[string]any{"type": "Complete", "status": "True"}}}
	for name, prepare := range map[string]func(*hookWorld){
		"a claim":       func(w *hookWorld) { w.putIn(appNamespace, claimKind, "name: data") },
		"a kept object": func(w *hookWorld) { w.putKeptSecret(appNamespace) },
		"another release": func(w *hookWorld) {
			w.putIn(appNamespace, "Secret", "name: sh.helm.release.v1.db.v1, labels: {owner: helm, name: db}")
		},
		"an unknown kind": func(w *hookWorld) { w.failLists("widgets", http.StatusForbidden, metav1.StatusReasonForbidden) },
		"the Job runs":    changeJob(map[string]any{"active": int64(1)}, hook),
		"the Job failed":  func(w *hookWorld) { w.finish("seed", "Failed") },
		"the Job is kept": changeJob(complete, map[string]string{"helm.sh/hook": "post-install", "helm.sh/resource-policy": "keep"}),
		"a user's Job":    changeJob(complete, nil),
		"a webhook is down": func(w *hookWorld) {
			w.breaks(func(rw http.ResponseWriter, r *http.Request) bool {
				isDenied := r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "/jobs/")
				if isDenied {
					kubetest.Fail(rw, http.StatusInternalServerError, metav1.StatusReasonInternalError, "failed calling webhook")
				}
				return isDenied
			})
		},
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
