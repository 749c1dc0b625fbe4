package client

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"roundtable/api/wire"
)

var (
	// ErrUnknownOutcome matches the error of a change that may have been applied, or may still be: a server got the
	// request but did not answer, or could not confirm the commit. It accompanies the call's other error, even a
	// rejection by a second server. Repeating the call with the same IdempotencyKey is safe.
	//
	// If a change fails with an error that does not match ErrUnknownOutcome, every server that received it rejected it.
	// The exception is an Error with Operation set: that operation started and then failed.
	ErrUnknownOutcome = errors.New("the change may or may not have been applied")
	// ErrBadResponse means that a successful response or an event could not be decoded.
	ErrBadResponse = errors.New("cannot decode the response")
	// ErrOperationFailed is returned by Wait for an operation that ended with any outcome other than done.
	ErrOperationFailed = errors.New("the operation did not succeed")
)

// Errors from New.
var (
	ErrBadURL         = errors.New("not the URL of an API")
	ErrURLCredentials = errors.New("a server's URL takes no user or password")
	ErrBadToken       = errors.New("the token contains a space or a character that is not printable ASCII")
	ErrCleartext      = errors.New("the token would be sent unencrypted")
)

// Error is a response whose status is not 2xx.
type Error struct {
	Status    int
	Code      string // as in wire.Error; empty if the body is not in the API's error format
	Message   string
	Hint      string // what the operator can do about it
	Operation string // the operation that was started and failed, for a request with ?wait=
	Body      []byte // as received
	Confirm   string // set if the request would drop settings: see Confirm
}

// Error returns the message and the code.
func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("the server answered %d %s", e.Status, http.StatusText(e.Status))
	}
	return e.Message + " [" + e.Code + "]"
}

// transient reports whether another server, or the same one later, may accept the request.
func (e *Error) transient() bool {
	return e.Status >= http.StatusInternalServerError || e.Status == http.StatusTooManyRequests
}

// mayHaveApplied reports whether a change may have taken effect despite this response. Only a few server errors
// guarantee that it did not; the rest include timeouts and a proxy's 502.
func (e *Error) mayHaveApplied() bool {
	switch e.Code {
	case wire.CodeNoLeader, wire.CodeClosing, wire.CodeStarting, wire.CodeRemoved, wire.CodeJobUnchecked:
		return false
	}
	return e.Status >= http.StatusInternalServerError
}

// UnreachableError means that no server answered.
type UnreachableError struct {
	Errs []error // one for each server that was tried, prefixed with its URL

	// Member and Alternatives are set if a change failed because the local manager is down (see Config.Home). Member is
	// that manager's id. Alternatives are the other members, which accept the change with a token.
	Member       string
	Alternatives []Server
}

// Error lists the servers and their errors.
func (e *UnreachableError) Error() string {
	messages := make([]string, len(e.Errs))
	for i, err := range e.Errs {
		messages[i] = err.Error()
	}
	return "no manager answered: " + strings.Join(messages, "; ")
}

// Unwrap returns Errs, so that errors.Is and errors.As find causes such as an unknown CA.
func (e *UnreachableError) Unwrap() []error { return e.Errs }

// withOutcome adds ErrUnknownOutcome to err if the change may have been applied.
func withOutcome(err error, uncertain bool) error {
	if err == nil || !uncertain {
		return err
	}
	return fmt.Errorf("%w (%w)", err, ErrUnknownOutcome)
}
