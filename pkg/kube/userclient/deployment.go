package userclient

import (
	"cmp"
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DeploymentProblem returns why a Deployment is not working, as a clause to append to a progress line. It is empty if
// there is no visible cause.
func (c *Client) DeploymentProblem(ctx context.Context, namespace, name string) string {
	deployment, err := c.AppsV1().Deployments(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return ""
	}
	pods, err := c.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(deployment.Spec.Selector)})
	if err != nil {
		return ""
	}
	events, err := c.CoreV1().Events(namespace).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.uid=" + string(deployment.UID)})
	if err != nil {
		events = &corev1.EventList{}
	}
	return diagnose(deployment, pods.Items, events.Items)
}

// diagnose takes the Deployment's Events, which is where an agent reports that it cannot reach the hub.
func diagnose(deployment *appsv1.Deployment, pods []corev1.Pod, events []corev1.Event) string {
	for _, condition := range deployment.Status.Conditions {
		if condition.Type == appsv1.DeploymentReplicaFailure && condition.Status == corev1.ConditionTrue {
			return "; its pod cannot be created: " + condition.Message
		}
	}
	for _, pod := range pods {
		for _, condition := range pod.Status.Conditions {
			if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
				return "; pod " + pod.Name + " cannot be scheduled: " + condition.Message
			}
		}
		for _, container := range pod.Status.ContainerStatuses {
			if waiting := container.State.Waiting; waiting != nil {
				return "; pod " + pod.Name + " with image " + container.Image + ": " + waiting.Reason
			}
		}
	}
	if len(events) == 0 {
		return ""
	}
	// Timestamps have whole seconds, and Event names end in the time of their creation.
	latest := slices.MaxFunc(events, func(a, b corev1.Event) int {
		return cmp.Or(a.LastTimestamp.Compare(b.LastTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	if latest.Type != corev1.EventTypeWarning {
		return ""
	}
	return "; it reports " + latest.Reason + ": " + latest.Message
}
