package join

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	clienttesting "k8s.io/client-go/testing"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/config"
	"github.com/rancher/fleet/pkg/internal/registration/agentoptions"
	"github.com/rancher/fleet/pkg/internal/registration/hubtoken"
	"github.com/rancher/fleet/pkg/kube/userclient"
)

// replacing returns the replacement of a cluster whose agent was installed with these values.
func replacing(t *testing.T, values string) *operation {
	op := &operation{
		Target: Target{SystemNamespace: "hub", Workspace: "ws", Name: "edge"}, config: config.Default("v1"),
		cluster: fleet.NewCluster("ws", "edge", fleet.Cluster{}), replace: true, uid: "new",
	}
	agentoptions.Adopt(op.cluster, render(t, op, values).options)
	return op
}

// replaced returns the Cluster after the hub has adopted the new agent's options.
func replaced(t *testing.T, op *operation, values string) *fleet.Cluster {
	require.NoError(t, op.checkRules(set(t, values)))
	options := render(t, op, values).options
	cluster := op.cluster.DeepCopy()
	assert.Empty(t, agentoptions.Adopt(cluster, options))
	return cluster
}

func TestAReplacementKeepsTheAgentSettings(t *testing.T) {
	for _, values := range []string{
		"",
		"proxy=http://proxy:3128,agentHeartbeatInterval=20s,extraEnv[0].name=A,extraEnv[0].value=b",
		"fleetAgent.nodeSelector.role=infra,fleetAgent.tolerations[0].operator=Exists,fleetAgent.hostNetwork=true,fleetAgent.resources.limits.memory=1Gi",
		mirrorValue + "=site:5000,image.imagePullPolicy=Always,global.cattle.imagePullSecrets[0].name=pull",
		"fleetAgent.tolerations[0].key=z,fleetAgent.tolerations[1].key=a," + pullSecretsValue + "[0].name=z," + pullSecretsValue + "[1].name=a",
		"agent.replicas=2,debug=true,debugLevel=3,disableSecurityContext=true",
	} {
		op := replacing(t, values)
		assert.Equal(t, op.cluster, replaced(t, op, ""), values)
	}

	op := replacing(t, "")
	op.cluster.Spec = fleet.ClusterSpec{PrivateRepoURL: "mirror:5000", AgentEnvVars: []corev1.EnvVar{{Name: "A", Value: "b"}}, HostNetwork: new(true)}
	assert.Equal(t, op.cluster, replaced(t, op, ""), "a user's fields are not adopted")
	assert.Contains(t, render(t, op, "").pod.Containers[0].Image, "mirror:5000/")
}

func TestGivenValuesOverrideKeptSettings(t *testing.T) {
	op := replacing(t, "agent.replicas=2,proxy=http://old:3128,fleetAgent.nodeSelector.role=old,"+mirrorValue+"=old:5000")
	const changes = "proxy=http://new:3128,fleetAgent.nodeSelector.role=new," + mirrorValue + "=new:5000"
	assert.Equal(t, replacing(t, "agent.replicas=2,"+changes).cluster, replaced(t, op, changes))
}

func TestARestrictedAgentIsNotReplacedByAnUnrestrictedOne(t *testing.T) {
	const rules = "agent.rules[0].verbs={get},agent.rules[0].resources={deployments},agent.rules[0].apiGroups={apps}"
	op := replacing(t, rules)
	assert.ErrorContains(t, op.checkRules(AddOptions{}), "pass agent.rules again")
	assert.NoError(t, op.checkRules(AddOptions{AgentValues: map[string]any{"agent": map[string]any{"rules": []any{}}}}))
	assert.Equal(t, op.cluster, replaced(t, op, rules))
}

func TestOnlyTheNewAgentIsApproved(t *testing.T) {
	cluster := &fleet.Cluster{Spec: fleet.ClusterSpec{ClientID: "id"}}
	request := &fleet.ClusterRegistration{Spec: fleet.ClusterRegistrationSpec{ClientID: "id", Identity: &fleet.RegistrationIdentity{PublicKey: "key", ClusterUID: "uid"}}}
	conditions.SetCondition(&request.Status.Conditions, fleet.RegistrationConditionGranted, metav1.ConditionFalse, reasonIdentityConflict, "", time.Time{})
	assert.True(t, needsReplacementApproval(request, cluster, "key", "uid"))
	assert.False(t, needsReplacementApproval(request, cluster, "other", "uid"))
	assert.False(t, needsReplacementApproval(request, cluster, "key", "other"))
	assert.False(t, needsReplacementApproval(request, &fleet.Cluster{}, "key", "uid"))
	request.Status.Approval = &fleet.RegistrationApproval{Decision: "deny"}
	assert.False(t, needsReplacementApproval(request, cluster, "key", "uid"))
}

func TestTheSecretOfAnotherOwnerIsNotRewritten(t *testing.T) {
	op := replacing(t, "")
	op.cluster.Spec.KubeConfigSecret = op.kubeconfigSecret()
	secret := &corev1.Secret{ObjectMeta: op.ownedMeta(op.kubeconfigSecret())}
	secret.Namespace, secret.Annotations[hubtoken.TTLAnnotation] = "ws", "2h"
	require.NoError(t, op.chooseTokenTTL(op.cluster, secret, AddOptions{}))
	assert.Equal(t, 2*time.Hour, op.tokenTTL)

	secret.OwnerReferences = []metav1.OwnerReference{{Kind: "SealedSecret", Name: "edge"}}
	assert.ErrorContains(t, op.chooseTokenTTL(op.cluster, secret, AddOptions{}), "belongs to SealedSecret edge")
	assert.ErrorContains(t, op.chooseTokenTTL(op.cluster, &corev1.Secret{}, AddOptions{}), "does not rewrite")
	op.replace = false
	assert.ErrorContains(t, op.chooseTokenTTL(op.cluster, secret, AddOptions{TokenTTL: new(time.Duration)}), "belongs to SealedSecret edge")
	assert.NoError(t, op.chooseTokenTTL(op.cluster, &corev1.Secret{}, AddOptions{}))
	assert.ErrorContains(t, op.chooseTokenTTL(op.cluster, &corev1.Secret{}, AddOptions{TokenTTL: new(time.Hour)}), "does not rewrite")
}

func TestReplaceAcceptsAnotherHubURLOnlyInTheSameCluster(t *testing.T) {
	op := replacing(t, "")
	op.Hub = &userclient.Client{Config: &rest.Config{}}
	op.cluster.Spec.KubeConfigSecret, op.agent.hubURL = op.kubeconfigSecret(), "https://old"
	assert.NotContains(t, op.hubURLs(), op.agent.hubURL)
	op.cluster.Annotations = map[string]string{uidAnnotation: op.uid}
	assert.Contains(t, op.hubURLs(), op.agent.hubURL)
	op.replace = false
	assert.NotContains(t, op.hubURLs(), op.agent.hubURL)
}

func TestAFailedReplacementLeavesNoAdministratorCredential(t *testing.T) {
	for name, test := range map[string]struct{ replace, hasAgent, deleted bool }{
		"a new cluster":           {replace: true, deleted: true},
		"a cluster with an agent": {replace: true, hasAgent: true},
		"no replacement":          {},
	} {
		t.Run(name, func(t *testing.T) {
			op := replacing(t, "")
			op.replace, op.agent.deployed, op.Timeout, op.Logf = test.replace, test.hasAgent, time.Minute, t.Logf
			op.cluster.Spec.KubeConfigSecret = op.kubeconfigSecret()
			typed := fake.NewClientset()
			typed.PrependReactor("create", "secrets", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, assert.AnError })
			objects := dynamicfake.NewSimpleDynamicClient(scheme.Scheme, &rbacv1.ClusterRoleBinding{ObjectMeta: op.ownedMeta(op.hubBinding())})
			op.Hub, op.downstream = &userclient.Client{Interface: fake.NewClientset()}, &userclient.Client{Interface: typed, Dynamic: objects}

			require.ErrorIs(t, op.addByKubeconfig(t.Context(), AddOptions{TokenTTL: new(time.Hour)}), assert.AnError)
			_, err := objects.Resource(clusterRoleBindings).Get(t.Context(), op.hubBinding(), metav1.GetOptions{})
			assert.Equal(t, test.deleted, apierrors.IsNotFound(err))
		})
	}
}

func TestAReplacementIsInstalledInTheAgentNamespace(t *testing.T) {
	op := replacing(t, "")
	op.cluster.Status.Agent.Namespace = "old"
	bootstrap := set(t, "internal.systemNamespace=hub").AgentValues
	for inSpec, want := range map[string]string{"": "hub", "agents": "agents"} {
		op.cluster.Spec.AgentNamespace = inSpec
		assert.Equal(t, want, op.agentNamespace())
		values := op.withToken(settingsOf(t, op, ""), bootstrap)
		assert.Equal(t, want, textValue(values, "internal.systemNamespace"))
		assert.NotEmpty(t, textValue(values, "internal.defaults.repository"))
	}
}
