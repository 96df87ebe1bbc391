package bundle

import (
	"fmt"

	"github.com/sirupsen/logrus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/content"
)

// resources are what a bundle deploys.
type resources struct {
	// id stands for them in the IDs of versions.
	id string
	// content is the name of the Content that holds them, empty where they are in a registry, or a repository.
	content string
	// sum is their whole digest, where the hub has them.
	sum string
}

// identified is what is remembered of a bundle's resources.
type identified struct {
	generation int64
	resources  resources
}

// resourcesOf finds the digest of a bundle's resources, which takes milliseconds for each megabyte, once for each
// generation.
func (h *handler) resourcesOf(bundle *fleet.Bundle) (resources, error) {
	if bundle.Spec.ContentsID != "" || bundle.Spec.HelmOpOptions != nil {
		return resources{id: bundle.Spec.ContentsID}, nil
	}
	if have, ok := h.manifests.Get(bundle.UID); ok {
		if known, is := have.(identified); is && known.generation == bundle.Generation && known.generation != 0 {
			return known.resources, nil
		}
	}
	manifest, err := content.New(bundle.Spec.Resources)
	if err != nil {
		return resources{}, &finalError{reason: "InvalidResources", err: err}
	}
	res := resources{id: manifest.ID(), content: manifest.ID(), sum: manifest.SHA256()}
	h.manifests.Add(bundle.UID, identified{generation: bundle.Generation, resources: res}, rememberIDs)
	return res, nil
}

// ensureContent makes the Content before anything refers to it. One that is too large is not sent at all (C01).
func (h *handler) ensureContent(bundle *fleet.Bundle, res resources) error {
	if res.content == "" {
		return nil
	}
	written, _ := h.contents.Find("", res.content)
	have, err := found(h.Contents.Cache().Get(res.content))
	if err != nil {
		return fmt.Errorf("reading Content %s: %w", res.content, err)
	}
	if have == nil {
		have = written
	}
	if have != nil && have.DeletionTimestamp == nil {
		return h.repairContent(bundle, have)
	}
	object, err := contentOf(bundle)
	if err != nil {
		return err
	}
	made, err := h.Contents.Create(object)
	switch {
	case err == nil:
		h.state.contents.set(made.UID, made.Generation+1)
		h.contents.Created(&fleet.Content{ObjectMeta: made.ObjectMeta})
		return nil
	case apierrors.IsAlreadyExists(err):
		return nil
	case apierrors.IsInvalid(err) || apierrors.IsRequestEntityTooLargeError(err):
		logrus.WithField("bundle", bundle.Namespace+"/"+bundle.Name).Warnf("The API server rejected the content: %v", err)
		return &finalError{reason: "ContentRefused", err: fmt.Errorf("the API server rejected the bundle's content: %w", err)}
	default:
		return fmt.Errorf("creating Content %s: %w", res.content, err)
	}
}

func contentOf(bundle *fleet.Bundle) (*fleet.Content, error) {
	manifest, err := content.New(bundle.Spec.Resources)
	if err != nil {
		return nil, &finalError{reason: "InvalidResources", err: err}
	}
	object, err := manifest.Content()
	if err != nil {
		return nil, &finalError{reason: "ContentTooLarge", err: err}
	}
	return object, nil
}

// repairContent fills a Content anew that is empty or damaged. The cache lacks what it holds, so each generation that was not
// written here is read once.
func (h *handler) repairContent(bundle *fleet.Bundle, cached *fleet.Content) error {
	if cached.Generation < h.state.contents.get(cached.UID) {
		return nil
	}
	live, err := found(h.Contents.Get(cached.Name, metav1.GetOptions{}))
	if err != nil {
		return fmt.Errorf("reading Content %s: %w", cached.Name, err)
	}
	if live == nil {
		return nil // its event goes on with it
	}
	if _, damage := content.Decode(live); damage != nil {
		want, err := contentOf(bundle)
		if err != nil {
			return err
		}
		want.ObjectMeta, want.Status = live.ObjectMeta, live.Status
		written, err := h.Contents.Update(want)
		if err != nil {
			return fmt.Errorf("repairing Content %s: %w", cached.Name, err)
		}
		logrus.WithField("bundle", bundle.Namespace+"/"+bundle.Name).Warnf("Repairing a Content: %v", damage)
		live = written
	}
	h.state.contents.set(live.UID, live.Generation+1)
	return nil
}
