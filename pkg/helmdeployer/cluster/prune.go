package cluster

import (
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
	"helm.sh/helm/v3/pkg/kube"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/util/retry"

	"github.com/rancher/fleet/pkg/helmdeployer/render"
	"github.com/rancher/fleet/pkg/names"
)

const (
	background = metav1.DeletePropagationBackground
	// PruneLabel with the value "false" keeps drift detection from reporting an object as extra.
	PruneLabel = names.ApplyPrefix + "prune"
)

// Receiver is another bundle that declares an object which this release drops.
type Receiver struct {
	Release Release
	// SetID is the bundle's apply set.
	SetID string
	// Identity is the ServiceAccount that deploys the bundle.
	Identity *Identity
}

// DeleteWithPropagationPolicy deletes the objects of a release that is uninstalled.
func (c *Client) DeleteWithPropagationPolicy(resources kube.ResourceList, policy metav1.DeletionPropagation) (*kube.Result, []error) {
	c.inUse.Clear() // an atomic install may have pruned before it failed
	if err := c.removeAll(slices.Concat(resources, c.Leftovers), nil, policy); err != nil {
		return nil, c.trouble(err)
	}
	return &kube.Result{Deleted: resources}, nil
}

// Retain excludes objects from pruning for the rest of the operation.
func (c *Client) Retain(infos ...*resource.Info) {
	for _, info := range infos {
		c.retained[idOf(info)] = true
	}
}

// retainAdopted keeps a rollback from deleting the objects that existed before the upgrade declared them. Helm passes those
// in both lists.
func (c *Client) retainAdopted(original, target kube.ResourceList) {
	for _, info := range target {
		if slices.Contains(original, info) && !c.Strays.Contains(info) {
			c.Retain(info)
		}
	}
}

// prune deletes the objects that original or a failed attempt declared and target does not.
func (c *Client) prune(original, target kube.ResourceList) error {
	c.inUse.Clear()
	c.inUse.Store(c.release.Namespace, true) // it holds the release Secrets
	return c.removeAll(slices.Concat(original, c.Strays), target, background)
}

func (c *Client) removeAll(resources, except kube.ResourceList, policy metav1.DeletionPropagation) error {
	skip := map[ObjectID]bool{}
	for _, info := range except {
		c.inUse.Store(info.Namespace, true)
		skip[idOf(info)] = true
	}
	var dropped kube.ResourceList
	for _, info := range resources {
		if !skip[idOf(info)] {
			skip[idOf(info)] = true
			dropped.Append(info)
		}
	}
	remove := func(info *resource.Info) error {
		return failed("deleting", info, retry.RetryOnConflict(conflictBackoff, func() error { return c.remove(info, policy) }))
	}
	// Namespaces come last, when it is known which of their objects stay.
	if err := c.byKind(dropped.Filter(func(info *resource.Info) bool { return !isNamespace(info) }), remove); err != nil {
		return err
	}
	return c.byKind(dropped.Filter(isNamespace), remove)
}

func isNamespace(info *resource.Info) bool {
	return idOf(info).GroupKind == schema.GroupKind{Kind: "Namespace"}
}

// NamespaceInUse reports whether the last prune or uninstall left objects in a namespace that a bundle still needs.
func (c *Client) NamespaceInUse(name string) bool {
	_, found := c.inUse.Load(name)
	return found
}

// remove deletes an object only if its own annotations name this release: anyone who can write Secrets in the release's
// namespace can add objects to the manifest.
func (c *Client) remove(info *resource.Info, policy metav1.DeletionPropagation) error {
	info, live, err := c.getInAnyVersion(info)
	if live == nil {
		return err
	}
	if ours, others := c.whose(live); !ours {
		if others {
			c.inUse.Store(info.Namespace, true)
		}
		return nil
	}
	if c.retained[idOf(info)] {
		return c.keep(info)
	}
	if moved, err := c.handOver(info, live); moved || err != nil {
		c.inUse.Store(info.Namespace, true)
		return err
	}
	if isNamespace(info) && c.NamespaceInUse(info.Name) {
		logrus.WithField("release", c.release.Namespace+"/"+c.release.Name).Warnf("Did not prune %s: a bundle still has objects in it", describe(info))
		return c.keep(info)
	}
	if live.GetAnnotations()[kube.ResourcePolicyAnno] == kube.KeepPolicy {
		return nil
	}
	// The precondition protects an object that another release adopts at this moment.
	return c.deleteObject(info, &metav1.Preconditions{ResourceVersion: new(live.GetResourceVersion())}, policy)
}

// keep leaves an object on the cluster although no release declares it.
func (c *Client) keep(info *resource.Info) error {
	c.inUse.Store(info.Namespace, true)
	_, err := c.patchMetadata(c.identity, info, metav1.ObjectMeta{Labels: map[string]string{PruneLabel: "false"}})
	return err
}

// handOver assigns an object to another bundle that declares it. The receiver's ServiceAccount does the write, so a bundle
// can neither adopt nor preserve an object that it has no permission for.
func (c *Client) handOver(info *resource.Info, live *unstructured.Unstructured) (bool, error) {
	if c.Receivers == nil {
		return false, nil
	}
	receivers, err := c.Receivers(idOf(info))
	if err != nil {
		return false, err
	}
	for _, to := range receivers {
		_, err := c.patchMetadata(to.Identity, info, metav1.ObjectMeta{
			ResourceVersion: live.GetResourceVersion(),
			Labels:          map[string]string{render.HashLabel: names.ObjectSetHash(to.SetID, "", "", "")},
			Annotations: map[string]string{
				render.SetAnnotation: to.SetID, ReleaseNameAnnotation: to.Release.Name, ReleaseNamespaceAnnotation: to.Release.Namespace,
			},
		})
		if !apierrors.IsForbidden(err) {
			return err == nil, err
		}
	}
	return false, nil
}

func (c *Client) deleteObject(info *resource.Info, preconditions *metav1.Preconditions, policy metav1.DeletionPropagation) error {
	err := c.identity.resource(info).Delete(c.ctx, info.Name, metav1.DeleteOptions{Preconditions: preconditions, PropagationPolicy: &policy})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// getInAnyVersion reads an object, through another API version if the cached one is no longer served. The object is nil if
// it does not exist.
func (c *Client) getInAnyVersion(info *resource.Info) (*resource.Info, *unstructured.Unstructured, error) {
	live, err := c.identity.resource(info).Get(c.ctx, info.Name, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) {
		return info, live, err
	}
	if isMissingObject(err) {
		return info, nil, nil
	}
	served := c.identity.cluster.served
	served.refresh(0)
	mapping, err := served.mapping(idOf(info).WithVersion(""))
	if meta.IsNoMatchError(err) {
		return info, nil, nil
	}
	if err != nil {
		return info, nil, err
	}
	moved := &resource.Info{Mapping: mapping, Namespace: info.Namespace, Name: info.Name}
	live, err = c.identity.resource(moved).Get(c.ctx, info.Name, metav1.GetOptions{})
	if isMissingObject(err) {
		return moved, nil, nil
	}
	return moved, live, err
}

// isMissingObject distinguishes the 404 for an object from the 404 for an API version.
func isMissingObject(err error) bool {
	return apierrors.IsNotFound(err) && !strings.Contains(err.Error(), "could not find the requested resource")
}
