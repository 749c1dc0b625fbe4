package control

import (
	"testing"

	"roundtable/chain"
	"roundtable/fsm"
)

// TestOwner: the schedule of its time decides a past slot's producer.
func TestOwner(t *testing.T) {
	old, changed := []string{"us", "x", "y"}, []string{"x", "us", "y"} // from slot 108 on; windows of 12
	k := &recentBlocks{}
	k.recordSchedule(NodeView{Schedule: old, Head: chain.Block{Slot: 70}})
	for slot := chain.Slot(72); slot < 180; slot++ {
		names := old
		if slot >= 108 {
			names = changed
		}
		name := names[slot.Owner(3)]
		if slot == 118 {
			k.recordSchedule(NodeView{Schedule: changed, Head: chain.Block{Slot: 117}}) // learned ten blocks late
		}
		if name != "us" && slot != 150 { // all of ours are missed
			k.add(seenBlock{block: blockOf(slot), producer: name})
		}
	}
	for _, c := range []struct {
		slot chain.Slot
		want string
	}{
		{72, "us"}, {83, "us"}, {84, "x"}, {107, "y"}, {108, "x"}, {119, "x"}, {120, "us"}, {131, "us"}, {132, "y"}, {144, "x"}, {150, "x"}, {156, "us"}, {179, "y"}, {180, "x"},
	} {
		if got, ok := k.owner(c.slot); !ok || got != c.want {
			t.Errorf("slot %d: %q %v, want %q", c.slot, got, ok, c.want)
		}
	}
	if name, ok := (&recentBlocks{}).owner(5); ok {
		t.Errorf("nothing is known, yet it is %q", name)
	}
}

// TestAnEmptyWindowAtAChange: the producer is unknown if both schedules fit the neighbouring blocks.
func TestAnEmptyWindowAtAChange(t *testing.T) {
	k := &recentBlocks{}
	k.recordSchedule(NodeView{Schedule: []string{"x", "us"}, Head: chain.Block{Slot: 5}})
	k.add(seenBlock{block: blockOf(11), producer: "x"})
	k.add(seenBlock{block: blockOf(24), producer: "z"})
	k.recordSchedule(NodeView{Schedule: []string{"z", "x"}, Head: chain.Block{Slot: 24}})
	if name, ok := k.owner(15); ok {
		t.Errorf("guessed %q", name)
	}
}

// TestAScheduleChangeIsNoSilence: the holder keeps the lease when a schedule change gives its slots to another producer,
// or the reverse.
func TestAScheduleChangeIsNoSilence(t *testing.T) {
	s, _ := world()
	s.Cluster.Producers, s.Lease = []string{"us"}, fsm.Lease{Epoch: 3, Holder: "a", Incarnation: incA, First: 60, Last: 140}
	for _, c := range []struct {
		name     string
		old, now []string
		silent   bool
	}{
		{"our window became another's", []string{"y", "us", "x"}, []string{"us", "x", "y"}, false},
		{"another's window became ours", []string{"us", "x", "y"}, []string{"y", "us", "x"}, false},
		{"ours went by", []string{"y", "us", "x"}, []string{"y", "us", "x"}, true},
	} {
		k := &recentBlocks{}
		k.recordSchedule(NodeView{Schedule: c.old, Head: chain.Block{Slot: 60}})
		changed := chain.Slot(84) // to 95: the window under test
		if c.name == "another's window became ours" {
			changed = 96
		}
		for slot := chain.Slot(60); slot < 97; slot++ {
			names := c.old
			if slot >= changed {
				names = c.now
			}
			if name := names[slot.Owner(3)]; name != "us" {
				k.add(seenBlock{block: blockOf(slot), producer: name})
			}
		}
		s.Round.Schedule = c.now
		k.recordSchedule(NodeView{Schedule: c.now, Head: chain.Block{Slot: 96}})
		in := releaseInput{state: s, ours: true, owner: k.owner, now: 97, resumed: 60, gate: GateView{Given: 83}, node: NodeView{State: "running", Healthy: true}}
		if _, reason := planRelease(in); (reason != "") != c.silent {
			t.Errorf("%s: got reason %q, want a reason to release = %v", c.name, reason, c.silent)
		}
	}
}

func TestRecentBlocksStayBoundedAndInOrder(t *testing.T) {
	const last = 10 * keptSlots
	k := &recentBlocks{}
	for slot := chain.Slot(2); slot <= last; slot += 2 {
		k.add(seenBlock{block: blockOf(slot), producer: "x"})
		k.add(seenBlock{block: blockOf(slot - 1), producer: "x"})
		k.add(seenBlock{block: blockOf(slot), producer: "y"}) // after a fork switch
	}
	if got, most := len(k.blocks), keptSlots+keptSlots/8; got > most {
		t.Errorf("got %d blocks, want at most %d", got, most)
	}
	for slot, want := range map[chain.Slot]string{last: "y", last - 1: "x", last - keptSlots: "y"} {
		if got, _ := k.owner(slot); got != want {
			t.Errorf("slot %d: got producer %q, want %q", slot, got, want)
		}
	}
}
