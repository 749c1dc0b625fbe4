package api

import "roundtable/meter"

// PublicAPI is the state of this member's public API. The counts are since this manager started.
type PublicAPI struct {
	Closed      string // why the node here does not answer the public; "": it does
	Leaving     bool   // it is closed because the node is about to stop, as ordered
	Connections int64
	Requests    map[string]uint64 // by what became of them
	Seconds     meter.Distribution
}

// publicAPI is that state; nil: there is none.
func (s *Server) publicAPI() *PublicAPI {
	if s.cfg.Public == nil {
		return nil
	}
	return s.cfg.Public()
}

var (
	famPublicOpen        = gauge("public_api_open", "1 if this node serves the public API (synced, not stopping). If it stays 0, see GET /v1/health on the public port.")
	famPublicConnections = gauge("public_api_connections", "Open public API connections.")
	famPublicRequests    = counter("public_api_requests_total", "Public requests by responder (node, member) or failure reason. connections: closed for exceeding public_api.max_connections.", "outcome")
	famPublicSeconds     = histogram("public_api_request_seconds", "Latency of public requests passed to a node.")
)

func (p *PublicAPI) collect(out sample) {
	out.mark(famPublicOpen, p.Closed == "")
	out.put(famPublicConnections, float64(p.Connections))
	for outcome, n := range p.Requests {
		out.count(famPublicRequests, n, outcome)
	}
	out.spread(famPublicSeconds, p.Seconds)
}
