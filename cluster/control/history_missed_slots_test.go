package control

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// rememberingGate has signed some slots, and forgotten those before one.
type rememberingGate struct {
	noGate
	signed []chain.Slot
	since  chain.Slot
}

func (g rememberingGate) GaveSignature(slot chain.Slot) (gave, known bool) {
	return slices.Contains(g.signed, slot), slot >= g.since
}

func TestRoundMissedExplainsEachSlot(t *testing.T) {
	const first chain.Slot = 3612 // of bp's window, between alice's and carol's
	const text = "4 of 12 slots in the window from slot 3612"
	const neighbors = "previous=alice previous_block=11th previous_latency=340ms " +
		"next=carol next_block=1st next_latency=-25ms"
	held := func(holder, incarnation string, from, to chain.Slot) fsm.Lease {
		return fsm.Lease{Epoch: uint64(from), Holder: holder, Incarnation: incarnation, First: from, Last: to}
	}
	own := []fsm.Lease{held("b", "now", first-50, first+20)}
	for name, c := range map[string]struct {
		leases   []fsm.Lease
		by       string // who counted the window
		gate     Gate
		deaf     bool // the node has received nothing
		schedule []string
		want     string // the end of b's line; "": it logs none
	}{
		"the holder": {leases: own, by: "b", gate: rememberingGate{signed: []chain.Slot{first + 10, first + 11}},
			want: "signed=11th,12th unsigned=1st,2nd holder=b " + neighbors},
		"a failover, at the new holder": {
			leases: []fsm.Lease{held("a", "x", first-50, first), held("b", "now", first+2, first+20)}, by: "b",
			gate: rememberingGate{signed: []chain.Slot{first + 11}},
			want: "signed=12th unsigned=2nd,11th unknown=1st holder=a,b " + neighbors},
		"a former holder, which did not count the window": {
			leases: []fsm.Lease{held("b", "now", first-50, first+1), held("a", "x", first+2, first+20)}, by: "a",
			gate: rememberingGate{signed: []chain.Slot{first}},
			want: "signed=1st unsigned=2nd unknown=11th,12th holder=b,a " + neighbors},
		"a manager that has restarted": {
			leases: []fsm.Lease{held("b", "before", first-50, first+20)}, by: "a", gate: rememberingGate{}, deaf: true,
			want: "unknown=1st,2nd,11th,12th holder=b previous=alice previous_latency=unknown next=carol next_latency=unknown"},
		"a gate that has forgotten": {leases: own, by: "b", gate: rememberingGate{since: first + 2},
			want: "unsigned=11th,12th unknown=1st,2nd holder=b " + neighbors},
		"a lease that the state has forgotten": {
			leases: []fsm.Lease{held("b", "now", first+30, first+40)}, by: "b", gate: rememberingGate{},
			want: "unknown=1st,2nd,11th,12th " + neighbors},
		"no other producer": {leases: own, by: "b", gate: rememberingGate{}, deaf: true, schedule: []string{"bp"},
			want: "unsigned=1st,2nd,11th,12th holder=b"},
		"a member that held only slots with a block": {by: "a", gate: rememberingGate{}, leases: []fsm.Lease{
			held("a", "x", first-50, first+1), held("b", "now", first+2, first+9), held("a", "x", first+10, first+20)}},
	} {
		t.Run(name, func(t *testing.T) {
			node := newNodeos()
			arrive := func(producer string, slot chain.Slot, ms time.Duration) {
				node.Arrivals().Add(producer, health.Arrival{Slot: slot, Latency: ms * time.Millisecond}, slot)
			}
			if !c.deaf {
				arrive("alice", first-3, -100)
				arrive("alice", first-2, 340)
				arrive("carol", first+12, -25)
				arrive("carol", first+13, -60)
			}
			var out bytes.Buffer
			m := newTestManager(t, Config{
				Record: fsm.Member{ID: "b", Incarnation: "now"}, Node: node, Gate: c.gate,
				Log: slog.New(slog.NewTextHandler(&out, nil)),
			})
			last := len(c.leases) - 1
			s := &fsm.State{
				Index: 1, Cluster: fsm.Cluster{Producers: []string{"bp"}}, Past: c.leases[:last], Lease: c.leases[last],
				Round: fsm.Round{
					Schedule: []string{"alice", "bp", "carol"},
					Windows:  []fsm.Window{{Producer: "bp", First: first, Due: 12, Signed: 8, Missed: 4, Slots: "mmssssssssmm"}},
				},
				History: []fsm.Event{{Index: 1, Kind: "round.missed", By: c.by, Text: text}}, // as in a log without details
			}
			if c.schedule != nil {
				s.Round.Schedule = c.schedule
			}
			if _, err := (&historyLogger{Manager: m, joined: true}).Reconcile(t.Context(), s); err != nil {
				t.Fatal(err)
			}
			_, got, _ := strings.Cut(strings.TrimSpace(out.String()), text+`" `)
			if got != c.want || c.want == "" && out.Len() > 0 {
				t.Errorf("got %q, want a line that ends with %q", out.String(), c.want)
			}
		})
	}
}
