package operations

import (
	"context"
	"time"

	"roundtable/fsm"
	"roundtable/internal/stuck"
)

// A configured limit bounds only the time without progress, because work that takes seconds on a small chain can take
// an hour on mainnet. The member extends the step's deadline as long as its work or its node advances. A limit given in
// a request is never extended.

// withStrictLimit sets Strict if the request specified a limit.
func withStrictLimit(limit time.Duration, c fsm.StartOperation) fsm.StartOperation {
	c.Strict = limit > 0
	return c
}

// withLimit returns a context that is canceled with cause once the step has made no progress for the given duration.
func (j *stepRun) withLimit(ctx context.Context, limit time.Duration, cause error) (context.Context, context.CancelFunc) {
	return stuck.WithHangTimeout(ctx, limit, cause, func() time.Duration {
		j.mu.Lock()
		defer j.mu.Unlock()
		return time.Since(j.advanced)
	})
}

// waitsForNode reports whether a step can be held up by the member's own node.
func waitsForNode(step string) bool {
	traits := fsm.TraitsOfStep(step)
	return traits.Halts || traits.Stops || step == fsm.StepStage
}

// observe records whether the run has advanced since the last call. It returns the run's progress, with a later
// deadline if needed.
func (c *stepRunner) observe(j *stepRun) progress {
	p := j.progress()
	n := c.node.View()
	advanced := p.percent > j.maxPercent
	if waitsForNode(j.step) && !p.ended {
		advanced = advanced || n.WorkedAt.After(j.workedAt)
		if n.Work != "" && p.cause == "" {
			p.text += " (" + n.Work + ")"
		}
	}
	j.maxPercent = max(j.maxPercent, p.percent)
	j.workedAt = n.WorkedAt
	if p.ended || !j.extends || time.Since(j.began) < min(j.timeLimit/4, time.Minute) { // most steps finish sooner
		return p
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if advanced {
		j.advanced = time.Now()
	}
	s, _ := c.cluster.View()
	o, _ := s.Operation(j.op)
	if needed := c.now().Add(j.timeLimit - time.Since(j.advanced)); needed.UnixMilli() > o.Deadline {
		p.deadline = needed.Add(j.timeLimit / 4).UnixMilli() // with a margin, to save raft entries
	}
	return p
}
