package cluster

import (
	"cmp"
	"slices"

	"helm.sh/helm/v3/pkg/kube"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/resource"
)

// findSucceededHooks returns the Jobs and Pods of hooks that have succeeded. They do not keep a dropped Namespace.
func (c *Client) findSucceededHooks(objects []liveObject) (succeeded kube.ResourceList, _ error) {
	for _, o := range objects {
		if !runsOnce(o.info) || !hasHookAnnotation(o) || len(o.OwnerReferences) > 0 { // a Job's Pod may have the annotation too
			continue
		}
		live, err := c.agent().resource(o.info).Get(c.ctx, o.Name, metav1.GetOptions{})
		if gotNoAnswer(err) {
			return nil, err
		}
		if err == nil && live.GetUID() == o.UID && hasSucceeded(live) {
			succeeded.Append(o.info)
		}
	}
	return succeeded, nil
}

func hasSucceeded(live *unstructured.Unstructured) bool {
	return trueCondition(live, batchv1.JobComplete) != nil || phaseOf(live) == corev1.PodSucceeded
}

// DeleteSucceededHooks deletes those of an uninstalled release's hooks that have succeeded in a Namespace which it declared and
// could not delete. objects are the release's. A hook stays with a claim, a protected object or an object that was handed over,
// because it may have set that up.
func (c *Client) DeleteSucceededHooks(hooks, objects kube.ResourceList) error {
	for namespace := range c.KeptNamespaces() {
		candidates := hooks.Filter(func(info *resource.Info) bool { return info.Namespace == namespace })
		if len(candidates) == 0 || c.NamespaceInUse(namespace) || c.isSystemNamespace(namespace) {
			continue
		}
		if hasData, err := c.hasClaimBeside(slices.Concat(objects, hooks)); hasData || err != nil {
			return err
		}
		found, err := c.inventory(query{namespace: namespace}, causeDropped, keepsNamespace[causeDropped])
		if err = cmp.Or(err, found.unchecked); err != nil {
			return err
		}
		if found.class > classOther {
			continue
		}
		if _, err := c.remove(candidates.Intersect(found.succeededHooks), causeHookPolicy, background); err != nil {
			return err
		}
	}
	return nil
}

// hasClaimBeside reports whether a claim stays in a namespace that is or holds one of the objects.
func (c *Client) hasClaimBeside(objects kube.ResourceList) (bool, error) {
	namespaces := sets.New[string]()
	for _, info := range objects {
		if isNamespace(info) {
			namespaces.Insert(info.Name)
		}
		namespaces.Insert(info.Namespace)
	}
	for namespace := range namespaces.Delete("") {
		if claims, err := c.claimsIn(namespace); len(claims) > 0 || err != nil {
			return len(claims) > 0, err
		}
	}
	return false, nil
}
