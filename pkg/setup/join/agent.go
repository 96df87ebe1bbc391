package join

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/agentmanifest"
	"github.com/rancher/fleet/pkg/config"
	"github.com/rancher/fleet/pkg/internal/registration/bootstrapsecret"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/version"
)

// agent describes what is installed in the agent's namespace. Objects on the hub are named WORKSPACE/NAME.
type agent struct {
	deployed bool
	// cluster and hubURL come from the credential of a registered agent.
	cluster, hubURL string
	// token and tokenHubURL come from the bootstrap Secret of an agent that is registering.
	token, tokenHubURL string
	// importedAs is the Cluster for which a hub installed the agent, and importedBy the UID of that hub.
	importedAs, importedBy string

	// The other fields are set only if the agent is deployed. managed means that the hub has written its Deployment.
	managed bool
	// clientID is the configured one, or else the cluster's UID.
	clientID      string
	offeredTokens string
}

func (a agent) exists() bool { return a != agent{} }

func (a agent) hasClientID(id string) bool { return id != "" && a.clientID == id }

func readAgent(ctx context.Context, client *userclient.Client, namespace string) (agent, error) {
	get, core := metav1.GetOptions{}, client.CoreV1()
	ns, err := kube.Optional(core.Namespaces().Get(ctx, namespace, get))
	if err != nil || ns == nil {
		return agent{}, err
	}
	deployment, deploymentErr := kube.Optional(client.AppsV1().Deployments(namespace).Get(ctx, names.AgentDeployment, get))
	credential, credentialErr := kube.Optional(core.Secrets(namespace).Get(ctx, names.AgentCredentialStore, get))
	bootstrap, bootstrapErr := kube.Optional(core.Secrets(namespace).Get(ctx, names.AgentBootstrapSecret, get))
	if err := errors.Join(deploymentErr, credentialErr, bootstrapErr); err != nil {
		return agent{}, err
	}
	a := agent{deployed: deployment != nil}
	if owner, found, _ := registration.AgentOwnerOf(ns.Annotations); found {
		a.importedAs, a.importedBy = owner.Namespace+"/"+owner.Name, owner.Hub
	}
	if credential != nil {
		a.cluster = string(credential.Data[registration.KeyClusterNamespace]) + "/" + string(credential.Data[registration.KeyClusterName])
		if cfg, err := clientconfig.ParseKubeconfig(credential.Data[registration.KeyKubeconfig]); err == nil {
			a.hubURL = cfg.Host
		}
	}
	if bootstrapsecret.IsPending(bootstrap) {
		values, _ := registration.ParseBootstrap(bootstrap.Data) // an unreadable Secret matches no Cluster
		a.token, a.tokenHubURL = values.ClusterNamespace+"/"+values.TokenName, values.APIServerURL
	}
	if a.deployed {
		a.managed = slices.ContainsFunc(deployment.Spec.Template.Spec.Containers, hasGeneration)
		a.offeredTokens = ns.Annotations[offeredTokensAnnotation]
		a.clientID, err = readClientID(ctx, client, namespace)
	}
	return a, err
}

func hasGeneration(container corev1.Container) bool {
	return slices.ContainsFunc(container.Env, func(v corev1.EnvVar) bool { return v.Name == agentmanifest.EnvGeneration })
}

// readClientID returns no ID for an agent whose ConfigMap is missing or invalid.
func readClientID(ctx context.Context, client *userclient.Client, namespace string) (string, error) {
	stored, err := kube.Optional(client.CoreV1().ConfigMaps(namespace).Get(ctx, names.AgentConfigMap, metav1.GetOptions{}))
	if stored == nil {
		return "", err
	}
	settings, _, parseErr := config.Parse(stored.Data[names.ConfigKey], config.Default(version.Version))
	if parseErr == nil && settings.ClientID == "" {
		return clusterUID(ctx, client)
	}
	return settings.ClientID, nil
}

// findAgentNamespace returns the namespace of the agent that chart values are for, which may have been moved from the expected
// one. It ignores the agents of other hubs, and fails if the machine has joined this hub as another Cluster.
func findAgentNamespace(ctx context.Context, client *userclient.Client, expected string, values map[string]any) (string, error) {
	deployments, err := client.AppsV1().Deployments(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + names.AgentDeployment})
	if err != nil {
		return "", fmt.Errorf("looking for an agent: %w", err)
	}
	var found string
	var otherCluster error
	for _, deployment := range deployments.Items {
		a, err := readAgent(ctx, client, deployment.Namespace)
		if err != nil {
			return "", fmt.Errorf("checking the agent in namespace %s: %w", deployment.Namespace, err)
		}
		isExpected := deployment.Namespace == expected
		hasHub := isSameURL(a.hubURL, textValue(values, registration.KeyAPIServerURL))
		hasCluster := valuesAreFor(values, a.cluster)
		hasClientID := a.hasClientID(textValue(values, clientIDValue))
		// Another hub may use the same name, or the same cluster UID as the client ID.
		isRegisteredAsCluster := hasCluster && (hasHub || hasClientID || isExpected)
		awaitsCredential := hasClientID && a.cluster == ""
		isOwn := isRegisteredAsCluster || awaitsCredential
		switch {
		case isOwn && isExpected:
			return expected, nil
		case isOwn:
			found = deployment.Namespace
		case hasHub && a.importedAs == "" && !isExpected:
			otherCluster = otherClusterError(deployment.Namespace, a)
		}
	}
	if found != "" {
		return found, nil
	}
	return expected, otherCluster
}

func isSameURL(a, b string) bool {
	return a != "" && strings.TrimRight(a, "/") == strings.TrimRight(b, "/")
}

// hasEnrollmentToken reports whether the agent is registering with a file of this Cluster.
func (a agent) hasEnrollmentToken(t Target) bool {
	name, inWorkspace := strings.CutPrefix(a.token, t.Workspace+"/")
	return inWorkspace && isEnrollmentTokenOf(name, t.Name)
}

// otherOwner describes the agent's owner, unless that is the Target or there is no agent. An agent that never registered
// is matched by name only, because a wrong hub address is the usual reason to try again.
func (a agent) otherOwner(t Target, hubURLs []string) string {
	isHub := func(url string) bool {
		return slices.ContainsFunc(hubURLs, func(hub string) bool { return isSameURL(url, hub) })
	}
	switch {
	case a.cluster != "" && (a.cluster != t.key() || !isHub(a.hubURL)):
		return "Cluster " + a.cluster + " of the hub at " + a.hubURL
	case a.cluster != "" && a.token != "" && !isHub(a.tokenHubURL):
		return "a Cluster that is moving to the hub at " + a.tokenHubURL
	case !a.exists(), a.cluster != "", a.importedAs == t.key(), a.token == t.Workspace+"/"+t.tokenName():
		return ""
	case a.importedAs != "":
		return "Cluster " + a.importedAs
	case a.hasEnrollmentToken(t):
		return ""
	case a.token != "":
		return "a Cluster that is registering with token " + a.token
	}
	return "an unknown Cluster"
}

// agentProblem reports why the agent is not registering, which the hub cannot see.
func (op *operation) agentProblem(ctx context.Context) string {
	return op.downstream.DeploymentProblem(ctx, op.agentNamespace(), names.AgentDeployment)
}
