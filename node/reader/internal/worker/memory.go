package worker

import (
	"context"
	"runtime/debug"
	"runtime/metrics"

	"roundtable/internal/clock"
)

// The heap may grow by this many bytes or this percentage between collections, whichever is more. Go's default of 100%
// would double the memory needed for a chain's ABIs, and would collect constantly when serving history from a small
// heap.
const (
	minHeapGrowth = 32 << 20
	minGCPercent  = 30
)

// PaceCollections adapts the garbage collector to the size of the heap until ctx ends.
func PaceCollections(ctx context.Context) {
	const smallestHeap = 4 << 20 // Go's minimum heap, which also scales with GOGC
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	percent := 0
	for ok := true; ok; ok = clock.Sleep(ctx, reportInterval/5) == nil {
		metrics.Read(live)
		if next := max(int(100*minHeapGrowth/max(live[0].Value.Uint64(), smallestHeap)), minGCPercent); next != percent {
			percent = next
			debug.SetGCPercent(percent)
		}
	}
}
