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

	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// Limits of the log that is copied from each container of a hook.
const (
	maxHookLogLines int64 = 200
	maxHookLogBytes int64 = 64 << 10
)

func isHook(info *resource.Info) bool {
	return objectOf(info).GetAnnotations()[release.HookAnnotation] != ""
}

// runsOnce reports whether an object must be recreated to take effect again.
func runsOnce(info *resource.Info) bool {
	return slices.Contains([]schema.GroupKind{{Group: "batch", Kind: "Job"}, {Kind: "Pod"}}, idOf(info).GroupKind)
}

// RanHooks reports whether the operation has started a hook.
func (c *Client) RanHooks() bool { return c.ranHooks }

// createHook creates a hook, or updates the one that its delete policy left behind. A failed Job or Pod is recreated, because
// no retry could succeed otherwise.
func (c *Client) createHook(info *resource.Info) error {
	desired := applicable(objectOf(info))
	created, exists := c.post(info, desired)
	if exists == nil {
		return info.Refresh(created, true) // Helm waits for it by name, which may be generated
	}
	if !apierrors.IsAlreadyExists(exists) {
		return failed("creating", info, exists)
	}
	live, err := c.get(info)
	if live == nil {
		return failed("creating", info, cmp.Or(err, exists))
	}
	ours, others := c.whose(live)
	switch {
	case others || !ours && live.GetAnnotations()[release.HookAnnotation] == "":
		return failed("creating", info, exists)
	case runsOnce(info) && hasFailed(live):
		return c.replace(info, desired, exists)
	}
	// A merge patch keeps the labels of an object that was installed before it became a hook.
	return failed("applying", info, c.mergePatch(info, change{desired: desired, live: live}, nil))
}

func hasFailed(live *unstructured.Unstructured) bool {
	phase, _, _ := unstructured.NestedString(live.Object, "status", "phase")
	conditions, _, _ := unstructured.NestedSlice(live.Object, "status", "conditions")
	return phase == string(corev1.PodFailed) || slices.ContainsFunc(conditions, func(condition any) bool {
		fields, _ := condition.(map[string]any)
		return fields["type"] == "Failed" && fields["status"] == "True"
	})
}

// Delete deletes hooks. It spares objects of other releases, and objects that were installed before they became hooks: the
// default delete policy would recreate a volume or Secret that is in use.
func (c *Client) Delete(resources kube.ResourceList) (*kube.Result, []error) {
	for _, info := range resources {
		if info.Name == "" { // generateName
			c.spared[info] = true
			continue
		}
		live, err := c.get(info)
		if live != nil {
			ours, others := c.whose(live)
			installed := ours && live.GetLabels()[render.HashLabel] != "" && !runsOnce(info)
			if c.spared[info] = others || installed; !c.spared[info] {
				err = c.deleteObject(info, nil, background)
			}
		}
		if err != nil {
			return nil, c.trouble(failed("deleting", info, err))
		}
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
