package clusterimport

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/clientfactory"
	"github.com/rancher/fleet/pkg/registration/agentobjects"
	"github.com/rancher/fleet/pkg/registration/agentoptions"
)

// copyProxySecret gives the agent the proxy URLs with a password that `fleet cluster add` has stored beside the kubeconfig. If a user
// manages that, they are only downstream, and move along from the agent's previous namespaces. Without them, the agent could not start.
func copyProxySecret(ctx context.Context, downstream *clientfactory.Downstream, in observed, previous []string) error {
	data := map[string][]byte{}
	namespaces := slices.Concat([]string{in.options.Namespace}, previous)
	for _, key := range agentoptions.ProxyKeys(in.options.EnvVars) {
		url, found := in.secret.Data[agentoptions.ProxyKeyPrefix+key]
		for i := len(namespaces) - 1; i >= 0 && !found; i-- {
			secret, err := kube.Optional(downstream.Clients.CoreV1().Secrets(namespaces[i]).Get(ctx, agentoptions.ProxySecret, metav1.GetOptions{}))
			if err != nil {
				return fmt.Errorf("reading Secret %s/%s: %w", namespaces[i], agentoptions.ProxySecret, err)
			}
			if secret != nil {
				url, found = secret.Data[key]
			}
		}
		if !found {
			return &importError{reason: reasonFailed, err: fmt.Errorf("the agent needs key %s of the downstream Secret %s/%s, which is missing: "+
				"add the proxy's URL there, or as key %s%[1]s of secret %[5]s/%[6]s on the hub; %[7]s",
				key, in.options.Namespace, agentoptions.ProxySecret, agentoptions.ProxyKeyPrefix, in.secretNamespace, in.cluster.Spec.KubeConfigSecret, triedAgain)}
		}
		data[key] = url
	}
	return agentobjects.WriteProxySecret(ctx, downstream.Clients, in.options.Namespace, data)
}
