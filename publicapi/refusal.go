package publicapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"roundtable/logkey"
)

// What became of a request, in the metrics.
const (
	byNode   = "node"
	byMember = "member"
	byCache  = "cache"
	tooMany  = "connections" // a connection that was closed at once
)

// refusal is an answer of this program instead of nodeos', in its format: clients look for the text in details.
type refusal struct {
	status  int
	outcome string
	text    string
}

var (
	unknownPath = &refusal{http.StatusNotFound, "unknown_path", "Unknown Endpoint"} // as nodeos says it
	wrongMethod = &refusal{http.StatusMethodNotAllowed, "method", "use GET or POST"}
	tooLarge    = &refusal{http.StatusRequestEntityTooLarge, "too_large", "the request is larger than this server takes"}
	badBody     = &refusal{http.StatusBadRequest, "bad_body", "the request's body could not be read"}
	busy        = &refusal{http.StatusServiceUnavailable, "busy", "too many large requests are under way, try again"}
	closed      = &refusal{http.StatusServiceUnavailable, "closed", "no node is synced and ready, try again"}
	gone        = &refusal{http.StatusBadGateway, "gone", "the client has gone"}
	timeout     = &refusal{http.StatusGatewayTimeout, "timeout", "the node did not answer in time; a transaction may have been accepted all the same"}
	broken      = &refusal{http.StatusBadGateway, "failed", "the node did not answer; a transaction may have been accepted all the same"}
)

// outcomes are all there are.
var outcomes = []string{
	byNode, byMember, byCache, tooMany, unknownPath.outcome, wrongMethod.outcome, tooLarge.outcome, badBody.outcome, busy.outcome, closed.outcome, gone.outcome,
	timeout.outcome, broken.outcome,
}

func refusalOf(err error) *refusal {
	var large *http.MaxBytesError
	switch {
	case errors.As(err, &large):
		return tooLarge
	case errors.Is(err, errBusy):
		return busy
	}
	return badBody
}

// fail returns the answer to a query that no node answered.
func (s *Server) fail(q query, err error) answer {
	switch {
	case errors.Is(err, errClosed):
		return s.refuse(closed)
	case errors.Is(err, context.Canceled):
		return s.refuse(gone)
	case errors.Is(err, context.DeadlineExceeded):
		return s.refuse(timeout)
	}
	s.cfg.Log.Debug("a request failed", "path", q.path, logkey.Err, err)
	return s.refuse(broken)
}

// refuse counts a refusal and returns its answer.
func (s *Server) refuse(r *refusal) answer {
	s.outcomes.Add(r.outcome, 1)
	type detail struct {
		Message string `json:"message"`
		File    string `json:"file"`
		Line    int    `json:"line_number"`
		Method  string `json:"method"`
	}
	type reason struct {
		Code    int      `json:"code"`
		Name    string   `json:"name"`
		What    string   `json:"what"`
		Details []detail `json:"details"`
	}
	body, _ := json.Marshal(struct { // never fails
		Code    int    `json:"code"`
		Message string `json:"message"`
		Error   reason `json:"error"`
	}{r.status, http.StatusText(r.status), reason{Name: "exception", What: "unspecified", Details: []detail{{Message: r.text}}}})
	return answer{status: r.status, kind: jsonType, closed: r == closed, body: body}
}
