package operations

import (
	"context"
	"errors"
	"testing"
	"time"

	"roundtable/fsm"
)

// The saved record has a step's first deadline, since progress is not saved.
func TestAResumedLocalRestoreGetsItsTimeAgain(t *testing.T) {
	for name, c := range map[string]struct {
		strict bool
		want   error
	}{
		"the configured limit": {},
		"the operator's limit": {strict: true, want: errTooSlow},
	} {
		t.Run(name, func(t *testing.T) {
			s, peers := world()
			restores := newMachine(t, newGroup(s, peers), "b", incB).restores
			restores.publish(fsm.Operation{
				Kind: fsm.KindRestore, Outcome: fsm.Running, Strict: c.strict,
				Task:     &fsm.Task{Given: true, Limit: time.Hour.Milliseconds()},
				Steps:    []fsm.Step{{Name: fsm.StepFetch, Assignments: []fsm.Assignment{{Member: "b"}}}},
				Deadline: testNow.Add(-time.Minute).UnixMilli(),
			})
			ctx, end := restores.withDeadline(t.Context())
			defer end()
			if got := context.Cause(ctx); !errors.Is(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
