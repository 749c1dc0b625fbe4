package backup

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/fakes"
	"roundtable/test/kit"
)

// TestSeededKills makes backups of both kinds under a load of transactions and kills or freezes a process at a random moment of each: the
// member at work, its worker, its node, the leader, the lease holder, or the repository's server. Then every operation has ended; slots were
// missed only if the holder itself was hit; nothing was signed twice; everything that the catalogue lists as done is readable, by the
// managers and without them; after a sweep the store has only objects that a backup needs; and backups of both kinds restore a node, as an
// operation and by hand.
//
// A run depends only on (seed, number). ROUNDTABLE_FULL=1 does 50 runs, ROUNDTABLE_RUNS sets the number, ROUNDTABLE_RUN selects a single one.
func TestSeededKills(t *testing.T) {
	t.Attr("clusters", "2")
	fakes.InstallS3()
	t.Parallel()
	base := 6 + kit.Seed(t) - kit.DefaultSeed
	count, lanes := 6, 2
	if os.Getenv("ROUNDTABLE_FULL") != "" {
		count = 50
	}
	count = number("ROUNDTABLE_RUNS", count)
	var runs []int
	for run := 1; run <= count; run++ {
		if only := number("ROUNDTABLE_RUN", run); only == run {
			runs = append(runs, run)
		}
	}
	for lane := range min(lanes, len(runs)) {
		t.Run(fmt.Sprintf("sandbox%d", lane+1), func(t *testing.T) {
			t.Parallel()
			d := onServer(t)
			if lane == lanes-1 {
				d = inFolder(t)
			}
			b := layOut(t, drill.Options{}, d).up()
			slots := 0
			for i := lane; i < len(runs) && !t.Failed(); i += lanes {
				slots += b.run(base, runs[i])
			}
			r := b.CheckSlots(true)
			t.Logf("%d of %d slots missed, all of them after a hit on the holder: %v; %d signed twice", r.Missed.Total, r.SlotsDue, r.Missed.Total == slots, r.Doubled)
		})
	}
}

func number(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

// hit is a fault of the lease holder.
type hit struct{ from, to uint64 } // slots

// recovery is how many slots a fault of the holder may still cost after its end.
const recovery = 10

// run performs one run and returns the number of missed slots.
func (b *sandbox) run(base uint64, n int) (lost int) {
	b.T.Helper()
	r := rand.New(rand.NewPCG(base, uint64(n)))
	begun, first := time.Now(), drill.SlotNow()+1
	var hits []hit
	var made []wire.Backup
	story := ""
	order := slices.Clone(kinds)
	r.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	for _, kind := range order {
		id := b.StartOperation(backupOf(kind, ""))
		what, hit := b.blow(r, id, map[string]time.Duration{fsm.CopiesSnapshot: 1500 * time.Millisecond, fsm.CopiesData: 4 * time.Second}[kind])
		o := b.AwaitOperation(id, endTime)
		b.AwaitHealthy()
		story += fmt.Sprintf("; %s, %s: %s %s", kind, what, o.Outcome, o.Reason)
		if hit != nil {
			hit.to = max(hit.to, drill.SlotNow())
			hits = append(hits, *hit)
		}
		switch state := b.stateOf(o.Backup); {
		case o.Outcome == "done" && state == fsm.BackupDone:
			made = append(made, b.record(o.Backup))
			continue
		case o.Outcome == "done" || state == fsm.BackupDone || state == fsm.BackupRunning:
			b.T.Errorf("run %d: the backup is %s (%s), and %q in the catalogue", n, o.Outcome, o.Reason, state)
		case o.Reason == "":
			b.T.Errorf("run %d: the backup is %s, and does not say why", n, o.Outcome)
		}
		made = append(made, b.backup(kind)) // make the next one
	}
	b.proved(false)
	// Both restore a node, the data backup last: a node with all blocks can replay them if it is killed in the next run.
	slices.SortFunc(made, func(a, b wire.Backup) int { return -cmp.Compare(a.Kind, b.Kind) })
	m := b.standby()
	for _, one := range made {
		b.known(one.ID)
		b.restore(one.ID, m.ID)
		b.AwaitHealthy()
	}
	b.verify(made[r.IntN(len(made))].ID)
	b.comesUp(made[r.IntN(len(made))])
	for _, old := range b.catalogue(fsm.BackupDone)[len(made):] { // newest first
		if r.IntN(2) == 0 {
			box.Call(b.T, b.API().DeleteBackup, old.ID)
		}
	}
	b.sweep()
	b.proved(true)
	for _, one := range b.catalogue("") {
		if one.State != fsm.BackupDone {
			b.T.Errorf("run %d: after the sweep %s is %s in the catalogue: %s", n, one.ID, one.State, one.Fault)
		}
	}
	lost = b.missed(n, first, hits)
	b.T.Logf("run %d: %.1f s%s; %d slots lost", n, time.Since(begun).Seconds(), story, lost)
	return lost
}

// missed counts the slots without a block, and fails if the holder was not hit before them.
func (b *sandbox) missed(n int, first uint64, hits []hit) int {
	b.T.Helper()
	last := drill.SlotNow() - 1
	box.AwaitSlot(last + 3) // the last slot's block may be on its way
	chain, err := b.Chain(b.T.Context(), 2)
	box.Must(b.T, err)
	_, missed := drill.Missed(chain, b.Schedule(), []string{b.Producer}, first, last)
	unprovoked := slices.DeleteFunc(slices.Clone(missed), func(slot uint64) bool {
		return slices.ContainsFunc(hits, func(h hit) bool { return h.from <= slot+1 && slot <= h.to+recovery })
	})
	for _, slot := range box.Unexcused(b.T, unprovoked) {
		b.T.Errorf("run %d: slot %d was missed, %d after the run's first one, and the holder was not hit before: %v", n, slot, slot-first, hits)
	}
	return len(missed)
}

// stateOf is a backup's state in the catalogue; "" if it is unknown.
func (b *sandbox) stateOf(id string) fsm.BackupState {
	for _, one := range b.catalogue("") {
		if one.ID == id {
			return one.State
		}
	}
	return ""
}

// blow injects a random fault at a random moment of an operation, reverts it, and reports the time if it hit the holder. within is the
// operation's approximate duration.
func (b *sandbox) blow(r *rand.Rand, id string, within time.Duration) (what string, holder *hit) {
	b.T.Helper()
	ctx := b.T.Context()
	blows := []string{"nothing", "kill the member at work", "kill what it started", "kill its node", "freeze the member at work", "kill the leader", "kill the holder", "kill the repository"}
	what = blows[r.IntN(len(blows))]
	moment := time.Duration(r.Int64N(int64(within)))
	length := time.Duration(float64(200*time.Millisecond) * math.Pow(40, r.Float64())) // up to 8 s, log-uniform
	what = fmt.Sprintf("%s after %v for %v", what, moment.Round(time.Millisecond), length.Round(time.Millisecond))
	for end := time.Now().Add(moment); time.Now().Before(end); { // until the moment, or until the operation is over
		o, err := b.OperationState(ctx, id)
		if err == nil && o.Ended != "" {
			return what + ", which came too late", nil
		}
		time.Sleep(min(time.Until(end), 50*time.Millisecond))
	}
	o, err := b.OperationState(ctx, id)
	box.Must(b.T, err)
	v := b.View()
	m := b.standby()
	if o.Member != "" {
		m = b.Get(o.Member)
	}
	if len(o.Steps) > 0 {
		what += fmt.Sprintf(" at step %q", o.Step)
	}
	var do func() error
	undo := func() error { return nil }
	switch blow := what; {
	case strings.HasPrefix(blow, "kill the leader"):
		m = b.Get(v.Leader)
		do, undo = func() error { return b.KillMember(ctx, m) }, func() error { return b.StartMember(m) }
	case strings.HasPrefix(blow, "kill the holder"):
		m = b.Get(v.Holder())
		do, undo = func() error { return b.KillMember(ctx, m) }, func() error { return b.StartMember(m) }
	case strings.HasPrefix(blow, "kill the member at work"):
		do, undo = func() error { return b.KillMember(ctx, m) }, func() error { return b.StartMember(m) }
	case strings.HasPrefix(blow, "kill what it started"):
		do = func() error { return b.KillWorkers(ctx, m) }
	case strings.HasPrefix(blow, "kill its node"):
		do = func() error { return b.KillNode(ctx, m) }
	case strings.HasPrefix(blow, "freeze"):
		do, undo = func() error { return b.Freeze(m, drill.All) }, func() error { return b.Thaw(m, drill.All) }
	case strings.HasPrefix(blow, "kill the repository") && b.depot.server != nil:
		do, undo = func() error { b.depot.server.Kill(); return nil }, b.depot.server.Start
	default:
		return what, nil
	}
	at := drill.SlotNow()
	if err := do(); errors.Is(err, drill.ErrNoTarget) {
		return what + ", which came to nothing", nil
	} else if err != nil {
		b.T.Fatal(err)
	}
	time.Sleep(length)
	box.Must(b.T, undo())
	if m.ID == v.Holder() && !strings.HasPrefix(what, "kill what") && !strings.HasPrefix(what, "kill the repository") {
		holder = &hit{at, drill.SlotNow()}
	}
	return fmt.Sprintf("%s (%s)", what, m.ID), holder
}
