package operations

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// endTime is the limit for an operation to end after the killed process's restart: its members have limit each, of which they need little,
// and it waits a minute for one that does not return (fsm.PlanTime).
const endTime = 90 * time.Second

// limit is the limit for a member from its stop to its proof.
const limit = "30s"

// forkBlocks is the distance to a hard fork, whose last 20 blocks are too late for staging to end. All sandboxes stage
// at the same time, and their trial nodes get only spare CPU time, so they need longer than a single cluster.
const forkBlocks = 2*stageBlocks + 20

// walk is an operation with its steps.
type walk struct {
	name    string
	upgrade *wire.UpgradeRequest // AtBlock is relative to the head; nil for a rolling restart
	prepare func(b *sandbox)
	steps   []step
}

// step is an operation's nth step of a name, with the moments at which it can be held (control.Config.Hold).
type step struct {
	nth     int
	moments []string
	between string // the leader's moment after one of the earlier ones, if the leader is held
}

// at is a step performed by the leader or the state.
func at(moments ...string) step { return step{nth: 1, moments: moments} }

// work is a member's nth step of that name.
func work(name string, nth int) step {
	return step{nth: nth, moments: []string{name, "stop " + name, "prove " + name, "after " + name}}
}

// moment is a position at which an operation is held.
type moment struct {
	name    string
	nth     int
	between string
}

func (m moment) String() string {
	if m.nth > 1 {
		return fmt.Sprintf("%s, no. %d", m.name, m.nth)
	}
	return m.name
}

// cell is one kill.
type cell struct {
	walk
	at     moment
	victim string
}

func (c cell) String() string { return fmt.Sprintf("%s, at %v, kill %s", c.name, c.at, c.victim) }

// otherVersion is the version that the lease holder does not run.
func (b *sandbox) otherVersion() string {
	if b.tags()[b.View().Holder()] == next {
		return now
	}
	return next
}

// request returns the walk's request, and the version that it installs, if any.
func (w walk) request(b *sandbox) (r box.Request, tag string) {
	if w.upgrade == nil {
		return box.Restart(wire.RestartRequest{Rolling: true, Limit: limit}), ""
	}
	u := *w.upgrade
	u.Tag, u.Limit = cmp.Or(u.Tag, b.otherVersion()), limit
	if u.AtBlock > 0 {
		u.AtBlock += b.Head()
	}
	return box.Upgrade(u), u.Tag
}

const (
	failing = "v9.9.1" // fails everywhere
	failed3 = "v9.9.2" // fails on the member selected by failOnHolder
)

// handOver are the moments at which a handoff between two steps is held: before it begins, before the holder stops, before the target starts.
var handOver = []string{"plan hand over", "stop", "start"}

var walks = []walk{
	{
		name:  "restart",
		steps: []step{at("plan validate"), work("restart", 1), at("plan restart"), work("restart", 2), at(handOver...), work("restart", 3)},
	},
	{
		name: "upgrade", upgrade: &wire.UpgradeRequest{},
		steps: []step{at("plan validate"), at("stage", "after stage", "plan stage"), work("switch", 1), at("plan switch"), work("switch", 2), at(handOver...), work("switch", 3)},
	},
	{
		name: "upgrade after a snapshot, at a block", upgrade: &wire.UpgradeRequest{AtBlock: 8, Snapshot: true},
		steps: []step{at("await trigger", "after await trigger", "plan await trigger"), at("chain snapshot", "after chain snapshot", "plan chain snapshot")},
	},
	{
		name: "upgrade that is rolled back", upgrade: &wire.UpgradeRequest{Tag: failing},
		prepare: func(b *sandbox) { b.layAll(failing, func(*drill.Member) string { return exits(failing) }) },
		steps:   []step{work("roll back", 1), at("plan roll back")},
	},
	{
		name: "upgrade that is rolled back everywhere", upgrade: &wire.UpgradeRequest{Tag: failed3, Undo: "all"},
		prepare: failOnHolder,
		steps:   []step{work("roll back", 2), {2, handOver[:1], "plan roll back"}, work("roll back", 3)},
	},
	{
		name: "hard fork", upgrade: &wire.UpgradeRequest{AtBlock: forkBlocks, HardFork: true},
		steps: []step{at("arm", "after arm", "plan arm"), at("fork", "stop fork", "after fork"), at("plan resume")},
	},
}

// failOnHolder installs a version that fails only on the current lease holder, which is switched last.
func failOnHolder(b *sandbox) {
	// An earlier kill may have ended a rollback halfway, and an upgrade skips the members that already run its version.
	if slices.Contains(slices.Collect(maps.Values(b.tags())), failed3) {
		b.RunOperation(box.Upgrade(wire.UpgradeRequest{Tag: now, Limit: limit}), endTime)
	}
	holder := b.View().Holder()
	b.layAll(failed3, func(m *drill.Member) string {
		if m.ID == holder {
			return exits(failed3)
		}
		return good(failed3)
	})
}

// matrix combines every step of every operation with every victim. The moment within the step varies from cell to cell; full has all of them.
func matrix(full bool) (cells []cell) {
	n := 0
	for _, w := range walks {
		for _, s := range w.steps {
			for _, v := range box.Victims {
				for i, name := range s.moments {
					if full || i == n%len(s.moments) {
						cells = append(cells, cell{w, moment{name, s.nth, s.between}, v})
					}
				}
				n++
			}
		}
	}
	return cells
}

// TestKillAtEveryStep kills, at each step of each operation, the leader, the member at work and its node, one at a time. After the restart
// the operation ends, with a reason if it failed; every node runs the version that the operation reports; the next operation succeeds; and
// nothing was signed twice. The steps are hit exactly: the managers wait at a step while a file requests it (manager.EnvHold).
func TestKillAtEveryStep(t *testing.T) {
	t.Attr("ci", "kill-points")
	t.Attr("clusters", "6")
	t.Parallel()
	box.RunKillMatrix(t, 6, matrix, func(t *testing.T, _ int) *sandbox { return layOut(t, drill.Options{}).up() }, (*sandbox).kill, func(*sandbox) {})
}

// kill performs one cell and returns how long after the restart the operation ended.
func (b *sandbox) kill(c cell) time.Duration {
	b.T.Helper()
	if c.prepare != nil {
		c.prepare(b)
	}
	b.HoldAll(c.at.name)
	before := b.tags()
	request, tag := c.request(b)
	id := b.StartOperation(request)
	m := b.reach(c, id)
	back := b.KillAndRestart(endTime, b.victim(c, id, m), c.victim == box.VictimNode, func() *drill.Member { // its node is being rolled back, so the lease holder's node counts
		return b.Get(b.View().Holder())
	})
	o := b.AwaitOperation(id, time.Until(back)+endTime)
	took := time.Since(back)
	if o.Outcome != "done" && o.Reason == "" {
		b.T.Errorf("%v: the operation is %s, and does not say why", c, o.Outcome)
	}
	b.AwaitHealthy()
	b.runs(c, o, tag, before)
	b.restart() // the next operation succeeds
	b.T.Logf("%v: %s is %s after %v: %s", c, c.name, o.Outcome, took.Round(time.Millisecond), o.Reason)
	return took
}

// runs compares the nodes' versions with the operation's result.
func (b *sandbox) runs(c cell, o wire.Operation, installed string, before map[string]string) {
	b.T.Helper()
	for id, tag := range b.tags() {
		want := before[id]
		if installed != "" && slices.Contains(o.Done, id) {
			want = installed
		}
		if tag != want {
			b.T.Errorf("%v: %s runs %s and not %s; the operation is %s (%s), through: %v", c, id, tag, want, o.Outcome, o.Reason, o.Done)
		}
		if err := b.Runs(b.T.Context(), b.Get(id), tag); err != nil {
			b.T.Errorf("%v: %v", c, err)
		}
	}
}

// reach waits until the operation is held at the cell's moment, and returns the member.
func (b *sandbox) reach(c cell, id string) *drill.Member {
	b.T.Helper()
	var at *drill.Member
	for n := range c.at.nth {
		if at != nil { // one of the earlier moments
			what := fmt.Sprintf("%v: going on", c)
			if !c.leads() {
				b.ReleaseHold(at)
			} else { // the next leader reaches it again
				b.HoldAll(c.at.between)
				b.AwaitHeld(endTime, what, id, c.at.between)
				b.HoldAll(c.at.name)
			}
		}
		at = b.AwaitHeld(endTime, fmt.Sprintf("%v: reaching it, %d of %d", c, n+1, c.at.nth), id, c.at.name)
	}
	return at
}

// leads reports whether the leader is held.
func (c cell) leads() bool { return box.HoldsLeader(c.at.name) }

// victim selects the process to kill. The leader is not the member at work, unless the leader performs the step.
func (b *sandbox) victim(c cell, id string, m *drill.Member) *drill.Member {
	b.T.Helper()
	view := b.AwaitOverview("a leader", func(o drill.Overview) bool { return o.Leader != "" }) // during a hard fork there is no lease holder
	switch {
	case c.victim == box.VictimLeader && c.leads():
		return m
	case c.victim == box.VictimLeader && view.Leader == m.ID:
		return b.MoveLeadershipFrom(m)
	case c.victim == box.VictimLeader:
		return b.Get(view.Leader)
	case c.at.name == "plan hand over" && c.victim == box.VictimMember:
		return b.Get(view.Holder())
	case c.leads():
		return b.Other(view.Holder(), m.ID)
	case c.victim == box.VictimNode && (c.at.name == "stop" || c.at.name == "start"):
		for _, o := range view.Operations {
			if o.Parent == id && o.To != "" {
				return b.Get(o.To)
			}
		}
		b.T.Fatalf("%v: there is no handoff", c)
	}
	return m
}
