package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
	"github.com/rancher/fleet/pkg/helmdeployer/nsorigin"
)

// bundleAnnotation is in the chart of every release that Fleet or upstream Fleet has deployed.
const bundleAnnotation = names.Prefix + "bundle-id"

// namespaceFactsOf returns what a Namespace itself shows.
func (c *Client) namespaceFactsOf(live metav1.Object) namespaceFacts {
	name := live.GetName()
	return namespaceFacts{isNamespace: true, origin: nsorigin.Of(live), protected: nsorigin.IsProtected(name) || name == c.Bundle.AgentNamespace}
}

// observeOccupants finds a bundle that needs a namespace.
func (c *Client) observeOccupants(s *step) (err error) {
	f := &s.facts
	if !f.isNamespace {
		return nil
	}
	holdsRunningRelease := f.cause == causeHookPolicy && s.info.Name == c.release.Namespace
	f.inUse = holdsRunningRelease || c.NamespaceInUse(s.info.Name)
	if !f.inUse && c.Occupant != nil {
		f.occupant, f.occupantIsPending, err = c.Occupant(s.info.Name)
	}
	return err
}

// observeReleases finds the Helm releases in a namespace.
func (c *Client) observeReleases(s *step) error {
	f := &s.facts
	if !f.isNamespace {
		return nil
	}
	list, err := c.agent().Metadata.Resource(corev1.SchemeGroupVersion.WithResource("secrets")).Namespace(s.info.Name).
		List(c.ctx, metav1.ListOptions{LabelSelector: labels.Set{history.OwnerLabel: history.Owner}.String()})
	// A restricted agent needs no permission on Secrets to prune.
	if apierrors.IsForbidden(err) && f.checksOrigin() {
		f.releasesUnknown = true
		return nil
	}
	if err != nil {
		return err
	}
	f.hasReleases = len(list.Items) > 0
	newest, wasSigned := map[string]int{}, map[string]bool{}
	for _, secret := range list.Items {
		name := secret.Labels[history.NameLabel]
		revision, _ := strconv.Atoi(secret.Labels[history.VersionLabel]) // the Secret's name must match
		isOwn := s.info.Name == c.release.Namespace && name == c.release.Name
		if secret.Name == history.Key(name, revision) && !isOwn {
			newest[name] = max(newest[name], revision)
			wasSigned[name] = wasSigned[name] || secret.Labels[history.SealLabel] != ""
		}
	}
	for _, name := range slices.Sorted(maps.Keys(newest)) {
		switch foreign, err := c.isForeignRevision(history.ID{Namespace: s.info.Name, Name: name, Revision: newest[name]}); {
		case err != nil:
			return err
		case foreign && wasSigned[name]:
			f.changedRelease = name
		case foreign:
			f.foreignRelease = name
		}
	}
	return nil
}

// isForeignRevision is true for an unreadable revision, and false for one that was just uninstalled.
func (c *Client) isForeignRevision(id history.ID) (bool, error) {
	annotations, err := history.ChartAnnotations(c.ctx, c.agent().Kube.CoreV1(), id)
	if err != nil || annotations[bundleAnnotation] != "" {
		return false, err
	}
	return history.Exists(c.ctx, c.agent().Metadata, id)
}

// mayHoldForeignData reports whether a retained Namespace has a Helm release that is not Fleet's, or a claim that was not retained
// with it. It is true if the agent may not check that.
func (c *Client) mayHoldForeignData(info *resource.Info) (bool, error) {
	s := &step{info: info, facts: objectFacts{namespaceFacts: namespaceFacts{isNamespace: true}}}
	if err := c.observeReleases(s); err != nil {
		return false, err
	}
	if s.facts.foreignRelease != "" || s.facts.releasesUnknown {
		return true, nil
	}
	claims, err := c.claimsIn(info.Name)
	if apierrors.IsForbidden(err) {
		return true, nil
	}
	return slices.ContainsFunc(claims, func(claim metav1.PartialObjectMetadata) bool { return !isRetained(&claim) }), err
}

// observeEarlierRetention keeps an immediate deletion of a Namespace from cutting short the retention of other data in it.
func (c *Client) observeEarlierRetention(s *step) error {
	if !s.facts.isNamespace {
		return nil
	}
	claims, err := c.claimsIn(s.info.Name)
	for _, claim := range claims {
		if s.wasRetained || isRetained(&claim) {
			s.facts.neededClaim = claim.Name + ", which is retained"
		}
	}
	return err
}

// observeNeededClaims finds a claim that outlasts the retention of its Namespace.
func (c *Client) observeNeededClaims(s *step) error {
	claims, err := c.claimsIn(s.info.Name)
	for _, claim := range claims {
		if isRetained(&claim) || hasKeepPolicy(&claim) {
			s.facts.neededClaim = claim.Name + ", which is retained or kept"
			return nil
		}
		if found, err := c.checkClaim(s.info.Name, claim.Name); found.state != "" || err != nil {
			s.facts.neededClaim = fmt.Sprintf("%s: %s", claim.Name, found.reason)
			return err
		}
	}
	return err
}
