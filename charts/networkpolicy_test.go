package charts

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/rancher/fleet/pkg/common/names"
)

func TestAgentsPolicySelectsOnlyItsOwnPods(t *testing.T) {
	r := agent("").mustRender(t)
	policy := find[*networkingv1.NetworkPolicy](t, r, names.DefaultSystemNamespace, names.AgentNetworkPolicy)
	fromHub := find[*networkingv1.NetworkPolicy](t, rendered{objects: adopted(t, r, defaultHub)}, names.DefaultSystemNamespace, names.AgentNetworkPolicy)
	assert.Equal(t, policy.Spec, fromHub.Spec)
	selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
	require.NoError(t, err)
	for want, objects := range map[bool][]runtime.Object{true: r.objects, false: hub("").mustRender(t).objects} {
		pods := templates(objects)
		require.NotEmpty(t, pods)
		for _, pod := range pods {
			assert.Equal(t, want, selector.Matches(labels.Set(pod.Labels)), pod.Spec.Containers[0].Name)
		}
	}
}

func TestUpgradeDoesNotCutOffAHubThatDeniesByDefault(t *testing.T) {
	const (
		name            = "fleet-allow-all"
		ingress, egress = networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress
	)
	policy := func(name, app string, types ...networkingv1.PolicyType) runtime.Object {
		p := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: names.DefaultSystemNamespace, Name: name}}
		p.Spec.PolicyTypes = types
		if app != "" {
			p.Spec.PodSelector.MatchLabels = map[string]string{"app": app}
		}
		return p
	}
	older, current := policy(names.AgentNetworkPolicy, "", ingress, egress), policy(names.AgentNetworkPolicy, "fleet-agent", ingress, egress)
	deny := policy("deny", "", ingress, egress)
	kept := func(live ...runtime.Object) *networkingv1.NetworkPolicy {
		return find[*networkingv1.NetworkPolicy](t, hub("").withLive(live...).mustRender(t), names.DefaultSystemNamespace, name)
	}

	allowAll := kept(older, deny)
	assert.Equal(t, networkingv1.NetworkPolicySpec{
		Ingress: []networkingv1.NetworkPolicyIngressRule{{}}, Egress: []networkingv1.NetworkPolicyEgressRule{{}}, PolicyTypes: []networkingv1.PolicyType{egress, ingress},
	}, allowAll.Spec)
	assert.Equal(t, "keep", allowAll.Annotations["helm.sh/resource-policy"], "a rollback or a reinstall must not delete it")
	assert.Equal(t, allowAll, kept(current, deny, allowAll), "the next upgrade")
	assert.Equal(t, []networkingv1.PolicyType{ingress}, kept(older, policy("deny", "", ingress)).Spec.PolicyTypes)

	for what, live := range map[string][]runtime.Object{
		"a new installation":          {deny},
		"no other policy":             {older},
		"a policy for the controller": {older, policy("controller", "fleet-controller", egress)},
		"a user has deleted it":       {current, deny},
		"nothing denies any more":     {current, allowAll},
	} {
		assert.NotContains(t, hub("").withLive(live...).mustRender(t).list(), "NetworkPolicy/"+names.DefaultSystemNamespace+"/"+name, what)
	}
}
