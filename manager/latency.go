package manager

import (
	"roundtable/api"
	"roundtable/cluster/health"
)

// blockLatency exports how late each producer's blocks reach the local node.
func (m *manager) blockLatency(c api.Config) api.Extension {
	arrivals := new(health.Arrivals) // a witness receives no blocks
	if m.local != nil {
		arrivals = m.local.Arrivals()
	}
	return api.Extension{Name: "block latency", Metrics: BlockLatencyCollector{Arrivals: arrivals, Now: c.Now}}
}
