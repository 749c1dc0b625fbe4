package watchdog

import (
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/node"
)

// write lets a disk of 1000 GiB lose some bytes each minute, and returns for how many minutes it was reported.
func (w *world) write(minutes int, bytes uint64) (reported int) {
	if w.spaces == nil {
		w.spaces = []node.Space{{Dir: "/data", Size: 1000 << 30, Free: 500 << 30, Least: 100 << 30}}
	}
	for range minutes {
		w.now = w.now.Add(time.Minute)
		w.spaces[0].Free -= bytes
		w.watchSpace(w.t.Context())
		reported += len(w.Seen().Rooms)
	}
	return reported
}

func TestAForecastOnlyWarns(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "a", "alice")
	w.kept = []string{"snapshots"}
	w.write(360, 1<<30)
	if rooms := w.Seen().Rooms; len(rooms) != 1 || rooms[0].Tight || rooms[0].Full > 3600 || len(w.done) > 0 {
		t.Errorf("got %+v and the actions %q, want only a warning of less than an hour", rooms, w.done)
	}
}

func TestLongWorkIsNoGrowth(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*world){
		"a load":     func(w *world) { w.up = time.Time{} },
		"a snapshot": func(w *world) { w.shoots = true },
		"a download": func(w *world) {
			step := fsm.Step{Name: fsm.StepFetch, Assignments: []fsm.Assignment{{Member: "a"}}}
			w.group.State.Operations = []fsm.Operation{{ID: 1, Kind: fsm.KindRestore, Outcome: fsm.Running, Steps: []fsm.Step{step}}}
		},
	} {
		w := newWorld(t, "b", "alice")
		got := w.write(30, 1<<20)
		begin(w)
		got += w.write(300, 1<<29)
		w.up, w.shoots, w.group.State.Operations = start, false, nil
		if got += w.write(360, 1<<20); got != 0 {
			t.Errorf("%s: got a warning for %d minutes, want none", name, got)
		}
	}
}

// The watchdog is not told of an operator's download.
func TestABurstIsNoGrowth(t *testing.T) {
	t.Parallel()
	for _, after := range []int{0, 20, 50, 100, 400} {
		w := newWorld(t, "b", "alice")
		if got := w.write(after, 1<<20) + w.write(80, 1<<30) + w.write(360, 1<<20); got != 0 {
			t.Errorf("after %d minutes: got a warning for %d minutes, want none", after, got)
		}
	}
}

func TestAWarningOutlastsASnapshot(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "b", "alice")
	w.write(150, 100<<20)
	w.shoots = true
	got := w.write(20, 1<<30)
	w.shoots = false
	if got += w.write(180, 100<<20); got != 200 {
		t.Errorf("got a warning for %d minutes, want all 200", got)
	}
}
