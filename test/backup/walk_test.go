package backup

import (
	"fmt"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/fakes"
)

// walk is an operation on a backup with its steps, each with the moments at which it can be held (control.Config.Hold): by the member at
// work, or by the leader ("plan" ...).
type walk struct {
	name    string
	request func(b *sandbox) box.Request
	steps   [][]string
}

func makes(kind string) func(*sandbox) box.Request {
	return func(*sandbox) box.Request { return backupOf(kind, "") }
}

// newest is the newest completed backup of a kind; it makes one if there is none.
func (b *sandbox) newest(kind string) wire.Backup {
	b.T.Helper()
	for _, one := range b.catalogue(fsm.BackupDone) {
		if one.Kind == kind {
			return one
		}
	}
	return b.backup(kind)
}

var walks = []walk{
	{"backup of data", makes(fsm.CopiesData), [][]string{
		{"plan validate"}, {"prepare", "after prepare", "plan prepare"}, {"copy", "stop copy", "prove copy", "after copy", "plan copy"}, {"store", "after store", "plan store"},
	}},
	{"backup of a snapshot", makes(fsm.CopiesSnapshot), [][]string{{"chain snapshot", "after chain snapshot", "plan chain snapshot"}}},
	{"restore", func(b *sandbox) box.Request {
		member := b.standby(b.View().Leader).ID
		return box.Restore(b.newest(fsm.CopiesData).ID, wire.RestoreRequest{Member: member, Limit: limit, Queue: queue})
	}, [][]string{{"fetch", "after fetch", "plan fetch"}, {"replace", "stop replace", "prove replace", "after replace", "plan replace"}}},
	{"verify", func(b *sandbox) box.Request {
		return box.Verify(b.newest(fsm.CopiesData).ID, wire.VerifyRequest{Limit: limit, Queue: queue})
	}, [][]string{{"check", "after check", "plan check"}}},
	{"sweep", func(b *sandbox) box.Request {
		return box.Sweep(wire.SweepRequest{Limit: limit, Queue: queue})
	}, [][]string{{"sweep", "after sweep", "plan sweep"}}},
}

// cell is one kill.
type cell struct {
	walk
	moment, victim string
}

func (c cell) String() string { return fmt.Sprintf("%s, at %q, kill %s", c.name, c.moment, c.victim) }

// matrix combines every step with every victim. The moment within the step varies from cell to cell; full covers all of them.
func matrix(full bool) (cells []cell) {
	n := 0
	for _, w := range walks {
		for _, moments := range w.steps {
			for _, v := range box.Victims {
				for i, moment := range moments {
					if full || i == n%len(moments) {
						cells = append(cells, cell{w, moment, v})
					}
				}
				n++
			}
		}
	}
	return cells
}

// TestKillAtEveryStep kills, at each step of each operation on a backup, the leader, the member at work and its node, one at a time. After
// the restart the operation ends, with a reason if it failed; everything the catalogue lists as done is readable; all nodes run and are in
// sync; the next backup succeeds; and nothing was signed twice.
func TestKillAtEveryStep(t *testing.T) {
	t.Attr("ci", "kill-points")
	t.Attr("clusters", "2")
	fakes.InstallS3()
	t.Parallel()
	box.RunKillMatrix(t, 2, matrix, func(t *testing.T, i int) *sandbox {
		d := inFolder(t)
		if i == 0 {
			d = onServer(t)
		}
		return layOut(t, drill.Options{}, d).up()
	}, (*sandbox).kill, func(b *sandbox) {
		b.sweep()
		b.proved(true)
	})
}

// kill performs one cell and returns how long after the restart the operation ended.
func (b *sandbox) kill(c cell) time.Duration {
	b.T.Helper()
	request := c.request(b) // may make a backup, so before all members are held
	b.HoldAll(c.moment)
	id := b.StartOperation(request)
	m := b.AwaitHeld(endTime, fmt.Sprintf("%v: reaching it", c), id, c.moment)
	victim := b.victim(c, id, m)
	back := b.KillAndRestart(endTime, victim, c.victim == box.VictimNode, func() *drill.Member { return b.standby(victim.ID) })
	o := b.AwaitOperation(id, endTime)
	took := time.Since(back)
	if o.Outcome != "done" && o.Reason == "" {
		b.T.Errorf("%v: the operation is %s, and does not say why", c, o.Outcome)
	}
	b.AwaitHealthy()
	if c.name == "backup of data" || c.name == "backup of a snapshot" {
		if state := b.stateOf(o.Backup); (state == fsm.BackupDone) != (o.Outcome == "done") || state == fsm.BackupRunning {
			b.T.Errorf("%v: the operation is %s, and the backup %q in the catalogue", c, o.Outcome, state)
		}
	}
	b.proved(false)
	b.backup(fsm.CopiesSnapshot)
	b.T.Logf("%v: it is %s after %v: %s", c, o.Outcome, took.Round(time.Millisecond), o.Reason)
	return took
}

// victim selects the process to kill. The leader is not the member at work, unless the leader performs the step.
func (b *sandbox) victim(c cell, id string, m *drill.Member) *drill.Member {
	b.T.Helper()
	view := b.View()
	switch {
	case c.victim == box.VictimLeader && box.HoldsLeader(c.moment):
		return m
	case c.victim == box.VictimLeader && view.Leader == m.ID:
		return b.MoveLeadershipFrom(m)
	case c.victim == box.VictimLeader:
		return b.Get(view.Leader)
	case box.HoldsLeader(c.moment): // the member that has performed the step or will perform the next one
		if o, err := b.OperationState(b.T.Context(), id); err == nil && o.Member != "" {
			return b.Get(o.Member)
		}
		return b.standby(m.ID)
	}
	return m
}
