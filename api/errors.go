package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/labstack/echo/v4"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
)

func newError(status int, code, message, hint string) *wire.Error {
	return &wire.Error{Status: status, Code: code, Message: message, Hint: hint}
}

func badInput(hint, format string, args ...any) *wire.Error {
	return newError(http.StatusBadRequest, wire.CodeBadInput, fmt.Sprintf(format, args...), hint)
}

func conflict(code, message, hint string) *wire.Error {
	return newError(http.StatusConflict, code, message, hint)
}

func unavailable(code, message, hint string) *wire.Error {
	return newError(http.StatusServiceUnavailable, code, message, hint)
}

func unknownPath(message, hint string) *wire.Error {
	return newError(http.StatusNotFound, wire.CodeUnknownPath, message, hint)
}

// notFound returns a 404 with the code and hint of the equivalent fsm.Refusal.
func notFound(equivalent *fsm.Refusal, noun, id string) *wire.Error {
	return newError(http.StatusNotFound, equivalent.Rule, fmt.Sprintf("no such %s: %.64q", noun, id), equivalent.Hint)
}

// rejection is an error that is counted, by reason, in roundtable_api_refused_total.
type rejection struct {
	error
	reason string
}

func (r rejection) Unwrap() error { return r.error }

func reject(reason string, e *wire.Error) error { return rejection{e, reason} }

const unknownOutcomeHint = "the outcome is unknown: check /cluster/operations, " +
	"or repeat the request with the same Idempotency-Key, which is safe"

// clusterErrors maps the errors of package cluster to responses. The first match applies.
var clusterErrors = []struct {
	err        error
	status     int
	code, hint string
}{
	{cluster.ErrNoLeader, http.StatusServiceUnavailable, wire.CodeNoLeader,
		"nothing was changed; a majority of the members must be up and reach each other: check /cluster and retry"},
	{cluster.ErrLagging, http.StatusServiceUnavailable, wire.CodeLagging,
		"the change was made, but this member has not applied it yet: check /cluster/operations on another member"},
	{cluster.ErrStalled, http.StatusServiceUnavailable, wire.CodeStalled,
		"this manager's disk is not responding: try another member, and check the disk"},
	{cluster.ErrUnknownOutcome, http.StatusServiceUnavailable, wire.CodeUnknownOutcome, unknownOutcomeHint},
	{cluster.ErrClosed, http.StatusServiceUnavailable, wire.CodeClosing, "this manager is stopping: try another member"},
	{context.DeadlineExceeded, http.StatusServiceUnavailable, wire.CodeTimeout, unknownOutcomeHint},
	{context.Canceled, http.StatusServiceUnavailable, wire.CodeTimeout, unknownOutcomeHint},
	{cluster.ErrUnknownMember, http.StatusNotFound, fsm.ErrMember.Rule, fsm.ErrMember.Hint},
	{cluster.ErrQuorum, http.StatusConflict, wire.CodeMemberQuorum,
		"nothing was changed; first start the members that are down, or add a member"},
	{cluster.ErrTransfer, http.StatusConflict, wire.CodeLeaderTransfer,
		"the raft leader has not changed; check roundtable raft --all, then try again or choose another member"},
}

// toError is the only mapping from errors to responses.
func toError(err error) *wire.Error {
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e
	}
	if r, ok := errors.AsType[*fsm.Refusal](err); ok {
		return conflict(r.Rule, r.Message, cmp.Or(r.Hint, "nothing was changed; see: roundtable status"))
	}
	for _, c := range clusterErrors {
		switch {
		case !errors.Is(err, c.err):
		case c.code == wire.CodeTimeout: // Go's message would mean nothing to an operator
			return newError(c.status, c.code, "the cluster did not answer in time", c.hint)
		default:
			message, hints := hint.Split(hint.With(err, c.hint))
			return newError(c.status, c.code, message, hints)
		}
	}
	switch e, ok := errors.AsType[*echo.HTTPError](err); {
	case !ok:
		return newError(http.StatusInternalServerError, wire.CodeInternal,
			"the request failed: the reason is in the manager's log", "see the log of the manager that received it")
	case e.Code == http.StatusNotFound:
		return unknownPath("there is nothing at this path", "start at GET /cluster")
	case e.Code == http.StatusMethodNotAllowed:
		return newError(e.Code, wire.CodeWrongMethod,
			"this path does not accept that method", "the Allow header lists the accepted methods")
	default:
		return newError(e.Code, wire.CodeBadRequest, fmt.Sprint(e.Message), "see the API documentation")
	}
}

// writeError sends an error response, and logs the details that the client does not get.
func (s *Server) writeError(w http.ResponseWriter, r *http.Request, err error) {
	e := new(*toError(err))
	e.Message = redact.Text(e.Message)
	status := e.Status
	if status < http.StatusBadRequest { // a handler did not set it; an error must never look like a success
		status = http.StatusInternalServerError
	}
	rejected, ok := errors.AsType[rejection](err)
	if ok {
		s.Refuse(rejected.reason)
	}
	switch {
	case status >= http.StatusInternalServerError:
		s.cfg.Log.Warn("request failed", "method", r.Method, "route", r.Pattern, "status", status, "err", err)
	case status == http.StatusUnauthorized, status == http.StatusForbidden: // rate-limited by throttleFailure
		s.cfg.Log.Warn("request refused",
			"method", r.Method, "route", r.Pattern, "reason", rejected.reason, "client", r.RemoteAddr)
	}
	switch status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	write(w, status, wire.ErrorBody{Error: e, Operation: e.Operation})
}
