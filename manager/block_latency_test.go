package manager

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/internal/metrics/metricstest"
)

func TestLatencyByProducer(t *testing.T) {
	const first chain.Slot = 12_000
	var a health.Arrivals
	a.Add("alice", health.Arrival{Slot: first, Latency: -20 * time.Millisecond}, first)
	a.Add("alice", health.Arrival{Slot: first + 11, Latency: 250 * time.Millisecond}, first+11)
	for after, want := range map[time.Duration]map[string]float64{
		time.Minute:      {"seconds first alice": -0.02, "seconds last alice": 0.25},
		13 * time.Minute: {},
	} {
		now := func() time.Time { return time.UnixMilli(first.UnixMilli()).Add(after) }
		got := metricstest.Scrape(t, BlockLatencyCollector{Arrivals: &a, Now: now}, "roundtable_block_latency_")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("after %s (-want +got):\n%s", after, diff)
		}
	}
}

func TestMetricsReferenceOfLatency(t *testing.T) {
	metricstest.CheckReference(t, "manager", "Block latency",
		"Each member with a node reports the blocks that it has received, so a standby also reports yours. `block` is "+
			"`first` or `last`. A producer without a block in the last 13 minutes has no sample. "+
			"[A missed round](log.md#a-missed-round) says what the latency includes.", latencyMetrics)
}
