package reading

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"roundtable/internal/child"
	"roundtable/internal/logkey"
	"roundtable/internal/redact"
)

// logForwarder copies the log of one child process to the manager's. It is not safe for concurrent use.
type logForwarder struct {
	log *slog.Logger
	// firstError is the first line that is not a log record: a panic, or a fatal error message.
	firstError string
}

// line logs a line of the child's stderr, which is normally a record from slog's JSON handler.
func (r *logForwarder) line(text []byte) {
	var fields map[string]json.RawMessage
	var level slog.Level
	if json.Unmarshal(text, &fields) != nil || level.UnmarshalJSON(fields[slog.LevelKey]) != nil {
		if output := redact.Shared(string(bytes.TrimSpace(text))); output != "" {
			r.firstError = cmp.Or(r.firstError, output)
			r.log.Warn("the reader printed", "line", output)
		}
		return
	}
	var attrs []slog.Attr
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains([]string{slog.TimeKey, slog.LevelKey, slog.MessageKey, logkey.Part}, key) {
			attrs = append(attrs, slog.Attr{Key: key, Value: valueOf(fields[key])})
		}
	}
	r.log.LogAttrs(context.Background(), level, valueOf(fields[slog.MessageKey]).String(), attrs...)
}

func valueOf(raw json.RawMessage) slog.Value {
	var text string
	var number int64
	switch {
	case json.Unmarshal(raw, &text) == nil:
		return slog.StringValue(text)
	case json.Unmarshal(raw, &number) == nil:
		return slog.Int64Value(number)
	}
	return slog.StringValue(string(raw))
}

// maxErrorBytes limits the child's output quoted in a status, in bytes.
const maxErrorBytes = 400

// explain turns the result of child.Helper.Run into one line. The rest of the output is in the log already.
func (r *logForwarder) explain(err error) error {
	text := "it exited unexpectedly"
	if failed, ok := errors.AsType[*child.HelperError](err); ok {
		text = failed.Text
	} else if err != nil {
		text = err.Error()
	}
	if r.firstError != "" {
		text += ": " + strings.ToValidUTF8(r.firstError[:min(len(r.firstError), maxErrorBytes)], "")
	}
	return errors.New(text)
}
