package sim_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/operations"
	"roundtable/drill/standin"
	"roundtable/fsm"
)

// week is a run with a profile and default settings: daily backups of both kinds, one upgrade that rebuilds the state,
// and one crash of the holder's node.
type week struct {
	*world
	crashed *member // from its crash until it is fit again
	slot    chain.Slot
	status  *status.Evaluator // one for the whole run, so that grace periods end

	missed, missedInCrash       int
	noStandby, noStandbyInCrash time.Duration
	oldest                      time.Duration   // the greatest age of a member's newest snapshot
	alarms                      map[string]bool // outside the crash
	ended                       map[uint64]fsm.Operation
}

// TestMainnetWeek runs for ROUNDTABLE_WEEK, such as 168h. By default it ends as soon as everything has happened once.
func TestMainnetWeek(t *testing.T) {
	if testing.Short() {
		t.Skip("many runs of the controllers")
	}
	length, err := time.ParseDuration(cmp.Or(os.Getenv("ROUNDTABLE_WEEK"), "0s"))
	if err != nil {
		t.Fatal(err)
	}
	for name, p := range map[string]standin.Profile{"mainnet": standin.Mainnet, "bad-day": standin.BadDay} {
		t.Run(name, func(t *testing.T) {
			preparedScenario(t, 21, func(w *world) { w.useProfile(p) }, func(w *world) error {
				k := &week{world: w, slot: w.peers.next(), alarms: map[string]bool{}, ended: map[uint64]fsm.Operation{}}
				began := time.Now()
				err := k.run(length)
				t.Logf("%s: %s", time.Since(began).Round(time.Minute), k)
				return errors.Join(err, k.verdict(p == standin.Mainnet))
			})
		})
	}
}

// TestABackupBeginsWhileItsMemberHasADeputy starts a backup on the member that has handed production over for its own
// snapshot. If it took production back, the backup could never stop its node.
func TestABackupBeginsWhileItsMemberHasADeputy(t *testing.T) {
	if testing.Short() {
		t.Skip("many runs of the controllers")
	}
	preparedScenario(t, 21, func(w *world) { w.useProfile(standin.Mainnet) }, func(w *world) (err error) {
		k := &week{world: w, slot: w.peers.next(), alarms: map[string]bool{}, ended: map[uint64]fsm.Operation{}}
		if k.status, err = status.NewEvaluator(k.members[0].snapshot); err != nil {
			return err
		}
		now, holder := func() bool { return true }, k.holder().id
		halted := func() bool { turn := k.newest().SnapshotPause; return turn.Member == holder && turn.Long }
		if err := k.until(0, now, halted); err != nil {
			return err
		}
		task := fsm.Task{Copies: fsm.CopiesData, Member: holder}
		_, err = k.someone().operations.StartTask(context.Background(), fsm.KindBackup, task, operations.RequestOptions{})
		if err != nil {
			return err
		}
		began := time.Now()
		err = k.until(0, now, func() bool { return k.done(fsm.KindBackup) == 1 || k.holder().id == holder })
		if err == nil && k.done(fsm.KindBackup) == 0 {
			err = fmt.Errorf("%s took production back after %s", holder, time.Since(began))
		}
		return errors.Join(err, k.verdict(true))
	})
}

func (w *world) useProfile(p standin.Profile) {
	w.store = newStore()
	w.peers.savanna.Store(true)
	for _, m := range w.members {
		m.slow = &slowNode{node: m.node, profile: p, up: time.Now()}
	}
}

func (k *week) run(length time.Duration) error {
	var err error
	if k.status, err = status.NewEvaluator(k.members[0].snapshot); err != nil {
		return err
	}
	ctx, began := context.Background(), time.Now()
	after := func(d time.Duration) func() bool { return func() bool { return time.Since(began) >= d } }
	for _, kind := range []string{fsm.CopiesSnapshot, fsm.CopiesData} { // both are due during the first local snapshot
		plan := fsm.Plan{ID: kind, Name: fsm.KindBackup, Cron: "3 1 * * *", Task: fsm.Task{Copies: kind}}
		if _, err := k.someone().operations.PutPlan(ctx, plan, ""); err != nil {
			return err
		}
	}
	if err := k.until(length, after(length/3), func() bool { return k.done(fsm.KindBackup) >= 2 }); err != nil {
		return err
	}
	upgrade := fsm.Upgrade{Tag: otherFormat}
	if _, err := k.someone().operations.Upgrade(ctx, upgrade, nil, operations.RequestOptions{}); err != nil {
		return err
	}
	if err := k.until(length, after(length*2/3), func() bool { return k.done(fsm.KindUpgrade) == 1 }); err != nil {
		return err
	}
	k.crashHolder()
	days := int(length / (24 * time.Hour))
	return k.until(length, after(length), func() bool { return k.crashed == nil && k.done(fsm.KindBackup) >= 2*days })
}

func (k *week) crashHolder() {
	m := k.holder()
	k.crashed = m
	m.node.die()
	k.wg.Go(func() {
		m.slow.load(k.nodes, time.Time{})
		m.homeNow.boot()
	})
}

// until observes the cluster every second until its time has come and a condition holds.
func (k *week) until(length time.Duration, due, done func() bool) error {
	for end := time.Now().Add(length/3 + 12*time.Hour); !due() || !done(); {
		time.Sleep(time.Second)
		k.observe()
		for _, o := range k.newest().Operations {
			if o.Outcome == fsm.Done {
				k.ended[o.ID] = o
			} else if o.Outcome != fsm.Running || time.Now().After(end) {
				return fmt.Errorf("%s %d is %s: %s", o.Kind, o.ID, o.Outcome, o.Reason)
			}
		}
		if time.Now().After(end) {
			return errors.New("what was planned did not happen")
		}
	}
	return nil
}

func (k *week) observe() {
	missed, noStandby := &k.missed, &k.noStandby
	if k.crashed != nil {
		missed, noStandby = &k.missedInCrash, &k.noStandbyInCrash
	}
	rest := k.peers.nodes[len(k.members)]
	for ; k.slot+chain.WindowSlots < chain.SlotAt(time.Now().UnixMilli()); k.slot++ {
		if blocks, _ := rest.Signed(k.slot, k.slot); blocks == 0 && k.peers.owner(k.slot) == producer {
			*missed++
		}
	}
	holder := k.newest().Lease.Holder
	fit := slices.DeleteFunc(k.members[0].manager.Candidates(), func(c control.Candidate) bool { return !c.Fit })
	if !slices.ContainsFunc(fit, func(c control.Candidate) bool { return c.ID != holder }) {
		*noStandby += time.Second
	}
	if k.crashed != nil && slices.ContainsFunc(fit, func(c control.Candidate) bool { return c.ID == k.crashed.id }) {
		k.crashed = nil
	}
	for _, m := range k.members {
		k.oldest = max(k.oldest, slowVault{slow: m.slow}.LocalSnapshots().Age(time.Now()))
	}
	if time.Now().Unix()%5 != 0 {
		return
	}
	for _, a := range k.status.Alerts() {
		if a.Severity != wire.Info && k.crashed == nil {
			k.alarms[control.WithoutNumbers(a.Text)] = true
		}
	}
}

func (k *week) done(kind string) (n int) {
	for _, o := range k.ended {
		if o.Kind == kind {
			n++
		}
	}
	return n
}

func (k *week) String() string {
	rebuilds := 0
	for _, m := range k.members {
		m.slow.update(func() { rebuilds += m.slow.rebuilds })
	}
	return fmt.Sprintf("%d backups, %d handoffs, %d states rebuilt; slots missed: %d, and %d by the crash; "+
		"no fit standby: %s, and %s during the crash; oldest snapshot: %s; other alarms: %v",
		k.done(fsm.KindBackup), k.done(fsm.KindHandoff), rebuilds, k.missed, k.missedInCrash,
		k.noStandby, k.noStandbyInCrash, k.oldest.Round(time.Minute), k.alarms)
}

// verdict judges the run. On a bad day, an upgrade alone takes longer than two intervals of snapshots.
func (k *week) verdict(snapshotsKeepUp bool) error {
	if k.missed > 0 || k.noStandby > 0 || len(k.alarms) > 0 || snapshotsKeepUp && k.oldest > 2*snapshotEvery {
		return fmt.Errorf("planned work had a cost: %s", k)
	}
	return nil
}
