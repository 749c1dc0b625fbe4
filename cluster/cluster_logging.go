package cluster

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"roundtable/internal/logkey"
)

// raftLogger passes raft's log lines to slog. For both raft and memberlist, info lines are logged as debug. Warnings
// are logged as info, each at most once a minute, or as debug if they concern port probes. This package logs the
// important changes itself: leadership, membership, managers found and lost, and a stalled disk.
func raftLogger(l *slog.Logger) hclog.Logger {
	h := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	h.RegisterSink(&slogSink{log: l})
	return h
}

// gossipLogger passes memberlist's lines ("[WARN] memberlist: ...") to slog.
func gossipLogger(l *slog.Logger) *log.Logger {
	h := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	h.RegisterSink(&slogSink{log: l})
	return h.StandardLogger(&hclog.StandardLoggerOptions{InferLevels: true})
}

type slogSink struct {
	log     *slog.Logger
	repeats logLimiter
}

// Accept implements hclog.SinkAdapter.
func (s *slogSink) Accept(name string, level hclog.Level, msg string, args ...any) {
	lv := slog.LevelDebug
	probe := strings.Contains(msg, " from=") && isProbe(msg) // memberlist logs incoming clients as from=
	if (level == hclog.Warn || level == hclog.Error) && !probe && s.repeats.due(msg) > 0 {
		lv = slog.LevelInfo
	}
	ctx := context.Background()
	if !s.log.Enabled(ctx, lv) {
		return
	}
	args = slices.Clone(args)
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
		if key, ok := a.(string); ok && i%2 == 0 {
			args[i] = normalizeLogKey(key)
		}
	}
	if name != "" {
		args = append(args, "source", name)
	}
	s.log.Log(ctx, lv, strings.TrimPrefix(msg, "memberlist: "), args...)
}

// normalizeLogKey converts a library's key to our style and avoids collisions with our standard keys.
func normalizeLogKey(key string) string {
	switch key {
	case slog.TimeKey, slog.LevelKey, slog.MessageKey, logkey.Member, logkey.Part:
		return "raft_" + key
	case "error":
		return logkey.Err
	}
	return strings.ToLower(strings.NewReplacer("-", "_", " ", "_").Replace(key))
}
