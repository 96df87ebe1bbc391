package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/rancher/fleet/pkg/common/lazyregexp"
	"github.com/rancher/fleet/pkg/common/shortcause"
)

// pruneAdvice says how to start without retained volumes. The agent deletes none that a bundle declares or a Pod mounts.
func pruneAdvice(volumes ...string) string {
	return fmt.Sprintf("if you accept that the data is lost, remove the bundle, run `fleet cluster prune CLUSTER --volume %s`, and deploy it again", strings.Join(volumes, " --volume "))
}

var shrinksClaim = lazyregexp.New(`can ?not be less than`)

// conflictsWithRetained reports whether a claim or volume was rejected only because a retained one has its name.
func (c *Client) conflictsWithRetained(info *resource.Info, err error) bool {
	kind := idOf(info).GroupKind
	if kind != claimKind && kind != volumeKind || !isImmutable(err) && !hasFieldCause(err, shrinksClaim) {
		return false
	}
	live, _ := c.get(info) // the rejection is reported either way
	return live != nil && isRetained(live)
}

func retainedVolumeError(info *resource.Info, rejection error) error {
	cause := fmt.Sprintf("%s is retained from an earlier deployment, and cannot be changed: declare it as it was; or, %s",
		describe(info), pruneAdvice(path.Join(info.Namespace, info.Name)))
	return shortcause.With(fmt.Errorf("%w; %s", shorten(rejection), cause), cause) // a message that is too long keeps its end
}

// RetainedSecretError explains why a Secret that is retained with claims blocks another with its name. It returns nil for any
// other object. The prune command would not help, because it deletes nothing that a bundle declares.
func RetainedSecretError(live metav1.Object) error {
	claims := retainedFor(live)
	if !isRetained(live) || len(claims) == 0 {
		return nil
	}
	cause := fmt.Sprintf("Secret %[1]s/%[2]s is retained with claim %[3]s: give the new Secret another name; or, if you accept that the claim's data "+
		"may be unreadable without the old one, run `kubectl -n %[1]s delete secret %[2]s` on the cluster", live.GetNamespace(), live.GetName(), joinFirst(claims))
	return shortcause.With(errors.New(cause), cause)
}

// explainRetainedSecret returns nil unless a Secret was rejected because a retained one has its name.
func (c *Client) explainRetainedSecret(info *resource.Info, rejection error) error {
	if !isSecret(info) || !isImmutable(rejection) && !apierrors.IsAlreadyExists(rejection) {
		return nil
	}
	live, _ := c.get(info) // the rejection is reported either way
	if live == nil {
		return nil
	}
	if retained := RetainedSecretError(live); retained != nil {
		return fmt.Errorf("%w; %w", shorten(rejection), retained)
	}
	return nil
}

// CheckReservedVolumes refuses a new claim that could never bind, because its PersistentVolume is reserved for a claim that was
// dropped. Applying it would end the retention of a declared volume, which could then not be pruned.
func (c *Client) CheckReservedVolumes(objects []*unstructured.Unstructured) error {
	// volumeOf has the volume that each declared claim names, if any.
	volumeOf := map[ObjectID]string{}
	for _, object := range objects {
		if id := IDOf(object); id.GroupKind == claimKind {
			id.Namespace = cmp.Or(id.Namespace, c.release.Namespace)
			volumeOf[id], _, _ = unstructured.NestedString(object.Object, "spec", "volumeName")
		}
	}
	for _, object := range objects {
		claim, _ := claimRefOf(object)
		if claim.Name == "" {
			continue
		}
		moves, err := c.checkMove(object, volumeOf)
		if ignoreForbidden(ignoreNotFound(err)) != nil {
			return err
		}
		if volume, isDeclared := volumeOf[claim]; moves && volume == object.GetName() {
			volumeOf[claim] = ""
		} else if !moves && isDeclared {
			volumeOf[claim] = cmp.Or(volume, object.GetName())
		}
	}
	byName := func(a, b ObjectID) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	}
	for _, claim := range slices.SortedFunc(maps.Keys(volumeOf), byName) {
		if volumeOf[claim] == "" {
			continue
		}
		if err := c.checkReservation(claim, volumeOf[claim]); ignoreForbidden(ignoreNotFound(err)) != nil {
			return err
		}
	}
	return nil
}

func (c *Client) checkReservation(claim ObjectID, volumeName string) error {
	core := c.agent().Kube.CoreV1()
	if _, err := core.PersistentVolumeClaims(claim.Namespace).Get(c.ctx, claim.Name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		return err
	}
	volume, err := core.PersistentVolumes().Get(c.ctx, volumeName, metav1.GetOptions{})
	if err != nil || volume.Spec.ClaimRef == nil || volume.Spec.ClaimRef.UID == "" {
		return err
	}
	ref := volume.Spec.ClaimRef
	holder, err := core.PersistentVolumeClaims(ref.Namespace).Get(c.ctx, ref.Name, metav1.GetOptions{})
	if ignoreNotFound(err) != nil {
		return err
	}
	name, isBound := ref.Namespace+"/"+ref.Name, err == nil && holder.UID == ref.UID
	cause := fmt.Sprintf("PersistentVolumeClaim %q cannot bind, because PersistentVolume %q is reserved for", claim.Name, volumeName)
	switch {
	case !isBound && isRetained(volume):
		return fmt.Errorf("%s the deleted claim %s: remove its spec.claimRef; or, %s", cause, name, pruneAdvice(volumeName))
	case !isBound || !isRetained(holder):
		return nil
	case !isRetained(volume):
		return fmt.Errorf("%s the retained claim %s: declare that claim instead, or use another volume", cause, name)
	}
	return fmt.Errorf("%s the retained claim %s: declare that claim instead; or, %s", cause, name, pruneAdvice(name, volumeName))
}

func ignoreForbidden(err error) error {
	if apierrors.IsForbidden(err) {
		return nil
	}
	return err
}
