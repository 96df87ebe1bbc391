package bundle

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// state is what the handler keeps between reconciles. Losing it on a restart costs reads and time, and resets the
// count of recent removals.
type state struct {
	bundles     table[string, bundleState] // by namespace/name
	deployments table[types.UID, deploymentState]
	settled     table[types.UID, uint64]              // by BundleDeployment, the hash of the inputs for which it last needed no write
	contents    table[types.UID, int64]               // the first generation of each Content that is not verified yet
	sweeps      table[string, sweep]                  // by cluster namespace
	dependents  table[string, []types.NamespacedName] // the Bundles to requeue after a dependency is reconciled
}

type bundleState struct {
	clusters        int            // how many it targets
	statusWrittenAt time.Time      // spaces out status writes during a rollout
	staleReads      int            // consecutive reconciles that found the cache stale
	adoptionFailed  time.Time      // when a write to an inherited BundleDeployment first failed
	missingSince    time.Time      // set if the Bundle is gone but its BundleDeployments are not
	kept            verdict        // why those BundleDeployments are kept
	ignoredShard    string         // the shard label that an Event was recorded for
	removals        recentRemovals // what already counts toward maxRemoved
	rollout         rolloutState
	synced          map[types.UID]string // by dependency, the commit that its GitRepo is known to have synced
}

type deploymentState struct {
	configMapsRead string // the resourceVersion at which its copied ConfigMaps were checked
	hold           hold   // when it was first seen held after a restore
}

// table is a map for concurrent use.
type table[K comparable, V any] struct {
	mu   sync.Mutex
	rows map[K]V
}

func (t *table[K, V]) get(key K) V {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rows[key]
}

// update changes a row, which starts as the zero value, and returns what it was before.
func (t *table[K, V]) update(key K, change func(*V)) V {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rows == nil {
		t.rows = map[K]V{}
	}
	before := t.rows[key]
	row := before
	change(&row)
	t.rows[key] = row
	return before
}

func (t *table[K, V]) set(key K, row V) { t.update(key, func(v *V) { *v = row }) }

// delete removes a row and returns it.
func (t *table[K, V]) delete(key K) V {
	t.mu.Lock()
	defer t.mu.Unlock()
	row := t.rows[key]
	delete(t.rows, key)
	return row
}
