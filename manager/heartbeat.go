package manager

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/manager/announce"
	"roundtable/manager/internal/metrics"
)

var (
	heartbeatMetrics metrics.Set
	metricHeartbeats = heartbeatMetrics.Declare("counter", "heartbeats_total",
		"This member's calls of the heartbeat URL, by outcome: sent or failed. If failed rises, run roundtable "+
			"notify test.", "outcome")
)

// heartbeatFeature adds the heartbeat's metrics. Its loop needs the API's view of the cluster: see startHeartbeat.
func (m *manager) heartbeatFeature() feature {
	return feature{Extension: func(api.Config) api.Extension {
		return api.Extension{Name: "heartbeat", Metrics: heartbeatCollector{&heartbeatMetrics, m.heartbeat}}
	}}
}

func (m *manager) startHeartbeat(snapshot func() *status.Snapshot) {
	m.background("heartbeat", closeNotifications, func(ctx context.Context) error {
		m.heartbeat.Run(ctx, snapshot)
		return nil
	})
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
