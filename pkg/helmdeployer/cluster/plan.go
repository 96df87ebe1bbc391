package cluster

import (
	"errors"
	"maps"
	"sync"

	"helm.sh/helm/v3/pkg/kube"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/util/retry"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/bulkread"
	"github.com/rancher/fleet/pkg/helmdeployer/nsorigin"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// step is the planned action for one object that an operation wants to delete.
type step struct {
	info   *resource.Info
	policy metav1.DeletionPropagation
	facts  objectFacts
	// action is empty if the object could not be observed.
	action objectAction
	reason string
	// uid and version are preconditions. They protect an object that another release adopts at this moment.
	uid     types.UID
	version string
	// wasRetained is set if an earlier operation has retained it.
	wasRetained bool
	// retainedFor are the claims that a Secret stays with.
	retainedFor []string
	// receivers declare the object. denied is set once none of them had permission to take it.
	receivers []Receiver
	denied    bool
	// defines is the kind of a CRD, whose objects are deleted with it.
	defines schema.GroupKind
	// dependents must not be deleted with the object. keepsClaims is set once a StatefulSet has the policy to retain its claims.
	dependents  []dependent
	keepsClaims bool
	*sharedReads
	// recorded are the volumes that were passed to Retention.
	recorded []Volume
}

// sharedReads are made once for all steps of a removal.
type sharedReads struct {
	// They return the results of configUsers, listOwned and anchorFor.
	usersIn  func(namespace string) (map[ObjectID]string, error)
	ownedIn  func(namespace string) (listing, error)
	anchorIn func(namespace string) ([]metav1.OwnerReference, error)
	// searched holds the listing of each namespace that ownedIn has returned.
	searched sync.Map
}

func (c *Client) newSharedReads() *sharedReads {
	reads := &sharedReads{usersIn: oncePerNamespace(c.configUsers), anchorIn: oncePerNamespace(c.anchorFor)}
	reads.ownedIn = oncePerNamespace(func(namespace string) (listing, error) {
		owned, err := c.listOwned(namespace)
		reads.searched.Store(namespace, owned)
		return owned, err
	})
	return reads
}

// planFromSearch plans the deletion of a dropped ConfigMap or Secret that the search for its workloads has listed. Any other action
// needs a new read, because only a deletion always has the version as a precondition.
func (c *Client) planFromSearch(s *step) (isPlanned bool) {
	searched, _ := s.searched.Load(s.info.Namespace)
	found, _ := searched.(listing)
	listed := found.config[idOf(s.info)]
	return listed != nil && s.facts.cause == causeDropped && c.planStep(s, listed) == nil && s.action == actionDelete
}

// remove plans what to do with each object, records the volumes to retain, and then executes the plan.
func (c *Client) remove(resources kube.ResourceList, cause deletionCause, policy metav1.DeletionPropagation) (map[*resource.Info]*step, error) {
	return c.removeWith(c.newSharedReads(), resources, cause, policy)
}

func (c *Client) removeWith(reads *sharedReads, resources kube.ResourceList, cause deletionCause, policy metav1.DeletionPropagation) (map[*resource.Info]*step, error) {
	plan, steps := map[*resource.Info]*step{}, make([]*step, len(resources))
	for i, info := range resources {
		steps[i] = &step{info: info, policy: policy, facts: objectFacts{cause: cause}, sharedReads: reads}
		plan[info] = steps[i]
	}
	listed := bulkread.Metadata(c.ctx, c.identity.Metadata, resources).Found
	planErr := c.byKind(resources, func(info *resource.Info) error {
		if listed[info] == nil && c.planFromSearch(plan[info]) {
			return nil
		}
		return failed("deleting", info, c.planStep(plan[info], listed[info]))
	})
	defer c.announceDeletions(steps)()
	planErr = errors.Join(planErr, c.observeDependents(steps...))
	defer c.finishRetention(steps)
	if err := c.recordVolumes(steps...); err != nil {
		return plan, errors.Join(planErr, err)
	}
	return plan, errors.Join(planErr, c.byKind(resources, func(info *resource.Info) error {
		err := c.execute(plan[info])
		if apierrors.IsConflict(err) {
			err = retry.RetryOnConflict(conflictBackoff, func() error { return c.replan(plan[info]) })
		}
		return failed("deleting", info, err)
	}))
}

func oncePerNamespace[T any](read func(namespace string) (T, error)) func(namespace string) (T, error) {
	var reads sync.Map
	return func(namespace string) (T, error) {
		once, _ := reads.LoadOrStore(namespace, sync.OnceValues(func() (T, error) { return read(namespace) }))
		return once.(func() (T, error))()
	}
}

func (c *Client) replan(s *step) error {
	if err := c.planStep(s, nil); err != nil {
		return err
	}
	if err := c.observeDependents(s); err != nil {
		return err
	}
	if err := c.recordVolumes(s); err != nil {
		return err
	}
	return c.execute(s)
}

// observeObject reads a step's object, unless a list has just returned it.
func (c *Client) observeObject(s *step, listed *metav1.ObjectMeta) (err error) {
	if listed != nil && !isFleetCluster(s.info) { // never a CRD
		c.observeMetadata(s, listed)
		return nil
	}
	var live *unstructured.Unstructured
	if s.info, live, err = c.getInAnyVersion(s.info); err != nil || live == nil {
		return err
	}
	c.observeMetadata(s, live)
	s.facts.hasAgent = hasAgent(live)
	if IDOf(live).GroupKind == crdKind {
		s.defines.Group, _, _ = unstructured.NestedString(live.Object, "spec", "group")
		s.defines.Kind, _, _ = unstructured.NestedString(live.Object, "spec", "names", "kind")
	}
	return nil
}

func (c *Client) observeMetadata(s *step, live metav1.Object) {
	f := &s.facts
	s.uid, s.version, s.wasRetained = live.GetUID(), live.GetResourceVersion(), isRetained(live)
	s.retainedFor = retainedFor(live)
	f.exists, f.terminating = true, live.GetDeletionTimestamp() != nil
	f.ours, f.others = c.whose(live)
	f.hook, f.installed = hasHookAnnotation(live), f.ours && live.GetLabels()[render.HashLabel] != "" && !runsOnce(s.info)
	f.excluded, f.keepPolicy = c.retained[idOf(s.info)], names.HasKeepPolicy(live)
	f.runsOnce = runsOnce(s.info)
	f.resumed = c.resumedHookOf(s.info) != nil
	if isNamespace(s.info) {
		f.namespaceFacts = c.namespaceFactsOf(live)
	}
}

// planStep observes an object and decides what to do with it. listed may be nil.
func (c *Client) planStep(s *step, listed *metav1.ObjectMeta) error {
	s.action, s.facts = "", objectFacts{cause: s.facts.cause}
	if err := c.observeObject(s, listed); err != nil {
		return err
	}
	if s.facts.ours && (s.facts.keepPolicy || s.facts.hasAgent || whyNamespaceStays(s.facts) != "") {
		_ = c.observeReceivers(s) // it stays either way, and can be adopted later
	}
	return c.decide(s, c.observeReceivers, c.observeOccupants, c.observeContents, c.observeData, c.observeClaimsLeft, c.observeUsers)
}

// decide asks the guard. It makes the expensive observations only while the answer is to delete.
func (c *Client) decide(s *step, observations ...func(*step) error) error {
	for _, observe := range observations {
		if action, _ := guard(s.facts); action != actionDelete {
			break
		}
		if err := observe(s); err != nil {
			c.inUse.Store(s.info.Namespace, true)
			return err
		}
	}
	s.action, s.reason = guard(s.facts)
	return nil
}

func (c *Client) observeReceivers(s *step) (err error) {
	if c.Receivers != nil && s.facts.cause == causeDropped && !s.denied {
		s.receivers, err = c.Receivers(idOf(s.info))
		s.facts.hasReceiver = len(s.receivers) > 0
	}
	return err
}

func (c *Client) observeData(s *step) error {
	kind := idOf(s.info).GroupKind
	s.facts.holdsData = c.Retention != nil && (kind == claimKind || kind == volumeKind)
	return nil
}

func (c *Client) execute(s *step) error {
	if s.facts.cause == causeDropped && (s.facts.others || s.action == actionKeep) {
		c.inUse.Store(s.info.Namespace, true)
	}
	if s.facts.isNamespace {
		c.noteKept(s)
	} else if reason := whyContentsStay(s.facts); reason != "" {
		c.warn("%s was kept, because %s", describe(s.info), reason)
	}
	wasTakenOver := s.facts.cause == causeDropped && s.facts.others && !s.facts.excluded
	if s.facts.isNamespace && wasTakenOver {
		return c.removeSetAsideMetadata(s.info)
	}
	switch s.action {
	case actionKeep:
		return c.markKept(s)
	case actionKeepCluster:
		c.warn("%s was kept, because %s: `fleet status` has the command that deletes it", describeInNamespace(s.info), s.reason)
		return c.markRetained(s)
	case actionHandOver:
		return c.handOver(s)
	case actionRetain:
		return c.markRetained(s)
	case actionDelete:
		if err := c.detachDependents(s); err != nil {
			return err
		}
		if isUninstall := s.facts.cause == causeDropped && len(c.remaining) == 0; isUninstall {
			c.isPartlyUninstalled.Store(true)
		}
		return c.deleteObject(s.info, s.uid, s.version, s.policy)
	}
	return nil
}

// markKept excludes an object from drift detection.
func (c *Client) markKept(s *step) error {
	_, err := c.patchToProtect(s, s.info, map[string]any{"metadata": map[string]any{"labels": map[string]any{PruneLabel: "false"}}})
	if s.facts.isNamespace && apierrors.IsForbidden(err) { // keeping a namespace needs no permission
		return nil
	}
	return err
}

// noteKept remembers the last decision about a Namespace: deleteNamespace may delete one that the uninstall has kept.
func (c *Client) noteKept(s *step) {
	f := s.facts
	staysAnyway := f.cause == causeDropped && (s.action != actionKeep || f.excluded)
	isDeletedLater := f.terminating || s.wasRetained
	if reason := whyNamespaceStays(f); reason != "" && !staysAnyway && !isDeletedLater {
		c.keptNamespaces.Store(s.info.Name, reason)
	} else {
		c.keptNamespaces.Delete(s.info.Name)
	}
}

// handOver assigns an object to another bundle that declares it. The receiver's ServiceAccount does the write, so a bundle
// can neither adopt nor preserve an object that it has no permission for.
func (c *Client) handOver(s *step) error {
	for _, to := range s.receivers {
		if err := c.assign(s.info, s.version, to); !apierrors.IsForbidden(err) {
			c.inUse.Store(s.info.Namespace, true)
			return err
		}
	}
	s.denied = true
	return c.replan(s)
}

// TakeOver assigns an object of another release to this one, unless it has changed since it was read.
func (c *Client) TakeOver(info *resource.Info, live metav1.Object, setID string) error {
	to := Receiver{Release: c.release, SetID: setID, BundleUID: c.Bundle.UID, Identity: c.identity}
	return failed("taking over", info, c.assign(info, live.GetResourceVersion(), to))
}

func (c *Client) assign(info *resource.Info, version string, to Receiver) error {
	metadata := metav1.ObjectMeta{
		ResourceVersion: version,
		Labels:          map[string]string{render.HashLabel: names.ObjectSetHash(to.SetID, "", "", "")},
		Annotations: map[string]string{
			render.SetAnnotation: to.SetID, ReleaseNameAnnotation: to.Release.Name, ReleaseNamespaceAnnotation: to.Release.Namespace,
		},
	}
	maps.Copy(metadata.Labels, to.ManagedBy)
	if isNamespace(info) && to.BundleUID != "" {
		metadata.Annotations[nsorigin.UIDAnnotation] = to.BundleUID
	}
	_, err := c.patchMetadata(to.Identity, info, metadata)
	return err
}

func (c *Client) deleteObject(info *resource.Info, uid types.UID, version string, policy metav1.DeletionPropagation) error {
	return c.confirmGone(info, c.identity.resource(info).Delete(c.ctx, info.Name, metav1.DeleteOptions{
		Preconditions: &metav1.Preconditions{UID: &uid, ResourceVersion: &version}, PropagationPolicy: &policy,
	}))
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
