package cluster

import (
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/kube"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/rancher/fleet/pkg/common/lazyregexp"
	"github.com/rancher/fleet/pkg/kube/notfound"
)

// VolumeState reports whether a retained volume may be deleted.
type VolumeState string

// States of a retained volume.
const (
	// VolumeGone means that it was deleted, or replaced by another object with its name.
	VolumeGone VolumeState = "Gone"
	// VolumeAdopted means that it has an owner again or must stay, and is no longer retained.
	VolumeAdopted VolumeState = "Adopted"
	// VolumeInUse means that it must not be deleted yet.
	VolumeInUse  VolumeState = "InUse"
	VolumeUnused VolumeState = "Unused"
)

// verdict is the result of one check of a retained volume. The zero value has no objection.
type verdict struct {
	state  VolumeState
	reason string
}

func inUse(format string, args ...any) verdict {
	return verdict{VolumeInUse, fmt.Sprintf(format, args...)}
}

// ExpireVolume returns the state of a retained volume and the reason for it. Unless checkOnly is set, it deletes an unused one.
func (c *Client) ExpireVolume(v Volume, checkOnly bool) (VolumeState, string, error) {
	if !v.IsConfig() && !slices.Contains(volumeKinds, schema.GroupKind{Kind: v.Kind}) {
		return "", "", fmt.Errorf("%.60q is not a kind that is retained", v.Kind)
	}
	if _, busy := c.identity.cluster.retaining.Load(v.UID); busy { // it is recorded, but may not be marked yet
		return VolumeInUse, "its bundle is still being updated", nil
	}
	info := coreInfo(v.Kind, v.Namespace, v.Name)
	live, err := c.agent().resource(info).Get(c.ctx, v.Name, metav1.GetOptions{})
	switch {
	case err != nil && !notfound.IsGone(err):
		return "", "", failed("reading", info, err)
	case err != nil || live.GetUID() != v.UID || live.GetDeletionTimestamp() != nil:
		return VolumeGone, "", nil
	case !isRetained(live):
		return VolumeAdopted, "a bundle declares it again", nil
	}
	found, err := c.checkVolume(live)
	switch {
	case err != nil:
		return "", "", failed("checking", info, err)
	case found.state == VolumeAdopted:
		// PruneLabel stays, or the bundle that dropped it would report it as drift.
		metadata := map[string]any{"resourceVersion": live.GetResourceVersion(), "annotations": map[string]any{retainedAnnotation: nil}}
		if _, err := c.patch(c.agent(), info, map[string]any{"metadata": metadata}); err != nil {
			return "", "", failed("updating", info, err)
		}
		return found.state, found.reason, nil
	case found.state != "":
		return found.state, found.reason, nil
	case checkOnly:
		return VolumeUnused, "", nil
	}
	if err := c.spareDependentsOf(info, v.UID); err != nil {
		return "", "", err
	}
	if err := c.deleteObject(info, v.UID, live.GetResourceVersion(), background); err != nil {
		return "", "", failed("deleting", info, err)
	}
	return VolumeGone, "", nil
}

func (c *Client) checkVolume(live *unstructured.Unstructured) (found verdict, err error) {
	id := IDOf(live)
	if hasKeepPolicy(live) {
		return verdict{VolumeAdopted, "its resource policy is keep"}, nil
	}
	if owners := live.GetOwnerReferences(); len(owners) > 0 && id.GroupKind == claimKind {
		return verdict{VolumeAdopted, fmt.Sprintf("%s %s owns it", owners[0].Kind, owners[0].Name)}, nil
	}
	if id.GroupKind == configMapKind || id.GroupKind == secretKind {
		if users, err := c.configUsers(id.Namespace); users[id] != "" || err != nil {
			return inUse("it is used by Pod %s/%s", id.Namespace, users[id]), err
		}
	}
	// The upgrade or uninstall that dropped it may still fail.
	if declared, err := c.isDeclared(id, live); declared || err != nil {
		namespace, name := Owner(live)
		return inUse("release %s/%s still contains it", namespace, name), err
	}
	switch id.GroupKind {
	case claimKind:
		found, err = c.checkClaim(id.Namespace, id.Name)
	case volumeKind:
		found, err = c.checkBinding(live)
	case namespaceKind:
		found, err = c.checkNamespace(live)
	}
	if found.state != "" || err != nil || c.Receivers == nil {
		return found, err
	}
	receivers, err := c.Receivers(id)
	if len(receivers) > 0 {
		found = inUse("a pending bundle with release %s/%s declares it", receivers[0].Release.Namespace, receivers[0].Release.Name)
	}
	return found, err
}

func (c *Client) checkClaim(namespace, name string) (verdict, error) {
	found, err := c.checkStatefulSets(namespace, name)
	if found.state == "" && err == nil {
		found, err = c.checkMounts(namespace, name)
	}
	if apierrors.IsForbidden(err) {
		return inUse("the agent cannot check whether it is in use: add list on pods and statefulsets to agent.rules"), nil
	}
	return found, err
}

// templatedClaim matches the name of a StatefulSet's claim, and captures the names of its template and of the StatefulSet.
var templatedClaim = lazyregexp.New(`^(.+-.+)-\d+$`)

func (c *Client) checkStatefulSets(namespace, claim string) (verdict, error) {
	match := templatedClaim.FindStringSubmatch(claim)
	if match == nil { // a restricted agent may lack the permission
		return verdict{}, nil
	}
	sets, err := c.agent().Kube.AppsV1().StatefulSets(namespace).List(c.ctx, metav1.ListOptions{})
	if err != nil {
		return verdict{}, ignoreNotFound(err)
	}
	for _, set := range sets.Items {
		for _, template := range set.Spec.VolumeClaimTemplates {
			if match[1] == template.Name+"-"+set.Name && set.DeletionTimestamp == nil {
				return verdict{VolumeAdopted, fmt.Sprintf("StatefulSet %s uses it", set.Name)}, nil
			}
		}
	}
	return verdict{}, nil
}

func (c *Client) checkMounts(namespace, name string) (found verdict, err error) {
	err = c.visitPods(namespace, "", func(pod *corev1.Pod) bool {
		mounts := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == name || v.Ephemeral != nil && pod.Name+"-"+v.Name == name
		})
		if mounts && !hasFinished(pod) {
			found = inUse("it is mounted by Pod %s/%s", namespace, pod.Name)
		}
		return found.state == ""
	})
	return found, err
}

func (c *Client) checkBinding(volume *unstructured.Unstructured) (verdict, error) {
	ref, _, _ := unstructured.NestedStringMap(volume.Object, "spec", "claimRef")
	if ref["name"] == "" {
		return verdict{}, nil
	}
	claim, err := c.agent().Kube.CoreV1().PersistentVolumeClaims(ref["namespace"]).Get(c.ctx, ref["name"], metav1.GetOptions{})
	if err != nil || ref["uid"] != "" && ref["uid"] != string(claim.UID) {
		return verdict{}, ignoreNotFound(err)
	}
	return inUse("it is bound to PersistentVolumeClaim %s/%s", claim.Namespace, claim.Name), nil
}

func (c *Client) checkNamespace(live metav1.Object) (verdict, error) {
	s := &step{
		info:  coreInfo(namespaceKind.Kind, "", live.GetName()),
		facts: objectFacts{cause: causeExpiry, exists: true, namespaceFacts: c.namespaceFactsOf(live)},
	}
	switch err := c.decide(s, c.observeOccupants, c.observeReleases, c.observeNeededClaims, c.observeContents, c.observeForeignObjects); {
	case err != nil, s.action == actionDelete:
		return verdict{}, err
	case s.action == actionKeep:
		return verdict{VolumeAdopted, s.reason}, nil
	}
	return verdict{VolumeInUse, s.reason}, nil
}

func hasKeepPolicy(live metav1.Object) bool {
	return strings.EqualFold(strings.TrimSpace(live.GetAnnotations()[kube.ResourcePolicyAnno]), kube.KeepPolicy)
}
