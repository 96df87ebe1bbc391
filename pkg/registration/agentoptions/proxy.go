package agentoptions

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// ProxySecret in the agent's namespace has the proxy URLs that contain a password, by the names of their variables.
const ProxySecret = "fleet-agent-proxy"

// ProxyKeyPrefix starts the same keys in a Cluster's kubeconfig Secret, from which the hub copies them at each import.
const ProxyKeyPrefix = "agentProxy."

// HasProxyPassword reports whether a variable is a proxy's URL with credentials. The agent's chart has the same rule.
// A URL that refers to another variable is not, because Kubernetes expands nothing that comes from a Secret.
func HasProxyPassword(v corev1.EnvVar) bool {
	isProxy := slices.Contains([]string{"HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"}, strings.ToUpper(v.Name))
	return isProxy && strings.Contains(v.Value, "@") && !strings.Contains(v.Value, "$(")
}

// HideProxyPasswords returns the variables with references in place of such URLs, and the data of ProxySecret that they need.
func HideProxyPasswords(variables []corev1.EnvVar) (hidden []corev1.EnvVar, data map[string][]byte) {
	hidden, data = slices.Clone(variables), map[string][]byte{}
	for i, v := range variables {
		if HasProxyPassword(v) {
			data[v.Name] = []byte(strings.ReplaceAll(v.Value, "$$", "$")) // as the kubelet reads a value
			key := &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: ProxySecret}, Key: v.Name}
			hidden[i] = corev1.EnvVar{Name: v.Name, ValueFrom: &corev1.EnvVarSource{SecretKeyRef: key}}
		}
	}
	return hidden, data
}

// ProxyKeys returns the keys of ProxySecret without which a Pod with these variables cannot start.
func ProxyKeys(variables []corev1.EnvVar) (keys []string) {
	for _, v := range variables {
		if v.ValueFrom == nil {
			continue
		}
		if ref := v.ValueFrom.SecretKeyRef; ref != nil && ref.Name == ProxySecret && (ref.Optional == nil || !*ref.Optional) {
			keys = append(keys, ref.Key)
		}
	}
	return keys
}
