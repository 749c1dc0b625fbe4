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
)

// The processes that are killed with SIGKILL during an operation.
const (
	TheLeader = "the leader"
	AtWork    = "the member at work"
	ItsNode   = "its node"
)

// Victims lists all of them.
var Victims = []string{TheLeader, AtWork, ItsNode}

// Leads reports whether a moment of a step (control.Config.Hold) holds the leader and not the member at work.
func Leads(moment string) bool { return strings.HasPrefix(moment, "plan ") }

// Walk performs kills, called cells, in parallel sandboxes: each runs its cells in sequence until one fails. cells returns all of them, or a
// selection if full is false; kill returns how long after the restart the operation ended; end checks a sandbox after its last cell, where
// nothing may have been signed twice.
//
// ROUNDTABLE_FULL=1 runs all cells. ROUNDTABLE_CELL repeats cells, selected by a part of their names.
func Walk[C fmt.Stringer, B interface {
	Judge(missed bool) drill.Report
}](t *testing.T, boxes int, cells func(full bool) []C,
	up func(t *testing.T, i int) B, kill func(b B, c C) time.Duration, end func(b B),
) {
	only := os.Getenv("ROUNDTABLE_CELL")
	list := slices.DeleteFunc(cells(os.Getenv("ROUNDTABLE_FULL") != "" || only != ""), func(c C) bool { return !strings.Contains(c.String(), only) })
	for i := range min(boxes, len(list)) {
		t.Run(fmt.Sprintf("sandbox%d", i+1), func(t *testing.T) {
			t.Parallel()
			b := up(t, i)
			var times []time.Duration
			for j := i; j < len(list) && !t.Failed(); j += boxes {
				times = append(times, kill(b, list[j]))
			}
			end(b)
			r := b.Judge(true)
			slices.Sort(times)
			t.Logf("%d kills; the operation ended p50 %v, max %v after the restart; %d of %d slots missed, %d signed twice", len(times),
				times[len(times)/2].Round(time.Millisecond), times[len(times)-1].Round(time.Millisecond), r.Missed.Total, r.SlotsDue, r.Doubled)
		})
	}
}

// Reach waits until an operation is held at a moment of a step, and returns the member.
func (b *Box) Reach(limit time.Duration, what, id, moment string) (at *drill.Member) {
	b.T.Helper()
	b.Eventually(limit, what, func(ctx context.Context) error {
		if i := slices.IndexFunc(b.Members, func(m *drill.Member) bool { return m.Held(moment) }); i >= 0 {
			at = b.Members[i]
			return nil
		}
		o, err := b.Stands(ctx, id)
		switch {
		case err != nil:
			return err
		case o.Ended != "":
			b.T.Fatalf("%s: it has ended before: %s %s", what, o.Outcome, Told(o))
		}
		return At(o)
	})
	return at
}

// Fell kills a member's manager or node, releases all held members, and returns once the killed process is back. If a member's node is down
// at that moment, another member's node counts instead.
func (b *Box) Fell(limit time.Duration, victim *drill.Member, node bool, another func() *drill.Member) time.Time {
	b.T.Helper()
	ctx, before := b.T.Context(), 0
	if node {
		pid, err := b.NodePID(victim)
		if errors.Is(err, drill.ErrNoTarget) {
			victim = another()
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
		b.Eventually(limit, "the next node", func(context.Context) error {
			if pid, err := b.NodePID(victim); err != nil || pid == before {
				return errors.Join(err, fmt.Errorf("it is %d", pid))
			}
			return nil
		})
	} else if err := b.StartMember(victim); err != nil {
		b.T.Fatal(err)
	}
	return time.Now()
}
