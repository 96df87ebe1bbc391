package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/deployment"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/safetext"
)

// finalize runs the next step of a deletion. Bundles are uninstalled first, if requested, while the agent still has access.
func (h *handler) finalize(cluster *fleet.Cluster) error {
	removed, err := h.removeBundles(cluster)
	if err != nil || !removed.done {
		return err
	}
	in, err := h.observeDeletion(cluster)
	if err != nil {
		return err
	}
	return h.applyDeletion(cluster, decideDeletion(in), removed.incomplete)
}

func (h *handler) observeDeletion(cluster *fleet.Cluster) (deletion, error) {
	in := deletion{cluster: cluster}
	var err error
	if in.registrations, err = h.requestsOf(cluster); err != nil {
		return in, err
	}
	if in.accounts, err = h.Accounts.Cache().GetByIndex(accountsByCluster, cluster.Namespace+"/"+cluster.Name); err != nil {
		return in, fmt.Errorf("listing ServiceAccounts: %w", err)
	}
	if len(in.accounts) > 0 {
		return in, nil
	}
	err = h.observeOwned(&in)
	return in, err
}

// observeOwned reads live what decides a deletion.
func (h *handler) observeOwned(in *deletion) error {
	workspace := in.cluster.Namespace
	var err error
	if _, in.namespace, err = findPlace(in.cluster, h.liveNamespace); err != nil {
		return err
	}
	if in.places, err = h.places(in.cluster, func(int) bool { return true }); err != nil {
		return err
	}
	bundle := names.AgentBundle(in.cluster.Name)
	if in.bundle, err = kube.Optional(h.Bundles.Get(workspace, bundle, metav1.GetOptions{})); err != nil {
		return fmt.Errorf("reading bundle %s: %w", bundle, err)
	}
	token := names.ImportToken(in.cluster.Name)
	if in.token, err = kube.Optional(h.Tokens.Get(workspace, token, metav1.GetOptions{})); err != nil {
		return fmt.Errorf("reading registration token %s: %w", token, err)
	}
	return nil
}

func (h *handler) liveNamespace(name string) (*corev1.Namespace, error) {
	return h.Namespaces.Get(name, metav1.GetOptions{})
}

// recheckInterval is how often a leaving Cluster is looked at beside the events of what it waits for: a deletion that a broken
// watch missed has no event that says whose the object was.
const recheckInterval = 15 * time.Second

// applyDeletion makes the next step. incomplete is what it is to be said meanwhile that was not removed.
func (h *handler) applyDeletion(cluster *fleet.Cluster, f deletionStep, incomplete string) error {
	for _, r := range f.registrations {
		if err := kube.Deleted(h.Registrations.Delete(r.Namespace, r.Name, kube.ByUID(r.UID))); err != nil {
			return fmt.Errorf("registration %s: %w", r.Name, err)
		}
	}
	for _, r := range f.held {
		if err := h.removeRegistrationFinalizers(r); err != nil {
			return err
		}
	}
	if incomplete != "" && !hasReason(cluster, reasonRemovalIncomplete) {
		// What an agent has written into the status may keep it from being written again: that must not keep the Cluster.
		if err := h.reportDeleting(cluster, reasonRemovalIncomplete, incomplete); !apierrors.IsInvalid(err) {
			return err // without one, the event of the report goes on with it
		}
	}
	if f.waiting != "" {
		h.Clusters.EnqueueAfter(cluster.Namespace, cluster.Name, recheckInterval)
		if incomplete != "" {
			return h.reportDeleting(cluster, reasonRemovalIncomplete, incomplete+"; "+f.waiting)
		}
		return h.reportDeleting(cluster, reasonLeaving, f.waiting)
	}
	if !f.done {
		return nil
	}
	if b := f.bundle; b != nil {
		if err := kube.Deleted(h.Bundles.Delete(b.Namespace, b.Name, kube.ByUID(b.UID))); err != nil {
			return fmt.Errorf("bundle %s: %w", b.Name, err)
		}
	}
	if t := f.token; t != nil {
		if err := kube.Deleted(h.Tokens.Delete(t.Namespace, t.Name, kube.ByUID(t.UID))); err != nil {
			return fmt.Errorf("registration token %s: %w", t.Name, err)
		}
	}
	if err := h.deleteNamespaces(f.places); err != nil {
		return err
	}
	return h.dropFinalizer(cluster)
}

// removeRegistrationFinalizers takes the finalizers off a request that is being deleted.
func (h *handler) removeRegistrationFinalizers(r *fleet.ClusterRegistration) error {
	updated := r.DeepCopy()
	updated.Finalizers = nil
	if _, err := h.Registrations.Update(updated); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("removing the finalizers of ClusterRegistration %s: %w", r.Name, err)
	}
	return nil
}

// removeLeaseFinalizers takes off the Lease what its agent may have put there to keep the namespace, and with it the name, for ever.
func (h *handler) removeLeaseFinalizers(namespace string) error {
	lease, err := kube.Optional(h.Leases.Get(namespace, names.HeartbeatLease, metav1.GetOptions{}))
	if err != nil {
		return fmt.Errorf("reading Lease %s/%s: %w", namespace, names.HeartbeatLease, err)
	}
	if lease == nil || len(lease.Finalizers) == 0 {
		return nil
	}
	updated := lease.DeepCopy()
	updated.Finalizers = nil
	if _, err := h.Leases.Update(updated); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("removing the finalizers of Lease %s/%s: %w", namespace, names.HeartbeatLease, err)
	}
	return nil
}

// Reasons of condition Processed of a Cluster that is being deleted.
const (
	reasonLeaving           = "Leaving"
	reasonRemovalIncomplete = "RemovalIncomplete"
)

func hasReason(cluster *fleet.Cluster, reason string) bool {
	have := conditions.GetCondition(cluster.Status.Conditions, fleet.ClusterConditionProcessed)
	return have != nil && have.Reason == reason
}

// reportDeleting says what a deletion waits for.
func (h *handler) reportDeleting(cluster *fleet.Cluster, reason, waiting string) error {
	now := h.Clock.Now()
	_, err := kube.UpdateStatus(h.Clusters, cluster.Namespace, cluster.Name, kube.ClusterStatus, func(status *fleet.ClusterStatus) {
		conditions.SetCondition(&status.Conditions, fleet.ClusterConditionProcessed, metav1.ConditionFalse, reason, waiting, now)
	})
	return err
}

func (h *handler) dropFinalizer(cluster *fleet.Cluster) error {
	updated := cluster.DeepCopy()
	updated.Finalizers = slices.DeleteFunc(updated.Finalizers, func(f string) bool { return f == names.ClusterFinalizer })
	if _, err := h.Clusters.Update(updated); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("removing the finalizer: %w", err)
	}
	return nil
}

// deletion is what is still there of a Cluster that is being deleted.
type deletion struct {
	cluster *fleet.Cluster
	// registrations are the requests of this cluster, accounts the request accounts that they were granted.
	registrations []*fleet.ClusterRegistration
	accounts      []*corev1.ServiceAccount
	// namespace, bundle and token are nil where they do not exist, or where it is not their turn yet.
	namespace *corev1.Namespace
	bundle    *fleet.Bundle
	token     *fleet.ClusterRegistrationToken
	// places are all namespaces that were made for it, those of before it was readmitted among them.
	places []*corev1.Namespace
}

// deletionStep is the next step of leaving. Credentials go first, because a namespace takes seconds to go and a binding in
// it stays in force until then. No step asks the downstream cluster: it may never answer. What comes before it does, for a
// while: see removal.
type deletionStep struct {
	// registrations are to be deleted; their controller takes bindings and accounts away.
	registrations []*fleet.ClusterRegistration
	// held are requests that a finalizer keeps, which nobody but the hub has a say in: whoever may create one could hold up
	// the deletion of any Cluster by it. They are let go and not waited for; what was granted goes with the accounts.
	held []*fleet.ClusterRegistration
	// waiting says what must be gone before the next step.
	waiting string
	// bundle and token are to be deleted, nil where there is nothing of this Cluster's, and so are places, its namespaces.
	bundle *fleet.Bundle
	token  *fleet.ClusterRegistrationToken
	places []*corev1.Namespace
	// done says that the finalizer can go.
	done bool
}

func decideDeletion(in deletion) deletionStep {
	if !slices.Contains(in.cluster.Finalizers, names.ClusterFinalizer) {
		return deletionStep{}
	}
	var f deletionStep
	for _, r := range in.registrations {
		if r.DeletionTimestamp == nil {
			f.registrations = append(f.registrations, r)
		} else if len(r.Finalizers) > 0 {
			f.held = append(f.held, r)
		}
	}
	if n := len(f.registrations); n > 0 {
		f.waiting = fmt.Sprintf("%d ClusterRegistrations of the cluster are being deleted", n)
		return f
	}
	if n := len(in.accounts); n > 0 {
		f.waiting = fmt.Sprintf("%d request accounts of the cluster are being revoked", n)
		return f
	}
	f.done = true
	if b := in.bundle; b != nil && b.DeletionTimestamp == nil && names.IsAgentBundle(b, in.cluster) {
		f.bundle = b
	}
	if t := in.token; t != nil && t.DeletionTimestamp == nil && owns(in.cluster, t.OwnerReferences) {
		f.token = t
	}
	if ns := in.namespace; ns != nil && ns.DeletionTimestamp == nil && marked(ns, in.cluster) {
		f.places = append(f.places, ns)
	}
	for _, ns := range in.places {
		if in.namespace == nil || ns.Name != in.namespace.Name {
			f.places = append(f.places, ns)
		}
	}
	return f
}

func owns(c *fleet.Cluster, refs []metav1.OwnerReference) bool {
	return slices.ContainsFunc(refs, func(ref metav1.OwnerReference) bool { return ref.UID == c.UID })
}

// marked is stricter than registration.IsPlaceOf: to delete a namespace takes proof, one without a mark is left alone.
func marked(ns *corev1.Namespace, c *fleet.Cluster) bool {
	if !registration.IsPlaceOf(ns, c) {
		return false
	}
	_, owned := names.ParseOwnerRef(ns.Annotations[names.OwnerAnnotation])
	return owned || ns.Annotations[names.ClusterNamespaceAnnotation] == c.Namespace && ns.Annotations[names.ClusterAnnotation] == c.Name
}

// Definition reads the metadata of the definition of a kind from the API server, nil where there is none.
type Definition func(context.Context) (*metav1.PartialObjectMetadata, error)

// debounceInterval is how long the ends of deployments are gathered before a leaving Cluster is looked at.
const debounceInterval = 500 * time.Millisecond

// removeBundles makes the next step of a removal, where one is wanted.
func (h *handler) removeBundles(cluster *fleet.Cluster) (removalStep, error) {
	if !registration.Removes(cluster, h.Config.Get().ClusterOnDelete) {
		return removalStep{done: true}, nil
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
	in.skipReason, err = h.skipRemovalReason(cluster.Namespace)
	return in, err
}

// removable are the deployments in a cluster's namespace but its own agent's, which the cluster keeps. That there are none
// is said by the API server.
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

// hasAccess says whether the agent of a Cluster can still come to the hub, to hear what is to be removed and to say that it is.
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

// skipRemovalReason says why nothing is removed from a cluster although its Cluster asks for it: who deletes a whole workspace, or the
// kinds, takes the hub away, and does not think of what runs on clusters. The requests of a workspace go with it as well, and
// with them the agents' access, in no certain order.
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
		return nil // its own event goes on with it
	}
	if len(step.remove) > 0 {
		if still, err := h.stillRemoves(cluster); err != nil || !still {
			return err // the event of what was changed goes on with it
		}
	}
	for _, bd := range step.remove {
		if err := kube.Deleted(h.Deployments.Delete(bd.Namespace, bd.Name, kube.ByUID(bd.UID))); err != nil {
			return fmt.Errorf("deleting BundleDeployment %s/%s: %w", bd.Namespace, bd.Name, err)
		}
	}
	return h.reportDeleting(cluster, reasonLeaving, step.waiting)
}

// stillRemoves reads live what decides it: a Cluster that is to keep its bundles after all keeps them.
func (h *handler) stillRemoves(cluster *fleet.Cluster) (bool, error) {
	live, err := kube.Optional(h.Clusters.Get(cluster.Namespace, cluster.Name, metav1.GetOptions{}))
	if err != nil {
		return false, fmt.Errorf("reading the Cluster before removing its bundles: %w", err)
	}
	return live != nil && live.UID == cluster.UID && registration.Removes(live, h.Config.Get().ClusterOnDelete), nil
}

// removal is what is known of a Cluster that is to go only after what bundles brought to its cluster.
type removal struct {
	cluster *fleet.Cluster
	now     time.Time
	timeout time.Duration
	// deployments are those in its namespace, the one of its own agent apart.
	deployments []*fleet.BundleDeployment
	// access says that its agent can still come.
	access bool
	// skipReason says why nothing is removed all the same, empty where nothing speaks against it.
	skipReason string
}

// removalStep is the next step of a removal.
type removalStep struct {
	// begin is to be noted on the Cluster before anything is removed.
	begin *registration.Leaving
	// remove are to be deleted.
	remove []*fleet.BundleDeployment
	// waiting says what is awaited, at the latest until ends.
	waiting string
	ends    time.Time
	// done says that the Cluster may go; incomplete what stayed, and why, empty where nothing did.
	done       bool
	incomplete string
}

// decideRemoval has the deployments deleted, and waits until the agent has said, in a report of after the beginning, that it
// has nothing left to remove. An agent that reports nothing of the kind is given all of the time.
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
		return removalStep{done: true} // no agent has ever been there to bring anything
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

// isOver says that nothing is left to remove. Where something was, the agent's last word of before that does not count. An agent
// that can still come and has not said anything may have removed nothing yet of what the hub has no deployment of any more.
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

// giveUp is the end of a removal that did not come to its own.
func (in removal) giveUp(why string) removalStep {
	return removalStep{done: true, incomplete: fmt.Sprintf("some bundle resources are left on the cluster because %s: %s", why, in.left())}
}

const (
	// maxNamed bounds how many bundles a message names, maxName how long such a name is.
	maxNamed, maxName = 5, 64
)

// left says what there is still to remove.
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
	return strings.Join(said, ", ")
}

// named are the first of some names, of total ones. Those that an agent reports may be any text.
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
