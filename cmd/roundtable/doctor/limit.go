package doctor

import (
	"context"
	"errors"
	"slices"
	"time"

	"roundtable/internal/stuck"
)

// Time limits of checks. Each is longer than the timeouts within its checks, which give a better message.
const (
	fileLimit    = 30 * time.Second // for a check that looks at this host
	networkLimit = 2 * time.Minute  // for one that asks others
	jobsLimit    = 5 * time.Minute  // for all jobs together
	dryRunLimit  = 5 * time.Minute  // for starting nodeos
)

// stopTimeout is how long an interrupted check may take to stop its processes and remove its files.
const stopTimeout = 3 * time.Second

func (e *exam) nodeosLimit() time.Duration {
	if e.nodeIsDown() {
		return dryRunLimit
	}
	return networkLimit
}

// run makes a check, or fails l if it does not end within limit. The check works on a copy of the exam, because one
// that waits for a file system cannot be stopped, and may go on beside the later checks.
func (e *exam) run(ctx context.Context, l line, limit time.Duration, check func(*exam, context.Context)) {
	if ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	draft := *e
	draft.checks = slices.Clone(e.checks)
	draft.invalidKeys = slices.Clone(e.invalidKeys)
	_, err := stuck.Call(ctx, "the check "+l.name+" "+l.subject, stopTimeout, func() (struct{}, error) {
		check(&draft, ctx)
		return struct{}{}, nil
	})
	if errors.Is(err, stuck.ErrNoAnswer) {
		l.fail(stuck.Hint, "the check did not end within %s; a disk or a network share probably hangs", limit)
		return
	}
	*e = draft
}

// step is a check in the list of Examine.
type step struct {
	name  string // of the line that reports a timeout
	limit time.Duration
	check func(*exam, context.Context)
}

func (e *exam) runAll(ctx context.Context, steps ...step) {
	for _, s := range steps {
		e.run(ctx, e.checkFor(s.name, ""), s.limit, s.check)
	}
}

// withoutContext returns the step for a check that takes no context.
func withoutContext(name string, check func(*exam)) step {
	return step{name, fileLimit, func(e *exam, _ context.Context) { check(e) }}
}
