package manager

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/cluster/control"
	"roundtable/internal/logkey"
	"roundtable/internal/metrics"
	"roundtable/manager/announce"
)

var (
	heartbeatMetrics metrics.Set
	metricHeartbeats = heartbeatMetrics.Counter("heartbeats_total",
		"This member's calls of the heartbeat URL, by outcome: sent or failed. If failed rises, run roundtable "+
			"notify test.", "outcome")
)

// heartbeatFeature pings an external monitor while the cluster is healthy.
func (m *manager) heartbeatFeature() feature {
	heartbeat := announce.NewHeartbeat(m.config, m.log.With(logkey.Part, "notify"))
	run := func(ctx context.Context) error {
		heartbeat.Run(ctx, m.status.Snapshot)
		return nil
	}
	return feature{
		Name: "heartbeat", Stage: afterAPI, CloseTime: notifyCloseTimeout,
		Open:   func(context.Context) (func(context.Context) error, error) { return run, nil },
		Report: func(c *control.Config, g *guard) { c.Heartbeat = guarded(g, heartbeat.Report) },
		Extension: func(api.Config) api.Extension {
			return api.Extension{Name: "heartbeat", Metrics: heartbeatCollector{&heartbeatMetrics, heartbeat}}
		},
	}
}

type heartbeatCollector struct {
	*metrics.Set
	heartbeat *announce.Heartbeat
}

// Collect implements prometheus.Collector. It collects nothing while the heartbeat is off.
func (c heartbeatCollector) Collect(out chan<- prometheus.Metric) {
	if !c.heartbeat.Report().On {
		return
	}
	for outcome, n := range c.heartbeat.Counts() {
		metrics.Writer(out).Value(metricHeartbeats, float64(n), outcome)
	}
}
