package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/dependson"
	"github.com/rancher/fleet/pkg/bundle/deployment"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/retained"
	removals "github.com/rancher/fleet/pkg/rollout/removal"
)

// Definition reads a CRD's metadata from the API server. It returns nil if the CRD does not exist.
type Definition func(context.Context) (*metav1.PartialObjectMetadata, error)

// debounceInterval is how long BundleDeployment deletions are batched before a terminating Cluster is reconciled.
const debounceInterval = 500 * time.Millisecond

// removeBundles performs the next step of onDelete: remove.
func (h *handler) removeBundles(cluster *fleet.Cluster) (removalStep, error) {
	if configured := h.Config.Get().ClusterOnDelete; !registration.Removes(cluster, configured) {
		return removalStep{done: true, incomplete: leftByRevocation(cluster, configured)}, nil
	}
	in, err := h.observeRemoval(cluster)
	if err != nil {
		return removalStep{}, err
	}
	step := decideRemoval(in)
	if step.done {
		return step, nil
	}
	return step, h.applyRemoval(cluster, step)
}

// leftByRevocation is empty unless a revocation keeps onDelete: remove from uninstalling what the cluster may still run.
func leftByRevocation(cluster *fleet.Cluster, configured string) string {
	agent := cluster.Status.Agent
	hasNoBundles := agent.Bundles == nil && agent.LastSeen.IsZero() || agent.Bundles != nil && agent.Bundles.Count == 0
	if hasNoBundles || !retained.Revoked(cluster) || retained.OnDelete(cluster, configured) != config.OnDeleteRemove {
		return ""
	}
	return "the bundles stay installed despite onDelete: remove, because a revoked cluster gets no instructions from the hub: " +
		"uninstall their Helm releases on the cluster"
}

func (h *handler) observeRemoval(cluster *fleet.Cluster) (removal, error) {
	in := removal{cluster: cluster, now: h.Clock.Now(), timeout: h.Config.Get().ClusterOnDeleteTimeout.Duration}
	_, ns, err := findPlace(cluster, h.liveNamespace)
	if err != nil {
		return in, err
	}
	if ns == nil || ns.DeletionTimestamp != nil || !marked(ns, cluster) {
		in.skipReason = "its namespace on the hub no longer exists"
		return in, nil
	}
	if in.deployments, err = h.removable(cluster, ns.Name); err != nil {
		return in, err
	}
	if in.access, err = h.hasAccess(cluster); err != nil {
		return in, err
	}
	if in.skipReason, err = h.skipRemovalReason(cluster.Namespace); err != nil || in.skipReason != "" {
		return in, err
	}
	// A restore prunes the Clusters that have joined since the backup.
	restore, err := h.Checkpoint.Read()
	if restore.Paused {
		in.skipReason = "the hub is paused for a restore"
	}
	in.deployments = slices.DeleteFunc(in.deployments, restore.Reviews)
	return in, err
}

// removable returns the cluster's BundleDeployments except the agent's own. An empty result is confirmed by a live read.
func (h *handler) removable(cluster *fleet.Cluster, namespace string) ([]*fleet.BundleDeployment, error) {
	isAgent := func(bd *fleet.BundleDeployment) bool { return deployment.IsAgent(bd, cluster.Namespace, cluster.Name) }
	cached, err := h.Deployments.Cache().List(namespace, labels.Everything())
	if err != nil {
		return nil, fmt.Errorf("listing BundleDeployments in %s: %w", namespace, err)
	}
	if found := slices.DeleteFunc(slices.Clone(cached), isAgent); len(found) > 0 {
		slices.SortFunc(found, func(a, b *fleet.BundleDeployment) int { return strings.Compare(a.Name, b.Name) })
		return found, nil
	}
	live, err := h.Deployments.List(namespace, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing BundleDeployments in %s: %w", namespace, err)
	}
	var found []*fleet.BundleDeployment
	for i := range live.Items {
		if !isAgent(&live.Items[i]) {
			found = append(found, &live.Items[i])
		}
	}
	return found, nil
}

// hasAccess reports whether the Cluster's agent still has a credential for the hub.
func (h *handler) hasAccess(cluster *fleet.Cluster) (bool, error) {
	requests, err := h.requestsOf(cluster)
	if err != nil {
		return false, err
	}
	accounts, err := h.Accounts.Cache().GetByIndex(accountsByCluster, cluster.Namespace+"/"+cluster.Name)
	if err != nil {
		return false, fmt.Errorf("listing ServiceAccounts: %w", err)
	}
	return len(accounts) > 0 && slices.ContainsFunc(requests, func(r *fleet.ClusterRegistration) bool {
		return r.Status.Granted && r.DeletionTimestamp == nil
	}), nil
}

// skipRemovalReason returns why nothing is uninstalled despite onDelete: remove. Deleting a workspace or the CRDs removes
// the hub, not the workloads, and revokes the agents' access in no particular order.
func (h *handler) skipRemovalReason(workspace string) (string, error) {
	ns, err := kube.Optional(h.liveNamespace(workspace))
	if err != nil {
		return "", fmt.Errorf("reading namespace %s: %w", workspace, err)
	}
	if ns == nil || ns.DeletionTimestamp != nil {
		return "workspace " + workspace + " is being deleted", nil
	}
	for _, of := range []struct {
		kind string
		read Definition
	}{{"Clusters", h.ClusterDefinition}, {"Bundles", h.BundleDefinition}} {
		definition, err := of.read(context.Background())
		if err != nil {
			return "", fmt.Errorf("reading the CRD for %s: %w", of.kind, err)
		}
		if definition == nil || definition.DeletionTimestamp != nil {
			return "the CRD for " + of.kind + " is being deleted", nil
		}
	}
	return "", nil
}

func (h *handler) applyRemoval(cluster *fleet.Cluster, step removalStep) error {
	h.Clusters.EnqueueAfter(cluster.Namespace, cluster.Name, min(recheckInterval, max(step.ends.Sub(h.Clock.Now()), 0)))
	if step.begin != nil {
		updated := cluster.DeepCopy()
		metav1.SetMetaDataAnnotation(&updated.ObjectMeta, names.LeavingAnnotation, step.begin.Annotation())
		if _, err := h.Clusters.Update(updated); err != nil {
			return fmt.Errorf("recording the start of bundle removal: %w", err)
		}
		return nil // the update triggers the next reconcile
	}
	if len(step.remove) > 0 {
		if still, err := h.stillRemoves(cluster); err != nil || !still {
			return err // the change triggers the next reconcile
		}
	}
	cause := handoff.Dropped
	if removals.IsUserManaged(cluster) { // no agent will remain to expire the volumes
		cause = handoff.Deleted
	}
	for _, bd := range dependson.DeploymentsDependentsFirst(step.remove) {
		if err := h.removals.Record(bd, cause, h.Clock.Now()); err != nil {
			return err
		}
		if err := kube.Deleted(h.Deployments.Delete(bd.Namespace, bd.Name, kube.ByUID(bd.UID))); err != nil {
			return fmt.Errorf("deleting BundleDeployment %s/%s: %w", bd.Namespace, bd.Name, err)
		}
	}
	return h.reportDeleting(cluster, reasonLeaving, step.waiting)
}

// stillRemoves confirms with a live read that the Cluster still asks for removal.
func (h *handler) stillRemoves(cluster *fleet.Cluster) (bool, error) {
	live, err := kube.Optional(h.Clusters.Get(cluster.Namespace, cluster.Name, metav1.GetOptions{}))
	if err != nil {
		return false, fmt.Errorf("reading the Cluster before removing its bundles: %w", err)
	}
	return live != nil && live.UID == cluster.UID && registration.Removes(live, h.Config.Get().ClusterOnDelete), nil
}

// removal is the observed state of a Cluster whose bundles are uninstalled before it is deleted.
type removal struct {
	cluster *fleet.Cluster
	now     time.Time
	timeout time.Duration
	// deployments are its BundleDeployments, except the agent's own.
	deployments []*fleet.BundleDeployment
	// access means that its agent still has a credential.
	access bool
	// skipReason, if set, is why nothing is uninstalled.
	skipReason string
}

// removalStep is the next step of a removal.
type removalStep struct {
	// begin is recorded on the Cluster before anything is removed.
	begin *registration.Leaving
	// remove are to be deleted.
	remove []*fleet.BundleDeployment
	// waiting describes the wait, which times out at ends.
	waiting string
	ends    time.Time
	// done means that the Cluster can be deleted; incomplete, if set, describes what remains and why.
	done       bool
	incomplete string
}

// decideRemoval deletes the BundleDeployments and waits for a later agent report that nothing is left to uninstall.
// Without such a report it waits until the timeout.
func decideRemoval(in removal) removalStep {
	noted, begun := registration.LeavingOf(in.cluster, in.now)
	ends := noted.Since.Add(in.timeout)
	switch {
	case in.isOver(noted, begun):
		return removalStep{done: true}
	case begun && !in.now.Before(ends):
		return in.giveUp("the removal timed out at " + stamp(ends))
	case in.skipReason != "":
		return in.giveUp(in.skipReason)
	case !in.access && !begun && in.cluster.Status.Agent.LastSeen.IsZero():
		return removalStep{done: true} // no agent ever connected, so nothing was deployed
	case !in.access:
		return in.giveUp("its agent has no access to the hub")
	case !begun:
		begin := registration.BeginLeaving(in.cluster, in.now)
		return removalStep{begin: &begin, ends: begin.Since.Add(in.timeout)}
	}
	open := slices.DeleteFunc(slices.Clone(in.deployments), func(bd *fleet.BundleDeployment) bool { return bd.DeletionTimestamp != nil })
	return removalStep{
		remove: open, ends: ends,
		waiting: fmt.Sprintf("removing bundle resources from the cluster (started at %s, times out at %s): %s", stamp(noted.Since), stamp(ends), in.left()),
	}
}

// isOver reports whether nothing is left to uninstall. Agent reports from before the removal do not count, and an agent
// with a credential but no report may still have releases whose BundleDeployments are already deleted.
// An agent that reports no count is waited for until the timeout.
func (in removal) isOver(noted registration.Leaving, begun bool) bool {
	if len(in.deployments) > 0 {
		return false
	}
	agent := in.cluster.Status.Agent
	if !begun {
		mute := agent.Bundles == nil
		return mute && (!in.access || in.skipReason != "") || !mute && agent.Bundles.Count == 0
	}
	return agent.Bundles != nil && agent.Bundles.Count == 0 && agent.LastSeen.Unix() != noted.Heard
}

// giveUp finishes an incomplete removal.
func (in removal) giveUp(why string) removalStep {
	return removalStep{done: true, incomplete: fmt.Sprintf("some bundle resources are left on the cluster because %s: %s", why, in.left())}
}

const (
	// maxNamed limits the number of bundles in a message, and maxName the length of each name.
	maxNamed, maxName = 5, 64
)

// left describes what remains to be uninstalled.
func (in removal) left() string {
	var said []string
	if n := len(in.deployments); n > 0 {
		list := make([]string, 0, n)
		for _, bd := range in.deployments {
			list = append(list, bd.Name)
		}
		slices.Sort(list)
		said = append(said, fmt.Sprintf("%d BundleDeployments still exist (%s)", n, named(list, n)))
	}
	switch b := in.cluster.Status.Agent.Bundles; {
	case b == nil:
		said = append(said, "its agent has not reported which bundles remain")
	case b.Count <= 0:
		said = append(said, "its agent has not confirmed the removal yet")
	case len(b.Removing) > 0:
		said = append(said, fmt.Sprintf("its agent has yet to remove %d bundles (%s)", b.Count, named(b.Removing, b.Count)))
	default:
		said = append(said, fmt.Sprintf("its agent has yet to remove %d bundles", b.Count))
	}
	if c := conditions.GetCondition(in.cluster.Status.Conditions, fleet.ClusterConditionAgentConnected); c != nil && c.Status == corev1.ConditionFalse {
		said = append(said, "and the agent is offline")
	}
	return strings.Join(said, ", ")
}

// named lists the first few of total names. Names from an agent are untrusted text.
func named(list []string, total int) string {
	var shown []string
	for _, name := range list[:min(len(list), maxNamed)] {
		shown = append(shown, safetext.ForTerminal(name, maxName))
	}
	if more := total - len(shown); more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(shown, ", ")
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
