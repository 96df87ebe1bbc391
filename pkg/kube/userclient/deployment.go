package join

import (
	"cmp"
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/names"
)

// agentProblem reports why the agent is not registering, which the hub cannot see. What cannot be read is left out.
func (op *operation) agentProblem(ctx context.Context) string {
	ns, core := op.agentNamespace(), op.downstream.CoreV1()
	deployment, err := op.downstream.AppsV1().Deployments(ns).Get(ctx, names.AgentDeployment, metav1.GetOptions{})
	if err != nil {
		return ""
	}
	pods, err := core.Pods(ns).List(ctx, metav1.ListOptions{LabelSelector: names.AgentPodLabelKey + "=" + names.AgentPodLabelValue})
	if err != nil {
		return ""
	}
	events, err := core.Events(ns).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.uid=" + string(deployment.UID)})
	if err != nil {
		events = &corev1.EventList{}
	}
	return diagnose(deployment, pods.Items, events.Items)
}

// diagnose returns a clause to append to a progress line. The events are the Deployment's, where the agent records its own.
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
	return "; the agent reports " + latest.Reason + ": " + latest.Message
}
