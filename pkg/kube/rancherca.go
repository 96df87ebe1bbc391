package kube

import (
	"maps"
	"slices"

	corecontrollers "github.com/rancher/wrangler/v3/pkg/generated/controllers/core/v1"
	corev1 "k8s.io/api/core/v1"
)

// RancherNamespace holds the Secrets that RancherCA reads.
const RancherNamespace = "cattle-system"

// rancherCAKeys are by Secret name.
var rancherCAKeys = map[string]string{"tls-ca": "cacerts.pem", "tls-ca-additional": "ca-additional.pem"}

// RancherCA returns the CA certificates that Rancher was configured to trust, or nil. They apply to Git and Helm
// repositories that have no CA bundle of their own.
func RancherCA(secrets corecontrollers.SecretCache) (bundle []byte) {
	for _, name := range slices.Sorted(maps.Keys(rancherCAKeys)) {
		if secret, err := secrets.Get(RancherNamespace, name); err == nil && len(secret.Data[rancherCAKeys[name]]) > 0 {
			bundle = append(append(bundle, secret.Data[rancherCAKeys[name]]...), '\n')
		}
	}
	return bundle
}

// IsRancherCA reports whether RancherCA reads the Secret.
func IsRancherCA(secret *corev1.Secret) bool {
	return secret.Namespace == RancherNamespace && rancherCAKeys[secret.Name] != ""
}
