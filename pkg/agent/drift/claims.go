package drift

import (
	"context"
	"fmt"

	"github.com/rancher/wrangler/v3/pkg/summary"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rancher/fleet/pkg/bundle/healthcheck"
)

var (
	claimKind  = corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim")
	volumeKind = corev1.SchemeGroupVersion.WithKind("PersistentVolume")
)

// checkReservation makes a pending claim unready if the volume that it names is reserved for another claim. Its own status is that
// of a claim that waits for its first Pod. awaitsVolume is set if the result depends on the volume, which is not watched.
func (r *reading) checkReservation(ctx context.Context, claim *unstructured.Unstructured, found *Observation) (awaitsVolume bool, _ error) {
	if claim.GroupVersionKind() != claimKind || found.Foreign || found.NotReady != nil {
		return false, nil
	}
	name, _, _ := unstructured.NestedString(claim.Object, "spec", "volumeName")
	phase, _, _ := unstructured.NestedString(claim.Object, "status", "phase")
	_, hasHealthCheck := healthcheck.For(r.plan.checks, claimKind.GroupKind())
	if name == "" || phase != string(corev1.ClaimPending) || hasHealthCheck {
		return false, nil
	}
	volume, err := r.get(ctx, volumeKind, Key{Kind: volumeKind.Kind, Name: name})
	if apierrors.IsForbidden(err) {
		return false, nil
	}
	if volume == nil {
		return true, err
	}
	if message := reservationConflict(claim, volume); message != "" {
		found.NotReady = &summary.Summary{State: stateInProgress, Transitioning: true, Message: []string{shortened(message, maxReason)}}
	}
	return true, nil
}

// reservationConflict returns an empty string if a volume is available, or reserved for the claim.
func reservationConflict(claim, volume *unstructured.Unstructured) string {
	ref, _, _ := unstructured.NestedStringMap(volume.Object, "spec", "claimRef")
	namesClaim := ref["namespace"] == claim.GetNamespace() && ref["name"] == claim.GetName()
	allowsUID := ref["uid"] == "" || ref["uid"] == string(claim.GetUID())
	if ref["name"] == "" || namesClaim && allowsUID {
		return ""
	}
	holder := ref["namespace"] + "/" + ref["name"]
	phase, _, _ := unstructured.NestedString(volume.Object, "status", "phase")
	if namesClaim || phase == string(corev1.VolumeReleased) || phase == string(corev1.VolumeFailed) {
		return fmt.Sprintf("PersistentVolume %q is reserved for the deleted claim %s: to reuse its data, remove its spec.claimRef", volume.GetName(), holder)
	}
	return fmt.Sprintf("PersistentVolume %q is reserved for the claim %s: declare that claim instead, or use another volume", volume.GetName(), holder)
}
