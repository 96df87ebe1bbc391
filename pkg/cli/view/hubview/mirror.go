package hubview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"github.com/rancher/fleet/pkg/cli/view/overview"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube/userclient"
)

// relistInterval is the least time between two lists of a resource whose watch fails or is not permitted.
const relistInterval = 5 * time.Second

// mirror is a local copy of one resource. Unlike an informer, it reports when it is out of date, serves one-time reads, and
// works without the watch permission.
type mirror interface {
	list(context.Context) error
	follow(context.Context)
	addTo(*overview.Snapshot)
}

// typedMirror keeps only a summary R of each object T.
type typedMirror[T, R any] struct {
	resource string
	client   dynamic.ResourceInterface
	options  metav1.ListOptions
	reduce   func(*T) R
	set      func(*overview.Snapshot, []R)
	// changed is optional, and is signaled after a watch has changed an item.
	changed chan<- struct{}

	// version is where the next watch starts. It is empty if a list must come first.
	version string

	mu    sync.Mutex
	items map[types.NamespacedName]R
	// sorted is nil after a change.
	sorted []R
	err    error
	// forbidden stays set while the hub cannot be reached, so that the missing items do not look like an empty list.
	forbidden error
}

func (m *typedMirror[T, R]) list(ctx context.Context) error {
	items := map[types.NamespacedName]R{}
	client := &versionRecorder{ResourceInterface: m.client}
	err := userclient.Each(ctx, client, m.options, func(u *unstructured.Unstructured) error { return m.store(items, u) })
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.version, m.err = "", err; err == nil {
		m.version = client.version
	}
	if err == nil || apierrors.IsForbidden(err) {
		m.items, m.sorted = items, nil
		m.forbidden = err
	}
	return err
}

func (m *typedMirror[T, R]) follow(ctx context.Context) {
	wait.NonSlidingUntilWithContext(ctx, func(ctx context.Context) {
		if m.version != "" || m.list(ctx) == nil {
			if m.watch(ctx, time.Hour) != nil {
				m.version = "" // the next list catches up or records the error
			}
		}
	}, relistInterval)
}

func (m *typedMirror[T, R]) watch(ctx context.Context, timeout time.Duration) error {
	options := m.options
	options.Limit, options.ResourceVersion, options.AllowWatchBookmarks = 0, m.version, true
	// With a timeout, the transport reports an interruption as an error, which is followed by a list.
	options.TimeoutSeconds = new(int64(timeout / time.Second))
	started := time.Now()
	w, err := m.client.Watch(ctx, options)
	if err != nil {
		return err
	}
	defer w.Stop()
	// client-go turns some connection errors into a watch without events, which must not count as up to date.
	m.version = ""
	for event := range w.ResultChan() {
		u, ok := event.Object.(*unstructured.Unstructured)
		if !ok || event.Type == watch.Error {
			return apierrors.FromObject(event.Object)
		}
		if event.Type != watch.Bookmark {
			if err := m.update(event.Type, u); err != nil {
				return err
			}
		}
		m.version = u.GetResourceVersion()
	}
	if ranOut := time.Since(started) >= timeout-time.Second; ranOut && m.version == "" {
		m.version = options.ResourceVersion // nothing has changed
	}
	return nil
}

func (m *typedMirror[T, R]) update(event watch.EventType, u *unstructured.Unstructured) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sorted = nil
	select {
	case m.changed <- struct{}{}: // its receiver needs the lock to read the items
	default:
	}
	if event == watch.Deleted {
		delete(m.items, names.NamespacedName(u))
		return nil
	}
	return m.store(m.items, u)
}

// sortedItems needs the lock.
func (m *typedMirror[T, R]) sortedItems() []R {
	if m.sorted == nil {
		m.sorted = make([]R, 0, len(m.items))
		for _, key := range slices.SortedFunc(maps.Keys(m.items), compareKeys) {
			m.sorted = append(m.sorted, m.items[key])
		}
	}
	return m.sorted
}

func (m *typedMirror[T, R]) addTo(s *overview.Snapshot) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.set(s, m.sortedItems())
	if m.forbidden != nil {
		s.Forbidden[m.resource] = m.forbidden
	}
	if s.Stale == nil && !apierrors.IsForbidden(m.err) {
		s.Stale = m.err
	}
}

// versionRecorder remembers the resource version of the last page of a list.
type versionRecorder struct {
	dynamic.ResourceInterface
	version string
}

func (r *versionRecorder) List(ctx context.Context, options metav1.ListOptions) (*unstructured.UnstructuredList, error) {
	page, err := r.ResourceInterface.List(ctx, options)
	if err == nil {
		r.version = page.GetResourceVersion()
	}
	return page, err
}

func (m *typedMirror[T, R]) store(items map[types.NamespacedName]R, u *unstructured.Unstructured) error {
	switch u.GetKind() {
	case "Lease", "Cluster", "GitRepo", "HelmOp", "Bundle": // their managedFields have the times of heartbeats, approvals and pauses
	default:
		u.SetManagedFields(nil)
	}
	obj, err := userclient.Decode[T](u)
	if err == nil {
		items[names.NamespacedName(u)] = m.reduce(obj)
	}
	return err
}

func compareKeys(a, b types.NamespacedName) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}
