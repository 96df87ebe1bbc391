package join

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/cli/setup/join/add"
	"github.com/rancher/fleet/pkg/kube/kubetest"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration/agentoptions"
)

func (j *joining) pod() *corev1.Pod {
	pod, err := userclient.Decode[corev1.Pod](j.Object("Pod", j.namespace, "agent"))
	require.NoError(j.t, err)
	return pod
}

// putReplicaSet makes a ReplicaSet with the Deployment's template the owner of the Pod.
func (j *joining) putReplicaSet() {
	d := j.deployment()
	d.Spec.Template.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "1"
	replicaSet := j.Put(&appsv1.ReplicaSet{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "ReplicaSet"},
		ObjectMeta: metav1.ObjectMeta{
			Namespace: j.namespace, Name: "agent-1", Annotations: d.Annotations,
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(d, d.GroupVersionKind())},
		},
		Spec: appsv1.ReplicaSetSpec{Template: d.Spec.Template},
	})
	pod := j.pod()
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(replicaSet, replicaSet.GroupVersionKind())}
	j.Put(pod)
}

func TestAStuckRolloutIsRestoredWithTheRunningTemplate(t *testing.T) {
	for _, isReadable := range []bool{true, false} {
		j := newJoining(t)
		j.join("")
		j.putReplicaSet()
		want, stuck := j.deployment(), j.deployment()
		stuck.Spec.Template.Spec.NodeSelector["disk"] = "none"
		stuck.Annotations[agentoptions.RecordAnnotation] = "{}"
		j.Put(stuck)
		refuse := refuseCreations(1)
		j.podState = runsOnly("v1", nil)
		j.admit = func(call kubetest.Call, isDryRun bool) error {
			if !isReadable && call.On("get", "apps/replicasets") {
				return errors.New("no permission")
			}
			return refuse(call, isDryRun)
		}

		require.ErrorContains(t, j.add("proxy=http://new"), "The previous agent was restored")

		if !isReadable {
			want = stuck
		}
		assert.Equal(t, want.Spec.Template, j.deployment().Spec.Template)
		assert.Equal(t, want.Annotations, j.deployment().Annotations)
	}
}

func TestARestoredAgentNeedsNoRegistry(t *testing.T) {
	t.Parallel()
	j := newJoining(t)
	j.config.AgentImagePullPolicy = "Always"
	j.join("")
	pod := j.pod()
	pod.Spec.NodeName = "node-2"
	j.Put(pod)
	j.podState = runsOnly("v1", unpulledState)
	require.NoError(t, j.add("image.tag=v2"))

	require.ErrorContains(t, j.awaitAgent(), "The previous agent was restored")

	assert.Equal(t, corev1.PullIfNotPresent, j.container().ImagePullPolicy)
	terms := j.deployment().Spec.Template.Spec.Affinity.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution
	assert.Equal(t, []string{"node-2"}, terms[len(terms)-1].Preference.MatchFields[0].Values)

	require.NoError(t, j.add("proxy=http://new"))

	assert.Equal(t, corev1.PullAlways, j.container().ImagePullPolicy, "the next repair takes neither change for the site's")
	assert.Empty(t, j.adopted().ImagePullPolicy)
	assert.Nil(t, j.cluster.Spec.AgentAffinity)
}

func TestANewPodThatCannotBeSetUp(t *testing.T) {
	for name, test := range map[string]struct {
		events                                 []string
		isForbidden, isInterrupted, isRestored bool
	}{
		"a volume is missing":      {events: []string{"FailedMount"}, isRestored: true},
		"it has no network":        {events: []string{"FailedCreatePodSandBox"}, isRestored: true},
		"it is pulling by now":     {events: []string{"FailedMount", "Pulling"}},
		"Events may not be listed": {events: []string{"FailedMount"}, isForbidden: true},
		"it has only just failed":  {events: []string{"FailedMount"}, isInterrupted: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJoining(t)
			j.AddKinds(kubetest.Kind{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Event"), Resource: "events", Namespaced: true})
			j.join("")
			j.podState = runsOnly("v1", pullingState)
			j.admit = func(call kubetest.Call, _ bool) error {
				if test.isForbidden && call.Resource == "/events" {
					return errors.New("no permission")
				}
				return nil
			}
			require.NoError(t, j.add("image.tag=v2"))
			for i, reason := range test.events {
				j.Put(&corev1.Event{
					TypeMeta:       metav1.TypeMeta{APIVersion: "v1", Kind: "Event"},
					ObjectMeta:     metav1.ObjectMeta{Namespace: j.namespace, Name: reason},
					InvolvedObject: corev1.ObjectReference{UID: j.pod().UID},
					Reason:         reason, LastTimestamp: metav1.Unix(int64(1+i), 0),
				})
			}

			var err error
			if test.isInterrupted {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				j.state.Timeout = time.Hour
				err = j.runner.Run(ctx, []add.Step{{Action: add.AwaitAgent}})
			} else {
				err = j.awaitAgent()
			}

			require.Error(t, err)
			assert.NotContains(t, err.Error(), "no permission")
			assert.Equal(t, test.isRestored, j.container().Image == j.config.AgentImage, err)
		})
	}
}

func TestAnAgentWithAnExistingSecretGetsEveryToken(t *testing.T) {
	j := newJoining(t)
	j.join("")
	j.helmUpgrade(map[string]any{"existingSecret": "fleet-agent-bootstrap", "token": "", "apiServerURL": "", "apiServerCA": ""})
	j.applyBundle()
	j.usesToken = true
	j.join("")
	require.False(t, j.touchedDeployment(), j.log)

	_, plan, err := j.plan(add.Options{})

	require.NoError(t, err)
	assert.True(t, slices.ContainsFunc(plan.Steps, func(step add.Step) bool { return step.Action == add.OfferToken }), plan.Steps)
}

func TestAReportFromBeforeTheNewTokenIsNotShownAsProgress(t *testing.T) {
	t.Parallel()
	j := newJoining(t)
	j.AddKinds(kubetest.Kind{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Event"), Resource: "events", Namespaced: true})
	j.join("")
	report := func(second int64, message string) {
		j.Put(&corev1.Event{
			TypeMeta:       metav1.TypeMeta{APIVersion: "v1", Kind: "Event"},
			ObjectMeta:     metav1.ObjectMeta{Namespace: j.namespace, Name: fmt.Sprint("event-", second)},
			InvolvedObject: corev1.ObjectReference{UID: j.deployment().UID},
			Type:           corev1.EventTypeWarning, Reason: "BootstrapTokenRefused", Message: message, LastTimestamp: metav1.Unix(second, 0),
		})
	}
	report(1, "the old token is rejected")
	j.usesToken = true
	require.NoError(t, j.add(""))

	assert.ErrorContains(t, j.awaitAgent(), "the old token is rejected", "an agent reports a lasting problem only once")
	assert.NotContains(t, j.log, "the old token is rejected")

	report(2, "the new token is rejected")
	assert.ErrorContains(t, j.awaitAgent(), "the new token is rejected")
	assert.Contains(t, j.log, "the new token is rejected")
}
