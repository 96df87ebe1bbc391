package userclient

import (
	"cmp"
	"context"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/common/lazyregexp"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/kube/podstate"
)

// maxKubeletMessage is in characters.
const maxKubeletMessage = 2000

// DeploymentProblem returns why a Deployment is not working, as a clause to append to a progress line. It is empty if
// there is no visible cause.
func (c *Client) DeploymentProblem(ctx context.Context, namespace, name string) string {
	return c.DeploymentProblemAfter(ctx, namespace, name, "")
}

// LastDeploymentEvent returns the resource version of a Deployment's latest Event. It is empty if none can be read.
func (c *Client) LastDeploymentEvent(ctx context.Context, namespace, name string) string {
	deployment, err := c.AppsV1().Deployments(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return ""
	}
	if events := c.eventsOf(ctx, deployment); len(events) > 0 {
		return latestEvent(events).ResourceVersion
	}
	return ""
}

// DeploymentProblemAfter is DeploymentProblem without the Events, until one follows that of LastDeploymentEvent.
func (c *Client) DeploymentProblemAfter(ctx context.Context, namespace, name, lastEvent string) string {
	deployment, err := c.AppsV1().Deployments(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return ""
	}
	pods, err := c.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(deployment.Spec.Selector)})
	if err != nil {
		return ""
	}
	for at := range pods.Items {
		c.addPullError(ctx, &pods.Items[at])
	}
	events := c.eventsOf(ctx, deployment)
	if lastEvent != "" && len(events) > 0 && latestEvent(events).ResourceVersion == lastEvent {
		events = nil
	}
	return diagnose(deployment, pods.Items, events)
}

// eventsOf returns nothing if the Events cannot be listed.
func (c *Client) eventsOf(ctx context.Context, object metav1.Object) []corev1.Event {
	events, err := c.CoreV1().Events(object.GetNamespace()).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.uid=" + string(object.GetUID())})
	if err != nil {
		return nil
	}
	return events.Items
}

// addPullError gives a container that waits for its next pull the message of the last one. The kubelet's message for a back-off
// does not include that error in every version.
func (c *Client) addPullError(ctx context.Context, pod *corev1.Pod) {
	for _, container := range pod.Status.ContainerStatuses {
		waiting := container.State.Waiting
		if waiting == nil || waiting.Reason != podstate.PullBackOff || strings.Contains(waiting.Message, podstate.PullError) {
			continue
		}
		failures := slices.DeleteFunc(c.eventsOf(ctx, pod), func(e corev1.Event) bool { return !strings.Contains(e.Message, "Failed to pull image") })
		if len(failures) > 0 {
			waiting.Message = latestEvent(failures).Message
		}
	}
}

// diagnose takes the Deployment's Events, which is where an agent reports that it cannot reach the hub.
func diagnose(deployment *appsv1.Deployment, pods []corev1.Pod, events []corev1.Event) string {
	for _, condition := range deployment.Status.Conditions {
		if condition.Type == appsv1.DeploymentReplicaFailure && condition.Status == corev1.ConditionTrue {
			return "; its pod cannot be created: " + condition.Message
		}
	}
	for _, pod := range pods {
		if condition := podstate.Unscheduled(&pod); condition != nil {
			return "; pod " + pod.Name + " cannot be scheduled: " + condition.Message
		}
		for _, container := range pod.Status.ContainerStatuses {
			if waiting := container.State.Waiting; waiting != nil {
				return "; pod " + pod.Name + " with image " + container.Image + ": " + describeWaiting(&pod, withoutBackOff(waiting))
			}
		}
	}
	if len(events) == 0 {
		return ""
	}
	latest := latestEvent(events)
	if latest.Type != corev1.EventTypeWarning {
		return ""
	}
	return "; it reports " + latest.Reason + ": " + latest.Message
}

func latestEvent(events []corev1.Event) corev1.Event {
	// Timestamps have whole seconds, and Event names end in the time of their creation.
	return slices.MaxFunc(events, func(a, b corev1.Event) int {
		return cmp.Or(a.LastTimestamp.Compare(b.LastTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
}

// pullErrorPrefix is what the kubelet puts before the error of a pull, in a back-off and in an Event.
var pullErrorPrefix = lazyregexp.New(`^(Back-off pulling image "[^"]*": ErrImagePull|Failed to pull image "[^"]*"): `)

// withoutBackOff removes what changes while the kubelet retries, so that one problem has one description.
func withoutBackOff(waiting *corev1.ContainerStateWaiting) *corev1.ContainerStateWaiting {
	switch waiting.Reason {
	case podstate.PullBackOff:
		if !pullErrorPrefix.MatchString(waiting.Message) { // it repeats no pull error
			return waiting
		}
		return &corev1.ContainerStateWaiting{Reason: podstate.PullError, Message: pullErrorPrefix.ReplaceAllString(waiting.Message, "")}
	case podstate.CrashLoop: // its message has only the current delay and the Pod's name
		return &corev1.ContainerStateWaiting{Reason: podstate.CrashLoop}
	}
	return waiting
}

// describeWaiting returns the kubelet's reason and message, and the fix if there is a usual one.
func describeWaiting(pod *corev1.Pod, waiting *corev1.ContainerStateWaiting) string {
	text := waiting.Reason
	if waiting.Message != "" {
		text += ": " + safetext.Printable(waiting.Message, maxKubeletMessage)
	}
	switch waiting.Reason {
	case podstate.InvalidImageName:
		text += "; correct the image's name in the chart's values"
	case podstate.NeverPull:
		text += "; load the image into the node, or change the chart value imagePullPolicy"
	case podstate.ConfigError:
		text += "; if it names a Secret or ConfigMap, create that in namespace " + pod.Namespace
	case podstate.CrashLoop:
		text += "; see `kubectl -n " + pod.Namespace + " logs --previous " + pod.Name + "`"
	default:
		if podstate.IsPullError(waiting.Reason) {
			text += "; " + pullFix(pod, waiting.Message)
		}
	}
	return text
}

// pullFix always mentions the password, because a node reports a missing one only once it trusts the registry, and some
// registries then answer that the image does not exist.
func pullFix(pod *corev1.Pod, message string) string {
	login := "create a pull Secret in namespace " + pod.Namespace + " and name it in the chart value global.cattle.imagePullSecrets"
	if len(pod.Spec.ImagePullSecrets) > 0 {
		var names []string
		for _, secret := range pod.Spec.ImagePullSecrets {
			names = append(names, secret.Name)
		}
		login = "check that pull Secret " + strings.Join(names, ", ") + " (chart value global.cattle.imagePullSecrets) exists in namespace " + pod.Namespace + " and has a valid login"
	}
	mentions := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(strings.ToLower(message), word) })
	}
	switch {
	case mentions("x509:"):
		return "the node does not accept the registry's certificate: add its CA to the container runtime of every node; if the registry needs a password, also " + login
	case mentions("unauthorized", "authorization failed", "authentication required", "denied", "403 forbidden"):
		return "the registry needs a login: " + login
	}
	return "check that the image was pushed and that the node reaches its registry; if the registry needs a password, " + login
}
