package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
)

// TestTheScheduleChanges moves our window. The lease stays with its holder, no slot is missed, and no older schedule is written back.
func TestTheScheduleChanges(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Producers: 3})
	before, err := b.Overview(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p := b.Schedule()
	orders := [][]string{{p[1], p[0], p[2]}, {p[1], p[2], p[0]}, {p[0], p[1], p[2]}, {p[1], p[0]}, {p[0], p[1], p[2]}}
	const notice = 8 // slots: a node may already be building the next block under the old schedule
	at, lines := (drill.SlotNow()+notice)/36*36+36, ""
	for _, names := range orders {
		lines += fmt.Sprintf("%d %s\n", at, strings.Join(names, ","))
		at += 24 // not always a whole round
	}
	if err := os.WriteFile(b.ScheduleFile(), []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	for drill.SlotNow() < at+24 {
		time.Sleep(time.Second)
	}
	after, err := b.Overview(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if after.Lease.Epoch != before.Lease.Epoch {
		t.Errorf("the lease moved: epoch %d, then %d", before.Lease.Epoch, after.Lease.Epoch)
	}
	if after.Round.Missed != 0 || int(after.Round.Version) != len(orders) {
		t.Errorf("the round: %+v", after.Round)
	}
	a, err := box.Ask(t.Context(), b.Members[0], http.MethodGet, "/cluster/history", "")
	if err != nil {
		t.Fatal(err)
	}
	var history []struct{ Kind, Text string }
	if err := json.Unmarshal(a.Body, &history); err != nil {
		t.Fatal(err)
	}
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
		if err := b.SetSchedule(t.Context(), names); err != nil {
			t.Fatal(err)
		}
		now := drill.SlotNow()
		wait(t, 20*time.Second)
		o := b.View()
		t.Logf("%s since slot %d: %+v", strings.Join(names, ", "), now, o.Round)
		if o.Lease.Epoch != before.Lease.Epoch {
			t.Errorf("the lease moved: epoch %d, then %d", before.Lease.Epoch, o.Lease.Epoch)
			before = o
		}
	}
	list, err := b.Chain(t.Context(), 2)
	if err != nil {
		t.Fatal(err)
	}
	for i, block := range list {
		if i > 0 && block.Slot >= b.First && block.Slot != list[i-1].Slot+1 {
			t.Errorf("%d slots have no block before %d of %s in slot %d", block.Slot-list[i-1].Slot-1, block.Num, block.Producer, block.Slot)
		}
	}
	if o := b.View(); o.Round.Missed != 0 {
		t.Errorf("the round: %+v", o.Round)
	}
}
