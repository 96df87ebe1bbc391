package process

import (
	"context"
	"math"
	"os"
	"runtime/debug"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/rancher/fleet/pkg/common/cgroup"
	"github.com/rancher/fleet/pkg/common/heapgrowth"
)

// Headroom is how many bytes of garbage may accumulate between two collections, within the percentages below.
type Headroom uint64

const (
	// LargeHeadroom suits a heap of many small objects, whose collection is expensive.
	LargeHeadroom Headroom = 48 << 20
	// SmallHeadroom suits a heap that is mostly the content of files, which the collector does not scan.
	SmallHeadroom Headroom = 16 << 20
)

const (
	minGCPercent, maxGCPercent = 40, 100
	// containerPercent leaves the rest of a container's memory for the program's code and child processes.
	containerPercent = 85
	// ampleLimitFactor times the live heap is enough for a heap that doubles, and for stacks and code.
	ampleLimitFactor = 3
)

// LimitHeapGrowth collects garbage earlier as the caches grow, until ctx is done. By default Go lets the heap double, which
// is cheap for a small hub and wastes half the memory of a large one. It also collects before the container's memory limit is
// reached. Setting GOGC disables the former, and GOMEMLIMIT the latter.
func LimitHeapGrowth(ctx context.Context, headroom Headroom) {
	container := cgroup.Find(os.DirFS("/"))
	current := maxGCPercent
	var containerLimit int64
	wait.UntilWithContext(ctx, func(context.Context) {
		if limit := container.Limit(); limit != containerLimit && os.Getenv("GOMEMLIMIT") == "" {
			containerLimit = limit // a container can be resized while it runs
			debug.SetMemoryLimit(softMemoryLimit(limit))
		}
		if percent := gcPercent(heapgrowth.LiveBytes(), containerLimit, headroom); percent != current && os.Getenv("GOGC") == "" {
			current = percent
			debug.SetGCPercent(percent)
		}
	}, time.Second)
}

// softMemoryLimit takes 0 for a container without a limit.
func softMemoryLimit(containerLimit int64) int64 {
	if containerLimit == 0 {
		return math.MaxInt64
	}
	return containerLimit / 100 * containerPercent
}

// gcPercent keeps Go's default if a container's limit leaves ample room for it, which saves CPU time in a rollout.
func gcPercent(liveBytes uint64, containerLimit int64, headroom Headroom) int {
	if containerLimit > 0 && uint64(containerLimit) >= ampleLimitFactor*liveBytes {
		return maxGCPercent
	}
	return heapgrowth.Policy{Headroom: uint64(headroom), MinPercent: minGCPercent, MaxPercent: maxGCPercent}.Percent(liveBytes)
}
