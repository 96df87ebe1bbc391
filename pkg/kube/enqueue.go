package kube

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/rancher/wrangler/v3/pkg/generic"
	"github.com/rancher/wrangler/v3/pkg/relatedresource"
	"github.com/sirupsen/logrus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Debounced enqueues on ctl after d, for Watch. However many events name a key within d, it runs once;
// 0 means at once. A controller's own Enqueue counts each call as a failure and slows the key down, this does not.
func Debounced(ctl interface {
	EnqueueAfter(namespace, name string, d time.Duration)
}, d time.Duration) relatedresource.Enqueuer {
	return debounced(func(namespace, name string) { ctl.EnqueueAfter(namespace, name, d) })
}

// DebouncedClusterScoped is Debounced for a kind without namespaces, for WatchClusterScoped.
func DebouncedClusterScoped(ctl interface {
	EnqueueAfter(name string, d time.Duration)
}, d time.Duration) relatedresource.ClusterScopedEnqueuer {
	return debouncedClusterScoped(func(name string) { ctl.EnqueueAfter(name, d) })
}

type debounced func(namespace, name string)

func (f debounced) Enqueue(namespace, name string) { f(namespace, name) }

type debouncedClusterScoped func(name string)

func (f debouncedClusterScoped) Enqueue(name string) { f(name) }

// Waker enqueues the keys that the events of other kinds name. While caches are filled there is an event for every object,
// and a controller that does not run yet remembers each call on its own: until Started, a key is passed on once.
type Waker struct {
	enqueue func(namespace, name string, d time.Duration)

	lock   sync.Mutex
	before map[[2]string]bool // nil once the controller runs
}

// NewWaker enqueues with the function given, which is a controller's EnqueueAfter.
func NewWaker(enqueue func(namespace, name string, d time.Duration)) *Waker {
	return &Waker{enqueue: enqueue, before: map[[2]string]bool{}}
}

// Wake has a key run after d. Of several times the earliest holds.
func (w *Waker) Wake(namespace, name string, d time.Duration) {
	if w.isKnown(namespace, name) {
		return
	}
	w.enqueue(namespace, name, d)
}

func (w *Waker) isKnown(namespace, name string) bool {
	w.lock.Lock()
	defer w.lock.Unlock()
	if w.before == nil {
		return false
	}
	key := [2]string{namespace, name}
	known := w.before[key]
	w.before[key] = true
	return known
}

// Started says that the controller runs: from now on every call counts. A handler says so itself.
func (w *Waker) Started() {
	w.lock.Lock()
	defer w.lock.Unlock()
	w.before = nil
}

// SweepInterval is how often Sweep has everything of a kind looked at.
const SweepInterval = 15 * time.Minute

// Sweep has all objects of a kind looked at once in every interval, each at a time of its own, until the context ends. What
// rests on other kinds is brought right by their events. One may come before that can be found which it concerns, since each
// kind's cache goes at its own pace: this is what ends such a lapse. It costs a look each, and no write where nothing is new.
//
//	kube.Sweep(ctx, kube.SweepInterval, deps.Bundles.Cache().List, deps.Bundles.EnqueueAfter)
func Sweep[T metav1.Object](ctx context.Context, every time.Duration, list func(namespace string, selector labels.Selector) ([]T, error), enqueue func(namespace, name string, d time.Duration)) {
	go func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			all, err := list("", labels.Everything())
			if err != nil {
				logrus.Warnf("Failed to list objects to requeue: %v", err)
				continue
			}
			for _, obj := range all {
				enqueue(obj.GetNamespace(), obj.GetName(), rand.N(every))
			}
		}
	}()
}

// EnqueueAll enqueues every cached object of a kind.
func EnqueueAll[T generic.RuntimeMetaObject](ctl interface {
	Cache() generic.CacheInterface[T]
	EnqueueAfter(namespace, name string, d time.Duration)
}) error {
	all, err := ctl.Cache().List(metav1.NamespaceAll, labels.Everything())
	for _, obj := range all {
		ctl.EnqueueAfter(obj.GetNamespace(), obj.GetName(), 0)
	}
	return err
}
