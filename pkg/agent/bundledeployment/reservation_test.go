package bundledeployment

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	helmcluster "github.com/rancher/fleet/pkg/helmdeployer/cluster"
)

// reserveIn returns how long a reservation had to wait.
func reserveIn(ctx context.Context, t *testing.T, size int) time.Duration {
	t.Helper()
	began := time.Now()
	require.NoError(t, ctx.Value(reservationKey{}).(*reservation).reserve(ctx, size))
	return time.Since(began)
}

func TestLargeBundlesWaitForEachOther(t *testing.T) {
	pace := Pace{}.withDefaults()
	for name, test := range map[string]struct {
		first, second int
		then          func(r *Reconciler, ctx context.Context, finish func())
		wait          time.Duration
	}{
		"small beside huge": {first: 10 * largeBundlesTotal, second: largeBundle - 1},
		"both fit":          {first: largeBundlesTotal / 2, second: largeBundlesTotal / 2},
		"first hangs":       {first: largeBundlesTotal, second: largeBundle, wait: pace.Reservation},
		"first finishes": {first: largeBundlesTotal, second: largeBundle, wait: time.Second,
			then: func(_ *Reconciler, _ context.Context, finish func()) { time.AfterFunc(time.Second, finish) }},
		"first waits for a hook": {first: largeBundlesTotal, second: largeBundle, wait: pace.Patience,
			then: func(r *Reconciler, ctx context.Context, _ func()) {
				ctx, _ = r.lending(ctx)
				time.AfterFunc(2*pace.Patience, helmcluster.Waiting(ctx))
			}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := New(Config{Workers: 1})
			first, finishFirst := r.withReservation(t.Context())
			defer finishFirst()
			second, finishSecond := r.withReservation(t.Context())
			defer finishSecond()
			assert.Zero(t, reserveIn(first, t, test.first)+reserveIn(first, t, test.first), name)
			if test.then != nil {
				test.then(r, first, finishFirst)
			}
			assert.Equal(t, test.wait, reserveIn(second, t, test.second), name)
		})
	}
}
