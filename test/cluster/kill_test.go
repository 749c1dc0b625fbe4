package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// recoverTime is the limit after a process's restart for having exactly one lease holder and no running operation.
const recoverTime = 5 * time.Second

// The moments of a handoff at which a process is killed: its steps as named in the state, and the moment between closing the gate and the
// transfer's log entry.
var moments = []string{"validate", "await window", "stop", "transfer", "start", "verify"}

// The victims. "leader" is a leader's manager that is neither source nor target.
const (
	sourceManager = "the source's manager"
	sourceNode    = "the source's node"
	targetManager = "the target's manager"
	targetNode    = "the target's node"
	leaderManager = "the leader's manager"
)

// leads is the raft leader's role in a handoff.
var leads = []string{"neither", "source", "target"}

// cell is one kill.
type cell struct {
	moment, victim, leads string
	late                  bool          // the killed manager returns only after the others have recovered
	after                 time.Duration // without a moment: delay after the request
}

func (c cell) String() string {
	when := "at " + c.moment
	if c.moment == "" {
		when = fmt.Sprintf("after %d ms", c.after.Milliseconds())
	}
	back := "started again at once"
	if c.late {
		back = "started again later"
	}
	if c.victim == sourceNode || c.victim == targetNode {
		back = "started again by its manager"
	}
	return fmt.Sprintf("%s, %s leads, %s is killed, %s", when, c.leads, c.victim, back)
}

// matrix combines every moment with every victim. The leader and the time of the return vary from cell to cell; full has every combination.
func matrix(full bool) []cell {
	var cells []cell
	for i, moment := range moments {
		cells = append(cells, cell{moment: moment, victim: leaderManager, leads: "neither", late: i%2 == 1})
		for j, victim := range []string{sourceManager, sourceNode, targetManager, targetNode} {
			if !full {
				cells = append(cells, cell{moment: moment, victim: victim, leads: leads[(i+j)%3], late: (i+j/2)%2 == 0})
				continue
			}
			for _, l := range leads {
				cells = append(cells, cell{moment: moment, victim: victim, leads: l}, cell{moment: moment, victim: victim, leads: l, late: true})
			}
		}
	}
	return cells
}

// TestKillAtEveryStep kills each process that takes part in a handoff at each of its steps. Within 5 s of the process's restart there is
// exactly one lease holder and no running operation, and nothing is ever signed twice. The steps are hit exactly: the sandbox's managers wait
// at a step while they are held (box.HoldAll). In addition, some processes are killed at seeded random moments of a handoff, without any
// hold.
//
// ROUNDTABLE_FULL=1 runs every combination with the leader and the time of the return (150 kills instead of 30) and more random moments,
// which takes some five minutes.
func TestKillAtEveryStep(t *testing.T) {
	t.Attr("ci", "safety crash-points seeds")
	t.Attr("clusters", "2")
	t.Parallel()
	full := os.Getenv("ROUNDTABLE_FULL") != ""
	cells := matrix(full)
	random := rand.New(rand.NewPCG(kit.Seed(t), 0))
	n := 6
	if full {
		n = 60
	}
	for range n {
		c := cell{victim: []string{sourceManager, sourceNode, targetManager, targetNode, leaderManager}[random.IntN(5)], leads: leads[random.IntN(3)],
			late: random.IntN(2) == 0, after: time.Duration(random.IntN(700)) * time.Millisecond}
		if c.victim == leaderManager {
			c.leads = "neither"
		}
		cells = append(cells, c)
	}
	cells = kit.Sample(t, "kills", cells)
	t.Logf("%d kills", len(cells))
	const boxes = 3
	for i := range min(boxes, len(cells)) {
		t.Run(fmt.Sprintf("sandbox%d", i+1), func(t *testing.T) {
			t.Parallel()
			b := start(t, drill.Options{})
			var times []time.Duration
			for j := i; j < len(cells); j += boxes {
				times = append(times, b.kill(cells[j]))
			}
			r := b.CheckSlots(true)
			slices.Sort(times)
			t.Logf("%d kills; one holder and no operation after p50 %v, max %v; %d of %d slots missed, %d signed twice", len(times),
				times[len(times)/2].Round(time.Millisecond), times[len(times)-1].Round(time.Millisecond), r.Missed.Total, r.SlotsDue, r.Doubled)
		})
	}
}

// kill performs one cell and returns how long after the restart the cluster had recovered.
func (b *sandbox) kill(c cell) time.Duration {
	b.T.Helper()
	ctx, began := b.T.Context(), time.Now()
	var source, target, leader string
	var started wire.Started
	// After the first block that follows a gap, all members seem to lag by the length of the gap, until their next reports.
	b.Eventually(20*time.Second, c.String()+": the handoff to be taken", func(ctx context.Context) (err error) {
		if source == "" || b.View().Holder() != source { // a stall of the machine can move the lease
			b.HoldAll("")
			source, target, leader = b.arrange(c)
			b.HoldAll(c.moment)
		}
		started, err = b.Get(leader).APIClient().Handoff(ctx, wire.HandoffRequest{To: target, When: "now"})
		return err
	})
	if c.moment == "" {
		time.Sleep(c.after) // the moment itself is being tested
	} else if !b.reachMoment(c, started.Operation, began) {
		b.HoldAll("")
		b.AwaitHealthy()
		return b.kill(c) // nothing was killed, so the cell is still untested
	}
	victim := b.Get(map[string]string{sourceManager: source, sourceNode: source, targetManager: target, targetNode: target, leaderManager: leader}[c.victim])
	restarted := b.killAndRestart(c, victim)
	_, err := box.Await(ctx, b.T, 4*recoverTime, "one holder", b.CheckOneHolder)
	took := box.Ran(restarted) // the time until its process was back does not count
	if err != nil {
		b.T.Errorf("%v: after %v: %v", c, took, err)
	} else {
		box.ErrorIfSlow(b.T, box.Since(restarted), recoverTime, c.String()+": reaching one holder and no operation")
	}
	o := box.Call(b.T, b.Get(source).APIClient().Operation, started.Operation)
	b.T.Logf("%v: %s -> %s, %s leads: well after %v, the handoff is %s %s", c, source, target, leader, took.Round(time.Millisecond), o.Outcome, o.Reason)
	b.AwaitHealthy()
	return took
}

// reachMoment waits until the handoff is held at the cell's moment. It returns false if a stall of the machine ended the
// handoff first, which counts as an excuse. Without a stall, that ends the test.
func (b *sandbox) reachMoment(c cell, operation string, began time.Time) bool {
	b.T.Helper()
	_, err := b.AwaitHeldOrEnded(20*time.Second, c.String()+": reaching the step", operation, c.moment)
	if err == nil {
		return true
	}
	box.ErrorUnlessStalled(b.T, began, "%v", err)
	if b.T.Failed() {
		b.T.FailNow()
	}
	return false
}

// killAndRestart kills the cell's victim and returns the time when its process was back. All held steps are released.
func (b *sandbox) killAndRestart(c cell, victim *drill.Member) time.Time {
	b.T.Helper()
	ctx := b.T.Context()
	if c.victim == sourceNode || c.victim == targetNode {
		return b.KillAndRestart(10*time.Second, victim, true, func() *drill.Member { return victim })
	}
	box.Must(b.T, b.KillManager(victim))
	b.HoldAll("")
	if c.late {
		took, err := box.Await(ctx, b.T, 4*recoverTime, "one holder", b.CheckOneHolder)
		if err != nil {
			b.T.Errorf("%v: without %s the others did not find one holder in %v: %v", c, victim.ID, took, err)
		}
	}
	box.Must(b.T, b.StartMember(victim))
	return time.Now()
}

// arrange selects source, target and leader for the cell. Leadership cannot be assigned, but production can.
func (b *sandbox) arrange(c cell) (source, target, leader string) {
	b.T.Helper()
	o := b.View()
	leader, source = o.Leader, o.Holder()
	if (c.leads == "source") != (source == leader) {
		to := leader
		if source == leader {
			to = b.Other(leader).ID
		}
		b.Eventually(10*time.Second, c.String()+": handing over beforehand", func(ctx context.Context) error { return b.Handoff(ctx, b.Get(leader), to) })
		source = to
	}
	switch c.leads {
	case "source":
		target = b.Other(source).ID
	case "target":
		target = leader
	default:
		target = b.Other(source, leader).ID
	}
	return source, target, leader
}
