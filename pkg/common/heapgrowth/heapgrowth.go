// Package heapgrowth derives GOGC from the size of the heap, so that a small heap is collected rarely and a large one wastes little.
package heapgrowth

import "runtime/metrics"

// Policy lets the heap grow by Headroom bytes between two collections, within two percentages of its live size.
type Policy struct {
	Headroom               uint64
	MinPercent, MaxPercent uint64
}

// Percent returns the value of GOGC for a heap.
func (p Policy) Percent(liveBytes uint64) int {
	return int(min(max(100*p.Headroom/max(liveBytes, 1), p.MinPercent), p.MaxPercent))
}

// LiveBytes returns what the last collection has left.
func LiveBytes() uint64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}
