package cases

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/names"
)

// A10: earlier versions ran the agent as a StatefulSet.
func TestAnAgentOfAnEarlierKindStaysUntilTheNewOneReports(t *testing.T) {
	t.Parallel()
	b, p := shared(t), newPlace()
	_, err := b.edge.Kube.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: p.agents}}, metav1.CreateOptions{})
	require.NoError(t, err)
	sets, labels := b.edge.Kube.AppsV1().StatefulSets(p.agents), map[string]string{"app": names.AgentDeployment}
	older := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: names.AgentDeployment}}
	older.Spec.Selector, older.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: labels}, labels
	older.Spec.Template.Spec.Containers = []corev1.Container{{Name: "agent", Image: "rancher/fleet-agent:earlier"}}
	_, err = sets.Create(t.Context(), older, metav1.CreateOptions{})
	require.NoError(t, err)

	b.manage(t, p, "edge")
	b.imported(t, p, "edge", "Imported")
	_, err = sets.Get(t.Context(), older.Name, metav1.GetOptions{})
	require.NoError(t, err, "it is the only agent so far")
	b.agent(t, p, "agent-0")
	await(t, "the StatefulSet to be gone", func(ctx context.Context) (bool, string, error) {
		_, err := sets.Get(ctx, older.Name, metav1.GetOptions{})
		return apierrors.IsNotFound(err), describeCluster(ctx, b, p, "edge"), nil
	})
}

// A07, A24: a webhook that an earlier installation has left refuses the Deployment of an import that is made again.
func TestADeadWebhookIsNamedAndTheOldAgentStays(t *testing.T) {
	b, p := shared(t), newPlace()
	b.manage(t, p, "edge")
	b.imported(t, p, "edge", "Imported")
	agent := func() *appsv1.Deployment {
		d, err := b.AwaitAgent(until(t), b.edge, p.agents)
		require.NoError(t, err)
		return d
	}
	before, remove := agent(), b.leaveWebhook(t, p)

	redeploy(t, b, p)
	_, err := b.AwaitCluster(until(t), p.workspace, "edge", "Imported names the webhook", func(c *fleet.Cluster) bool {
		imported := stage.Condition(c.Status.Conditions, fleet.ClusterConditionImported)
		return imported != nil && imported.Status == corev1.ConditionFalse && strings.Contains(imported.Message, deadWebhook)
	})
	require.NoError(t, err)
	require.Equal(t, before.Spec, agent().Spec)

	remove()
	b.imported(t, p, "edge", "Imported")
	require.Equal(t, before.UID, agent().UID, "it is applied over, never deleted")
	require.NotEqual(t, before.Spec, agent().Spec)
}

const deadWebhook = "leftover.example.com"

// leaveWebhook has Deployments of a place refused, but not their deletion, by a webhook that nobody serves.
func (b *bed) leaveWebhook(t *testing.T, p place) (remove func()) {
	t.Helper()
	hooks := b.edge.Kube.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	nowhere, none, closed := "https://127.0.0.1:1", admissionv1.SideEffectClassNone, admissionv1.Fail
	_, err := hooks.Create(t.Context(), &admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: p.agents},
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name: deadWebhook, SideEffects: &none, FailurePolicy: &closed, AdmissionReviewVersions: []string{"v1"},
			ClientConfig:      admissionv1.WebhookClientConfig{URL: &nowhere},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: p.agents}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.Create, admissionv1.Update},
				Rule:       admissionv1.Rule{APIGroups: []string{"apps"}, APIVersions: []string{"v1"}, Resources: []string{"deployments"}},
			}},
		}},
	}, metav1.CreateOptions{})
	require.NoError(t, err)
	remove = sync.OnceFunc(func() { require.NoError(t, hooks.Delete(context.Background(), p.agents, metav1.DeleteOptions{})) })
	t.Cleanup(remove)
	await(t, "the webhook to be in force", func(ctx context.Context) (bool, string, error) {
		_, err := b.edge.Kube.AppsV1().Deployments(p.agents).Patch(ctx, names.AgentDeployment, types.MergePatchType,
			[]byte(`{"spec":{"paused":true}}`), metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil && strings.Contains(err.Error(), deadWebhook), fmt.Sprint(err), nil
	})
	return remove
}
