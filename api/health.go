package api

import (
	"cmp"
	"net/http"
	"strings"

	"roundtable/api/wire"
)

// healthChecks are the values of :role in GET /health/:role.
var healthChecks = []string{"live", "ready", "synced", "holder", "standby", "leader", "public", "yielded"}

// failurePhrases are all that a client without a token learns of a failed check. The reason may quote nodeos, or
// describe the cluster.
var failurePhrases = map[string]string{
	"ready":   "this member is not ready",
	"synced":  "the node is not synced",
	"holder":  "this member does not hold the lease",
	"standby": "this member is not a fit standby",
	"leader":  "this member is not the raft leader",
	"public":  "this member does not serve the public API",
	"yielded": "the cluster is not known to have yielded production",
}

// healthFor returns healthProblem for a client that may read the cluster's state, and healthPhrase for any other.
func (s *Server) healthFor(r *Request) func(check string) (problem string, known bool) {
	client, err := s.identify(r.Request)
	if err != nil || authorize(client, wire.Read) != nil { // a bad token must not fail a health check
		return s.healthPhrase
	}
	return s.healthProblem
}

// healthPhrase is healthProblem with a fixed phrase in place of the reason.
func (s *Server) healthPhrase(check string) (phrase string, known bool) {
	problem, known := s.healthProblem(check)
	if problem == "" {
		return "", known
	}
	return failurePhrases[check], known
}

// getHealth responds with 200, or with 503 and one line. It never blocks.
func (s *Server) getHealth(r *Request) (Response, error) {
	problemOf := s.healthFor(r)
	switch problem, known := problemOf(r.PathValue("role")); {
	case !known:
		return Response{}, unknownHealthCheck()
	case problem != "":
		return Response{Status: http.StatusServiceUnavailable, Body: problem}, nil
	}
	return Response{Body: "ok"}, nil
}

// getAllHealth lists the result of every check. Its status is always 200.
func (s *Server) getAllHealth(r *Request) (Response, error) {
	problemOf := s.healthFor(r)
	var list []string
	for _, check := range healthChecks {
		problem, _ := problemOf(check)
		list = append(list, check+": "+cmp.Or(problem, "ok"))
	}
	return Response{Body: strings.Join(list, "\n")}, nil
}

func unknownHealthCheck() error {
	return unknownPath("there is no such health check",
		"the checks are: /health/"+strings.Join(healthChecks, ", /health/"))
}

// healthProblem returns why this member fails a check, or "" if it passes. Checks that depend on the cluster rather
// than this process are in status.Snapshot.Health.
func (s *Server) healthProblem(check string) (problem string, known bool) {
	switch {
	case check == "live":
		return "", true
	case s.stopping.Load() && (check == "ready" || check == "standby"):
		return "this manager is stopping", true
	case check == "public":
		if p := s.cfg.Public(); p != nil {
			return p.Closed, true
		}
		return "this member has no public API", true
	}
	return s.source.quickSnapshot().Health(check)
}
