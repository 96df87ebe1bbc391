package bundle

import (
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/controllers/bundle/internal/hub"
	"github.com/rancher/fleet/pkg/internal/rollout/bundleplan"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/shard"
)

const (
	// maxPendingWrites is how many of a workspace's BundleDeployments may be written and not yet cached before its Bundles wait.
	maxPendingWrites = 256
	// resumeAtPendingWrites leaves room for more than one round, so that the waiting Bundles are not reconciled for each event.
	resumeAtPendingWrites = maxPendingWrites / 2
)

// backpressure keeps the controller from writing faster than its watch delivers. Otherwise the API server closes that watch, the
// new list is outdated by the time it finishes, and the controller repeats the writes that it no longer remembers.
type backpressure struct {
	hub *hub.Hub
	// cacheVersion is called with mu held, because an outdated result would look like a restore.
	cacheVersion func() string

	mu sync.Mutex
	// waiting has the names of Bundles by workspace.
	waiting map[string]sets.Set[string]
}

func newBackpressure(h *hub.Hub) *backpressure {
	cacheVersion := func() string { return "" }
	if informer := h.Deployments.Informer(); informer != nil {
		cacheVersion = informer.GetStore().LastStoreSyncResourceVersion
	}
	return &backpressure{hub: h, cacheVersion: cacheVersion, waiting: map[string]sets.Set[string]{}}
}

// isUrgent reports whether a plan pauses, rolls back or revokes something, or is part of a join. Those never wait for the cache.
func isUrgent(s *bundleplan.Snapshot, plan bundleplan.Plan) bool {
	isAgentBundle := shard.IsPinned(s.History.Bundle)
	rollsBack := s.History.Rollback.To != 0
	stopsVersion := slices.ContainsFunc(plan.Changes, func(c bundleplan.Change) bool { return c.Withdraws || c.Suspends() })
	return isAgentBundle || rollsBack || stopsVersion || len(plan.Remove) > 0
}

// admit reports whether a Bundle may start a round of writes. If not, it is requeued when the cache has caught up.
func (b *backpressure) admit(bundle *fleet.Bundle) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pending(bundle.Namespace) < maxPendingWrites {
		return true
	}
	if b.waiting[bundle.Namespace] == nil {
		b.waiting[bundle.Namespace] = sets.New[string]()
	}
	b.waiting[bundle.Namespace].Insert(bundle.Name)
	// A new list causes no event for a write that was undone meanwhile.
	b.hub.Bundles.EnqueueAfter(bundle.Namespace, bundle.Name, kube.RecentLife)
	return false
}

// record counts the BundleDeployments that a round has written. A failed write leaves its result unchanged.
func (b *backpressure) record(workspace string, results []bundleplan.Result) (isAtLimit bool) {
	var written []*fleet.BundleDeployment
	for _, result := range results {
		if result.After.Deployment != result.Change.Before.Deployment {
			written = append(written, result.After.Deployment)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hub.RecentDeployments.Expect(workspace, b.cacheVersion(), written...)
	return b.pending(workspace) >= maxPendingWrites
}

// onEvent requeues the waiting Bundles of a workspace if the cache has caught up.
func (b *backpressure) onEvent(workspace string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting[workspace]) == 0 || b.pending(workspace) > resumeAtPendingWrites {
		return
	}
	for name := range b.waiting[workspace] {
		b.hub.Bundles.EnqueueAfter(workspace, name, 0)
	}
	delete(b.waiting, workspace)
}

func (b *backpressure) pending(workspace string) int {
	return b.hub.RecentDeployments.Pending(workspace, b.cacheVersion())
}
