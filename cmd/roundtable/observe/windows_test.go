package observe

import (
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

func TestAForkAndAGapShowInTheCount(t *testing.T) {
	var b blocks
	var a slotTally
	ours := []string{"mybp"} // its windows begin at 1200, 1236 ...
	v := &node.View{Running: true, LIB: 1}
	for _, name := range schedule {
		v.Schedule.Producers = append(v.Schedule.Producers, nodeapi.Producer{Name: name})
	}
	receive := func(num uint32, from, to chain.Slot) wire.Round {
		for slot := from; slot <= to; slot, num = slot+1, num+1 {
			b.add(nodeapi.BlockInfo{Num: num, Time: nodeapi.Time{Time: time.UnixMilli(slot.UnixMilli())}})
		}
		a.count(&b, v, ours)
		return a.round(&b, v, ours, time.UnixMilli(to.UnixMilli()))
	}
	if r := receive(1, 1199, 1216); r.Signed != 12 || !r.Windows[0].Provisional || a.counters.Signed != 0 {
		t.Errorf("on its own fork: %+v, counters %+v", r, a.counters)
	}
	v.LIB = 5
	r := receive(2, 1212, 1230)
	if r.Signed != 0 || r.Missed != 12 || r.Windows[0].Provisional || a.counters != (wire.Total{Due: 12, Missed: 12}) {
		t.Errorf("after the switch: %+v, counters %+v", r, a.counters)
	}
	r = a.round(&b, v, ours, time.UnixMilli(chain.Slot(1290).UnixMilli()))
	if !slices.Equal(r.Uncounted, []wire.Uncounted{{Since: formatSlotTime(1236)}}) {
		t.Errorf("without new blocks: %+v", r.Uncounted)
	}
	if r := receive(500, 1800, 1801); !slices.Equal(r.Uncounted, []wire.Uncounted{{Since: formatSlotTime(1236), Until: formatSlotTime(1800)}}) {
		t.Errorf("after blocks that were not read: %+v", r.Uncounted)
	}
}

func TestWindowsBeforeANewScheduleAreCountedByTheirBlocks(t *testing.T) {
	const change = 1236 // the first slot of the new schedule
	old := []string{"alder", "mybp", "oak"}
	for name, tc := range map[string]struct {
		after                []string
		down                 string
		signed, missed, gaps int
	}{
		"no change, another is down":   {after: old, down: "alder", signed: 24},
		"no change, we are down":       {after: old, down: "mybp", missed: 24},
		"one who is down is voted out": {after: []string{"mybp", "oak", "pine"}, down: "alder", signed: 24, gaps: 2},
		"we get the place of another":  {after: []string{"mybp", "oak", "pine"}, signed: 24},
		"we are voted out":             {after: []string{"alder", "pine", "oak"}, signed: 12},
		"we are down before and after": {after: []string{"mybp", "oak", "pine"}, down: "mybp", missed: 12, gaps: 1},
	} {
		var b blocks
		var a slotTally
		v := &node.View{Running: true}
		for _, producer := range tc.after {
			v.Schedule.Producers = append(v.Schedule.Producers, nodeapi.Producer{Name: producer})
		}
		for slot := chain.Slot(1187); slot <= 1272; slot++ {
			names := old
			if slot >= change {
				names = tc.after
			}
			if producer := names[slot.Owner(len(names))]; producer != tc.down {
				at := nodeapi.Time{Time: time.UnixMilli(slot.UnixMilli())}
				b.add(nodeapi.BlockInfo{Num: b.newestNum() + 1, Producer: producer, Time: at})
			}
		}
		a.count(&b, v, []string{"mybp"})
		total := sum(a.dropped, a.finished(a.marks))
		if total.Signed != tc.signed || total.Missed != tc.missed || len(a.gaps) != tc.gaps {
			t.Errorf("%s: got %+v and the gaps %v, want %+v", name, total, a.gaps, tc)
		}
	}
}

func TestTheTotalsOutlastTheMarks(t *testing.T) {
	const windows = 2 * maxMarks
	var b blocks
	var a slotTally
	v := &node.View{Running: true}
	v.Schedule.Producers = []nodeapi.Producer{{Name: "mybp"}}
	for slot := chain.Slot(1200); slot <= 1200+windows*chain.WindowSlots; slot++ {
		if slot%chain.WindowSlots == 5 {
			continue
		}
		b.add(nodeapi.BlockInfo{Num: b.newestNum() + 1, Time: nodeapi.Time{Time: time.UnixMilli(slot.UnixMilli())}})
		v.LIB = b.newestNum()
		if slot%100 == 0 { // several rounds at once
			a.count(&b, v, []string{"mybp"})
		}
	}
	want := wire.Total{Due: 12 * windows, Signed: 11 * windows, Missed: windows}
	if a.counters != want || len(a.marks) > maxMarks {
		t.Errorf("got %+v from %d windows, want %+v from at most %d", a.counters, len(a.marks), want, maxMarks)
	}
}
