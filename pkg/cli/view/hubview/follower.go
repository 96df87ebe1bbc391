package hubview

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
)

const (
	// A wait asks for short watches, so that it soon notices a proxy that holds their events back.
	waitWatchTimeout = 10 * time.Second
	waitWatchLimit   = waitWatchTimeout + 5*time.Second
	// finalListTime is how long before its deadline a wait lists again, so that a watch that lags cannot cause a timeout.
	finalListTime = 4 * time.Second
	// unusedLimit is how long objects are watched after the last check that needed them.
	unusedLimit = time.Minute
	// startupLimit is how long an API server that restarts may refuse a read, until it has loaded its roles and CRDs.
	startupLimit = 30 * time.Second
	// After a check for a change, a wait pauses for minChangePause, or for changePauseFactor times as long as that check took.
	minChangePause    = 100 * time.Millisecond
	changePauseFactor = 4
)

// Follower lets the checks of a wait list what they need once, and then watch it. A watch can lag, so it only keeps a wait waiting:
// a result always comes from lists. What cannot be watched is listed once for each check. A Follower is not safe for concurrent use.
type Follower struct {
	client     *Client
	selections map[selectionKey]*selection
	watches    sync.WaitGroup
	changed    chan struct{}
	// check is the number of the current check, and usedWatch is set once that has read from a watch.
	check     int
	usedWatch bool
	// isEnding is set once the deadline is less than finalListTime away.
	isEnding bool
}

type selectionKey struct {
	resource                  schema.GroupVersionResource
	namespace, labels, fields string
	goType                    reflect.Type
	// byGet is set for one object that the user may not list.
	byGet bool
}

// selection has the objects of one list.
type selection struct {
	mirror interface {
		watchUntilStale(context.Context) error
	}
	// err is that of the last list, which was made during the check listedIn.
	err      error
	listedIn int
	usedAt   time.Time
	// cancelWatch is nil unless a watch has followed the last list. watchEnded receives its error.
	cancelWatch context.CancelFunc
	watchEnded  chan error
	mayNotWatch bool

	wasReadable  bool
	refusedSince time.Time
}

type followerKey struct{}

// NewFollower returns a Follower, which the caller must stop.
func (c *Client) NewFollower() *Follower {
	return &Follower{client: c, selections: map[selectionKey]*selection{}, changed: make(chan struct{}, 1)}
}

// FollowerOf returns the Follower in the context that Check passes to its condition, and otherwise nil.
func FollowerOf(ctx context.Context) *Follower {
	f, _ := ctx.Value(followerKey{}).(*Follower)
	return f
}

// Check evaluates the condition of a wait. If a watch has led to success or an error, it evaluates it again on new lists.
// ctx must last for the whole wait.
func (f *Follower) Check(ctx context.Context, condition wait.ConditionWithContextFunc) (done bool, err error) {
	f.check++
	f.usedWatch = false
	if deadline, ok := ctx.Deadline(); ok && !f.isEnding && time.Until(deadline) < finalListTime {
		f.isEnding = true
		f.Stop()
	}
	ctx = context.WithValue(ctx, followerKey{}, f)
	done, err = condition(ctx)
	if (done || err != nil) && f.usedWatch {
		f.Stop()
		done, err = condition(ctx)
	}
	if !done && err == nil {
		f.updateWatches(ctx)
	}
	return done, err
}

// CheckChanges fills the time between two checks: it evaluates isDone whenever a watch delivers a change, until that is true or the
// time is over. It returns at once if the last check read objects that no watch follows, because each check would list them again.
func (f *Follower) CheckChanges(ctx context.Context, limit time.Duration, isDone func(context.Context) bool) bool {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for f.watchesAll() {
		select {
		case <-limited.Done():
			return false
		case <-f.changed:
		}
		began := time.Now()
		if done, _ := f.Check(ctx, func(ctx context.Context) (bool, error) { return isDone(ctx), nil }); done {
			return true
		}
		select {
		case <-limited.Done():
			return false
		case <-time.After(max(minChangePause, changePauseFactor*time.Since(began))):
		}
	}
	return false
}

func (f *Follower) watchesAll() bool {
	for _, s := range f.selections {
		if s.listedIn == f.check && s.err == nil && s.cancelWatch == nil {
			return false
		}
	}
	return true
}

// Stop ends all watches.
func (f *Follower) Stop() {
	for _, s := range f.selections {
		s.stopWatch()
	}
	f.watches.Wait()
}

// updateWatches watches what the current check has listed, and forgets what checks no longer need.
func (f *Follower) updateWatches(ctx context.Context) {
	for key, s := range f.selections {
		switch {
		case s.listedIn == f.check && s.err == nil && !s.mayNotWatch && !key.byGet:
			ctx, cancel := context.WithCancel(ctx)
			mirror, ended := s.mirror, make(chan error, 1)
			s.cancelWatch, s.watchEnded = cancel, ended
			f.watches.Go(func() { ended <- mirror.watchUntilStale(ctx) })
		case s.mirror != nil && s.listedIn != f.check && time.Since(s.usedAt) > unusedLimit:
			s.stopWatch()
			s.mirror = nil
		}
	}
}

// ListFollowed returns the objects of a list, sorted by namespace and name. They are shared, and must not be modified.
func ListFollowed[T any](ctx context.Context, f *Follower, resource schema.GroupVersionResource, namespace string, options metav1.ListOptions) ([]*T, error) {
	key := selectionKey{resource: resource, namespace: namespace, labels: options.LabelSelector, fields: options.FieldSelector}
	return listSelection[T](ctx, f, key, f.client.dynamic.Resource(resource).Namespace(namespace), options)
}

// GetFollowed returns one object, which is shared. It uses a list if the user may, because only that tells where a watch must start.
func GetFollowed(ctx context.Context, f *Follower, resource schema.GroupVersionResource, namespace, name string) (*unstructured.Unstructured, error) {
	options := metav1.ListOptions{FieldSelector: "metadata.name=" + name}
	byGet := selectionKey{resource: resource, namespace: namespace, fields: options.FieldSelector, goType: reflect.TypeFor[unstructured.Unstructured](), byGet: true}
	var found []*unstructured.Unstructured
	var err error
	if f.selections[byGet] == nil {
		found, err = ListFollowed[unstructured.Unstructured](ctx, f, resource, namespace, options)
	}
	if f.selections[byGet] != nil || apierrors.IsForbidden(err) {
		client := oneObject{f.client.dynamic.Resource(resource).Namespace(namespace), name}
		found, err = listSelection[unstructured.Unstructured](ctx, f, byGet, client, options)
	}
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, apierrors.NewNotFound(resource.GroupResource(), name)
	}
	return found[0], nil
}

func listSelection[T any](ctx context.Context, f *Follower, key selectionKey, client dynamic.ResourceInterface, options metav1.ListOptions) ([]*T, error) {
	key.goType = reflect.TypeFor[T]()
	if f.selections[key] == nil {
		f.selections[key] = &selection{}
	}
	s := f.selections[key]
	switch {
	case s.listedIn == f.check:
	case s.isWatched():
		f.usedWatch = true
	default:
		mirror := &typedMirror[T, *T]{client: client, options: options, changed: f.changed, reduce: func(obj *T) *T { return obj }}
		s.mirror, s.listedIn = mirror, f.check
		s.err = s.excuseRestart(mirror.list(ctx))
	}
	s.usedAt = time.Now()
	if s.err != nil {
		return nil, s.err
	}
	mirror := s.mirror.(*typedMirror[T, *T])
	mirror.mu.Lock()
	defer mirror.mu.Unlock()
	return slices.Clone(mirror.sortedItems()), nil
}

// relist makes the next read of a resource ask the API server, even if the current check has listed it.
func (f *Follower) relist(resource schema.GroupVersionResource) {
	for key, s := range f.selections {
		if key.resource == resource {
			s.stopWatch()
			s.listedIn = 0
		}
	}
}

// mayNotWatch reports whether the hub has refused to watch all objects of a resource in a namespace.
func (f *Follower) mayNotWatch(resource schema.GroupVersionResource, namespace string) bool {
	for key, s := range f.selections {
		if key.resource == resource && key.namespace == namespace && key.fields == "" && s.mayNotWatch {
			return true
		}
	}
	return false
}

func (s *selection) isWatched() bool {
	select {
	case err := <-s.watchEnded:
		s.mayNotWatch = apierrors.IsForbidden(err)
		s.stopWatch()
	default:
	}
	return s.cancelWatch != nil
}

func (s *selection) stopWatch() {
	if s.cancelWatch != nil {
		s.cancelWatch()
	}
	s.cancelWatch, s.watchEnded = nil, nil
}

// excuseRestart makes the refusal of a list that used to work a temporary error, until it has lasted for startupLimit.
func (s *selection) excuseRestart(err error) error {
	if !isRefusal(err) {
		s.wasReadable = s.wasReadable || err == nil
		s.refusedSince = time.Time{}
		return err
	}
	if s.refusedSince.IsZero() {
		s.refusedSince = time.Now()
	}
	if s.wasReadable && time.Since(s.refusedSince) < startupLimit {
		return apierrors.NewServiceUnavailable(err.Error())
	}
	return err
}

func isRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || apierrors.IsNotFound(err)
}

// watchUntilStale returns when the mirror needs a new list.
func (m *typedMirror[T, R]) watchUntilStale(ctx context.Context) (err error) {
	for err == nil && m.version != "" {
		limited, cancel := context.WithTimeout(ctx, waitWatchLimit)
		if err = m.watch(limited, waitWatchTimeout); err == nil {
			err = limited.Err()
		}
		cancel()
	}
	return err
}
