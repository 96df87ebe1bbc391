package cluster

import (
	"cmp"
	"io"
	"slices"

	"github.com/sirupsen/logrus"
	"helm.sh/helm/v3/pkg/kube"
	"helm.sh/helm/v3/pkg/release"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/util/retry"

	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// Limits of the log that is copied from each container of a hook.
const (
	maxHookLogLines int64 = 200
	maxHookLogBytes int64 = 64 << 10
)

var jobKind = schema.GroupKind{Group: "batch", Kind: "Job"}

func isHook(info *resource.Info) bool { return hasHookAnnotation(objectOf(info)) }

func hasHookAnnotation(object metav1.Object) bool {
	return object.GetAnnotations()[release.HookAnnotation] != ""
}

// runsOnce reports whether an object must be recreated to take effect again.
func runsOnce(info *resource.Info) bool {
	return slices.Contains([]schema.GroupKind{jobKind, podKind}, idOf(info).GroupKind)
}

// RanHooks reports whether the operation has started a hook.
func (c *Client) RanHooks() bool { return c.ranHooks }

// hookObject returns a hook as it is created.
func (c *Client) hookObject(info *resource.Info) *unstructured.Unstructured {
	desired := applicable(objectOf(info))
	if isNamespace(info) {
		return c.asCreated(desired)
	}
	return desired
}

// createHook creates a hook, or updates the one that its delete policy left behind.
func (c *Client) createHook(info *resource.Info) error {
	created, exists := c.post(info, c.hookObject(info))
	if exists == nil {
		return info.Refresh(created, true) // Helm waits for it by name, which may be generated
	}
	if !apierrors.IsAlreadyExists(exists) {
		return failed("creating", info, exists)
	}
	return c.updateHook(info, exists)
}

// updateHook returns exists for an object that is not the release's. A Job or Pod is recreated if it failed, changed or is being
// deleted, because no retry could succeed otherwise.
func (c *Client) updateHook(info *resource.Info, exists error) error {
	desired := c.hookObject(info)
	var recreate bool
	err := retry.RetryOnConflict(conflictBackoff, func() error {
		live, err := c.get(info)
		if live == nil {
			return cmp.Or(err, exists)
		}
		ours, others := c.whose(live)
		_, wasKept := c.keptNamespaces.Load(info.Name) // its delete policy would have made room for the hook
		wasDeployed := ours || hasHookAnnotation(live)
		mayUpdate := wasDeployed || (isNamespace(info) && wasKept)
		if others || !mayUpdate {
			return exists
		}
		cannotSucceed := failureOf(live) != nil || live.GetDeletionTimestamp() != nil
		if recreate = runsOnce(info) && cannotSucceed; recreate {
			return nil
		}
		ch := change{desired: withOwnership(desired, live), live: live, hook: wasDeployed}
		if err := c.preserve(&ch); err != nil {
			return err
		}
		return c.applyExisting(info, ch)
	})
	if recreate || runsOnce(info) && isImmutable(err) {
		return c.replace(info, desired, exists)
	}
	if retained := c.explainRetainedSecret(info, err); retained != nil {
		return retained
	}
	if apierrors.IsAlreadyExists(err) {
		return failed("creating", info, err)
	}
	return failed("applying", info, err)
}

// withOwnership returns a hook with the labels and annotations that it got when it was a regular object of the release.
func withOwnership(hook, live *unstructured.Unstructured) *unstructured.Unstructured {
	hook = applicable(hook)
	for _, key := range []string{render.HashLabel, ManagedByLabel, PruneLabel} {
		if value := live.GetLabels()[key]; value != "" && hook.GetLabels()[key] == "" && (key != PruneLabel || !isRetained(live)) {
			hook.SetLabels(with(hook.GetLabels(), key, value))
		}
	}
	for _, key := range []string{render.SetAnnotation, ReleaseNameAnnotation, ReleaseNamespaceAnnotation} {
		if value := live.GetAnnotations()[key]; value != "" {
			hook.SetAnnotations(with(hook.GetAnnotations(), key, value))
		}
	}
	return hook
}

// Delete applies the delete policy of a hook.
func (c *Client) Delete(resources kube.ResourceList) (*kube.Result, []error) {
	for _, info := range resources {
		if hook := c.resumedHookOf(info); hook != nil {
			hook.wasDeletedFirst = true
		}
	}
	if c.hookReads == nil {
		c.hookReads = c.newSharedReads()
	}
	named := resources.Filter(func(info *resource.Info) bool { return info.Name != "" })
	plan, err := c.removeWith(c.hookReads, named, causeHookPolicy, background)
	if err != nil {
		return nil, c.trouble(err)
	}
	for _, info := range resources {
		s := plan[info] // nil with generateName
		c.spared[info] = s == nil || s.action != actionDelete && !s.facts.terminating
	}
	return &kube.Result{Deleted: resources}, nil
}

// GetPodList lists the Pods of a hook that has a log policy.
func (c Client) GetPodList(namespace string, options metav1.ListOptions) (*corev1.PodList, error) {
	return c.identity.Kube.CoreV1().Pods(cmp.Or(c.release.Force, namespace)).List(c.ctx, options)
}

// OutputContainerLogsForPodList copies the logs of a hook's Pods to our log. A log that cannot be read does not fail the hook.
func (c Client) OutputContainerLogsForPodList(pods *corev1.PodList, _ string, _ func(namespace, pod, container string) io.Writer) error {
	for _, pod := range pods.Items {
		for _, container := range pod.Spec.Containers {
			log := logrus.WithFields(logrus.Fields{"release": c.release.Namespace + "/" + c.release.Name, "pod": pod.Name, "container": container.Name})
			options := &corev1.PodLogOptions{Container: container.Name, TailLines: new(maxHookLogLines), LimitBytes: new(maxHookLogBytes)}
			output, err := c.identity.Kube.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, options).DoRaw(c.ctx)
			if err != nil {
				log.WithError(err).Warn("Cannot read the hook's log")
				continue
			}
			log.WithField("output", string(output)).Info("Hook log")
		}
	}
	return nil
}
