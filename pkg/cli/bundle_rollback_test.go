package cli

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

// hubWithBadRelease has revision 2 on the clusters "canary" and "paused", and revision 1 on "behind". Each further text adds a revision
// between them that became good, and was failing when it was replaced.
func hubWithBadRelease(t *testing.T, failedLater ...string) *testHub {
	revisions := kubetest.Kind{GroupVersionKind: fleet.SchemeGroupVersion.WithKind("BundleRevision"), Resource: "bundlerevisions", Namespaced: true}
	h := newTestHub(t, "", append(deliveryKinds(), revisions)...)
	h.Put(&corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{Name: "fleet-default"}})
	for _, name := range []string{"behind", "canary", "paused"} {
		h.hosts(name, inProd)
	}
	var history []fleet.RevisionStatus
	release := func(text string, outcome fleet.RevisionOutcome) {
		b := aBundle(text)
		manifest, err := content.New(b.Spec.Resources)
		require.NoError(t, err)
		info := fleet.RevisionInfo{Revision: int64(len(history) + 1), Version: revision.Version(&b.Spec, ""), Outcome: outcome}
		if slices.Contains(failedLater, text) {
			info.FailingWhenReplaced = 1
		}
		rev, _, err := revision.New(b, info, manifest.ID(), nil)
		require.NoError(t, err)
		h.put("BundleRevision", rev)
		history = slices.Insert(history, 0, fleet.RevisionStatus{RevisionInfo: info})
		b.Status.History = history
		h.delivered(b)
	}
	release("# good", fleet.RevisionReady)
	behind := h.appOn("behind")
	for _, text := range failedLater {
		release(text, fleet.RevisionReady)
	}
	release("# bad", fleet.RevisionProgressing)
	h.put("BundleDeployment", behind)
	h.identify("jane")
	commandOutput(t, 0, "cluster pause paused")
	return h
}

func TestRollbackPreviewsEachCluster(t *testing.T) {
	hubWithBadRelease(t)
	commandOutput(t, 0, "pause")
	out := commandOutput(t, 0, "bundle rollback app --dry-run")
	assert.Contains(t, out, "already runs on fleet-default/behind")
	assert.Contains(t, out, "will be deployed on fleet-default/canary")
	assert.Contains(t, out, "waits (paused) on fleet-default/paused")
}

// With --yes, the preview follows the request, so the hub may have released the revision by then.
func TestRollbackOfAFailedUpgradeDoesNotClaimThatTheRevisionRuns(t *testing.T) {
	runWithHub(t, map[string]func(*testing.T, *rolloutHub){
		"the agent has not reacted yet": func(t *testing.T, r *rolloutHub) {
			r.agents["canary"].failing = "app"
			r.push(2, "rolloutStrategy: {onFailure: Pause, "+inStages+"}")
			r.agents["canary"].isStopped = true
			rollback := revision.Rollback{To: 1, PerCluster: true, Rejected: r.app().Status.History[0].Version}
			b := r.app()
			metav1.SetMetaDataAnnotation(&b.ObjectMeta, revision.RollbackAnnotation, rollback.String())
			r.bundles.Add(b)
			r.settle()
			r.serve()

			out := commandOutput(t, 0, "bundle rollback app --dry-run")

			assert.Contains(t, out, "will be deployed on fleet-default/canary")
			assert.Contains(t, out, "already runs on fleet-default/edge")
		},
	})
}

func TestRollbackWarnsOfATargetThatWasFailing(t *testing.T) {
	const warning = "revision 2 was failing on 1 cluster when it was replaced; to deploy revision 1"
	hubWithBadRelease(t, "# crashes")
	out := commandOutput(t, 0, "bundle rollback app --dry-run")
	assert.Contains(t, out, "rollback app revision 3 0 revision 2 Ready", "the choice stays")
	assert.Contains(t, out, "warning: "+warning)
	assert.Contains(t, out, "`fleet bundle rollback fleet-default/app --to 1`")
	assert.NotContains(t, commandOutput(t, 0, "bundle rollback app --to 1 --dry-run"), "was failing")
}

func TestRollbackNeedsNoPermissionForClusters(t *testing.T) {
	hubWithBadRelease(t).identify("jane", forbids("/clusters"))
	assert.Contains(t, commandOutput(t, 0, "bundle rollback app --dry-run"), "its clusters cannot be previewed")
}

func TestRollbackReadsItsInputsDuringTheControllerCheck(t *testing.T) {
	h := hubWithBadRelease(t)
	h.Remove("Lease", names.DefaultSystemNamespace, names.ControllerLease)
	contentRequested := make(chan struct{})
	notify := sync.OnceFunc(func() { close(contentRequested) })
	h.identify("jane", func(_ http.ResponseWriter, r *http.Request) (hasAnswered bool) {
		if strings.Contains(r.URL.Path, "/contents/") {
			notify()
		}
		if strings.HasSuffix(r.URL.Path, "/leases") {
			select {
			case <-contentRequested:
			case <-r.Context().Done(): // the check gives up without a warning
			}
		}
		return false
	})

	code, _, stderr := typed("bundle", "rollback", "app", "--dry-run")

	assert.Zero(t, code)
	assert.Equal(t, 1, strings.Count(stderr, "is not running"), stderr)
}

func TestUndoPreviewShowsThePauseOfTheWorkspace(t *testing.T) {
	h := hubWithBadRelease(t)
	commandOutput(t, 0, "pause")
	editApp(func(b *fleet.Bundle) {
		rollback := revision.Rollback{To: 1, Rejected: revision.Version(&b.Spec, "")}
		metav1.SetMetaDataAnnotation(&b.ObjectMeta, revision.RollbackAnnotation, rollback.String())
	})(h)
	assert.Regexp(t, `waits \(workspace fleet-default is paused.*\) on fleet-default/behind`, commandOutput(t, 0, "bundle rollback app --undo --dry-run"))
}
