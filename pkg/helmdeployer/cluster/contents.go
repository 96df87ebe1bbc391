package cluster

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/discovery"
)

const (
	listPageSize = 250
	listTimeout  = 20 * time.Second
)

// generatedKinds inherit the annotations of their controller, which then do not protect them.
var generatedKinds = []schema.GroupKind{
	podKind, jobKind, {Group: "apps", Kind: "ReplicaSet"}, {Group: "apps", Kind: "ControllerRevision"}, {Group: "discovery.k8s.io", Kind: "EndpointSlice"},
}

// liveObject is an object that a list has returned.
type liveObject struct {
	info *resource.Info
	*metav1.ObjectMeta
}

func (o liveObject) String() string { return idOf(o.info).Kind + " " + path.Join(o.Namespace, o.Name) }

// mayBeProtected selects the objects for which whyProtected can have a reason.
func (o liveObject) mayBeProtected() bool {
	_, release := Owner(o)
	isGenerated := slices.Contains(generatedKinds, idOf(o.info).GroupKind) && metav1.GetControllerOf(o) != nil
	return !isGenerated && (release != "" || hasKeepPolicy(o) || o.isIndependentCluster())
}

// whyProtected returns why an object must not be deleted together with its Namespace, CRD or owner, or an empty string.
func (c *Client) whyProtected(o liveObject, cause deletionCause) (string, error) {
	if !o.mayBeProtected() {
		return "", nil
	}
	if hasKeepPolicy(o) {
		return "whose resource policy is keep", nil
	}
	if protects, err := c.protectsAgent(o); protects || err != nil {
		return "whose agent has connected", err
	}
	namespace, name := Owner(o)
	if needed, err := c.isStillDeclared(o); needed || err != nil {
		return fmt.Sprintf("which release %.63s/%.63s declares", namespace, name), err
	}
	if cause == causeDropped && c.Receivers != nil {
		if receivers, err := c.Receivers(idOf(o.info)); len(receivers) > 0 || err != nil {
			return "which is moving to another bundle", err
		}
	}
	return "", nil
}

// isStillDeclared reports whether the release that an object names declares it, and is not about to be uninstalled.
func (c *Client) isStillDeclared(o liveObject) (bool, error) {
	id := idOf(o.info)
	ours, _ := c.whose(o)
	if ours && c.remaining != nil {
		return c.remaining.Has(id) || c.retained[id], nil
	}
	declared, err := c.isDeclared(id, o)
	if !declared || ours || c.IsLeaving == nil {
		return declared, err
	}
	namespace, name := Owner(o)
	leaving, err := c.IsLeaving(Release{Namespace: namespace, Name: name})
	return !leaving, err
}

// observeContents finds a protected object that would be deleted with a Namespace or a CRD. Both stay if that cannot be checked,
// which is no failure.
func (c *Client) observeContents(s *step) error {
	if !s.facts.isNamespace && s.defines.Empty() {
		return nil
	}
	found, err := c.findProtectedIn(s)
	if s.facts.protectedContent = found; found == "" && err != nil {
		s.facts.uncheckedContent = err.Error()
		if s.facts.isNamespace && apierrors.IsForbidden(err) { // the error names only the first
			s.facts.uncheckedContent = "it needs list on every namespaced kind: " + err.Error()
		}
	}
	return c.ctx.Err()
}

func (c *Client) findProtectedIn(s *step) (string, error) {
	kinds, doubt := c.deletableKinds()
	namespace, holds := s.info.Name, isNamespaced
	if !isNamespace(s.info) {
		namespace = metav1.NamespaceAll
		holds = func(kind *meta.RESTMapping) bool { return kind.GroupVersionKind.GroupKind() == s.defines }
		if slices.ContainsFunc(kinds, holds) { // other API groups do not matter
			doubt = nil
		}
	}
	kinds = slices.DeleteFunc(kinds, func(kind *meta.RESTMapping) bool { return !holds(kind) })
	objects, errs := c.listKinds(kinds, namespace, liveObject.mayBeProtected)
	for _, o := range objects {
		why, err := c.whyProtected(o, s.facts.cause)
		if why != "" && err == nil {
			return o.String() + ", " + why, nil
		}
		errs = append(errs, err)
	}
	return "", cmp.Or(doubt, cmp.Or(errs...))
}

// observeForeignObjects protects what others have put into a retained Namespace. They may not know that it will expire.
// Its retention then ends, so that a later moment without such an object does not delete it.
func (c *Client) observeForeignObjects(s *step) error {
	if c.RetainedSince.IsZero() {
		return nil
	}
	kinds, doubt := c.deletableKinds()
	kinds = slices.DeleteFunc(kinds, func(kind *meta.RESTMapping) bool { return !isNamespaced(kind) })
	objects, errs := c.listKinds(kinds, s.info.Name, c.isForeign)
	if len(objects) == 0 {
		return cmp.Or(doubt, cmp.Or(errs...))
	}
	s.facts.protectedContent = objects[0].String() + ", which was created or applied with kubectl, or created after the Namespace was retained"
	return nil
}

// kubectlCreators are the field managers of the commands that can create an object. An edit, such as resizing a claim, has another.
var kubectlCreators = []string{"kubectl", "kubectl-client-side-apply", "kubectl-create", "kubectl-expose", "kubectl-replace", "kubectl-run"}

// isForeign is false for what controllers created for the bundle, such as a StatefulSet's claims, or nothing would ever expire.
func (c *Client) isForeign(o liveObject) bool {
	if len(o.OwnerReferences) > 0 || hasHookAnnotation(o) {
		return false
	}
	isKubectl := func(entry metav1.ManagedFieldsEntry) bool { return slices.Contains(kubectlCreators, entry.Manager) }
	return o.CreationTimestamp.After(c.RetainedSince) || slices.ContainsFunc(o.ManagedFields, isKubectl)
}

// deletableKinds runs its own discovery, because the cache may lack a new kind. It also returns the other kinds if an API group fails.
func (c *Client) deletableKinds() (kinds []*meta.RESTMapping, _ error) {
	lists, err := c.agent().Kube.Discovery().ServerPreferredResources()
	for _, list := range discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list", "delete"}}, lists) {
		version, _ := schema.ParseGroupVersion(list.GroupVersion) // discovery has formatted it
		for _, served := range list.APIResources {
			kind := &meta.RESTMapping{Resource: version.WithResource(served.Name), GroupVersionKind: version.WithKind(served.Kind), Scope: meta.RESTScopeRoot}
			if served.Namespaced {
				kind.Scope = meta.RESTScopeNamespace
			}
			isEvent := served.Kind == "Event" && (version.Group == "" || version.Group == "events.k8s.io")
			if !isEvent {
				kinds = append(kinds, kind)
			}
		}
	}
	// The order keeps the reported reason stable.
	slices.SortFunc(kinds, func(a, b *meta.RESTMapping) int { return cmp.Compare(a.Resource.String(), b.Resource.String()) })
	return kinds, err
}

// listKinds returns the selected objects that are not being deleted, and an error or nil for each kind.
func (c *Client) listKinds(kinds []*meta.RESTMapping, namespace string, selected func(liveObject) bool) ([]liveObject, []error) {
	found, errs := make([][]liveObject, len(kinds)), make([]error, len(kinds))
	var group errgroup.Group
	group.SetLimit(concurrency / 2)
	for i, kind := range kinds {
		group.Go(func() error {
			found[i], errs[i] = c.listKind(kind, namespace, selected)
			return nil
		})
	}
	_ = group.Wait() // errors are collected in errs
	return slices.Concat(found...), errs
}

func (c *Client) listKind(kind *meta.RESTMapping, namespace string, selected func(liveObject) bool) (found []liveObject, _ error) {
	for options := (metav1.ListOptions{Limit: listPageSize}); ; {
		ctx, cancel := context.WithTimeout(c.ctx, listTimeout)
		page, err := c.agent().Metadata.Resource(kind.Resource).Namespace(namespace).List(ctx, options)
		cancel()
		if ignoreNotFound(err) != nil {
			return found, fmt.Errorf("listing %s: %w", kind.Resource.GroupResource(), err)
		}
		if err != nil { // its CRD was just deleted
			return nil, nil
		}
		for _, item := range page.Items {
			o := liveObject{&resource.Info{Mapping: kind, Namespace: item.Namespace, Name: item.Name}, &item.ObjectMeta}
			if item.DeletionTimestamp == nil && selected(o) {
				o.ManagedFields = nil
				found = append(found, o)
			}
		}
		if options.Continue = page.Continue; options.Continue == "" {
			return found, nil
		}
	}
}
