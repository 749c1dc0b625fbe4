// Package exit defines the program's exit codes and the error that carries one.
package exit

import (
	"fmt"

	"roundtable/internal/hint"
	"roundtable/internal/redact"
)

// The exit codes are a contract: see docs/reference/cli.md.
const (
	OK          = 0
	Failed      = 1 // refused or failed
	Usage       = 2
	Unreachable = 3
	Timeout     = 4 // timed out; the operation is still running
	NotJudged   = 5 // a drill or the demo found no failure, but the machine was too busy to judge the missed slots
)

// Error is an error that sets the command's exit code. If Message is empty, nothing is printed.
type Error struct {
	Code    int
	Message string
	Hint    string // what the operator can do about it

	Reason    string // machine-readable error code; if empty, DefaultReason applies
	Operation string // ID of the operation that failed, if any
	Confirm   string // wire.Error.Confirm of a refusal
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// New returns an Error.
func New(code int, message, hint string) *Error {
	return &Error{Code: code, Message: message, Hint: hint}
}

// From returns an Error with the message and the hints of err.
func From(code int, err error) *Error {
	message, hints := hint.Split(err)
	return New(code, message, hints)
}

// Because sets the Reason and returns e.
func (e *Error) Because(reason string) *Error {
	e.Reason = reason
	return e
}

// DefaultReason returns the machine-readable error code for a failure that sets no Reason. These codes are also a
// contract.
func DefaultReason(code int) string {
	switch code {
	case Usage:
		return "usage"
	case Unreachable:
		return "unreachable"
	case Timeout:
		return "not_finished"
	}
	return "failed"
}

// Usagef returns a usage error.
func Usagef(hint, format string, args ...any) error {
	return New(Usage, fmt.Sprintf(format, args...), hint)
}

// Scrub hides secrets in an error message, which may quote a mistyped command line.
func Scrub(s string) string { return redact.Text(s) }
