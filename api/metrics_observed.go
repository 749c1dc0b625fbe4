package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/status"
	"roundtable/internal/metrics"
)

// ObservedMetrics returns a collector for an unmanaged node. It uses the same metric names as a manager.
func ObservedMetrics(read func() status.ObservedNode) prometheus.Collector { return observed(read) }

type observed func() status.ObservedNode

// Describe sends nothing, because the set of metrics depends on what is known about the node.
func (observed) Describe(chan<- *prometheus.Desc) {}

func (read observed) Collect(ch chan<- prometheus.Metric) {
	n := read()
	out := metrics.Writer(ch)
	out.Flag(metricNodeUp, n.Up)
	if n.Alerts != nil {
		collectAlerts(*n.Alerts, out)
	}
	collectVerdict(n.Verdict, out)
	if a := n.Account; a != nil {
		out.Value(metricDue, float64(a.Due))
		out.Value(metricSigned, float64(a.Signed))
		out.Value(metricMissed, float64(a.Missed))
	}
	if n.Head.Num > 0 {
		out.Value(metricNodeHead, float64(n.Head.Num))
		out.Value(metricNodeLIB, float64(n.LIB))
		out.Value(metricHeadNumber, float64(n.Head.Num))
		out.Value(metricHeadDrift, headAgeSeconds(n.Now, n.Head))
	}
	if !n.Up {
		return
	}
	if n.Peers != nil {
		out.Value(metricNodePeers, float64(*n.Peers))
		out.Value(metricLegacyPeers, float64(*n.Peers))
	}
	if n.Paused != nil {
		out.Flag(metricNodePaused, *n.Paused)
		out.Flag(metricProducing, !*n.Paused)
	}
	if n.DB != nil {
		collectDB(*n.DB, out)
	}
}
