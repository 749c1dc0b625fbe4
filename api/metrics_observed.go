package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/status"
)

// ObservedMetrics returns a collector for a node that no manager runs. It uses the same names as a manager.
func ObservedMetrics(read func() status.ObservedNode) prometheus.Collector { return observed(read) }

type observed func() status.ObservedNode

// Describe sends nothing, because the set of metrics depends on what is known.
func (observed) Describe(chan<- *prometheus.Desc) {}

func (read observed) Collect(ch chan<- prometheus.Metric) {
	n, out := read(), metricWriter(ch)
	out.flag(metricNodeUp, n.Up)
	if a := n.Account; a != nil {
		out.value(metricDue, float64(a.Due))
		out.value(metricSigned, float64(a.Signed))
		out.value(metricMissed, float64(a.Missed))
	}
	if n.Head.Num > 0 {
		out.value(metricNodeHead, float64(n.Head.Num))
		out.value(metricNodeLIB, float64(n.LIB))
		out.value(metricHeadNumber, float64(n.Head.Num))
		out.value(metricHeadDrift, drift(n.Now, n.Head))
	}
	if !n.Up {
		return
	}
	if n.Peers != nil {
		out.value(metricNodePeers, float64(*n.Peers))
		out.value(metricOldPeers, float64(*n.Peers))
	}
	if n.Paused != nil {
		out.flag(metricNodePaused, *n.Paused)
		out.flag(metricProducing, !*n.Paused)
	}
	if n.DB != nil {
		collectDB(*n.DB, out)
	}
}
