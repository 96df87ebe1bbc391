package stage

import (
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// betweenSnapshots is the pause between two looks at all objects of an API server, which keep it busy.
const betweenSnapshots = 500 * time.Millisecond

// Settled waits until nothing new has come to a cluster for a while, and returns all that it has.
func (c *Cluster) Settled(ctx context.Context, stillness time.Duration) (Snapshot, error) {
	var last Snapshot
	var since time.Time
	err := AwaitEvery(ctx, stillness/2, "rest on "+c.Name, func(ctx context.Context) (bool, string, error) {
		now, err := c.Snapshot(ctx)
		if err != nil {
			return false, "", err
		}
		if fresh := now.Without(last); len(fresh) > 0 || len(now) != len(last) {
			last, since = now, time.Now()
			return false, "still coming:\n" + Lines(fresh), nil
		}
		return time.Since(since) >= stillness, "nothing new, but not for " + stillness.String(), nil
	})
	return last, err
}

// AwaitSame waits until a cluster has the objects of a snapshot and no others, apart from those that do not count.
func (c *Cluster) AwaitSame(ctx context.Context, found Snapshot, ignored func(Key) bool) error {
	var more, less []Key
	var kinds map[schema.GroupVersionResource]string
	seen := func() string { return "in addition:\n" + Lines(more) + "missing:\n" + Lines(less) }
	return AwaitEvery(ctx, betweenSnapshots, c.Name+" to have the objects that it had before", func(ctx context.Context) (bool, string, error) {
		// Listing every kind is expensive, so it is not repeated while a known extra object remains.
		if len(more) > 0 {
			if exists, err := c.has(ctx, kinds, more[0]); err != nil || exists {
				return false, seen(), err
			}
		}
		var err error
		if kinds, err = c.listable(); err != nil {
			return false, "", err
		}
		now, err := c.list(ctx, kinds)
		if err != nil {
			return false, "", err
		}
		more, less = slices.DeleteFunc(now.Without(found), ignored), found.Without(now)
		return len(more)+len(less) == 0, seen(), nil
	})
}

// has reports whether the object exists. It lists only the object's kind.
func (c *Cluster) has(ctx context.Context, kinds map[schema.GroupVersionResource]string, key Key) (bool, error) {
	kinds = maps.Clone(kinds)
	maps.DeleteFunc(kinds, func(resource schema.GroupVersionResource, kind string) bool {
		return resource.Group != key.Group || kind != key.Kind
	})
	now, err := c.list(ctx, kinds)
	_, exists := now[key]
	return exists, err
}
