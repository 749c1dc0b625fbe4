package api

import "roundtable/internal/metrics"

// PublicAPI is the state of this member's public API. Counts are since this manager started.
type PublicAPI struct {
	Closed      string // why the local node does not serve public requests, or ""
	Leaving     bool   // the API is closed for a planned stop of the node
	Connections int64
	Requests    map[string]uint64 // by outcome
	Seconds     metrics.Distribution
}

var (
	metricPublicOpen = coreMetrics.Gauge("public_api_open",
		"1 if this node serves the public API (synced, not stopping). If it stays 0, see GET /v1/health on the public port.")
	metricPublicConnections = coreMetrics.Gauge("public_api_connections", "Open public API connections.")
	metricPublicRequests    = coreMetrics.Counter("public_api_requests_total",
		"Public requests by who answered (node, or another member) or by why they failed. The outcome connections "+
			"means closed or refused for exceeding public_api.max_connections.", "outcome")
	metricPublicSeconds = coreMetrics.Histogram("public_api_request_seconds", "Latency of public requests passed to a node.")
)

func (p *PublicAPI) collect(out metrics.Writer) {
	out.Flag(metricPublicOpen, p.Closed == "")
	out.Value(metricPublicConnections, float64(p.Connections))
	out.Counts(metricPublicRequests, p.Requests)
	out.Histogram(metricPublicSeconds, p.Seconds)
}
