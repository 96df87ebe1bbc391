package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/util/retry"

	"github.com/rancher/fleet/pkg/kube/pages"
)

const (
	// maxConcurrentLists limits the lists of all searches together.
	maxConcurrentLists = 8
	listPageSize       = 250
	listTimeout        = 20 * time.Second
	// maxListedAnnotation drops large annotations from a search's result. No rule reads them.
	maxListedAnnotation = 512
)

// listBackoff retries a list within its search. After that the operation fails, and is retried as a whole.
var listBackoff = wait.Backoff{Steps: 3, Duration: 200 * time.Millisecond, Factor: 5}

// metricsGroups store nothing, so it does not matter if they are unavailable.
var metricsGroups = []string{"metrics.k8s.io", "custom.metrics.k8s.io", "external.metrics.k8s.io"}

// query is what a search lists. Deletions with equal queries share a search.
type query struct {
	// namespace is empty for the whole cluster.
	namespace string
	// kind, if set, is the only kind.
	kind schema.GroupKind
	// dependents selects only the objects that have owners and may have to be spared.
	dependents bool
}

func (q query) covers(kind *meta.RESTMapping) bool {
	switch groupKind := kind.GroupVersionKind.GroupKind(); {
	case !q.kind.Empty():
		return groupKind == q.kind
	case q.namespace == metav1.NamespaceAll: // a cluster has too many of those
		return !slices.Contains(generatedKinds, groupKind)
	}
	return isNamespaced(kind)
}

// listing is the result of a search.
type listing struct {
	objects []liveObject
	// owners has the owners of all listed objects, if the query is for dependents.
	owners map[types.UID][]metav1.OwnerReference
	// config has the complete annotations and labels of releases' ConfigMaps and Secrets, if the query is for a namespace's
	// dependents.
	config map[ObjectID]*metav1.ObjectMeta
	// unlisted are the kinds that the API server refuses or fails to list.
	unlisted []unlistedKind
}

type unlistedKind struct {
	// GroupKind has no Kind for a group whose discovery has failed.
	schema.GroupKind
	err error
}

func newListing() listing {
	return listing{owners: map[types.UID][]metav1.OwnerReference{}, config: map[ObjectID]*metav1.ObjectMeta{}}
}

// addObject keeps what a query needs of an object.
func (l *listing) addObject(q query, o liveObject) {
	o.ManagedFields = nil
	annotations := len(o.Annotations)
	maps.DeleteFunc(o.Annotations, func(_, value string) bool { return len(value) > maxListedAnnotation })
	if q.dependents && len(o.OwnerReferences) > 0 {
		l.owners[o.UID] = o.OwnerReferences
	}
	if !q.dependents || o.mayBeSpared() {
		l.objects = append(l.objects, o)
	}
	isComplete := len(o.Annotations) == annotations
	isReleaseConfig := isConfig(o.info) && o.Annotations[ReleaseNameAnnotation] != ""
	if q.dependents && q.namespace != metav1.NamespaceAll && isReleaseConfig && isComplete {
		l.config[idOf(o.info)] = o.ObjectMeta
	}
}

func (l *listing) add(other listing) {
	if l.owners == nil {
		l.owners, l.config = map[types.UID][]metav1.OwnerReference{}, map[ObjectID]*metav1.ObjectMeta{}
	}
	maps.Copy(l.config, other.config)
	maps.Copy(l.owners, other.owners)
	l.objects = append(l.objects, other.objects...)
	l.unlisted = append(l.unlisted, other.unlisted...)
}

// servedKinds are the kinds that can be listed and deleted, and the API groups whose kinds are unknown.
type servedKinds struct {
	kinds  []*meta.RESTMapping
	failed []unlistedKind
}

// searcher finds what Kubernetes would delete with an object. It has the agent's permissions, and all operations share it.
type searcher struct {
	agent       *Identity
	slots       *semaphore.Weighted
	searches    *sharedReader[query, listing]
	discoveries *sharedReader[struct{}, servedKinds]
	usedKinds   *sharedReader[struct{}, servedKinds]
	schedule    searchSchedule
}

func newSearcher(agent *Identity) *searcher {
	s := &searcher{agent: agent, slots: semaphore.NewWeighted(maxConcurrentLists)}
	s.searches, s.discoveries, s.usedKinds = newSharedReader(s.listAll), newSharedReader(s.discover), newSharedReader(s.findUsedKinds)
	return s
}

// search returns the result of a search that begins after this call.
func (c *Client) search(q query) (listing, error) {
	defer Waiting(c.ctx)()
	// A bundle that returns cancels a reported wait. It would then recreate the deleted objects in an upgrade, without install hooks.
	if !c.isPartlyUninstalled.Load() {
		report := progress(c.ctx)
		report("waiting for the list of objects that a deletion would affect")
		defer report("")
	}
	s := c.identity.cluster.searcher
	var notBefore time.Time
	if c.schedulesSearch.Swap(false) {
		notBefore = s.schedule.next()
	}
	return s.searches.read(c.ctx, q, notBefore)
}

// discover does not use the discovery cache, which may lack a new kind.
func (s *searcher) discover(ctx context.Context, _ struct{}) (found servedKinds, _ error) {
	lists, err := s.agent.clients.DiscoveryClient.ServerPreferredResourcesWithContext(ctx)
	failedGroups, isPartial := discovery.GroupDiscoveryFailedErrorGroups(err)
	if err != nil && !isPartial {
		return found, fmt.Errorf("discovering the cluster's APIs: %w", err)
	}
	for version, err := range failedGroups {
		if slices.Contains(metricsGroups, version.Group) {
			continue
		}
		err = fmt.Errorf("discovering the API %s: %w", version, err)
		if gotNoAnswer(err) && !s.isBrokenExtension(ctx, version, err) {
			return found, err
		}
		found.failed = append(found.failed, unlistedKind{schema.GroupKind{Group: version.Group}, err})
	}
	for _, list := range discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list", "delete"}}, lists) {
		version, _ := schema.ParseGroupVersion(list.GroupVersion) // discovery has formatted it
		for _, served := range list.APIResources {
			kind := &meta.RESTMapping{Resource: version.WithResource(served.Name), GroupVersionKind: version.WithKind(served.Kind), Scope: meta.RESTScopeRoot}
			if served.Namespaced {
				kind.Scope = meta.RESTScopeNamespace
			}
			isEvent := served.Kind == "Event" && (version.Group == "" || version.Group == "events.k8s.io")
			if !isEvent {
				found.kinds = append(found.kinds, kind)
			}
		}
	}
	// The order keeps the reported reason stable.
	slices.SortFunc(found.kinds, func(a, b *meta.RESTMapping) int { return cmp.Compare(a.Resource.String(), b.Resource.String()) })
	slices.SortFunc(found.failed, func(a, b unlistedKind) int { return cmp.Compare(a.err.Error(), b.err.Error()) })
	return found, nil
}

// listAll skips a kind only if the API server has answered that it cannot be listed, or if another server fails to list it. A timeout
// of the API server proves nothing, and fails the search.
func (s *searcher) listAll(ctx context.Context, q query) (all listing, _ error) {
	served, err := s.kindsFor(ctx, q)
	if err != nil {
		return listing{}, err
	}
	for _, group := range served.failed {
		if q.kind.Empty() || q.kind.Group == group.Group {
			all.unlisted = append(all.unlisted, group)
		}
	}
	kinds := slices.DeleteFunc(slices.Clone(served.kinds), func(kind *meta.RESTMapping) bool { return !q.covers(kind) })
	found := make([]listing, len(kinds))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentLists)
	for i, kind := range kinds {
		group.Go(func() (err error) {
			found[i], err = s.listKind(ctx, q, kind)
			_, isStatus := errors.AsType[*apierrors.StatusError](err)
			isRefused := isStatus && !gotNoAnswer(err)
			if isRefused || s.isBrokenExtension(ctx, kind.Resource.GroupVersion(), err) {
				found[i].unlisted = []unlistedKind{{kind.GroupVersionKind.GroupKind(), err}}
				return nil
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return listing{}, err
	}
	for _, ofKind := range found {
		all.add(ofKind)
	}
	return all, nil
}

func (s *searcher) listKind(ctx context.Context, q query, kind *meta.RESTMapping) (listing, error) {
	found := newListing()
	options := metav1.ListOptions{Limit: listPageSize}
	if kind.GroupVersionKind.GroupKind() == claimKind { // retained claims accumulate, and must cost other bundles no request
		options.Limit = 0
	}
	list := func(ctx context.Context, options metav1.ListOptions) (page *metav1.PartialObjectMetadataList, err error) {
		err = retry.OnError(listBackoff, func(err error) bool { return gotNoAnswer(err) && ctx.Err() == nil }, func() (err error) {
			page, err = s.listPage(ctx, kind, q.namespace, options)
			return err
		})
		return page, err
	}
	for page, err := range pages.All(ctx, list, options) {
		if apierrors.IsNotFound(err) { // its CRD was just deleted
			return listing{}, nil
		}
		if err != nil {
			return found, err
		}
		for _, item := range page.Items {
			found.addObject(q, liveObject{&resource.Info{Mapping: kind, Namespace: item.Namespace, Name: item.Name}, &item.ObjectMeta})
		}
	}
	return found, nil
}

// listPage starts its timeout once it has a slot.
func (s *searcher) listPage(ctx context.Context, kind *meta.RESTMapping, namespace string, options metav1.ListOptions) (*metav1.PartialObjectMetadataList, error) {
	if err := s.slots.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("waiting to list %s: %w", kind.Resource.GroupResource(), err)
	}
	defer s.slots.Release(1)
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	page, err := s.agent.Metadata.Resource(kind.Resource).Namespace(namespace).List(ctx, options)
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", kind.Resource.GroupResource(), err)
	}
	return page, nil
}

// isBrokenExtension reports whether an error comes from an aggregated API, while the API server itself answers.
func (s *searcher) isBrokenExtension(ctx context.Context, api schema.GroupVersion, failure error) bool {
	if failure == nil || apierrors.IsTooManyRequests(failure) || scheme.Scheme.IsGroupRegistered(api.Group) {
		return false
	}
	apiServices := schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}
	live, err := s.agent.Dynamic.Resource(apiServices).Get(ctx, api.Version+"."+api.Group, metav1.GetOptions{})
	if err != nil {
		return false
	}
	service, _, _ := unstructured.NestedString(live.Object, "spec", "service", "name") // that of a CRD has none
	return service != ""
}

// gotNoAnswer reports whether a request failed because the API server is slow, overloaded or unreachable.
func gotNoAnswer(err error) bool {
	_, isNetwork := errors.AsType[net.Error](err) // includes context.DeadlineExceeded
	// The API server passes on the errors of etcd without a reason.
	isEtcd := apierrors.IsInternalError(err) && strings.Contains(err.Error(), "etcdserver: ")
	isTimeout := apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err) || apierrors.IsResourceExpired(err)
	return isNetwork || isEtcd || isTimeout || apierrors.IsTooManyRequests(err)
}
