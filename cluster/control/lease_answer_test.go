package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// answering is a group whose leader has sent a lease with an answer.
type answering struct {
	*group
	lease *fsm.Lease
}

func (g answering) AnsweredLease() (fsm.Lease, <-chan struct{}) { return *g.lease, nil }

// newAnswered returns a holder whose answer a test can change. At first it is the applied lease.
func newAnswered(t *testing.T, change func(*fsm.State)) (extending, *fsm.Lease) {
	e := newExtending(t, change)
	answer := e.group.State.Lease
	e.SetCluster(answering{e.group, &answer})
	return e, &answer
}

func TestAnAnswerOpensOnlyAnOpenGate(t *testing.T) {
	for name, c := range map[string]struct {
		change func(extending)
		opens  bool
	}{
		"an open lease":       {func(extending) {}, true},
		"closed by a handoff": {func(e extending) { e.Manager.gate.Close(e.group.State.Lease.Epoch) }, false},
		"sealed by an alarm":  {func(e extending) { e.Manager.gate.Seal("a block was signed twice") }, false},
		"released":            {func(e extending) { e.group.Set(func(s *fsm.State) { s.Lease.Released = true }) }, false},
		"granted to another":  {func(e extending) { e.group.Set(func(s *fsm.State) { s.Lease.Holder = "b" }) }, false},
	} {
		e, answer := newAnswered(t, func(*fsm.State) {})
		answer.Last += 3
		c.change(e)
		gate := &permitRecorder{Gate: e.Manager.gate}
		e.Manager.gate = gate
		if _, err := (&permitController{e.Manager}).Reconcile(t.Context(), e.withAnswer(e.group.State)); err != nil {
			t.Fatal(err)
		}
		want := chain.Slot(0)
		if c.opens {
			want = answer.Last
		}
		if gate.last != want {
			t.Errorf("%s: got a permit up to slot %d, want %d", name, gate.last, want)
		}
	}
}

// permitRecorder is a gate that notes the end of its permit.
type permitRecorder struct {
	Gate
	last chain.Slot
}

func (g *permitRecorder) Permit(_ uint64, _, last chain.Slot) { g.last = last }

func TestTheEndOfAWindowRisksNoThirdSlot(t *testing.T) {
	e, _ := newAnswered(t, func(s *fsm.State) { s.Round.Schedule = []string{"x", "y", "bp"} }) // our window is 96..107
	for gate, want := range map[GateView]chain.Slot{{Given: 104}: 105, {Given: 105}: 112, {Wanted: 106}: 112} {
		if got := planExtend(e.group.State, gate, timeOf(104), slotTime); got != want {
			t.Errorf("given %d, wanted %d: got slot %d, want %d", gate.Given, gate.Wanted, got, want)
		}
	}
}

func TestTheReserveIsConstant(t *testing.T) {
	for slots, want := range map[uint64]int64{fsm.DefaultSlots: 500, 5: 1000} {
		e, _ := newAnswered(t, func(s *fsm.State) { s.Cluster.Slots = slots })
		for _, slot := range []chain.Slot{96, 100, 104} { // each run is 1.5 s late
			e.at(t, slot, 0)
		}
		got := e.report(e.group.State).Reserve
		if got.Ms != want || got.Cause != health.ReserveConstant || got.Stalls != 2 {
			t.Errorf("with %d slots: got %+v, want a constant %d ms and 2 stalls", slots, got, want)
		}
	}
}

// If it asked for ever later slots, it would keep the lease and sign none of them.
func TestAHolderWithoutAnswersOrLogAsksForNoMore(t *testing.T) {
	for name, change := range map[string]func(*fsm.State){
		"by default":     func(*fsm.State) {},
		"with 5 slots":   func(s *fsm.State) { s.Cluster.Slots = 5 },
		"in maintenance": func(s *fsm.State) { s.Cluster.Maintenance = true },
		"a fixed lease":  func(s *fsm.State) { s.Cluster.FixedLease = true },
	} {
		e, _ := newAnswered(t, change)
		var asked chain.Slot
		e.group.DiskStalled = true
		e.group.Before = func(c fsm.Command) error { asked = c.(fsm.Extend).Last; return errLost }
		e.at(t, 104, 0)
		first := asked
		for slot := chain.Slot(105); slot < 114; slot++ {
			e.at(t, slot, 0)
		}
		if asked != first {
			t.Errorf("%s: got a request for slot %d, want none beyond %d", name, asked, first)
		}
	}
}

func TestAHolderWhoseLogStaysBehindGivesWay(t *testing.T) {
	for lag, want := range map[chain.Slot]bool{0: false, 6: false, 100: true} {
		var watched logLag
		var longest time.Duration
		for slot := chain.Slot(200); slot < 220; slot++ {
			applied, known := fsm.Lease{Epoch: 1, Last: slot - lag}, fsm.Lease{Epoch: 1, Last: slot}
			longest = max(longest, watched.observe(applied, known, timeOf(slot)))
		}
		s, _ := world()
		_, reason := planRelease(releaseInput{state: s, ours: true, node: NodeView{State: "running", Healthy: true}, logLag: longest})
		if got := strings.Contains(reason, "raft log"); got != want {
			t.Errorf("%d slots behind: got the reason %q, want a release: %v", lag, reason, want)
		}
	}
}
