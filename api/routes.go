package api

import (
	"net/http"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
)

// anyQuery in Route.Query accepts every parameter, because load balancers and browsers add their own.
const anyQuery = "*"

// builtInRoutes lists the routes that belong to no extension. Tests compare all of a manager's routes with openapi.yaml
// and testdata/access.txt.
func (s *Server) builtInRoutes() []Route {
	round := s.showing(func(v *status.Snapshot) any { return v.RoundDetails() })
	lease := s.showing(func(v *status.Snapshot) any { return v.LeaseDetails() })
	history := s.aging(s.getHistory, (*fsm.State).HistoryCompleteSince)
	return append([]Route{
		getCached("/cluster", wire.Read, s.showing(func(v *status.Snapshot) any { return s.status.Overview(v) })),
		getCached("/cluster/round", wire.Read, s.aging(round, (*fsm.State).HoursCompleteSince)),
		getCached("/cluster/report", wire.Read, s.getReport, "month", "from", "to"),
		getCached("/cluster/history", wire.Read, history, "limit", "incidents"),
		getCached("/cluster/timeline", wire.Read, s.aging(s.getTimeline, (*fsm.State).HistoryCompleteSince), "limit"),
		stream(http.MethodGet, "/cluster/events", wire.Read, s.getEvents, "since"),
		get("/cluster/config", wire.Read, s.getConfig),
		patch("/cluster/config", wire.Admin, s.patchConfig, ConfirmParameter),
		get("/cluster/config/overlays", wire.Admin, s.getOverlays),
		post("/cluster/maintenance", wire.Operate, s.postMaintenance),
		get("/cluster/version", wire.Read, s.getClusterVersion),
		postWithoutBody("/cluster/version/finalize", wire.Admin, s.postFinalize),

		getCached("/cluster/lease", wire.Read, s.aging(lease, (*fsm.State).LeasesCompleteSince)),
		post("/cluster/handoff", wire.Operate, s.postHandoff, "wait"),
		post("/cluster/takeover", wire.Operate, s.postTakeover),
		post("/cluster/yield", wire.Operate, s.postYield),

		get("/cluster/operations", wire.Read, s.aging(s.getOperations, (*fsm.State).OperationsCompleteSince)),
		get("/cluster/operations/:id", wire.Read, s.getOperation),
		del("/cluster/operations/:id", wire.Operate, s.cancelOperation),
		post("/cluster/restart", wire.Operate, s.postRestart, "wait"),
		post("/cluster/upgrade", wire.Operate, s.postUpgrade, "wait"),
		post("/cluster/rollout", wire.Operate, s.postRollout, "wait"),

		get("/cluster/raft", wire.Read, s.getRaft, "all"),
		post("/cluster/leader/transfer", wire.Operate, s.postTransfer),

		getCached("/cluster/members", wire.Read, s.showing(func(v *status.Snapshot) any { return v.Members() })),
		get("/cluster/members/:id", wire.Read, s.getMember),
		patch("/cluster/members/:id", wire.Operate, s.patchMember), // the field "voter" requires Admin
		del("/cluster/members/:id", wire.Admin, s.deleteMember),
		s.nodeRoute("stop", s.haltNode),
		s.nodeRoute("start", s.resumeNode),
		post("/cluster/members", wire.Admin, s.postMember),
		post("/cluster/join", wire.None, s.postJoin), // authenticated by its invite
		post("/cluster/certificate", wire.Peer, s.postCertificate),
		postWithoutBody("/v1/finalizer/reset", wire.Host, s.resetFinalizer),

		get("/cluster/tokens", wire.Admin, s.getTokens),
		post("/cluster/tokens", wire.Admin, s.postToken),
		del("/cluster/tokens/:id", wire.Admin, s.deleteToken),

		stream(http.MethodGet, "/", wire.None, getPage, anyQuery),
		stream(http.MethodGet, "/page/:name", wire.None, getPageFile, anyQuery),
		get("/session", wire.Read, getSession),
		stream(http.MethodPost, "/session", wire.None, s.postSession),
		stream(http.MethodDelete, "/session", wire.None, deleteSession),

		get("/health", wire.None, s.getAllHealth, anyQuery),
		get("/health/:role", wire.None, s.getHealth, anyQuery),
		stream(http.MethodGet, "/metrics", wire.Read, s.getMetrics, anyQuery),
		get("/version", wire.None, s.getVersion),
		get("/openapi.yaml", wire.None, getOpenAPI),
		stream(http.MethodGet, "/debug/pprof/", wire.Admin, getProfile),
		stream(http.MethodGet, "/debug/pprof/:name", wire.Admin, getProfile, "seconds", "debug", "gc"),
	}, s.nodeManagerRoutes()...)
}

func get(path string, role wire.Role, h Handler, query ...string) Route {
	return Route{Method: http.MethodGet, Path: path, Role: role, Query: query, Handle: h}
}

func getCached(path string, role wire.Role, h Handler, query ...string) Route {
	return Route{Method: http.MethodGet, Path: path, Role: role, Query: query, Cached: true, Handle: h}
}

func post(path string, role wire.Role, h Handler, query ...string) Route {
	return Route{Method: http.MethodPost, Path: path, Role: role, Query: query, Body: true, Handle: h}
}

func postWithoutBody(path string, role wire.Role, h Handler, query ...string) Route {
	return Route{Method: http.MethodPost, Path: path, Role: role, Query: query, Handle: h}
}

func patch(path string, role wire.Role, h Handler, query ...string) Route {
	return Route{Method: http.MethodPatch, Path: path, Role: role, Query: query, Body: true, Handle: h}
}

func del(path string, role wire.Role, h Handler) Route {
	return Route{Method: http.MethodDelete, Path: path, Role: role, Handle: h}
}

// stream is a route whose handler writes the response itself. It may return an error only before the first byte.
func stream(method, path string, role wire.Role, h func(http.ResponseWriter, *Request) error, query ...string) Route {
	return Route{Method: method, Path: path, Role: role, Query: query, Body: method == http.MethodPost, stream: h}
}
