package schedule_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
)

// restart stops some managers at once, and starts them again after a pause. The first member then leads.
func (w *world) restart(pause time.Duration, ids ...string) {
	w.depose()
	for _, id := range ids {
		w.processes[id].stop()
	}
	time.Sleep(pause)
	for _, id := range ids {
		w.start(id)
	}
	w.lead(members[0])
}

func TestWhatCountsAsAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*world)
		want  int
	}{
		"an idle hour":     {func(*world) { time.Sleep(time.Hour) }, 0},
		"the leader dies":  {func(w *world) { w.cutOff("a", true); w.lead("b") }, 0},
		"all restart":      {func(w *world) { w.restart(time.Second, members...) }, 1},
		"two restart":      {func(w *world) { w.restart(time.Second, "b", "c") }, 1},
		"all were frozen":  {func(w *world) { w.restart(2 * time.Minute) }, 1},
		"one of two alive": {func(w *world) { w.cutOff("c", true); w.restart(time.Second, "b") }, 1},
		"another history":  {func(w *world) { w.locked(func() { w.diverged = "b" }); w.restart(time.Second, "a") }, 1},
		"one of two alive, and no leader stays": {func(w *world) {
			w.cutOff("c", true)
			w.restart(time.Second, "b")
			w.alternateLeaders(time.Minute, "a", "b")
			w.depose()
		}, 1},
		"a rolling restart": {func(w *world) {
			for _, id := range members {
				w.restart(time.Second, id)
				time.Sleep(100 * time.Millisecond)
			}
		}, 0},
		"the first leader cannot mark": {func(w *world) {
			w.locked(func() { w.clockOff = true })
			w.restart(time.Second, members...)
			time.Sleep(10 * time.Second)
			w.lead("b")
			w.locked(func() { w.clockOff = false })
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, got := newWorld(t, 0, t.TempDir()), 0
				w.applied = func(_, _ *fsm.State, e fsm.Entry) {
					if confirm, ok := e.Command.(fsm.ConfirmLog); ok && confirm.Outage {
						got++
					}
				}
				for _, id := range members {
					w.start(id)
				}
				w.lead("a")
				time.Sleep(time.Second)
				c.fault(w)
				time.Sleep(time.Minute)
				if w.end(); got != c.want {
					t.Errorf("got %d outages, want %d", got, c.want)
				}
			})
		})
	}
}

// The members of an old cluster can renew their records only after it has reached fsm.Floor.
func TestTheFirstConfirmationWaitsForTheMembersRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0, t.TempDir())
		defer w.end()
		stored := w.state
		for _, id := range members {
			w.start(id)
		}
		renewed := w.state.Members
		w.locked(func() {
			w.state = stored
			w.publish()
		})
		w.lead("a")
		for count, id := range members {
			time.Sleep(time.Second)
			var confirmed bool
			w.locked(func() { confirmed = w.state.Continuity.At != 0 })
			if want := count >= 2; confirmed != want {
				t.Errorf("with %d of 3 records renewed: confirmed is %v, want %v", count, confirmed, want)
			}
			put := fsm.PutMember{Member: renewed[id]}
			if _, err := w.append(fsm.Entry{At: time.Now().UnixMilli(), By: id, Command: put}); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// putBack takes an image of each host, lets the cluster go on, and then continues from the images of a majority. The
// third host keeps running unheard, and restarts with their log later.
func (l *ledger) putBack(rng *rand.Rand) {
	pause := func(most int) { time.Sleep(time.Duration(1+rng.IntN(most)) * time.Millisecond) }
	var images [3]*fsm.State
	if rng.IntN(3) == 0 { // of stopped hosts
		l.end()
		images = [3]*fsm.State{l.state, l.state, l.state}
		l.restart(time.Second, members...)
	} else {
		for i := range images {
			pause([]int{1, 10_000}[rng.IntN(2)])
			l.locked(func() { images[i] = l.state })
		}
	}
	pause(90_000)
	order := rng.Perm(3)
	majority, third := []string{members[order[0]], members[order[1]]}, members[order[2]]
	image := images[max(order[0], order[1])] // raft elects the longer log
	l.cutOff(third, true)
	for range 1 + rng.IntN(3) { // the hosts may go down again, also before a leader has done anything
		for _, id := range majority {
			l.cutOff(id, true)
			l.processes[id].stop()
		}
		time.Sleep(maxDelay + time.Second) // no proposal outlives its host
		if image != nil {
			l.locked(func() { l.state, image = image, nil })
		}
		for _, id := range majority {
			l.start(id)
		}
		if rng.IntN(4) > 0 {
			l.lead(majority[0])
		}
		pause([]int{10, 40_000}[rng.IntN(2)])
	}
	l.lead(majority[1])
	if rng.IntN(2) == 0 {
		pause(15_000)
	}
	l.processes[third].stop()
	l.start(third)
}

// TestSeedsWithImages puts the log back, among the faults of TestSeeds. No occasion may be paid twice.
func TestSeedsWithImages(t *testing.T) {
	seeds, dir, settled, proven := uint64(1000), t.TempDir(), 0, 0
	if testing.Short() {
		seeds = 20
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, 2))
				l := startLedger(newWorld(t, seed, dir), rng, true)
				for range 2 {
					l.disturb(rng)
					l.request()
					l.request()
					l.putBack(rng)
					l.settle()
				}
				l.awaitPayments()
				settled, proven = settled+l.settled, proven+l.proven
			})
		})
	}
	t.Logf("the blocks cleared %d firings, and the operator settled %d", proven, settled)
	if settled == 0 || proven == 0 {
		t.Error("want some of both")
	}
}
