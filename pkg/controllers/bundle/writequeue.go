package bundle

import (
	"slices"
	"sync"

	"github.com/rancher/wrangler/v3/pkg/relatedresource"

	"github.com/rancher/fleet/pkg/controllers/bundle/internal/write"
)

// maxLargeRollouts is enough to use all write slots. More would be no faster, and each holds the state of all its targets in
// memory until its writes have finished.
const maxLargeRollouts = 2 * write.MaxWrites / write.MaxBundleWrites

// writeQueue admits Bundles that have many BundleDeployments to write, in order of arrival. It blocks no worker.
type writeQueue struct {
	mu sync.Mutex
	// bundles has the keys, starting with the admitted ones.
	bundles []string
}

// admit queues a Bundle, and reports whether it may write now.
func (q *writeQueue) admit(bundle string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !slices.Contains(q.bundles, bundle) {
		q.bundles = append(q.bundles, bundle)
	}
	return slices.Index(q.bundles, bundle) < maxLargeRollouts
}

// release removes a Bundle if it was admitted, and returns the one that is admitted in its place, if any.
func (q *writeQueue) release(bundle string) (next string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.bundles, bundle)
	if i < 0 || i >= maxLargeRollouts {
		return next, false
	}
	if q.bundles = slices.Delete(q.bundles, i, i+1); len(q.bundles) < maxLargeRollouts {
		return next, false
	}
	return q.bundles[maxLargeRollouts-1], true
}

// releaseWrites ends a Bundle's turn, and requeues the next one.
func (h *handler) releaseWrites(key string) {
	if next, ok := h.writes.release(key); ok {
		bundle := relatedresource.FromString(next)
		h.Bundles.EnqueueAfter(bundle.Namespace, bundle.Name, 0)
	}
}
