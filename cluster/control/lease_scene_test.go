package control

import (
	"log/slog"
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// scene is member a in the world of controltest, for tables in which each row changes one thing.
type scene struct {
	*machine
	t     *testing.T
	s     *fsm.State
	peers map[string]health.Peer
	in    leaseInput // input adds the state, the reports and the time
	lines strings.Builder
}

func newScene(t *testing.T) *scene {
	c := &scene{t: t}
	c.s, c.peers = world()
	c.machine = newMachine(t, newGroup(c.s, c.peers), "a", incA)
	c.log = slog.New(slog.NewTextHandler(&c.lines, &slog.HandlerOptions{Level: slog.LevelDebug}))
	return c
}

// rows maps the name of a case to its change and the expected answer.
type rows[T comparable] map[string]struct {
	change func(*scene)
	want   T
}

// check applies base and each row's change to a new scene, and asks it. A text need only contain the expected one,
// unless that is empty.
func (table rows[T]) check(t *testing.T, base func(*scene), ask func(*scene) T) {
	t.Helper()
	for name, row := range table {
		c := newScene(t)
		base(c)
		row.change(c)
		got := ask(c)
		text, _ := any(got).(string)
		part, _ := any(row.want).(string)
		if got != row.want && (part == "" || !strings.Contains(text, part)) {
			t.Errorf("%s: got %#v, want %#v", name, got, row.want)
		}
	}
}

func unchanged(*scene) {}

// atSlot moves the clock. All members have just reported the block before that slot.
func atSlot(slot chain.Slot) func(*scene) {
	return func(c *scene) {
		c.slot = slot
		for id := range c.peers {
			c.peer(id, func(p *health.Peer) {
				p.Seen, p.Report.At, p.Report.Head = timeOf(slot), slot.UnixMilli(), blockOf(slot-1)
			})
		}
	}
}

// all combines changes.
func all(changes ...func(*scene)) func(*scene) {
	return func(c *scene) {
		for _, change := range changes {
			change(c)
		}
	}
}

func reports(id string, change func(*health.Report)) func(*scene) {
	return func(c *scene) { c.peer(id, func(p *health.Peer) { change(&p.Report) }) }
}

func record(id string, change func(*fsm.Member)) func(*scene) {
	return func(c *scene) {
		m := c.s.Members[id]
		change(&m)
		c.s.Members[id] = m
	}
}

func dead(id string) func(*scene) {
	return func(c *scene) { c.peer(id, func(p *health.Peer) { p.Alive = false }) }
}

func unheard(id string) func(*scene) { return func(c *scene) { delete(c.peers, id) } }

func headOf(id string, slot chain.Slot) func(*scene) {
	return reports(id, func(r *health.Report) { r.Head = blockOf(slot) })
}

func nodeOf(id, state string) func(*scene) {
	return reports(id, func(r *health.Report) { r.Node, r.Fit = state, false })
}

func onFork(id string) func(*scene) { return reports(id, func(r *health.Report) { r.Forked = true }) }

// replacedProcess makes a member's reports come from another process than the one in its record.
func replacedProcess(id string) func(*scene) {
	return reports(id, func(r *health.Report) { r.Incarnation = "another" })
}

func startedAt(slot chain.Slot, ids ...string) func(*scene) {
	return func(c *scene) {
		for _, id := range ids {
			record(id, func(m *fsm.Member) { m.Started = slot.UnixMilli() })(c)
		}
	}
}

func yieldedFrom(slot chain.Slot) func(*scene) {
	return func(c *scene) { c.s.Yielded = &fsm.Yielded{From: slot} }
}

func leaseReleased(c *scene) { c.s.Lease.Released = true }
func noLeaseYet(c *scene)    { c.s.Lease = fsm.Lease{} }
func recovered(c *scene)     { c.s.Lease.Holder, c.s.Lease.Incarnation, c.s.Lease.Released = "", "", true }
func fixedLease(c *scene)    { c.s.Cluster.FixedLease = true }
func takingOver(c *scene)    { c.in.takeOver = true }
func noSchedule(c *scene)    { c.s.Round.Schedule = nil }

// amongOthers gives us the windows that begin at the slots 72, 108, 144 and so on.
func amongOthers(c *scene) { c.s.Round.Schedule = []string{"bp", "x", "y"} }

func onlyMemberA(c *scene) {
	for _, id := range []string{"b", "c"} {
		delete(c.s.Members, id)
		delete(c.peers, id)
	}
}

func handoffRuns(c *scene) {
	c.s.Operations = []fsm.Operation{{ID: 5, Kind: fsm.KindHandoff, Outcome: fsm.Running, Handoff: &fsm.Handoff{}}}
}

// hardForkAt starts a hard fork. The members in ended have finished their part, and the first of them with success.
func hardForkAt(block uint32, endedAt chain.Slot, ended ...string) func(*scene) {
	return func(c *scene) {
		step := fsm.Step{Name: fsm.StepFork}
		for _, id := range c.s.MemberIDs() {
			part := fsm.Assignment{Member: id}
			if strings.Contains(strings.Join(ended, " "), id) {
				part.Ended = endedAt.UnixMilli()
			}
			step.Assignments = append(step.Assignments, part)
		}
		roll := &fsm.Roll{Upgrade: &fsm.Upgrade{AtBlock: block}, Done: ended[:min(1, len(ended))]}
		c.s.Operations = []fsm.Operation{{
			ID: 7, Kind: fsm.KindUpgrade, Outcome: fsm.Running, Roll: roll, Steps: []fsm.Step{step},
		}}
	}
}

func (c *scene) peer(id string, change func(*health.Peer)) { changePeer(c.peers, id, change) }

func (c *scene) input() leaseInput {
	in := c.in
	in.state, in.peers, in.now, in.at = c.s, c.peers, c.slot, c.now()
	return in
}

// ask runs a controller once, and returns its error.
func (c *scene) ask(controller Controller) error {
	_, err := controller.Reconcile(c.t.Context(), c.s)
	return err
}

func (c *scene) logged(message string) int { return strings.Count(c.lines.String(), message) }
