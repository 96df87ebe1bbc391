package gitrepo

import (
	"fmt"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundlereader"
	"github.com/rancher/fleet/pkg/deployment"
	"github.com/rancher/fleet/pkg/names"
)

// allowsSecretCopies reports whether the repository may send workspace Secrets to clusters. An admission policy denies
// that in a Bundle to users who cannot read the Secrets. It cannot see a fleet.yaml, so it guards this annotation instead.
func allowsSecretCopies(repo *fleet.GitRepo) bool {
	return repo.Annotations[names.AllowSecretCopiesAnnotation] == "true"
}

func copiesSecrets(bundle *fleet.Bundle) bool {
	resources := slices.Clone(bundle.Spec.DownstreamResources)
	for _, target := range bundle.Spec.Targets {
		resources = append(resources, target.DownstreamResources...)
	}
	return slices.ContainsFunc(resources, func(r fleet.DownstreamResource) bool { return deployment.CopyOf(r).Kind == deployment.SecretKind })
}

// rejectSecretCopies turns the Bundles that copy Secrets into errors.
func rejectSecretCopies(result *bundlereader.Result) {
	for _, bundle := range result.Bundles {
		if copiesSecrets(bundle) {
			result.Errors = append(result.Errors, fmt.Errorf("bundle %s: downstreamResources in its fleet.yaml copies Secrets to clusters; "+
				"to allow that, a user who can read this namespace's Secrets must annotate the GitRepo with %s=true", bundle.Name, names.AllowSecretCopiesAnnotation))
		}
	}
	result.Bundles = slices.DeleteFunc(result.Bundles, copiesSecrets)
}

// inheritsSecretCopies reports whether upstream Fleet already copied Secrets for the GitRepo. Older Bundles do not count:
// anyone can create a GitRepo with the name in their label.
func inheritsSecretCopies(repo *fleet.GitRepo, bundles []*fleet.Bundle) bool {
	_, decided := repo.Annotations[names.AllowSecretCopiesAnnotation]
	return !decided && reportsSynced(repo) && repo.Status.SyncedInputs == "" && slices.ContainsFunc(bundles, func(b *fleet.Bundle) bool {
		return copiesSecrets(b) && !b.CreationTimestamp.Before(&repo.CreationTimestamp)
	})
}
