package redact

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

var (
	member, nodeSettings Redactor
	source               atomic.Pointer[secretSource]
)

// Secrets are the exact values that a member hides.
type Secrets struct {
	// Own are the member's credentials. They are hidden in all text.
	Own []string
	// NodeSettings are the values that nodeos was given and that may be secret. Many are not, so they are hidden only
	// in nodeos' messages.
	NodeSettings []string
}

type secretSource struct {
	read func() Secrets
	busy chan struct{} // holds a token while read runs
}

// refreshTimeout is how long Refresh waits for a hung disk.
const refreshTimeout = time.Second

// Follow registers the function that reads the member's secrets, and calls it immediately.
func Follow(read func() Secrets) {
	source.Store(&secretSource{read, make(chan struct{}, 1)})
	Refresh()
}

// Learn adds to the member's known secrets.
func Learn(s Secrets) {
	member.Learn(s.Own)
	nodeSettings.Learn(s.NodeSettings)
}

// Refresh reads the member's secrets again. Call it before showing text that may contain them.
func Refresh() {
	s := source.Load()
	if s == nil {
		return
	}
	timeout := time.After(refreshTimeout)
	select {
	case s.busy <- struct{}{}:
	case <-timeout:
		return
	}
	done := make(chan struct{})
	go func() {
		defer func() { <-s.busy; close(done) }()
		Learn(s.read())
	}()
	select {
	case <-done:
	case <-timeout:
	}
}

// NodeSettings hides the values of nodeos' settings that may be secret, in a message of nodeos.
func NodeSettings(text string) string { return nodeSettings.hideKnown(text) }

// Output hides all that may be secret in a message of nodeos, for a caller that does not get it through the log.
func Output(text string) string { return Shared(NodeSettings(text)) }

// Shared hides the member's secrets, and the logins and queries of URLs, in text for a bug report.
func Shared(text string) string { return member.Redact(text) }

// Text hides the member's secrets in our own messages, which may quote other programs. Unlike Shared, it preserves URL
// queries, and advice such as PUBLIC=KEY:PRIVATE.
func Text(text string) string { return hideLogins(hideCredentials(member.hideKnown(text))) }

// proseFields are the names of the fields that hold sentences rather than data. Package redacttest fails on a new
// name until it is listed either here or in that package.
var proseFields = strings.Fields(`Advice Detail Error Exit Fault FirstConflict Held LogProblem Problem Reason Refusal
	Sealed Skip Summary Text Trouble Unserved Unsure Why Withheld`)

// IsProse reports whether Fields redacts the string fields of this name.
func IsProse(field string) bool { return slices.Contains(proseFields, field) }

// Fields returns a copy of v with Text applied to its prose fields, including those of structs that it contains or
// points to. It skips slices and maps, and leaves v unchanged.
func Fields[T any](v T) T {
	hideFields(reflect.ValueOf(&v).Elem())
	return v
}

func hideFields(v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.CanSet():
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.Kind() != reflect.String {
				hideFields(field)
			} else if field.Len() > 0 && IsProse(v.Type().Field(i).Name) {
				field.SetString(Text(field.String()))
			}
		}
	case (kind == reflect.Pointer || kind == reflect.Interface) && !v.IsNil():
		clone := reflect.New(v.Elem().Type())
		clone.Elem().Set(v.Elem())
		hideFields(clone.Elem())
		if kind == reflect.Interface {
			clone = clone.Elem()
		}
		v.Set(clone)
	}
}

// Handler returns a handler that applies Text to messages and attributes.
func Handler(next slog.Handler) slog.Handler { return handler{next} }

type handler struct{ slog.Handler }

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	clean := slog.NewRecord(r.Time, r.Level, Text(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		clean.AddAttrs(hideAttr(a))
		return true
	})
	return h.Handler.Handle(ctx, clean)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(hideAttrs(attrs))}
}

func (h handler) WithGroup(name string) slog.Handler { return handler{h.Handler.WithGroup(name)} }

func hideAttrs(attrs []slog.Attr) []slog.Attr {
	clean := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		clean[i] = hideAttr(a)
	}
	return clean
}

func hideAttr(a slog.Attr) slog.Attr {
	a.Value = a.Value.Resolve()
	switch a.Value.Kind() {
	case slog.KindGroup:
		a.Value = slog.GroupValue(hideAttrs(a.Value.Group())...)
	case slog.KindString:
		a.Value = slog.StringValue(Text(a.Value.String()))
	case slog.KindAny:
		if text := fmt.Sprintf("%+v", a.Value.Any()); Text(text) != text { // otherwise the value keeps its type
			a.Value = slog.StringValue(Text(text))
		}
	default:
	}
	return a
}
