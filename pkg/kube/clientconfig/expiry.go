package clientconfig

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/expiry"
	"github.com/rancher/fleet/pkg/registration"
)

// ClusterLifetimes says how long what hub and cluster rest on is good. secret is the kubeconfig secret, nil where there is none;
// hubCA is the configured one.
func ClusterLifetimes(c *fleet.Cluster, secret *corev1.Secret, hubCA []byte, now time.Time) expiry.ClusterLifetimes {
	lives := expiry.ClusterLifetimes{HubCA: expiry.OfCA(registration.HubCAOf(secret, hubCA), now)}
	if secret == nil {
		return lives
	}
	lives.Secret = registration.KubeconfigSecretNamespace(c) + "/" + c.Spec.KubeConfigSecret
	if len(secret.Data[registration.KeyAPIServerCA]) > 0 {
		lives.CAFrom = lives.Secret
	}
	lives.Kubeconfig, lives.KubeconfigCA = KubeconfigLifetimes(secret.Data[registration.KeyKubeconfigValue], now)
	return lives
}

// KubeconfigLifetimes says how long the credential and the CA of a kubeconfig are good, by what they say themselves. Of a
// client certificate and a token the one that ends first counts: which of them a server goes by is its own affair. Of a
// kubeconfig that is not used (see ParseKubeconfig) nothing is said.
func KubeconfigLifetimes(data []byte, now time.Time) (credential, ca expiry.Lifetime) {
	cfg, err := ParseKubeconfig(data)
	if err != nil {
		return expiry.Lifetime{}, expiry.Lifetime{}
	}
	credential = expiry.Earliest(expiry.OfChain(cfg.CertData), registration.LifeOfToken(cfg.BearerToken))
	return credential, expiry.OfCA(cfg.CAData, now)
}
