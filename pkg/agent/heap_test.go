package agent

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOnlyASmallHeapGrowsMoreWhileReleasesChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var live atomic.Uint64
		var percent atomic.Int64
		live.Store(busyHeadroom)
		helmStarted := newNotifier()
		go limitHeapGrowth(t.Context(), helmStarted, live.Load, func(p int) { percent.Store(int64(p)) })
		percentAfter := func(d time.Duration) int {
			time.Sleep(d)
			synctest.Wait()
			return int(percent.Load())
		}
		assert.Equal(t, minHeapGrowth, percentAfter(time.Hour), "an idle agent")

		helmStarted.notify()
		assert.Equal(t, 100, percentAfter(0), "a small release")
		live.Store(10 * busyHeadroom)
		assert.Equal(t, minHeapGrowth, percentAfter(heapCheckInterval), "a large chart")
		live.Store(busyHeadroom)
		assert.Equal(t, 100, percentAfter(heapCheckInterval), "after the large chart")
		assert.Equal(t, minHeapGrowth, percentAfter(busyPeriod), "after the operations")
	})
}
