package register

import (
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/rancher/fleet/pkg/agent/hub"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/registration"
)

// storedCredential is the content of Secret fleet-agent.
type storedCredential struct {
	kubeconfig []byte
	// deploymentNamespace is the cluster's namespace on the hub; workspace and cluster name the Cluster.
	deploymentNamespace, workspace, cluster string
	// bootstrapDigest identifies the bootstrap Secret that it came from, and is empty if another agent stored it.
	bootstrapDigest string

	server, token string
	ca            []byte
	fallback      fallback
	// followsSystemStore is fallback.SystemStore, unless the agent has given that mode up since.
	followsSystemStore bool
}

// newStoredCredential returns a credential that the hub has just granted.
func newStoredCredential(join joinConfig, c registration.Credential, token string) (storedCredential, error) {
	out := storedCredential{
		deploymentNamespace: c.DeploymentNamespace,
		workspace:           c.ClusterNamespace,
		cluster:             c.ClusterName,
		bootstrapDigest:     join.digest,
		server:              join.APIServerURL,
		ca:                  join.APIServerCA,
		fallback:            fallback{SystemStore: join.settings.followsSystemStore},
	}
	return out.withToken(token)
}

// withToken is the same credential with another token.
func (c storedCredential) withToken(token string) (storedCredential, error) {
	var err error
	c.token = token
	c.kubeconfig, err = clientconfig.BuildKubeconfig(c.server, c.ca, token, c.deploymentNamespace)
	if err != nil {
		return storedCredential{}, err
	}
	return c, c.validate()
}

// readStoredCredential reads Secret fleet-agent. An error never repeats a value of it.
func readStoredCredential(secret *corev1.Secret) (storedCredential, error) {
	cfg, err := clientconfig.ParseKubeconfig(secret.Data[registration.KeyKubeconfig])
	if err != nil {
		return storedCredential{}, fmt.Errorf("Secret %s/%s, key %q: %w", secret.Namespace, secret.Name, registration.KeyKubeconfig, err)
	}
	c := storedCredential{
		kubeconfig:          secret.Data[registration.KeyKubeconfig],
		deploymentNamespace: string(secret.Data[registration.KeyDeploymentNamespace]),
		workspace:           string(secret.Data[registration.KeyClusterNamespace]),
		cluster:             string(secret.Data[registration.KeyClusterName]),
		bootstrapDigest:     string(secret.Data[registration.KeyBootstrapDigest]),
		server:              cfg.Host,
		token:               cfg.BearerToken,
		ca:                  cfg.CAData,
		fallback:            readFallback(secret.Data),
	}
	c.followsSystemStore = c.fallback.SystemStore && secret.Annotations[registration.CAVerifiedAnnotation] == ""
	if err := c.validate(); err != nil {
		return storedCredential{}, fmt.Errorf("Secret %s/%s: %w", secret.Namespace, secret.Name, err)
	}
	return c, nil
}

// validate checks the values that become part of request paths.
func (c storedCredential) validate() error {
	var errs []error
	if c.token == "" {
		errs = append(errs, fmt.Errorf("key %q: its user has no token", registration.KeyKubeconfig))
	}
	for _, f := range []struct {
		key, value string
		problems   []string
	}{
		{registration.KeyDeploymentNamespace, c.deploymentNamespace, validation.IsDNS1123Label(c.deploymentNamespace)},
		{registration.KeyClusterNamespace, c.workspace, validation.IsDNS1123Label(c.workspace)},
		{registration.KeyClusterName, c.cluster, validation.IsDNS1123Subdomain(c.cluster)},
	} {
		if len(f.problems) > 0 {
			errs = append(errs, fmt.Errorf("key %q: %.80q is not a valid name: %s", f.key, f.value, f.problems[0]))
		}
	}
	return errors.Join(errs...)
}

// data returns the Secret's data. It includes the bootstrap Secret's digest, so that the agent knows after a crash whether that
// Secret has been used.
func (c storedCredential) data() map[string][]byte {
	data := map[string][]byte{
		registration.KeyKubeconfig:          c.kubeconfig,
		registration.KeyDeploymentNamespace: []byte(c.deploymentNamespace),
		registration.KeyClusterNamespace:    []byte(c.workspace),
		registration.KeyClusterName:         []byte(c.cluster),
	}
	c.fallback.addTo(data)
	if c.bootstrapDigest != "" {
		data[registration.KeyBootstrapDigest] = []byte(c.bootstrapDigest)
	}
	return data
}

// key identifies the credential together with its TLS mode.
func (c storedCredential) key(tlsMode string) string {
	return digest(string(c.kubeconfig), c.deploymentNamespace, c.workspace, c.cluster, c.tlsMode(tlsMode))
}

// session creates a client for the credential, without sending a request.
func (c storedCredential) session(tlsMode, userAgent, fingerprint string) (hub.Session, error) {
	client, err := hub.Dial(c.kubeconfig, c.tlsMode(tlsMode), userAgent)
	if err != nil {
		return hub.Session{}, err
	}
	// A token that is not a JWT has no known expiry, and is not renewed.
	claims, _ := registration.ParseClaims(c.token)
	return hub.Session{
		Client:              client,
		Workspace:           c.workspace,
		Cluster:             c.cluster,
		DeploymentNamespace: c.deploymentNamespace,
		Digest:              registration.Digest(c.token),
		Fingerprint:         fingerprint,
		IssuedAt:            claims.IssuedAt,
		Expires:             claims.Expires,
		Address:             c.address().Digest(),
	}, nil
}
