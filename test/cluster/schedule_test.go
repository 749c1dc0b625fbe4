package cluster

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestTheScheduleChanges moves our window. The lease stays with its holder, no slot is missed, and no older schedule is written back.
func TestTheScheduleChanges(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Producers: 3})
	began, before := time.Now(), b.View()
	p := b.Schedule()
	orders := [][]string{{p[1], p[0], p[2]}, {p[1], p[2], p[0]}, {p[0], p[1], p[2]}, {p[1], p[0]}, {p[0], p[1], p[2]}}
	const notice = 8 // slots: a node may already be building the next block under the old schedule
	at, lines := (drill.SlotNow()+notice)/36*36+36, ""
	for _, names := range orders {
		lines += fmt.Sprintf("%d %s\n", at, strings.Join(names, ","))
		at += 24 // not always a whole round
	}
	kit.WriteFile(t, b.ScheduleFile(), lines)
	box.AwaitSlot(at + 24)
	after, excused := b.View(), b.noGaps()
	if after.Lease.Epoch != before.Lease.Epoch {
		box.ErrorUnlessStalledAt(t, b.Failovers(began), "the lease moved: epoch %d, then %d", before.Lease.Epoch, after.Lease.Epoch)
	}
	if after.Round.Missed > excused || int(after.Round.Version) != len(orders) {
		t.Errorf("the round: %+v", after.Round)
	}
	history := box.Call(t, b.API().History, 0)
	version := regexp.MustCompile(`version (\d+)`)
	last := "9" // newest first
	for _, e := range history {
		if e.Kind != "round.schedule" {
			continue
		}
		if now := version.FindStringSubmatch(e.Text)[1]; now > last {
			t.Errorf("an older schedule was written back: %+v", history)
		} else {
			last = now
		}
	}
}

// TestTheScheduleChangesOnARealNode does the same on a chain of real nodes: our window moves, the other producers change, and for a while we
// are the only producer. Every slot has a block.
func TestTheScheduleChangesOnARealNode(t *testing.T) {
	b := start(t, drill.Options{Producers: 3, Nodeos: realNodeos(t)})
	before := b.View()
	p := b.Schedule()
	for _, names := range [][]string{{p[1], p[0], p[2]}, {p[1], p[2], p[0]}, {p[1], p[0]}, {p[0]}, p} {
		box.Must(t, b.SetSchedule(t.Context(), names))
		now := drill.SlotNow()
		time.Sleep(20 * time.Second)
		o := b.View()
		t.Logf("%s since slot %d: %+v", strings.Join(names, ", "), now, o.Round)
		if o.Lease.Epoch != before.Lease.Epoch {
			t.Errorf("the lease moved: epoch %d, then %d", before.Lease.Epoch, o.Lease.Epoch)
			before = o
		}
	}
	if o := b.View(); o.Round.Missed > b.noGaps() {
		t.Errorf("the round: %+v", o.Round)
	}
}

// noGaps fails if a slot of any producer has no block, and returns the number of those that stalls excuse.
func (b *sandbox) noGaps() (excused int) {
	b.T.Helper()
	list, err := b.Chain(b.T.Context(), 2)
	box.Must(b.T, err)
	_, missed := drill.Missed(list, b.Schedule(), b.Schedule(), b.First, list[len(list)-1].Slot)
	left := box.Unexcused(b.T, missed)
	if len(left) > 0 {
		b.T.Errorf("slots without a block: %v", left)
	}
	return len(missed) - len(left)
}
