package clientfactory

import (
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
)

// storeDelay allows for the time that an informer needs to put a complete list into its store.
const storeDelay = 5 * time.Second

// freshness records whether an informer lacks changes because its watch has failed. HasSynced covers only the first list.
type freshness struct {
	mu          sync.Mutex
	hasFailed   bool
	recoveredAt time.Time
}

// observe takes the result of a watch request, and returns a watch with the same events.
func (f *freshness) observe(options metav1.ListOptions, w watch.Interface, err error) (watch.Interface, error) {
	if err != nil {
		f.recordFailure()
		return nil, err
	}
	// A plain watch follows a complete list, or continues where the last watch has ended.
	if streamsList := options.SendInitialEvents != nil && *options.SendInitialEvents; !streamsList {
		f.recordRecovery()
	}
	return drainedWatch{watch.Filter(w, f.observeEvent)}, nil
}

func (f *freshness) observeEvent(event watch.Event) (_ watch.Event, keep bool) {
	switch {
	case event.Type == watch.Error:
		f.recordFailure()
	case endsStreamedList(event):
		f.recordRecovery()
	}
	return event, true
}

// drainedWatch ends the goroutine of watch.Filter, which would otherwise wait forever to deliver its last event.
type drainedWatch struct{ watch.Interface }

func (w drainedWatch) Stop() {
	w.Interface.Stop()
	for isOpen := true; isOpen; {
		_, isOpen = <-w.ResultChan()
	}
}

func endsStreamedList(event watch.Event) bool {
	obj, hasMetadata := event.Object.(metav1.Object)
	return event.Type == watch.Bookmark && hasMetadata && obj.GetAnnotations()[metav1.InitialEventsAnnotationKey] == "true"
}

func (f *freshness) recordFailure() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hasFailed = true
}

func (f *freshness) recordRecovery() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.hasFailed {
		f.hasFailed = false
		f.recoveredAt = time.Now()
	}
}

func (f *freshness) isOutdated(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.hasFailed || now.Sub(f.recoveredAt) < storeDelay
}

// HasOutdatedCaches reports whether a cache has yet to catch up after a failed watch. Each one does so after its own backoff.
func (h *Hub) HasOutdatedCaches() bool {
	h.caches.lock.Lock()
	defer h.caches.lock.Unlock()
	now := time.Now()
	for _, kind := range h.caches.known {
		if kind.freshness.isOutdated(now) {
			return true
		}
	}
	return false
}
