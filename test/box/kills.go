package box

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/kit"
)

// The processes that a test can kill with SIGKILL during an operation.
const (
	VictimLeader = "the leader"
	VictimMember = "the member at work" // the one that performs the current step
	VictimNode   = "its node"
)

// Victims lists all of them.
var Victims = []string{VictimLeader, VictimMember, VictimNode}

// HoldsLeader reports whether a moment of a step (control.Config.Hold) holds the leader, rather than the member that
// performs the step.
func HoldsLeader(moment string) bool { return strings.HasPrefix(moment, "plan ") }

// RunKillMatrix distributes a matrix of kills over parallel sandboxes. Each sandbox runs its cells in sequence until
// one fails, and must not sign any slot twice.
//
//   - cells returns the whole matrix, or a sample if full is false.
//   - up starts the i-th sandbox.
//   - kill runs one cell, and returns how long after the restart the operation ended.
//   - end checks a sandbox after its last cell.
//
// ROUNDTABLE_FULL=1 runs all cells. ROUNDTABLE_CELL runs those whose name contains its value.
func RunKillMatrix[C fmt.Stringer, B interface {
	CheckSlots(allowMissed bool) drill.Report
}](t *testing.T, boxes int, cells func(full bool) []C,
	up func(t *testing.T, i int) B, kill func(b B, c C) time.Duration, end func(b B),
) {
	only := os.Getenv("ROUNDTABLE_CELL")
	list := slices.DeleteFunc(cells(os.Getenv("ROUNDTABLE_FULL") != "" || only != ""), func(c C) bool { return !strings.Contains(c.String(), only) })
	list = kit.Sample(t, "kills", list)
	for i := range min(boxes, len(list)) {
		t.Run(fmt.Sprintf("sandbox%d", i+1), func(t *testing.T) {
			t.Parallel()
			b := up(t, i)
			var times []time.Duration
			for j := i; j < len(list) && !t.Failed(); j += boxes {
				times = append(times, kill(b, list[j]))
			}
			end(b)
			r := b.CheckSlots(true)
			slices.Sort(times)
			t.Logf("%d kills; the operation ended p50 %v, max %v after the restart; %d of %d slots missed, %d signed twice", len(times),
				times[len(times)/2].Round(time.Millisecond), times[len(times)-1].Round(time.Millisecond), r.Missed.Total, r.SlotsDue, r.Doubled)
		})
	}
}

// AwaitHeld waits until an operation is held at a moment of a step, and returns the member that is held.
func (b *Box) AwaitHeld(limit time.Duration, what, id, moment string) *drill.Member {
	b.T.Helper()
	at, err := b.AwaitHeldOrEnded(limit, what, id, moment)
	Must(b.T, err)
	return at
}

// AwaitHeldOrEnded is like AwaitHeld, but returns an error if the operation ends before that moment.
func (b *Box) AwaitHeldOrEnded(limit time.Duration, what, id, moment string) (at *drill.Member, ended error) {
	b.T.Helper()
	b.Eventually(limit, what, func(ctx context.Context) error {
		if i := slices.IndexFunc(b.Members, func(m *drill.Member) bool { return m.Held(moment) }); i >= 0 {
			at = b.Members[i]
			return nil
		}
		o, err := b.OperationState(ctx, id)
		switch {
		case err != nil:
			return err
		case o.Ended != "":
			ended = fmt.Errorf("%s: the operation ended before that step: %s %s", what, o.Outcome, OperationText(o))
			return nil
		}
		return ProgressError(o)
	})
	return at, ended
}

// KillAndRestart kills a member's manager or node, releases all held members, and returns the time at which
// the killed process was back. If the victim's node is already down, that of the member from fallback is killed instead.
func (b *Box) KillAndRestart(limit time.Duration, victim *drill.Member, node bool, fallback func() *drill.Member) time.Time {
	b.T.Helper()
	ctx, before := b.T.Context(), 0
	if node {
		pid, err := b.NodePID(victim)
		if errors.Is(err, drill.ErrNoTarget) {
			victim = fallback()
			pid, err = b.NodePID(victim)
		}
		Must(b.T, err)
		if before = pid; b.KillNode(ctx, victim) != nil {
			b.T.Fatal("the node was not killed")
		}
	} else if err := b.KillMember(ctx, victim); err != nil {
		b.T.Fatal(err)
	}
	b.HoldAll("")
	if node {
		b.Eventually(limit, "a new node process", func(context.Context) error {
			if pid, err := b.NodePID(victim); err != nil || pid == before {
				return errors.Join(err, fmt.Errorf("its pid is %d", pid))
			}
			return nil
		})
	} else if err := b.StartMember(victim); err != nil {
		b.T.Fatal(err)
	}
	return time.Now()
}
