package agent

import (
	"context"
	"runtime/debug"
	"time"

	"github.com/rancher/fleet/pkg/common/heapgrowth"
)

const (
	// minHeapGrowth is by how many percent the heap may grow between two collections. An agent is mostly idle, and shares its machine
	// with workloads that need the memory.
	minHeapGrowth, maxHeapGrowth = 30, 200
	// busyHeadroom is how much a small heap may grow while releases change. It would otherwise be collected after every other operation.
	busyHeadroom = 14 << 20
	// busyPeriod is how long that lasts after an operation has started.
	busyPeriod = 2 * time.Second
	// heapCheckInterval is short, because a large chart multiplies the heap within a second.
	heapCheckInterval = 20 * time.Millisecond
)

// limitHeapGrowth sets GOGC until ctx ends. live returns the bytes that the last collection has left.
func limitHeapGrowth(ctx context.Context, helmStarted notifier, live func() uint64, setPercent func(int)) {
	var busyUntil time.Time
	for current := 0; ; {
		wanted, check := minHeapGrowth, (<-chan time.Time)(nil)
		if time.Now().Before(busyUntil) {
			wanted = heapgrowth.Policy{Headroom: busyHeadroom, MinPercent: minHeapGrowth, MaxPercent: maxHeapGrowth}.Percent(live())
			check = time.After(heapCheckInterval)
		}
		if wanted != current {
			current = wanted
			setPercent(wanted)
		}
		select {
		case <-ctx.Done():
			return
		case <-helmStarted:
			busyUntil = time.Now().Add(busyPeriod)
		case <-check:
		}
	}
}

func setGCPercent(percent int) { debug.SetGCPercent(percent) }
