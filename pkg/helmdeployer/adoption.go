package helmdeployer

import (
	"errors"
	"maps"
	"slices"

	"helm.sh/helm/v3/pkg/release"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/resource"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

var (
	crdKind            = schema.GroupKind{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}
	serviceAccountKind = schema.GroupKind{Kind: "ServiceAccount"}
)

func liveID(info *resource.Info) cluster.ObjectID {
	return cluster.ObjectID{GroupKind: info.Mapping.GroupVersionKind.GroupKind(), Namespace: info.Namespace, Name: info.Name}
}

// checkAdoption overrules Helm's refusal if the bundle may take over all objects that already exist. A first install takes those
// that another bundle is about to drop, because that bundle may be waiting for this one.
func (op *operation) checkAdoption(refusal error) error {
	contained, err := op.containedObjects()
	if err != nil {
		return err
	}
	pending, dropped := op.d.pendingBundles(op.ctx, op.safeguards, op.job.Name), map[*resource.Info]metav1.Object{}
	err = op.visitLive(func(info *resource.Info, _, live metav1.Object) error {
		id := liveID(info)
		if live == nil || contained[id] != nil || contained.caused(id, live) {
			return nil
		}
		if allowed, err := op.mayAdopt(info, live); allowed || err != nil {
			return err
		}
		if pending.isDropping(live.GetAnnotations()[render.SetAnnotation], id) {
			dropped[info] = live
			return nil
		}
		namespace, name := cluster.Owner(live)
		return op.objectConflict(id, Owner{Namespace: namespace, Name: name})
	})
	if err != nil {
		return err
	}
	for info, live := range dropped {
		if err := op.client.TakeOver(info, live, op.setID()); err != nil {
			return errors.Join(refusal, err)
		}
	}
	return nil
}

// containedObjects returns what the release has already, whatever the live objects' annotations have become.
func (op *operation) containedObjects() (releaseObjects, error) {
	contained := releaseObjects{}
	for _, revision := range op.ownRevisions() {
		objects, err := op.d.objectsOf(revision.Manifest, op.owner.Namespace)
		if err != nil {
			return nil, err
		}
		maps.Copy(contained, byID(objects))
	}
	return contained, nil
}

// ownRevisions returns the revisions whose objects and hooks need no adoption.
func (op *operation) ownRevisions() []*release.Release {
	if op.state.isNew() {
		return nil
	}
	return append(slices.Clone(op.state.failed), op.state.base())
}

func (op *operation) mayAdopt(info *resource.Info, live metav1.Object) (bool, error) {
	namespace, name := cluster.Owner(live)
	isOwner := func(r Deployed) bool { return r.Namespace == namespace && r.Name == name }
	id, isUpgrade := liveID(info), !op.state.isNew()
	switch {
	case namespace == op.owner.Namespace && name == op.owner.Name, slices.ContainsFunc(op.previous, isOwner):
		return true, nil
	// Otherwise the result would depend on which bundle is installed first.
	case name == "" && id.GroupKind == namespaceKind && op.client.Bundle.AgentCreated(live):
		return true, nil
	case name == "" && isUpgrade && (belongsToNobody(id, live) || op.isOwnHook(id, live)):
		return true, nil
	}
	if isOrphan, err := op.client.IsOrphan(info, live); isOrphan || err != nil || name == "" || !isUpgrade {
		return isOrphan, err
	}
	bundles, err := op.d.List(op.ctx)
	return slices.ContainsFunc(bundles, isOwner), err
}

// belongsToNobody reports whether an object of no release is shared by nature, or was created by Kubernetes or as a copy by the agent.
func belongsToNobody(id cluster.ObjectID, live metav1.Object) bool {
	copiedTo := live.GetAnnotations()[names.CopiedToAnnotation] // differs if a user has copied it again
	isCopy := live.GetLabels()[fleet.BundleDeploymentOwnershipLabel] != "" && (copiedTo == "" || copiedTo == id.Namespace+"/"+id.Name)
	isDefaultAccount := id.GroupKind == serviceAccountKind && id.Name == "default"
	return id.GroupKind == namespaceKind || id.GroupKind == crdKind || isCopy || isDefaultAccount
}

// isOwnHook also relies on the field manager, because hooks name no release and outlive the revisions that had them.
func (op *operation) isOwnHook(id cluster.ObjectID, live metav1.Object) bool {
	isFromFleet := slices.ContainsFunc(live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == cluster.FieldManager })
	isHook := live.GetAnnotations()[release.HookAnnotation] != ""
	return isHook && (isFromFleet || hasHook(revisionsOf(op.records), id.Kind, id.Name))
}

func hasHook(revisions []*release.Release, kind, name string) bool {
	return slices.ContainsFunc(revisions, func(revision *release.Release) bool {
		return slices.ContainsFunc(revision.Hooks, func(hook *release.Hook) bool { return hook.Kind == kind && hook.Name == name })
	})
}

// checkNewHooks refuses a hook that has the name of a user's object, which Helm would delete to make room for it. The guard
// protects the objects of releases.
func (op *operation) checkNewHooks(events []release.HookEvent) error {
	for _, hook := range op.rendered.Hooks {
		runs := slices.ContainsFunc(hook.Events, func(event release.HookEvent) bool { return slices.Contains(events, event) })
		if !runs || hook.Name == "" || hasHook(op.ownRevisions(), hook.Kind, hook.Name) {
			continue
		}
		infos, _ := servedObjects(op.client, hook.Manifest) // running the hook reports the error
		for _, info := range infos {
			live, err := cluster.Live(info)
			if err != nil && !apierrors.IsForbidden(err) { // what cannot be read is not deleted either
				return err
			}
			if live == nil {
				continue
			}
			if err := op.checkHookName(info, live); err != nil {
				return err
			}
		}
	}
	return nil
}

func (op *operation) checkHookName(info *resource.Info, live metav1.Object) error {
	namespace, owner := cluster.Owner(live)
	isOurs := namespace == op.owner.Namespace && owner == op.owner.Name
	if owner != "" && !isOurs {
		return cluster.RetainedSecretError(live) // no hook has run yet, so the retry after its deletion comes sooner
	}
	if isOurs || live.GetAnnotations()[release.HookAnnotation] != "" || belongsToNobody(liveID(info), live) {
		return nil
	}
	return op.objectConflict(liveID(info), Owner{})
}
