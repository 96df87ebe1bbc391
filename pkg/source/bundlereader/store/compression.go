package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"oras.land/oras-go/v2/errdef"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/ocistorage"
	"github.com/rancher/fleet/pkg/bundle/revision"
)

// keepResources gives want the stored resources if they are equivalent, or another build has compressed the same files. Otherwise
// they would count as a new version, which is deployed and ends a rollback. A new Bundle may be a rolled-back one that was renamed.
func (w *writer) keepResources(ctx context.Context, have, want *fleet.Bundle) error {
	isEquivalent := w.equivalent[want.Name]
	isCompressed := slices.ContainsFunc(want.Spec.Resources, func(r fleet.BundleResource) bool { return r.Encoding == content.EncodingGzip })
	if isEquivalent == nil && !isCompressed {
		return nil
	}
	earlier := []*fleet.Bundle{have}
	if have == nil {
		earlier = slices.DeleteFunc(slices.Clone(w.stale), func(b *fleet.Bundle) bool { return revision.Active(b).To == 0 })
	}
	for _, old := range earlier {
		stored, err := w.storedResources(ctx, old, want)
		if err != nil {
			return err
		}
		if slices.EqualFunc(stored, want.Spec.Resources, content.SameFile) || isEquivalent != nil && !Redeploys(old, want) && isEquivalent(stored) {
			want.Spec.Resources = slices.Clone(stored)
			return nil
		}
	}
	if isCompressed {
		w.keepCompressionOfRollback(ctx, have, want)
	}
	return nil
}

// keepCompressionOfRollback covers a commit that reverts to the revision of a rollback, and a rolled-back Bundle that has moved here
// from another repository. It skips what it cannot read, because that must block neither a fix nor an unrelated Bundle.
func (w *writer) keepCompressionOfRollback(ctx context.Context, have, want *fleet.Bundle) {
	var earlier []*fleet.Bundle
	if have == nil {
		earlier = slices.DeleteFunc(slices.Clone(w.neighbors), func(b *fleet.Bundle) bool {
			isElsewhere := b.Spec.TargetNamespace != want.Spec.TargetNamespace || b.Spec.DefaultNamespace != want.Spec.DefaultNamespace
			return isElsewhere || w.existing[b.Name] != nil || revision.Active(b).To == 0
		})
	} else if to := revision.Active(have).To; to > 0 {
		earlier = []*fleet.Bundle{{ObjectMeta: have.ObjectMeta, Spec: w.filesOfRevision(have, to)}}
	}
	for _, old := range earlier {
		if stored, err := w.storedResources(ctx, old, want); err == nil && slices.EqualFunc(stored, want.Spec.Resources, content.SameFile) {
			want.Spec.Resources = slices.Clone(stored)
			return
		}
	}
}

// filesOfRevision returns a spec that has only resources or their artifact, and is empty if those cannot be read.
func (w *writer) filesOfRevision(have *fleet.Bundle, number int64) (spec fleet.BundleSpec) {
	rev, err := w.Revisions.Get(have.Namespace, revision.Name(have.Name, number), metav1.GetOptions{})
	if err != nil {
		return spec
	}
	if artifact := revision.Artifact(rev); len(artifact) > 0 {
		return fleet.BundleSpec{ContentsID: artifact[0]}
	}
	object, err := w.Contents.Get(rev.Spec.Content, metav1.GetOptions{})
	if err != nil {
		return spec
	}
	if manifest, err := content.Decode(object); err == nil {
		spec.Resources = manifest.Resources()
	}
	return spec
}

// Redeploys reports whether want has other values or is forced. Equivalent resources may not suit other values.
func Redeploys(have, want *fleet.Bundle) bool {
	hash, err := ValuesHash(want)
	return err != nil || hash != have.Spec.ValuesHash || want.Spec.ForceSyncGeneration != have.Spec.ForceSyncGeneration
}

// storedResources returns nil for an artifact that is lost, or whose registry is no longer used and fails.
func (w *writer) storedResources(ctx context.Context, old, want *fleet.Bundle) ([]fleet.BundleResource, error) {
	id := old.Spec.ContentsID
	if id == "" {
		return old.Spec.Resources, nil
	}
	if wanted, err := content.New(want.Spec.Resources); err != nil || wanted.ID() == id {
		return want.Spec.Resources, err
	}
	secret, err := w.Secrets.Get(old.Namespace, id, metav1.GetOptions{})
	registry := w.registry
	if err == nil {
		// The current registry's credentials may have replaced the artifact's.
		if own, err := ocistorage.FromSecret(secret); err == nil && (registry == nil || own.Reference != registry.Reference) {
			registry = &own
		}
	}
	if registry == nil {
		return nil, nil
	}
	artifact, err := registry.Pull(ctx, id)
	switch {
	case err == nil:
		return artifact.Resources(), nil
	case registry == w.registry && revision.Active(old).To > 0 && !errors.Is(err, errdef.ErrNotFound):
		return nil, fmt.Errorf("cannot check whether this is the version that bundle %s was rolled back from: %w", old.Name, err)
	}
	return nil, nil
}
