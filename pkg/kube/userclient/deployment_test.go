package userclient

import (
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestDiagnose(t *testing.T) {
	healthy, refused := &appsv1.Deployment{}, &appsv1.Deployment{}
	refused.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentReplicaFailure, Status: corev1.ConditionTrue, Message: "exceeded quota"}}
	assert.Contains(t, diagnose(refused, nil, nil), "cannot be created: exceeded quota")

	pending := corev1.Pod{Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/1 nodes"}}}}
	assert.Contains(t, diagnose(healthy, []corev1.Pod{pending}, nil), "cannot be scheduled: 0/1 nodes")

	event := func(second int64, kind, reason string) corev1.Event {
		return corev1.Event{LastTimestamp: metav1.Unix(second, 0), Type: kind, Reason: reason}
	}
	events := []corev1.Event{event(2, corev1.EventTypeWarning, "HubUnreachable"), event(1, corev1.EventTypeNormal, "Registering")}
	assert.Contains(t, diagnose(healthy, nil, events), "it reports HubUnreachable")
	assert.Empty(t, diagnose(healthy, nil, append(events, event(3, corev1.EventTypeNormal, "Registered"))))
	assert.Empty(t, diagnose(healthy, nil, nil))
}
