package sim_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

const (
	earlyUptime = 10 * time.Minute
	maxGrowth   = 1.2
	usageRounds = 9
)

// lastingState is a state in which a cluster may stay for days.
type lastingState struct {
	name    string
	prepare func(*world)          // before the members start; may be nil
	enter   func(*world) error    // once the cluster has formed; may be nil
	holds   func(*fsm.State) bool // at each measurement
}

func neverVotedIn(w *world) { w.peers.elect(0) }

func signedRecently(s *fsm.State) bool {
	if len(s.Round.Windows) == 0 {
		return false
	}
	last := s.Round.Windows[len(s.Round.Windows)-1]
	return last.Missed == 0 && time.Since(time.UnixMilli(last.First.UnixMilli())) < 5*time.Minute
}

var lastingStates = []lastingState{
	{name: "scheduled", holds: signedRecently},
	{
		name: "unscheduled", prepare: neverVotedIn,
		holds: func(s *fsm.State) bool { return s.Lease.Open() && s.Lease.Epoch == 1 && len(s.Round.Windows) == 0 },
	},
	{
		name: "yielded",
		enter: func(w *world) error {
			_, err := w.someone().manager.Yield(w.nodes, "", "")
			return errors.Join(err, w.pass(15*time.Second), w.plainNode("outside").Resume(w.nodes))
		},
		holds: func(s *fsm.State) bool { return s.Yielded != nil && signedRecently(s) },
	},
	{
		name: "maintenance",
		enter: func(w *world) error {
			_, err := w.propose(fsm.PatchCluster{Maintenance: new(true)})
			return err
		},
		holds: func(s *fsm.State) bool { return s.Cluster.Maintenance && signedRecently(s) },
	},
	{
		name: "relays",
		prepare: func(w *world) {
			w.relays = true
			neverVotedIn(w)
		},
		holds: func(s *fsm.State) bool { return s.Cluster.NoProducer && len(s.Members) == 3 },
	},
	{
		name: "halted",
		enter: func(w *world) error {
			err := w.pass(3 * time.Minute)
			w.peers.halted.Store(true)
			return err
		},
		holds: func(s *fsm.State) bool { return len(s.Round.Windows) > 0 && !signedRecently(s) },
	},
}

// usage is a third of what the process uses, which runs three members and the models of their nodes.
type usage struct {
	cpu         time.Duration // per slot, without garbage collection
	allocations uint64        // per slot
	heap        uint64        // live bytes
}

func (u usage) String() string {
	return fmt.Sprintf("%d µs and %d allocations per slot, %d KiB", u.cpu.Microseconds(), u.allocations, u.heap>>10)
}

// TestNoCostGrowsWithUptime compares a cluster that has run for ten minutes with one that is 20 minutes older, by
// the count of allocations. ROUNDTABLE_UPTIME, such as 24h, replaces the 20 minutes, and makes it a benchmark that
// judges CPU time and heap too.
func TestNoCostGrowsWithUptime(t *testing.T) {
	if raced || testing.Short() {
		t.Skip("many runs of the controllers")
	}
	given := os.Getenv("ROUNDTABLE_UPTIME")
	later, err := time.ParseDuration(cmp.Or(given, "20m"))
	if err != nil {
		t.Fatal(err)
	}
	for _, state := range lastingStates {
		t.Run(state.name, func(t *testing.T) {
			early, late := state.measure(t, later)
			t.Logf("after %s: %s; %s later: %s", earlyUptime, early, later, late)
			compare := func(what string, early, late float64) {
				if late > maxGrowth*early {
					t.Errorf("got %.2f times the %s, want at most %v", late/early, what, maxGrowth)
				}
			}
			compare("allocations", float64(early.allocations), float64(late.allocations))
			if given != "" { // equal clusters differ by a tenth in heap, which hides what 20 minutes can add
				compare("heap", float64(early.heap), float64(late.heap))
				compare("CPU time", early.cpu.Seconds(), late.cpu.Seconds())
			}
		})
	}
}

// measure lets a young and an old cluster take turns, round by round, so that other load on the machine slows both
// alike. It returns the medians.
func (state lastingState) measure(t *testing.T, later time.Duration) (early, late usage) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	old := state.age(t, earlyUptime+later)
	young := state.age(t, earlyUptime)
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	for range usageRounds {
		young.runRound()
		old.runRound()
	}
	if err := errors.Join(young.close(), old.close()); err != nil {
		t.Fatal(err)
	}
	return young.median(), old.median()
}

// agedCluster has three members among 21 producers, and one of them evaluates alerts and sends notifications. Its
// virtual time stands still while it waits for a turn, because the channels are from outside its bubble.
type agedCluster struct {
	turns  chan struct{} // each lets a round pass; closed to end the cluster
	parked chan struct{} // signals the end of a turn; closed when the cluster has ended

	heap   uint64
	rounds []usage
	err    error
}

func (state lastingState) age(t *testing.T, uptime time.Duration) *agedCluster {
	c := &agedCluster{turns: make(chan struct{}, usageRounds), parked: make(chan struct{})}
	dir := t.TempDir()
	before := liveHeap()
	go func() {
		defer close(c.parked)
		bubble(t, func() {
			w := state.makeWorld()
			c.err = errors.Join(c.live(w, state, dir, uptime), w.safe(), w.close())
			c.err = errors.Join(c.err, w.fatal)
		})
	}()
	<-c.parked
	c.heap = (liveHeap() - before) / 3
	return c
}

func (state lastingState) makeWorld() *world {
	s := apart(4 * time.Millisecond)
	s.Seed = 1
	s.Producers = 21
	s.Savanna = true
	return makeWorld(s, func(w *world) {
		w.history.off = true
		for _, m := range w.members { // the raft log is in the heap here, and on the disk in a manager
			m.config.SnapshotThreshold = 256
			m.config.TrailingLogs = 32
		}
		if state.prepare != nil {
			state.prepare(w)
		}
	})
}

func (c *agedCluster) live(w *world, state lastingState, dir string, uptime time.Duration) error {
	started := time.Now()
	if err := errors.Join(w.startAll(w.members...), w.pass(warmUp)); err != nil {
		return err
	}
	if state.enter != nil {
		if err := state.enter(w); err != nil {
			return err
		}
	}
	chat, err := w.openChat(dir)
	if err != nil {
		return err
	}
	w.idle(time.Until(started.Add(uptime)))
	if !state.holds(w.newest()) {
		w.fail(fmt.Errorf("the cluster has left its state after %s: %+v", uptime, w.newest()))
	}
	c.parked <- struct{}{}
	for range c.turns {
		c.rounds = append(c.rounds, w.measureRound())
		w.forget()
		c.parked <- struct{}{}
	}
	return chat.close(&dayResult{})
}

func (c *agedCluster) runRound() {
	c.turns <- struct{}{}
	<-c.parked
}

func (c *agedCluster) close() error {
	close(c.turns)
	<-c.parked
	return c.err
}

func (c *agedCluster) median() usage {
	u := usage{heap: c.heap}
	middle := len(c.rounds) / 2
	slices.SortFunc(c.rounds, func(a, b usage) int { return cmp.Compare(a.cpu, b.cpu) })
	u.cpu = c.rounds[middle].cpu
	slices.SortFunc(c.rounds, func(a, b usage) int { return cmp.Compare(a.allocations, b.allocations) })
	u.allocations = c.rounds[middle].allocations
	return u
}

// measureRound lets a round pass, and returns its usage without the heap.
func (w *world) measureRound() usage {
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := cpuTime()
	time.Sleep(w.roundTime())
	cpu := cpuTime() - began
	runtime.ReadMemStats(&after)
	shares := uint64(w.peers.round()) * uint64(len(w.members))
	return usage{cpu: cpu / time.Duration(shares), allocations: (after.Mallocs - before.Mallocs) / shares}
}

func liveHeap() uint64 {
	runtime.GC()
	runtime.GC() // the first one only retires the contents of pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

func (w *world) roundTime() time.Duration {
	return time.Duration(w.peers.round()) * chain.SlotMillis * time.Millisecond
}

// idle lets time pass without faults, in constant memory.
func (w *world) idle(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(time.Until(end), 10*time.Minute))
		w.forget()
	}
}

// forget checks and drops the simulation's own records, which would otherwise count as the members' heap.
func (w *world) forget() {
	synctest.Wait()
	if err := w.safe(); err != nil {
		w.fail(err)
	}
	w.log.mu.Lock()
	w.log.buf = bytes.Buffer{}
	w.log.mu.Unlock()
	w.peers.forgetOldBlocks()
}

// forgetOldBlocks keeps as many blocks as a manager's cache of its node has. No goroutine may be running.
func (p *peers) forgetOldBlocks() {
	const keptSlots = 1024
	oldest := max(p.nodes[0].top().Slot, keptSlots) - keptSlots
	p.forgotten.Store(uint64(oldest))
	for _, n := range p.nodes {
		for b := n.top(); b != nil; b = b.below {
			if b.milestone != nil && b.milestone.Slot <= oldest {
				b.milestone = nil
			}
			if b.Slot <= oldest {
				b.below = nil
			}
		}
	}
	p.recorded.Store(nil)
	p.mu.Lock()
	defer p.mu.Unlock()
	kept := map[chain.Slot][]string{}
	for slot, signers := range p.ledger {
		if slot >= oldest {
			kept[slot] = signers
		}
	}
	p.ledger = kept
}
