package api

import (
	"cmp"
	"net/http"
	"strings"
)

// healthChecks are the values of :role in GET /health/:role.
var healthChecks = []string{"live", "ready", "synced", "holder", "standby", "leader", "public", "yielded"}

// getHealth responds with 200, or with 503 and the reason in one line. It never blocks.
func (s *Server) getHealth(r *Request) (Response, error) {
	switch problem, known := s.healthProblem(r.PathValue("role")); {
	case !known:
		return Response{}, unknownHealthCheck()
	case problem != "":
		return Response{Status: http.StatusServiceUnavailable, Body: problem}, nil
	}
	return Response{Body: "ok"}, nil
}

// getAllHealth lists the result of every check. Its status is always 200.
func (s *Server) getAllHealth(*Request) (Response, error) {
	var list []string
	for _, check := range healthChecks {
		problem, _ := s.healthProblem(check)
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
