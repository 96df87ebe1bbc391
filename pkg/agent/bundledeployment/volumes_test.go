package bundledeployment

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/kube/bubbletest"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

func TestADroppedClaimIsRetained(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		r := newRig(t, time.Hour).boot().online()
		r.deploy("from", "v1", "settings", "claim")
		uid := r.uidOf("claim")
		r.deploy("from", "v2", "settings")
		volume := r.listsVolume("")
		assert.Equal(t, fleet.RetainedVolume{ID: volume.ID, Kind: claimKind, Namespace: "default", Name: "claim", Bundle: "from", Deadline: volume.Deadline}, volume)
		assert.WithinDuration(t, time.Now().Add(time.Hour), volume.Deadline.Time, time.Minute)
		assert.Equal(t, volume, r.boot().online().listsVolume(""), "it survives a restart")

		r.deploy("to", "v1", "other", "claim")
		r.listsNothing()
		r.remove("to", handoff.Dropped)
		r.isDeleted("other")
		again := r.listsVolume("")
		r.prune(volume.ID)
		r.never("deleted for an earlier request", func() bool { return r.uidOf("claim") != uid })
		r.prune(again.ID)
		r.isDeleted("claim")
		r.listsNothing()
		r.eventually("only one record is left", func() bool { return len(r.secrets(recordSecrets)) == 1 })
	})
}

func TestAClaimExpiresOnlyUnmountedAndWithTheHub(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		r := newRig(t, time.Hour).boot().online()
		r.deploy("app", "v1", "settings", "claim")
		r.cluster.Put(&corev1.Pod{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "backup"},
			Spec: corev1.PodSpec{Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "claim"}}}}},
		})
		r.deploy("app", "v2", "settings")
		r.SetDataRetention(time.Millisecond)
		r.listsVolume("backup")
		r.refuse("list", deployments, unreachable)
		r.cluster.Remove("Pod", "default", "backup")
		r.listsVolume("listing the BundleDeployments")
		r.refuse("list", deployments, 0)
		r.isDeleted("claim")
	})
}

func TestAStrandedClaimIsListedAndNeverExpires(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		r := newRig(t, time.Hour).boot().online()
		r.deploy("app", "v1", "settings", "claim")
		r.deploy("app", "v2", "settings")
		r.listsVolume("")
		r.cluster.Put(&corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{Name: "previous"}})
		require.NoError(t, r.recordsIn("previous").TakeRecords(t.Context(), r.recordsIn(agentNamespace)))
		r.boot().online().listsNothing()

		require.NoError(t, r.TakeStrandedVolumes(t.Context(), func(string, string) (bool, error) { return true, nil }))
		r.boot().online().SetDataRetention(time.Millisecond)

		volume := r.listsVolume("")
		assert.True(t, volume.Deadline.IsZero())
		r.never("expired", func() bool { return r.object("claim") == nil })
		r.prune(volume.ID)
		r.isDeleted("claim")
	})
}

// retainNamespace drops the Namespace shop while it has a claim, and then creates a Secret in it as a user would.
func (r *rig) retainNamespace(annotations map[string]string) fleet.RetainedVolume {
	r.deploy("app", "v1", "settings", "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
	r.cluster.Put(&corev1.PersistentVolumeClaim{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: claimKind}, ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data"}})
	r.deploy("app", "v2", "settings")
	volume := r.listsVolume("")
	r.cluster.Put(&corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "theirs", Annotations: annotations, CreationTimestamp: metav1.NewTime(time.Now().Add(time.Minute))},
	})
	return volume
}

func TestANamespaceThatOthersUseIsDeletedOnlyOnRequest(t *testing.T) {
	for _, isRequested := range []bool{false, true} {
		bubbletest.Run(t, func(t *testing.T) {
			r := newRig(t, time.Hour).boot().online()
			if volume := r.retainNamespace(nil); isRequested {
				r.prune(volume.ID)
			} else {
				r.SetDataRetention(time.Millisecond)
			}
			r.listsNothing()
			assert.Equal(t, isRequested, r.cluster.Object("Namespace", "", "shop") == nil)
		})
	}
}

func TestARequestedVolumeThatStaysIsListedWithTheReason(t *testing.T) {
	for _, endsBeforeRequest := range []bool{false, true} {
		bubbletest.Run(t, func(t *testing.T) {
			r := newRig(t, time.Hour).boot().online()
			volume := r.retainNamespace(map[string]string{"helm.sh/resource-policy": "keep"})
			if endsBeforeRequest {
				r.SetDataRetention(2 * time.Hour) // causes a check
				r.listsNothing()
			}

			r.prune(volume.ID)
			assert.Equal(t, volume.ID, r.listsVolume("no longer retained: it holds Secret shop/theirs, whose resource policy is keep").ID)

			r.prune("")
			r.listsNothing()
			assert.NotNil(t, r.cluster.Object("Namespace", "", "shop"))
		})
	}
}

func TestNoRetentionDeletesImmediately(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		r := newRig(t, 0).boot().online()
		r.deploy("app", "v1", "settings", "claim")
		r.deploy("app", "v2", "settings")
		assert.Nil(t, r.object("claim"))
	})
}

func TestNothingIsDroppedWithoutItsRecord(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		r := newRig(t, time.Hour).boot().online()
		r.deploy("app", "v1", "settings", "claim")
		r.isRecorded("app")
		r.cluster.Intercept(func(w http.ResponseWriter, request *http.Request) bool {
			refused := strings.Contains(request.URL.Path, "fleet-record-")
			if refused {
				kubetest.Fail(w, http.StatusForbidden, metav1.StatusReasonForbidden, "exceeded quota")
			}
			return refused
		})
		r.want("app", "v2", []string{"settings"})
		r.reports("app", "Deployed", "writing the deployment record")
		r.becomes("app", "warns", func(s fleet.BundleDeploymentStatus) bool { return len(s.Warnings) == 1 })
		r.cluster.Intercept(nil)
		r.isDeployed("app")
		r.becomes("app", "no longer warns", func(s fleet.BundleDeploymentStatus) bool { return len(s.Warnings) == 0 })
		r.boot().online().listsVolume("")
	})
}
