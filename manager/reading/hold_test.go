package reading

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/node"
)

func TestPlanHold(t *testing.T) {
	const running, stopping = wire.ReaderRunning, wire.ReaderStopping
	for name, test := range map[string]struct {
		now            hold
		state          string
		backlog, spool int64
		want           hold
	}{
		"at the limit":                 {hold{}, running, 100, 100, hold{}},
		"backlog":                      {hold{}, running, 101, 0, holdBacklog},
		"backlog without a child":      {hold{}, "", 101, 0, holdBacklog},
		"backlog above half":           {holdBacklog, running, 51, 0, holdBacklog},
		"backlog at half":              {holdBacklog, running, 50, 51, hold{}},
		"spool":                        {hold{}, running, 0, 101, holdSpool},
		"spool above half":             {holdSpool, running, 0, 51, holdSpool},
		"spool at half":                {holdSpool, running, 51, 50, hold{}},
		"the backlog became spool":     {holdBacklog, running, 0, 101, holdSpool},
		"failure":                      {holdBacklog, wire.ReaderFailed, 101, 0, holdFailure},
		"repaired":                     {holdFailure, running, 0, 0, hold{}},
		"finished":                     {hold{}, wire.ReaderFinished, 101, 0, holdStopBlock},
		"not uploaded yet":             {hold{}, stopping, 0, 0, hold{}},
		"a finished child is replaced": {holdStopBlock, stopping, 0, 0, holdStopBlock},
		"a failed child is replaced":   {holdFailure, stopping, 0, 0, holdFailure},
		"the stop block was raised":    {holdStopBlock, running, 0, 0, hold{}},
	} {
		last := wire.Reader{State: test.state, Spool: wire.ReaderSpool{Bytes: test.spool}}
		if got := planHold(holdInput{current: test.now, last: last, backlog: test.backlog, limit: 100}); got != test.want {
			t.Errorf("%s: %q, want %q", name, got.cause, test.want.cause)
		}
	}
}

func TestResync(t *testing.T) {
	var r resyncPlanner
	now := time.Unix(1e9, 0)
	lost := wire.Reader{NeedsNodeRestart: true}
	for i, step := range []struct {
		after time.Duration
		last  wire.Reader
		node  node.State
		want  bool
	}{
		{time.Hour, wire.Reader{}, node.StateRunning, false},
		{0, lost, node.StateRunning, false},
		{resyncDelay, lost, node.StateStarting, false},
		{0, wire.Reader{NeedsNodeRestart: true, BacklogBytes: caughtUpBacklog}, node.StateRunning, false},
		{0, lost, node.StateRunning, true},
		{time.Minute, lost, node.StateRunning, false},
		{0, wire.Reader{}, node.StateRunning, false},
		{0, lost, node.StateRunning, false},
		{resyncDelay, lost, node.StateRunning, true},
	} {
		now = now.Add(step.after)
		if got := r.advance(childState{last: step.last, lastReport: now}, step.node, now); got != step.want {
			t.Errorf("step %d: %t", i, got)
		}
	}
}
