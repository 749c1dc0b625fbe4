// Package private holds what jobs and hooks print.
//
// Such output can contain any secret, in any encoding, so no filter can make it safe to publish. It stays on its host,
// and only routes that require the role operate return it. An Output therefore gives its text to nothing but Reveal:
// fmt and slog print a placeholder, and encoders fail. test/source/private_test.go lists the files that may call
// Reveal.
package private

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
)

const placeholder = "[private output]"

var errMarshal = errors.New("a program's private output cannot be marshaled")

// Output is text that a job or a hook printed. The zero value is empty.
type Output struct {
	// A function, because fmt prints the strings of a value that it finds in an unexported field.
	text func() string
}

// NewOutput wraps text.
func NewOutput(text string) Output { return Output{text: func() string { return text }} }

// IsEmpty reports whether nothing was printed.
func (o Output) IsEmpty() bool { return o.Reveal() == "" }

// Log passes output to the member's own log, which `roundtable logs` shows. The manager's handler keeps such a record
// from the journal. Empty output is dropped.
func (o Output) Log(log *slog.Logger, level slog.Level, message string, args ...any) {
	if !o.IsEmpty() {
		log.Log(context.Background(), level, message, append(args, "output", o)...)
	}
}

// Reveal returns the text. Write it only to a private file on this host, or to an answer for the role operate.
func (o Output) Reveal() string {
	if o.text == nil {
		return ""
	}
	return o.text()
}

// Format prints a placeholder for every verb.
func (Output) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, placeholder) }

// LogValue returns a placeholder.
func (Output) LogValue() slog.Value { return slog.StringValue(placeholder) }

// MarshalText fails, and with it the encoders of JSON, TOML and YAML.
func (Output) MarshalText() ([]byte, error) { return nil, errMarshal }
