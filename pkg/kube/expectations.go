package kube

import (
	"slices"
	"time"
)

// expectationTimeout is how long a write counts, in case a cache never reaches it.
const expectationTimeout = 5 * time.Minute

// expectation has the resource version of a write, and the one that the cache had then.
type expectation struct {
	written, cachedBefore string
	expires               time.Time
}

// isPending is false once an event or a new list has brought the cache up to the write. It is also false if the cache has
// gone back, because a list after a restore of etcd may never include the write.
func (e expectation) isPending(cacheVersion string, now time.Time) bool {
	hasGoneBack := isOlder(cacheVersion, e.cachedBefore)
	return isOlder(cacheVersion, e.written) && !hasGoneBack && now.Before(e.expires)
}

// Expect counts successful writes toward Pending. cacheVersion is the latest resource version of the whole cache.
func (r *Recent[T]) Expect(group, cacheVersion string, written ...T) {
	if len(written) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	writes := r.pendingWrites(group, cacheVersion)
	expires := time.Now().Add(expectationTimeout)
	for _, obj := range written {
		*writes = append(*writes, expectation{written: obj.GetResourceVersion(), cachedBefore: cacheVersion, expires: expires})
	}
	r.expectations.Add(group, writes, expectationTimeout)
}

// Pending returns how many of a group's writes a cache at that resource version has yet to show. A caller that limits this number
// does not write faster than its watch delivers. Resource versions that cannot be compared give 0.
func (r *Recent[T]) Pending(group, cacheVersion string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(*r.pendingWrites(group, cacheVersion))
}

// pendingWrites drops the writes of a group that are no longer pending, and returns the others.
func (r *Recent[T]) pendingWrites(group, cacheVersion string) *[]expectation {
	value, _ := r.expectations.Get(group)
	writes, found := value.(*[]expectation)
	if !found {
		return new([]expectation)
	}
	now := time.Now()
	*writes = slices.DeleteFunc(*writes, func(e expectation) bool { return !e.isPending(cacheVersion, now) })
	return writes
}
