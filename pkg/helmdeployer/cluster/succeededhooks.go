package cluster

import (
	"helm.sh/helm/v3/pkg/kube"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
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

// deleteSucceededHooks deletes them from a Namespace that stays only for ordinary objects. The next installation would otherwise
// take those runs for its own, and skip its hooks. They stay with data, because they have run against it.
func (c *Client) deleteSucceededHooks(found contents) error {
	if found.class != classOther || found.unchecked != nil || len(found.succeededHooks) == 0 {
		return nil
	}
	_, err := c.remove(found.succeededHooks, causeHookPolicy, background)
	return ignoreForbidden(err) // keeping a namespace needs no permission
}
