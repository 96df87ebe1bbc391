package drift

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
)

const (
	pendingClaim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, uid: new, " + labelled + "}, spec: {volumeName: disk}, status: {phase: Pending}}"
	releasedDisk = "spec: {claimRef: {namespace: default, name: data, uid: old}}, status: {phase: Released}"
)

func diskWith(fields string) string {
	return "{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, " + fields + "}"
}

func TestClaimIsNotReadyWhileItsVolumeIsReservedForAnother(t *testing.T) {
	for name, test := range map[string]struct{ volume, options, want string }{
		"held by its predecessor": {
			volume: diskWith("spec: {claimRef: {namespace: shop, name: data, uid: old}}, status: {phase: Bound}"), want: "for the claim shop/data: declare",
		},
		"released":        {volume: diskWith(releasedDisk), want: "for the deleted claim default/data: to reuse its data, remove its spec.claimRef"},
		"health check":    {volume: diskWith(releasedDisk), options: "healthCheckExprs: [{apiVersion: v1, kind: PersistentVolumeClaim, current: 'true'}]"},
		"not created yet": {},
		"available":       {volume: diskWith("status: {phase: Available}")},
		"reserved for it": {volume: diskWith("spec: {claimRef: {namespace: default, name: data}}")},
		"being bound":     {volume: diskWith("spec: {claimRef: {namespace: default, name: data, uid: new}}")},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			b.cluster.put(t, pendingClaim)
			b.cluster.put(t, test.volume)
			wanted := Wanted{Release: "default/test:1", Hash: ourHash, Namespace: "default", Objects: objects(t, pendingClaim), Options: options(t, test.options)}

			result := b.status("bundle", wanted)

			require.Equal(t, test.want == "", result.Ready, "%+v", result.NonReadyStatus)
			if test.want != "" {
				assert.Contains(t, result.NonReadyStatus[0].String(), test.want)
				assert.False(t, result.NonReadyStatus[0].Summary.Error, "it may yet bind")
				assert.True(t, result.Unwatched)
				b.cluster.put(t, diskWith("status: {phase: Available}"))
				assert.True(t, b.status("bundle", wanted).Ready)
			}
		})
	}
}

// withoutVolumes is the cluster of an agent that may not read PersistentVolumes.
type withoutVolumes struct{ *fakeCluster }

func (c withoutVolumes) Get(ctx context.Context, kind schema.GroupVersionKind, key Key) (*unstructured.Unstructured, error) {
	if kind == volumeKind {
		return nil, apierrors.NewForbidden(corev1.Resource("persistentvolumes"), key.Name, errors.New("no rule allows it"))
	}
	return c.fakeCluster.Get(ctx, kind, key)
}

func TestPendingClaimIsReadyWithoutPermissionOnVolumes(t *testing.T) {
	b := &bed{t: t, cluster: newFakeCluster()}
	b.Watches = Start(t.Context(), Config{Cluster: withoutVolumes{b.cluster}, Notify: func(string) {}, Clock: clock.RealClock{}, Random: func() float64 { return 0 }})
	t.Cleanup(b.Wait)
	b.cluster.put(t, pendingClaim)
	b.cluster.put(t, diskWith(releasedDisk))
	assert.True(t, b.status("bundle", Wanted{Hash: ourHash, Namespace: "default", Objects: objects(t, pendingClaim)}).Ready)
}
