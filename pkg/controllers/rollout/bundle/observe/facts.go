package observe

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/controllers/rollout/bundle/hub"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/rollout/bundleplan"
)

// observeFacts reads what targeting needs for a version.
func (o *Observer) observeFacts(v *bundleplan.Version) error {
	bundle := v.Bundle
	v.DeployedID = func(c *fleet.Cluster) string {
		if bd, err := o.Deployments.Cache().Get(c.Status.Namespace, bundle.Name); err == nil {
			return bd.Spec.DeploymentID
		}
		return ""
	}
	v.HasHad = func(c *fleet.Cluster, deploymentID string) bool {
		bd, err := o.Deployments.Cache().Get(c.Status.Namespace, bundle.Name)
		return err == nil && revision.HasHad(bd, deploymentID)
	}
	mappings, err := o.Mappings.Cache().List(bundle.Namespace, labels.Everything())
	if err != nil {
		return fmt.Errorf("listing BundleNamespaceMappings: %w", err)
	}
	var namespaces []*corev1.Namespace
	// Each cluster has a namespace and an agent bundle, so the namespaces are listed only if they are needed.
	if slices.ContainsFunc(mappings, func(m *fleet.BundleNamespaceMapping) bool { return hub.Selects(m.BundleSelector, bundle.Labels) }) {
		if namespaces, err = o.Namespaces.Cache().List(labels.Everything()); err != nil {
			return fmt.Errorf("listing namespaces: %w", err)
		}
	}
	for _, namespace := range target.Candidates(bundle, mappings, namespaces) {
		clusters, err := o.candidates(bundle, namespace)
		if err != nil {
			return fmt.Errorf("listing clusters of %s: %w", namespace, err)
		}
		groups, err := o.Groups.Cache().List(namespace, labels.Everything())
		if err != nil {
			return fmt.Errorf("listing cluster groups of %s: %w", namespace, err)
		}
		if err := o.observeSchedules(bundle, namespace, clusters, groups); err != nil {
			return err
		}
		v.Clusters = append(v.Clusters, clusters...)
		v.Groups = append(v.Groups, groups...)
	}
	if v.Restrictions, err = o.Restrictions.Cache().List(bundle.Namespace, labels.Everything()); err != nil {
		return fmt.Errorf("listing GitRepoRestrictions: %w", err)
	}
	if v.Policies, err = o.Policies.Cache().List(bundle.Namespace, labels.Everything()); err != nil {
		return fmt.Errorf("listing Policies: %w", err)
	}
	return o.observeValues(v)
}

// observeValues reads the values Secret of the Bundle's spec. A revision has its own.
func (o *Observer) observeValues(v *bundleplan.Version) error {
	bundle := v.Bundle
	if bundle.Spec.ValuesHash == "" || v.Earlier != nil {
		return nil
	}
	secret, err := kube.Optional(o.Secrets.Cache().Get(bundle.Namespace, bundle.Name))
	if err != nil {
		return fmt.Errorf("reading Secret %s/%s: %w", bundle.Namespace, bundle.Name, err)
	}
	if secret != nil && secret.Type != revision.SecretType { // a Bundle may have the name of another one's revision
		v.Values = secret.Data
	}
	return nil
}

// candidates are the clusters of a namespace that a bundle may choose, and those that have it: what it no longer chooses
// must be seen to be removed.
func (o *Observer) candidates(bundle *fleet.Bundle, namespace string) ([]*fleet.Cluster, error) {
	named, all := hub.NamedClusters(bundle)
	if all {
		return o.Clusters.Cache().List(namespace, labels.Everything())
	}
	seen := map[types.UID]bool{}
	var clusters []*fleet.Cluster
	for _, name := range named {
		have, err := o.Clusters.Cache().GetByIndex(hub.ClustersByName, namespace+hub.ByName+name)
		if err != nil {
			return nil, err
		}
		for _, c := range have {
			if !seen[c.UID] {
				seen[c.UID] = true
				clusters = append(clusters, c)
			}
		}
	}
	deployments, err := o.DeploymentsOf(bundle.Namespace, bundle.Name)
	if err != nil {
		return nil, err
	}
	for _, bd := range deployments {
		if c := o.ClusterOf(bd); c != nil && c.Namespace == namespace && !seen[c.UID] {
			seen[c.UID] = true
			clusters = append(clusters, c)
		}
	}
	return clusters, nil
}

// outside finds the clusters that have the bundle and can no longer be chosen.
func (o *Observer) outside(v *bundleplan.Version, existing []*fleet.BundleDeployment) (outside []*fleet.Cluster, err error) {
	known := map[types.UID]bool{}
	for _, c := range v.Clusters {
		known[c.UID] = true
	}
	mappings, err := o.Mappings.Cache().List(v.Bundle.Namespace, labels.Everything())
	if err != nil {
		return nil, fmt.Errorf("listing BundleNamespaceMappings: %w", err)
	}
	if target.MappingsProblem(v.Bundle, mappings) != nil {
		return nil, nil // too few clusters may be known
	}
	for _, bd := range existing {
		if c := o.ClusterOf(bd); c != nil && !known[c.UID] {
			known[c.UID] = true
			outside = append(outside, c)
		}
	}
	return outside, nil
}
