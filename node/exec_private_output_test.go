package node

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/child"
	"roundtable/internal/private"
	"roundtable/test/kit"
)

// revealing writes private output as text, like the handler of the member's own log.
type revealing struct{ slog.Handler }

func revealingLog(to *logText) *slog.Logger { return slog.New(revealing{slog.NewTextHandler(to, nil)}) }

func (h revealing) Handle(ctx context.Context, r slog.Record) error {
	shown := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	for a := range r.Attrs {
		if output, ok := a.Value.Any().(private.Output); ok {
			a.Value = slog.StringValue(output.Reveal())
		}
		shown.AddAttrs(a)
	}
	return h.Handler.Handle(ctx, shown)
}

func TestWhatAFailedHookPrintsIsOnlyInThePrivateLog(t *testing.T) {
	script := "#!/bin/sh\nset -x\nLOGIN=correct-horse\necho \"$LOGIN\"\nexit $STATUS\n"
	path := kit.WriteFileMode(t, filepath.Join(t.TempDir(), "program"), script, 0o700)
	for name, run := range map[string]func(*slog.Logger) error{
		"a hook": func(log *slog.Logger) error {
			_, err := child.Hook{Path: path, Env: []string{"STATUS=3"}, Log: log}.Run(t.Context())
			return err
		},
		"a volume driver": func(log *slog.Logger) error {
			return Volume{Path: path, Env: []string{"STATUS=3"}, Log: log}.Release(t.Context(), "b1")
		},
		"a volume driver that prints no folder": func(log *slog.Logger) error {
			_, err := Volume{Path: path, Env: []string{"STATUS=0"}, Log: log}.Take(t.Context(), "b1", t.TempDir())
			return err
		},
	} {
		var own, other logText
		err := run(revealingLog(&own))
		if err == nil || strings.Contains(fmt.Sprintf("%v %#v", err, err), "horse") ||
			!strings.HasSuffix(err.Error(), " (its output is in: roundtable logs MEMBER)") {
			t.Errorf("%s: got %v, want an error that only points to the output", name, err)
		}
		if got := own.String(); !strings.Contains(got, "correct-horse") || !strings.Contains(got, "level=ERROR") {
			t.Errorf("%s: the member's log has %q, want the output as an error", name, got)
		}
		_ = run(slog.New(slog.NewJSONHandler(&other, nil)))
		if got := other.String(); strings.Contains(got, "horse") {
			t.Errorf("%s: an ordinary log has %q, want no output", name, got)
		}
	}
}
