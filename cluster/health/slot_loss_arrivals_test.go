package health

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/chain"
)

const start chain.Slot = 12_000 // the first slot of a window

func TestArrivalsKeepTheEdgesOfAWindow(t *testing.T) {
	var a Arrivals
	for _, b := range []Arrival{
		{start + 1, 5}, {start, 900}, {start + 10, -40}, {start + 4, 7}, {start, -3}, {start + 10, 800},
	} {
		a.Add("alice", b, start+11)
	}
	want := ReceivedBlock{Producer: "alice", First: Arrival{start, -3}, Last: Arrival{start + 10, -40}}
	if got, _ := a.Window(start + 11); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, other := range []chain.Slot{start - 1, start + 12, start + keptWindows*chain.WindowSlots} {
		if got, found := a.Window(other); found {
			t.Errorf("slot %d: got %+v, want nothing", other, got)
		}
	}
}

func TestAProducerIsListedFromTheEndOfItsWindowUntilItIsStale(t *testing.T) {
	var a Arrivals
	older, newer := Arrival{start, time.Second}, Arrival{start + 24, time.Millisecond}
	a.Add("alice", older, older.Slot)
	a.Add("alice", newer, newer.Slot)
	only := func(b Arrival) map[string]ReceivedBlock { return map[string]ReceivedBlock{"alice": {"alice", b, b}} }
	for now, want := range map[chain.Slot]map[string]ReceivedBlock{
		start + 11:                             {},
		newer.Slot + 11:                        only(older),
		newer.Slot + 12:                        only(newer),
		newer.Slot + 126*chain.WindowSlots - 1: only(newer), // a round of the longest schedule
		newer.Slot + keptWindows*chain.WindowSlots: {},
	} {
		if diff := cmp.Diff(want, a.ByProducer(now)); diff != "" {
			t.Errorf("at slot %d (-want +got):\n%s", now, diff)
		}
	}
}

func TestImpossibleArrivalsAreIgnored(t *testing.T) {
	const ring = keptWindows * chain.WindowSlots
	var a Arrivals
	a.Add("alice", Arrival{Slot: start}, start)
	a.Add("bob", Arrival{Slot: start + ring}, start)
	a.Add("bob", Arrival{Slot: start - ring}, start) // a node that syncs
	a.Add("no\xffname", Arrival{Slot: start}, start)
	if got, _ := a.Window(start); got.Producer != "alice" {
		t.Errorf("got %+v, want the window of alice", got)
	}
}

func TestTheNumberOfProducersIsBounded(t *testing.T) {
	var a Arrivals
	for slot := start; slot < 2*start; slot++ {
		a.Add(string(chain.AppendName(nil, uint64(slot)<<44)), Arrival{Slot: slot}, slot)
	}
	if got := len(a.ByProducer(2 * start)); got == 0 || got > keptWindows {
		t.Errorf("got %d producers, want 1 to %d", got, keptWindows)
	}
}
