package cluster

import (
	"slices"

	"helm.sh/helm/v3/pkg/kube"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube/notfound"
)

const (
	background = metav1.DeletePropagationBackground
	// PruneLabel with the value "false" keeps drift detection from reporting an object as extra.
	PruneLabel = names.PruneLabel
)

// Receiver is another bundle that declares an object which this release drops.
type Receiver struct {
	Release Release
	// SetID is the bundle's apply set.
	SetID string
	// ManagedBy has the labels that name the bundle's source. It may be empty.
	ManagedBy map[string]string
	// BundleUID, if set, is recorded on a Namespace, which then keeps its origin when the bundle declares it.
	BundleUID string
	// Identity is the ServiceAccount that deploys the bundle.
	Identity *Identity
}

// DeleteWithPropagationPolicy deletes the objects of a release that is uninstalled, and then clears Leftovers.
func (c *Client) DeleteWithPropagationPolicy(resources kube.ResourceList, policy metav1.DeletionPropagation) (*kube.Result, []error) {
	c.inUse.Clear() // an atomic install may have pruned before it failed
	if err := c.removeAll(slices.Concat(resources, c.Leftovers), nil, policy); err != nil {
		return nil, c.trouble(err)
	}
	c.Leftovers = nil
	return &kube.Result{Deleted: resources}, nil
}

// Retain excludes objects from pruning for the rest of the operation.
func (c *Client) Retain(infos ...*resource.Info) {
	for _, info := range infos {
		c.retained[idOf(info)] = true
	}
}

// RetainDeclaredElsewhere retains the objects that another bundle declares, and those for which that cannot be checked.
func (c *Client) RetainDeclaredElsewhere(infos kube.ResourceList) {
	if c.Receivers == nil {
		return
	}
	for _, info := range infos {
		if receivers, err := c.Receivers(idOf(info)); len(receivers) > 0 || err != nil {
			c.Retain(info)
		}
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

// StartedPruning reports whether the client has applied all objects of a revision, and then tried to delete the others.
func (c *Client) StartedPruning() bool { return c.startedPruning }

// prune deletes the objects that original or a failed attempt declared and target does not.
func (c *Client) prune(original, target kube.ResourceList) error {
	c.startedPruning = true
	c.inUse.Clear()
	c.inUse.Store(c.release.Namespace, true) // it holds the release Secrets
	return c.removeAll(slices.Concat(original, c.Strays), target, background)
}

// observeRemoval notes what stays and the claims that are left behind. It changes nothing on the cluster.
func (c *Client) observeRemoval(resources, except kube.ResourceList) (dropped, remainingSecrets kube.ResourceList, err error) {
	c.remaining = sets.New[ObjectID]()
	for _, info := range except {
		c.remaining.Insert(idOf(info))
		c.inUse.Store(info.Namespace, true)
	}
	dropped = without(resources, except)
	remainingSecrets = without(resources.Filter(isSecret), dropped)
	c.claimsLeft, err = c.findClaimsLeft(dropped, remainingSecrets, len(except) == 0)
	return dropped, remainingSecrets, err
}

func (c *Client) removeAll(resources, except kube.ResourceList, policy metav1.DeletionPropagation) error {
	c.hookReads = nil
	c.schedulesSearch.Store(true)
	defer c.schedulesSearch.Store(false)
	reads := c.newSharedReads()
	dropped, remainingSecrets, err := c.observeRemoval(resources, except)
	if err != nil {
		return err
	}
	if len(c.claimsLeft) > 0 {
		if err := c.byKind(remainingSecrets, c.noteClaimsLeft); err != nil {
			return err
		}
	}
	// Secrets that stay with claims come first, because nothing may show whose claims those are once the workloads are gone. Other
	// configuration follows the workloads, whose Pods then no longer count as its users. Namespaces come last, when it is known
	// which of their objects stay.
	staysWithClaims := func(info *resource.Info) bool { return len(c.claimsLeft) > 0 && isSecret(info) }
	isOther := func(info *resource.Info) bool { return !isConfig(info) && !isNamespace(info) }
	isOtherConfig := func(info *resource.Info) bool { return isConfig(info) && !staysWithClaims(info) }
	for _, phase := range []func(*resource.Info) bool{staysWithClaims, isOther, isOtherConfig, isNamespace} {
		if _, err := c.removeWith(reads, dropped.Filter(phase), causeDropped, policy); err != nil {
			return err
		}
	}
	return nil
}

func isNamespace(info *resource.Info) bool { return idOf(info).GroupKind == namespaceKind }

// UseNamespacesOf keeps hooks from deleting the namespaces that objects are about to be applied to.
func (c *Client) UseNamespacesOf(objects []*unstructured.Unstructured) {
	for _, object := range objects {
		c.inUse.Store(object.GetNamespace(), true)
	}
}

// NamespaceInUse reports whether the last prune or uninstall left objects in a namespace that a bundle still needs.
func (c *Client) NamespaceInUse(name string) bool {
	_, found := c.inUse.Load(name)
	return found
}

// KeptNamespaces maps the namespaces that the operation did not delete to the reason.
func (c *Client) KeptNamespaces() map[string]string {
	kept := map[string]string{}
	for name, reason := range c.keptNamespaces.Range {
		kept[name.(string)] = reason.(string)
	}
	return kept
}

// DeleteNamespace deletes the namespace of an uninstalled release, unless it is protected, is in use or must be retained.
func (c *Client) DeleteNamespace() error {
	_, err := c.remove(kube.ResourceList{coreInfo(namespaceKind.Kind, "", c.release.Namespace)}, causeDeleteNamespace, background)
	return err
}

// getInAnyVersion reads an object, through another API version if the cached one is no longer served. The object is nil if
// it does not exist.
func (c *Client) getInAnyVersion(info *resource.Info) (*resource.Info, *unstructured.Unstructured, error) {
	live, err := c.identity.resource(info).Get(c.ctx, info.Name, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) {
		return info, live, err
	}
	if notfound.IsGone(err) {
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
	if notfound.IsGone(err) {
		return moved, nil, nil
	}
	return moved, live, err
}

// confirmGone returns nil if the error of a request for an object is a 404, and the object or its kind is certainly gone.
func (c *Client) confirmGone(info *resource.Info, err error) error {
	if !notfound.IsUnserved(err) {
		return ignoreNotFound(err)
	}
	if _, live, readErr := c.getInAnyVersion(info); live == nil && readErr == nil {
		return nil
	}
	return err
}
