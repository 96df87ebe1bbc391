package bundledeployment

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/kube/bubbletest"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

// move makes the cluster join as another Cluster, which has no bundles.
func (r *rig) move() {
	r.restore(nil, fromObjects)
	r.workspace = "other"
	r.online()
}

func TestLeftoverThatIsTakenOverIsNoLongerListed(t *testing.T) {
	for name, leave := range map[string]func(*rig){
		"of another Cluster": func(r *rig) {
			r.move()
			r.listsRelease(fleet.LeftoverReasonUnknownToHub)
		},
		"of a deleted workspace": func(r *rig) {
			r.remove("old", handoff.Orphaned)
			r.listsRelease(fleet.LeftoverReasonNamespaceDeleted)
			r.move()
		},
		"whose uninstall has failed": func(r *rig) {
			r.remove("old", handoff.Dropped)
			r.listsRelease(fleet.LeftoverReasonUninstallFailed)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubbletest.Run(t, func(t *testing.T) {
				r := newRig(t, time.Hour)
				r.garbageInterval = time.Hour
				r.pace.Unwatched, r.pace.DisruptiveFirst, r.pace.DisruptiveMax = time.Hour, time.Hour, time.Hour
				r.cluster.Intercept(func(w http.ResponseWriter, request *http.Request) bool {
					isHook := request.Method == http.MethodPost && strings.HasSuffix(request.URL.Path, "/jobs")
					if isHook {
						kubetest.Fail(w, http.StatusForbidden, metav1.StatusReasonForbidden, "no Jobs allowed")
					}
					return isHook
				})
				const hook = "{apiVersion: batch/v1, kind: Job, metadata: {name: bye, annotations: {helm.sh/hook: pre-delete}}}"
				r.boot().online().want("old", "v1", []string{"settings", hook}, releaseShop)
				r.isDeployed("old")
				r.isRecorded("old")
				uid := r.uidOf("settings")
				leave(r)

				r.want("new", "v2", []string{"settings"}, releaseShop)
				r.isDeployed("new")

				r.listsNothing()
				r.never("the release is uninstalled", func() bool { return r.uidOf("settings") != uid || len(r.secrets(releaseSecrets)) == 0 })
				assert.Equal(t, "v2", r.versionOf("settings"))
			})
		})
	}
}

func TestFailingAdoptionOfALeftoverIsRetriedWithABackoff(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		r := newRig(t, time.Hour)
		r.boot().online().deployWithCopy(true)
		r.remove("app", handoff.Orphaned)
		r.listsRelease(fleet.LeftoverReasonNamespaceDeleted)
		const tooMany = 100
		var writes atomic.Int32
		r.cluster.Intercept(func(w http.ResponseWriter, request *http.Request) bool {
			// A loop without a delay would stop the clock, so the writes succeed in the end.
			isRefused := request.Method != http.MethodGet && strings.HasSuffix(request.URL.Path, "/secrets/login") && writes.Add(1) < tooMany
			if isRefused {
				kubetest.Fail(w, http.StatusForbidden, metav1.StatusReasonForbidden, "no writes allowed")
			}
			return isRefused
		})

		r.want("app", "v1", []string{"settings"})

		r.never("the adoption is retried at once", func() bool { return writes.Load() >= tooMany })
		assert.Positive(t, writes.Load())
	})
}
