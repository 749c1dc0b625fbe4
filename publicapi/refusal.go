package publicapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"roundtable/logkey"
)

// Outcomes of a request in the metrics, besides the refusals.
const (
	byNode   = "node"
	byMember = "member"
	byCache  = "cache"
)

// refusal is an error response of this package. It has nodeos' format, because clients expect the text in details.
type refusal struct {
	status  int
	outcome string
	text    string
}

var (
	unknownPath = &refusal{http.StatusNotFound, "unknown_path", "Unknown Endpoint"} // nodeos' text
	wrongMethod = &refusal{http.StatusMethodNotAllowed, "method", "use GET or POST"}
	tooLarge    = &refusal{http.StatusRequestEntityTooLarge, "too_large", "the request is larger than this server accepts"}
	badBody     = &refusal{http.StatusBadRequest, "bad_body", "the request's body could not be read"}
	busy        = &refusal{http.StatusServiceUnavailable, "busy", "too many large requests are under way, try again"}
	closed      = &refusal{http.StatusServiceUnavailable, "closed", "no node is synced and ready, try again"}
	gone        = &refusal{http.StatusBadGateway, "gone", "the client has gone"}
	timeout     = &refusal{http.StatusGatewayTimeout, "timeout", "the node did not answer in time" + maybeAccepted}
	broken      = &refusal{http.StatusBadGateway, "failed", "the node did not answer" + maybeAccepted}

	tooManyConnections = &refusal{http.StatusServiceUnavailable, "connections", "too many connections, try again"}
)

const maybeAccepted = "; a transaction may have been accepted anyway"

var outcomes = []string{
	byNode, byMember, byCache, tooManyConnections.outcome, unknownPath.outcome, wrongMethod.outcome, tooLarge.outcome,
	badBody.outcome, busy.outcome, closed.outcome, gone.outcome, timeout.outcome, broken.outcome,
}

var errBusy = errors.New("too many large requests are under way")

// bodyRefusal returns the refusal for an error of readBody.
func bodyRefusal(err error) *refusal {
	var large *http.MaxBytesError
	switch {
	case errors.As(err, &large):
		return tooLarge
	case errors.Is(err, errBusy):
		return busy
	}
	return badBody
}

// fail returns the response to a query that no node served.
func (s *Server) fail(q query, err error) response {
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

// refuse counts a refusal and returns its response.
func (s *Server) refuse(r *refusal) response {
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
	declined := r == closed || r == tooManyConnections || r == busy
	return response{status: r.status, contentType: jsonType, declined: declined, body: body}
}
