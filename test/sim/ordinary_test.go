package sim_test

import (
	"errors"
	"fmt"
	mathrand "math/rand"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/drill/standin"
	"roundtable/fsm"
)

// finality is how a chain makes blocks final, and whether the cluster may switch its finalizer key.
type finality string

const (
	beforeSavanna finality = "dpos"
	fixedKey      finality = "savanna"
	switchableKey finality = "savanna-finalizer"
)

// day is a time without a failure, in the world of the simulated week: main-net nodes with default settings, a daily
// backup and a job. Its hosts and its neighbors are noisy.
type day struct {
	seed      uint64
	length    time.Duration
	producers int
	finality  finality
	hosts     hosts
	neighbors neighbors
	fault     func(*world) error // begins with the day; nil: none
}

// dayResult is what a day has cost, and what was done in it.
type dayResult struct {
	slots, votes        int // missed
	failovers, switches int
	restarts            int // of managers
	notifications       []string

	snapshots, backups, jobs int

	exposed float64      // the slots that a dead holder would take with it, averaged over the day
	stalls  int          // as the holder reports them at the end
	alerts  []wire.Alert // at the end
}

func (r dayResult) String() string {
	return fmt.Sprintf("missed %d slots and %d votes; %d failovers, %d finalizer switches, %d notifications; "+
		"%d snapshots, %d backups, %d jobs; %d stalls, %d restarts, %.2f slots exposed", r.slots, r.votes, r.failovers,
		r.switches, len(r.notifications), r.snapshots, r.backups, r.jobs, r.stalls, r.restarts, r.exposed)
}

// warmUp is the time that a cluster gets to form before its day begins.
const warmUp = 30 * time.Second

// inWorld runs a story in the day's world.
func (d day) inWorld(t *testing.T, story func(*world) error) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // see live
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(memory))
	runtime.GC()
	mathrand.Seed(int64(d.seed)) //nolint:staticcheck // the libraries use the global generator
	s := apart(d.hosts.roundTrip)
	s.Seed, s.Producers = d.seed, d.producers
	var w *world
	var err error
	bubble(t, func() {
		w = makeWorld(s, d.prepare)
		err = errors.Join(story(w), w.close())
		err = errors.Join(err, w.fatal)
	})
	if os.Getenv("ROUNDTABLE_LOG") != "" {
		t.Log(w.log.buf.String())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (d day) prepare(w *world) {
	w.history.off = true
	w.useProfile(standin.Mainnet)
	w.peers.savanna.Store(d.finality != beforeSavanna)
	if d.finality != beforeSavanna {
		w.peers.voting = newVoting(w.members[0].id, d.finality == switchableKey)
	}
	n := d.neighbors
	n.seed, n.from = d.seed, chain.SlotAt(time.Now().Add(warmUp).UnixMilli())
	if names := w.peers.producers; len(names) > 3 {
		n.reordered = slices.Concat(names[1:4], names[:1], names[4:])
	}
	w.peers.neighbors = &n
}

// live lets the day pass, and counts on the other producers' chain.
func (d day) live(w *world, r *dayResult) error {
	first, rest := w.peers.neighbors.from, w.peers.nodes[len(w.members)]
	noise, seconds := dice{rand.New(rand.NewPCG(d.seed, 3))}, int(d.length/time.Second)
	err := w.pass(time.Until(time.UnixMilli(first.UnixMilli())))
	if d.fault != nil {
		err = errors.Join(err, d.fault(w))
	}
	for i := 0; i < seconds && err == nil; i++ {
		if i%120 == 0 { // a collection at any other moment would reorder the goroutines
			synctest.Wait()
			runtime.GC()
		}
		d.hosts.disturb(w, noise)
		w.later(time.Duration(noise.between(0, time.Second)), func() error {
			r.exposed += float64(w.exposedSlots()) / float64(seconds)
			return nil
		})
		err = w.pass(time.Second)
		// A vote counts as missed when it is a window late, which is when nodeos would pause for it.
		if due := chain.SlotAt(time.Now().UnixMilli()) - chain.WindowSlots; w.peers.voting != nil {
			blocks, _ := rest.Signed(max(due-1, w.peers.voting.read().Own+1), due)
			r.votes += blocks
		}
	}
	for b := rest.top(); b.Slot > first; b = b.below {
		for slot := max(b.below.Slot+1, first); slot < b.Slot; slot++ {
			if w.peers.owner(slot) == producer {
				w.note("missed the slot of %s", time.UnixMilli(slot.UnixMilli()).Format("15:04:05.0"))
				r.slots++
			}
		}
	}
	return err
}

// exposedSlots counts our slots that are leased and not yet signed.
func (w *world) exposedSlots() (n int) {
	s := w.newest()
	for slot := w.peers.next(); s != nil && slot <= s.Lease.Last; slot++ {
		if w.peers.owner(slot) == producer {
			n++
		}
	}
	return n
}

// plain is the baseline: one nodeos on the first member's host. It takes no snapshots, and ignores stalls of its disk.
func (d day) plain(t *testing.T) (r dayResult) {
	d.inWorld(t, func(w *world) error {
		n := w.members[0].node
		n.bootPlain()
		return errors.Join(n.Resume(w.nodes), d.live(w, &r))
	})
	return r
}

// cluster runs the day with three members.
func (d day) cluster(t *testing.T) (r dayResult) {
	dir := t.TempDir()
	d.inWorld(t, func(w *world) error {
		w.jobsDir = dir
		if err := errors.Join(w.startAll(w.members...), w.settle(), w.planRoutine()); err != nil {
			return err
		}
		chat, err := w.openChat(dir)
		if err != nil {
			return err
		}
		epoch := w.newest().Lease.Epoch
		err = errors.Join(d.live(w, &r), w.rest(), w.safe(), chat.close(&r))
		w.countWork(&r, epoch)
		return err
	})
	return r
}

// bareCluster runs the day with three members that have no work but production.
func (d day) bareCluster(t *testing.T) (r dayResult) {
	d.inWorld(t, func(w *world) error {
		w.store = nil
		if err := errors.Join(w.startAll(w.members...), w.settle()); err != nil {
			return err
		}
		epoch := w.newest().Lease.Epoch
		err := errors.Join(d.live(w, &r), w.rest(), w.safe())
		r.failovers = int(w.newest().Lease.Epoch - epoch)
		return err
	})
	return r
}

// planRoutine adds a daily backup, which is first due 15 minutes into the day, and a job for every ten minutes.
func (w *world) planRoutine() error {
	plan := fsm.Plan{ID: "daily", Name: fsm.KindBackup, Cron: "15 1 * * *", Task: fsm.Task{Copies: fsm.CopiesSnapshot}}
	_, errs := w.someone().operations.PutPlan(w.nodes, plan, "")
	job := fsm.PutJob{
		Spec: fsm.JobSpec{
			ID: "report", Kind: fsm.JobCommand, HasProgram: true, When: fsm.JobSchedule{Every: 600_000},
			Timeout: 60_000, Backoff: 1000,
		},
		Due:  time.Now().Add(2 * time.Minute).UnixMilli(),
		File: &fsm.JobFile{Digest: "same everywhere", Modified: time.Now().UnixMilli()},
	}
	for _, m := range w.members {
		errs = errors.Join(errs, control.Propose(w.nodes, m.cluster, job, ""))
	}
	return errs
}

// countWork adds what the cluster has done since an epoch. Any change of the lease without a handoff is a failover.
func (w *world) countWork(r *dayResult, epoch uint64) {
	s := w.newest()
	r.failovers, r.jobs = int(s.Lease.Epoch-epoch), int(s.Jobs["report"].Counts.Done)
	for _, o := range s.Operations {
		switch {
		case o.Outcome != fsm.Done:
		case o.Kind == fsm.KindHandoff:
			r.failovers--
		case o.Kind == fsm.KindBackup:
			r.backups++
		}
	}
	for _, m := range w.members {
		m.slow.update(func() { r.snapshots += m.slow.snapshots })
	}
	if v := w.peers.voting; v != nil {
		v.update(func() { r.switches = v.switches })
	}
	r.stalls, r.restarts = w.members[0].snapshot().Reserve().Stalls, len(w.told("member.started"))
}
