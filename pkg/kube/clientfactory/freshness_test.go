package clientfactory

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestACacheIsOutdatedFromAFailedWatchUntilItHasCaughtUp(t *testing.T) {
	type request struct {
		streamsList bool
		err         error
		events      []watch.Event
	}
	var (
		added     = watch.Event{Type: watch.Added, Object: &fleet.Bundle{}}
		bookmark  = watch.Event{Type: watch.Bookmark, Object: &fleet.Bundle{}}
		endOfList = watch.Event{Type: watch.Bookmark, Object: &fleet.Bundle{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{metav1.InitialEventsAnnotationKey: "true"}},
		}}
		interrupted  = request{events: []watch.Event{added, {Type: watch.Error, Object: &metav1.Status{}}}}
		completeList = request{streamsList: true, events: []watch.Event{added, endOfList}}
		partialList  = request{streamsList: true, events: []watch.Event{added, bookmark}}
	)
	tests := map[string]struct {
		requests                    []request
		isOutdated, isOutdatedLater bool
	}{
		"the first list":             {requests: []request{completeList}},
		"a watch ends and continues": {requests: []request{completeList, {events: []watch.Event{added}}, {}}},
		"a watch is interrupted":     {requests: []request{interrupted}, isOutdated: true, isOutdatedLater: true},
		"a watch is refused":         {requests: []request{{err: io.EOF}}, isOutdated: true, isOutdatedLater: true},
		"the list is incomplete":     {requests: []request{interrupted, partialList}, isOutdated: true, isOutdatedLater: true},
		"the list is complete":       {requests: []request{interrupted, completeList}, isOutdated: true},
		"a watch follows a list":     {requests: []request{interrupted, {}}, isOutdated: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			start := time.Now()
			var f freshness
			for _, r := range test.requests {
				server := watch.NewRaceFreeFake()
				for _, event := range r.events {
					server.Action(event.Type, event.Object)
				}
				server.Stop()

				w, err := f.observe(metav1.ListOptions{SendInitialEvents: &r.streamsList}, server, r.err)

				require.ErrorIs(t, err, r.err)
				if err == nil {
					assert.Equal(t, r.events, eventsOf(w))
				}
			}
			assert.Equal(t, test.isOutdated, f.isOutdated(start))
			assert.Equal(t, test.isOutdatedLater, f.isOutdated(time.Now().Add(storeDelay)))
		})
	}
}

func eventsOf(w watch.Interface) (events []watch.Event) {
	for event := range w.ResultChan() {
		events = append(events, event)
	}
	return events
}
