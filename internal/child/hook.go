package child

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"time"

	"roundtable/internal/private"
)

const defaultHookTimeout = 10 * time.Minute // if the context has no deadline

// Hook is an operator's executable. It may print any secret, so its output is in no error, and only in the member's
// own log.
type Hook struct {
	Path  string
	Args  []string
	Env   []string     // added to this process's environment without ROUNDTABLE_*
	Input []byte       // its stdin
	Log   *slog.Logger // receives the output; nil = discard
}

// Run runs the hook as a Helper, and returns the last lines of stdout and stderr. When ctx ends, or after ten minutes
// if ctx has no deadline, its whole group is killed at once. Every error wraps a *HelperError.
func (h Hook) Run(ctx context.Context) (private.Output, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultHookTimeout)
		defer cancel()
	}
	var tail Tail
	helper := Helper{
		Path: h.Path, Args: h.Args, Env: h.Env, Stderr: tail.Add, NoAnswer: true, MayFork: true, Patience: NoPatience,
	}
	if len(h.Input) > 0 {
		helper.Stdin = bytes.NewReader(h.Input)
	}
	err := helper.Run(ctx)
	if err != nil {
		err = fmt.Errorf("hook %w", err)
	}
	printed := tail.Private()
	return printed, LogOutput(h.Log, h.Path, printed, err)
}

// LogOutput logs what an operator's program printed, and returns failure, which then says where the output is. The
// output of a failure has the highest level, so that no setting discards it. log and failure may be nil.
func LogOutput(log *slog.Logger, path string, printed private.Output, failure error) error {
	if log == nil || printed.IsEmpty() {
		return failure
	}
	level := slog.LevelInfo
	if failure != nil {
		level = slog.LevelError
		failure = fmt.Errorf("%w (its output is in: roundtable logs MEMBER)", failure)
	}
	printed.Log(log, level, "a hook printed", "hook", path)
	return failure
}
