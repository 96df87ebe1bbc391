package bundledeployment

import (
	"context"
	"sync"
	"time"

	"github.com/rancher/fleet/pkg/helmdeployer"
)

const (
	// largeBundle is the size from which a bundle needs a reservation. Smaller ones never wait.
	largeBundle = 256 << 10
	// largeBundlesTotal is the size of the large bundles that are reconciled concurrently. A larger one runs alone.
	largeBundlesTotal = 4 << 20
)

// reservation is one reconcile's share of largeBundlesTotal. It limits the agent's peak memory.
type reservation struct {
	*Reconciler
	mu sync.Mutex
	// free is nil while nothing is reserved.
	free func()
}

type reservationKey struct{}

// withReservation returns the context for a reconcile, and the function to call when that has finished.
func (r *Reconciler) withReservation(ctx context.Context) (context.Context, func()) {
	v := &reservation{Reconciler: r}
	return helmdeployer.WithReserve(context.WithValue(ctx, reservationKey{}, v), v.reserve), v.release
}

// reserve implements helmdeployer.Reserve. Only the first large size counts, so a reconcile never waits while it holds a share.
func (v *reservation) reserve(ctx context.Context, size int) error {
	v.mu.Lock()
	held := v.free != nil
	v.mu.Unlock()
	if held || size < largeBundle {
		return nil
	}
	worker := &lender{Reconciler: v.Reconciler}
	defer worker.close()
	worker.begin()
	share := int64(min(size, largeBundlesTotal))
	if err := v.large.Acquire(ctx, share); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	// A bundle that hangs, for example on a webhook, must not block the others.
	timer := time.AfterFunc(v.Pace.Reservation, v.release)
	v.free = func() {
		timer.Stop()
		v.large.Release(share)
	}
	return nil
}

// release may be called repeatedly, and on nil.
func (v *reservation) release() {
	if v == nil {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.free != nil {
		v.free()
		v.free = nil
	}
}
