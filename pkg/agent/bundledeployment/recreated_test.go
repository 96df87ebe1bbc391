package bundledeployment

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/kube/bubbletest"
)

func TestRecreatedBundleLeavesWhatItsDeletionKept(t *testing.T) {
	for name, test := range map[string]struct{ isApplied, isRecorded, isPaused bool }{
		"without keepResources":     {},
		"applied":                   {isApplied: true},
		"only in the hub's record":  {isRecorded: true},
		"paused and then restarted": {isRecorded: true, isPaused: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubbletest.Run(t, func(t *testing.T) {
				r := newRig(t, time.Hour)
				r.hub.Put("/configmaps", &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: clusterNamespace, Name: "copy"}})
				r.boot().online().want("app", "v1", []string{"settings", "kept"}, func(bd *fleet.BundleDeployment) {
					bd.Spec.Options.KeepResources = test.isApplied
					bd.Spec.Options.DownstreamResources = []fleet.DownstreamResource{{Kind: "ConfigMap", Name: "copy"}}
				})
				r.isDeployed("app")
				r.isRecorded("app")

				r.offline()
				r.removals["app"] = handoff.Removal{UID: r.get("app").UID, Cause: handoff.Dropped, KeepResources: test.isRecorded, Time: time.Now().Unix()}.String()
				r.storeRemovals()
				r.hub.Remove(deployments, clusterNamespace, "app")
				r.want("app", "v2", []string{"settings", "dropped"}, func(bd *fleet.BundleDeployment) { bd.Spec.Paused = test.isPaused })
				if r.online(); test.isPaused {
					r.eventually("it is adopted", func() bool { return r.records.Get("app").Wanted.UID == r.get("app").UID })
					r.boot().online().edit("app", func(bd *fleet.BundleDeployment) { bd.Spec.Paused = false })
				}
				r.isDeployed("app")
				assert.Equal(t, "v2", r.versionOf("settings"))
				assert.True(t, r.get("app").Status.NonModified)

				r.deploy("app", "v3", "settings")
				r.isDeleted("dropped")
				if test.isApplied || test.isRecorded {
					r.never("a kept object is deleted", func() bool { return r.object("kept") == nil || r.object("copy") == nil })
				} else {
					r.isDeleted("kept")
					r.isDeleted("copy")
				}
			})
		})
	}
}
