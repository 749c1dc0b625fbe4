// Package hint attaches advice for the operator to an error, and retrieves it.
//
// The text of a wrapped error ends in " (hint: ...)", so the hint survives when the error is flattened into a raft
// entry, a status, a log line or a child's pipe. Code that shows the two separately, as the CLI and the API do, calls
// Split.
//
// Do not write "(hint: " into a message, and do not declare a type only to carry a hint:
//
//	hint.New("it is a web page", "use the direct download link") // in place of errors.New
//	hint.With(fmt.Errorf("%s: %w", path, err), "remove this file")
//	hint.Withf(ErrOpen, "chmod 600 %s", hint.Quote(path))
//	hint.Format(text, "try again") // for a string, or in an Error method
//	hint.Text(err)                 // flattens an error whose Error method may omit its hint
//
// An error type that has other fields too carries its hint in a string field named Hint. That convention needs neither
// an import nor a method, so it also covers fsm.Refusal and wire.Error. If the type's Error method includes the hint,
// it must return just the message when the field is empty, as Format does.
package hint

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

type hintedError struct {
	err  error
	Hint string
}

func (e *hintedError) Error() string { return Format(e.err.Error(), e.Hint) }
func (e *hintedError) Unwrap() error { return e.err }

// With wraps err with a hint. It returns err itself if err is nil or the hint is empty.
func With(err error, hint string) error {
	if err == nil || hint == "" {
		return err
	}
	return &hintedError{err, hint}
}

// Withf is like With, with a formatted hint.
func Withf(err error, format string, args ...any) error {
	return With(err, fmt.Sprintf(format, args...))
}

// New is like errors.New, with a hint.
func New(message, hint string) error { return With(errors.New(message), hint) }

// Format returns a message and its hint as one string. The hint may be empty.
func Format(message, hint string) string {
	if hint == "" {
		return message
	}
	return message + " (hint: " + hint + ")"
}

// Split returns the text of err without hints, and the hints of all errors in its tree: innermost first, without
// duplicates, and separated by "; ". Both are empty if err is nil.
//
// Split does not parse text. The hint of an error that was flattened, with %v or by another process, stays in the
// message.
func Split(err error) (message, hint string) {
	var hints []string
	message = collect(err, &hints)
	return message, strings.Join(hints, "; ")
}

// Of returns the hint that Split finds, or "".
func Of(err error) string {
	_, hint := Split(err)
	return hint
}

// Text returns the message of err followed by all its hints, including those that its Error method omits.
func Text(err error) string { return Format(Split(err)) }

// collect appends the hints in err's tree to hints, and returns err's message.
func collect(err error, hints *[]string) string {
	if err == nil {
		return ""
	}
	hint, bare := takeHint(err)
	message := bare.Error()
	for _, cause := range causes(err) {
		if cause != nil {
			// fmt.Errorf keeps only the formatted text, so replace each cause's full text with its hint-free message.
			message = strings.Replace(message, cause.Error(), collect(cause, hints), 1)
		}
	}
	if hint != "" && !slices.Contains(*hints, hint) {
		*hints = append(*hints, hint)
	}
	return message
}

func causes(err error) []error {
	switch e := err.(type) { //nolint:errorlint // the caller walks the tree
	case interface{ Unwrap() error }:
		return []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		return e.Unwrap()
	}
	return nil
}

// takeHint returns the Hint field of err, and a copy of err in which that field is empty. An error without a hint of
// its own is returned unchanged.
func takeHint(err error) (hint string, bare error) {
	value := reflect.Indirect(reflect.ValueOf(err))
	if value.Kind() != reflect.Struct {
		return "", err
	}
	field, ok := value.Type().FieldByName("Hint")
	if !ok || len(field.Index) > 1 || field.Type.Kind() != reflect.String { // a copy may share a promoted field
		return "", err
	}
	hint = value.FieldByIndex(field.Index).String()
	if hint == "" {
		return "", err
	}
	clone := reflect.New(value.Type())
	clone.Elem().Set(value)
	clone.Elem().FieldByIndex(field.Index).SetString("")
	bare, _ = reflect.TypeAssert[error](clone) // a pointer has the methods of its value too
	return hint, bare
}
