package bundle

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/deployment"
	"github.com/rancher/fleet/pkg/ocistorage"
)

// accessKind distinguishes access Secrets from downstreamResources in the bundlesByCopy index.
const accessKind = "access"

// accessSecretName names the Secret that agents need to download a bundle's chart or OCI content, if any.
func accessSecretName(bundle *fleet.Bundle) string {
	if helm := bundle.Spec.HelmOpOptions; helm != nil {
		return helm.SecretName
	}
	return bundle.Spec.ContentsID
}

// observeAccess adds the access Secret to each cluster's copies. Clusters wait while it is missing or invalid.
func (h *handler) observeAccess(in *input) error {
	name := accessSecretName(in.bundle)
	if name == "" {
		return nil
	}
	template, problem := h.accessSecret(in, name)
	for i := range in.targets {
		p := in.places[in.targets[i].Key()]
		if p.blocked != "" {
			continue
		}
		have, err := h.knownSecret(p.namespace, name)
		switch {
		case err != nil:
			return err
		case have != nil && !deployment.IsCopy(have) && !deployment.IsInheritedCopy(have) && !deployment.HoldsValues(have):
			// An administrator provided this cluster's credentials.
		case problem != nil:
			p.blocked = problem.Error()
		default:
			p.copies.access = template.DeepCopy()
			p.copies.access.Namespace = p.namespace
			p.copies.due = p.copies.due || have == nil || !sameCopy(have, p.copies.access)
		}
	}
	return nil
}

// accessSecret returns the copy for agents, without a namespace.
func (h *handler) accessSecret(in *input, name string) (*corev1.Secret, error) {
	source, err := h.Secrets.Cache().Get(in.bundle.Namespace, name)
	if err != nil {
		return nil, fmt.Errorf("waiting for Secret %s/%s with the credentials to download the bundle: %w", in.bundle.Namespace, name, err)
	}
	if in.bundle.Spec.HelmOpOptions != nil {
		return h.helmAccess(in.bundle, source)
	}
	if !ocistorage.IsInternal(source) {
		return nil, fmt.Errorf("spec.contentsId: Secret %s/%s does not belong to an OCI artifact: create the Bundle with a GitRepo or `fleet apply`", source.Namespace, name)
	}
	registry, err := ocistorage.FromSecret(source)
	if err != nil {
		return nil, err
	}
	in.ociReference = registry.URL(name)
	return internalCopy(source, fleet.SecretTypeOCIStorage, registry.ForAgent().SecretData()), nil
}

func (h *handler) helmAccess(bundle *fleet.Bundle, source *corev1.Secret) (*corev1.Secret, error) {
	internal := internalCopy(source, fleet.SecretTypeHelmOpsAccess, source.Data)
	c := deployment.Copy{Kind: deployment.SecretKind, Name: source.Name}
	if source.Type == internal.Type && deployment.CopyProblem(c) == "" {
		return internal, nil
	}
	plain, problem, err := h.copyOf(bundle, c, "")
	if err != nil {
		return nil, err
	}
	if problem != "" {
		return nil, fmt.Errorf("helmSecretName: %s", problem)
	}
	// If a bundle also lists the Secret in downstreamResources, both uses share one copy, which must keep its type.
	listedBy, err := h.Bundles.Cache().GetByIndex(bundlesByCopy, copyKey(c.Kind, source.Namespace, c.Name))
	if secret, ok := plain.(*corev1.Secret); ok && len(listedBy) > 0 {
		return secret, nil
	}
	return internal, err
}

func internalCopy(source *corev1.Secret, secretType corev1.SecretType, data map[string][]byte) *corev1.Secret {
	secret := &corev1.Secret{ObjectMeta: copyMeta(source.ObjectMeta, ""), Type: secretType, Data: data}
	secret.Labels[fleet.InternalSecretLabel] = "true"
	return secret
}
