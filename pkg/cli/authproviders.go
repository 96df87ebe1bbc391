package cli

// A user's own kubeconfig may use the oidc provider, as with kubectl. Kubeconfigs from Secrets may use no provider.
import _ "k8s.io/client-go/plugin/pkg/client/auth/oidc"
