package manager

import (
	"testing"

	"roundtable/internal/metrics/metricstest"
)

func TestMetricsReference(t *testing.T) {
	metricstest.CheckReference(t, "manager", "Heartbeat",
		"Only on members with a [heartbeat URL](../monitoring.md#heartbeat).", heartbeatMetrics)
}
