package process

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	// heapHeadroom is the garbage that may accumulate between two collections, within the percentages below.
	heapHeadroom               = 48 << 20
	minGCPercent, maxGCPercent = 40, 100
)

// LimitHeapGrowth collects garbage earlier as the caches grow, until ctx is done. By default Go lets the heap double, which
// is cheap for a small hub and wastes half the memory of a large one. Setting GOGC disables this.
func LimitHeapGrowth(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	live, current := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}, maxGCPercent
	wait.UntilWithContext(ctx, func(context.Context) {
		metrics.Read(live)
		if percent := gcPercent(live[0].Value.Uint64()); percent != current {
			current = percent
			debug.SetGCPercent(percent)
		}
	}, time.Second)
}

func gcPercent(liveBytes uint64) int {
	return int(min(max(100*heapHeadroom/max(liveBytes, 1), minGCPercent), maxGCPercent))
}
