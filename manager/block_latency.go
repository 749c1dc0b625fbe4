package manager

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/internal/metrics"
)

// This file exports how late each producer's blocks reach the local node.

var (
	latencyMetrics metrics.Set

	// A gauge, because latencies are often negative, and a histogram's sum must not be.
	metricLatency = latencyMetrics.Gauge("block_latency_seconds",
		"How long after its slot's time the first and the last block of a producer's latest window reached this node. "+
			"Below 0 is normal. If the last block of the producer before you is above 0, your first slots are at risk.",
		"producer", "block")
)

// BlockLatencyCollector is the prometheus.Collector for the latency metric.
type BlockLatencyCollector struct {
	Arrivals *health.Arrivals
	Now      func() time.Time
}

// Describe implements prometheus.Collector.
func (BlockLatencyCollector) Describe(ch chan<- *prometheus.Desc) { latencyMetrics.Describe(ch) }

// Collect implements prometheus.Collector.
func (c BlockLatencyCollector) Collect(ch chan<- prometheus.Metric) {
	out := metrics.Writer(ch)
	for producer, w := range c.Arrivals.ByProducer(chain.SlotAt(c.Now().UnixMilli())) {
		out.Value(metricLatency, w.First.Latency.Seconds(), producer, "first")
		out.Value(metricLatency, w.Last.Latency.Seconds(), producer, "last")
	}
}
