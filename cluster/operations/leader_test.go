package operations

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A backup is requested with --queue while nothing blocks it. The state gives its first step a minute, but the planner
// waits ten minutes for a fit member.
func TestABackupThatWaitsDoesNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		now := func() time.Time { return testNow.Add(time.Since(began)) }
		w := taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepValidate, "").sick("b").dead("c")
		g := newGroup(w.s, w.peers)
		var entries atomic.Int64
		g.Before = func(c fsm.Command) error {
			if _, granted := c.(fsm.Grant); !granted { // no lease is granted here
				entries.Add(1)
			}
			time.Sleep(2 * time.Millisecond) // a commit
			return nil
		}
		m := newMachine(t, g, "a", incA)
		m.now = now
		id, err := g.Propose(t.Context(), m.newTask(fsm.KindBackup, fsm.Task{Repository: "main", Copies: fsm.CopiesData, Backup: tasked, Limit: 7_200_000}, time.Hour), "")
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var leader sync.WaitGroup
		leader.Go(func() { m.Lead(ctx, testNow.Add(-time.Hour)) })
		leader.Go(func() { m.manager.Lead(ctx, testNow.Add(-time.Hour)) })
		for range 12 * 60 {
			time.Sleep(time.Second)
			g.Report(func(_ string, p *health.Peer) { p.Seen = now() })
		}
		cancel()
		leader.Wait()
		s, _ := g.View()
		if entries := entries.Load(); entries > 10 {
			t.Errorf("%d entries in the log for one backup that waits", entries)
		}
		if o, _ := s.Operation(id); o.Outcome != fsm.Failed {
			t.Errorf("after 12 minutes without a fit member the backup is %q (%s)", o.Outcome, o.Reason)
		}
	})
}

func TestANewLeaderAwaitsOnlyMembersThatWereHeardLately(t *testing.T) {
	for silence, want := range map[time.Duration]time.Duration{
		-time.Millisecond: 0, time.Millisecond: control.Fresh + reportPollInterval, quorumGrace: 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			m := newMachine(t, newGroup(world()), "a", incA)
			m.now = func() time.Time { return testNow.Add(time.Since(began)) }
			m.group.Report(func(id string, p *health.Peer) {
				p.Seen = testNow.Add(time.Millisecond)
				if id == "b" {
					p.Seen = testNow.Add(-silence)
				}
			})
			m.awaitReports(t.Context(), testNow)
			if got := time.Since(began); got != want {
				t.Errorf("after a silence of %s: waited %s, want %s", silence, got, want)
			}
		})
	}
}

func TestAWrongVersionIsCorrectedWithPausesThatOutliveLeaders(t *testing.T) {
	ended := func(kind, actor string, ago time.Duration) fsm.Operation {
		return fsm.Operation{
			Kind: kind, Actor: actor, Outcome: fsm.Failed, Started: testNow.Add(-ago).UnixMilli(),
			Roll: &fsm.Roll{Members: []string{"b"}},
		}
	}
	old := ended(fsm.KindRestart, "", time.Hour)
	recent := ended(fsm.KindRestart, "", 90*time.Second)
	for name, c := range map[string]struct {
		before []fsm.Operation
		leads  bool
		want   int
	}{
		"the first attempt":      {nil, true, 1},
		"a follower":             {nil, false, 0},
		"within the first pause": {[]fsm.Operation{ended(fsm.KindRestart, "", time.Second)}, true, 0},
		"after the first pause":  {[]fsm.Operation{recent}, true, 1},
		"within the second":      {[]fsm.Operation{old, recent}, true, 0},
		"after another upgrade":  {[]fsm.Operation{old, recent, ended(fsm.KindUpgrade, "admin", time.Second)}, true, 1},
		"after an operator's":    {[]fsm.Operation{ended(fsm.KindRestart, "admin", time.Second)}, true, 1},
	} {
		s, peers := world()
		s.Homes = map[string]fsm.Home{"b": {Tag: "v2", Reported: fsm.NodeReport{Tag: "v1"}}}
		s.Operations = c.before
		m := newMachine(t, newGroup(s, peers), "a", incA)
		m.leading.Store(c.leads)
		since := map[string]time.Time{"b": testNow.Add(-time.Minute)}
		m.reconcile(t, &wrongVersionController{Coordinator: m.Coordinator, since: since})
		if got := len(m.group.Log); got != c.want {
			t.Errorf("%s: got %d restarts, want %d", name, got, c.want)
		}
	}
}

// TestAWrongClockEndsNothing: a leader whose clock is ahead would expire steps too early.
func TestAWrongClockEndsNothing(t *testing.T) {
	for _, off := range []bool{false, true} {
		w := rollingAt(fsm.KindRestart, fsm.StepRestart, "b").later(time.Minute) // its deadline has passed
		w.s.Operations = append(w.s.Operations, w.op)
		m := newMachine(t, newGroup(w.s, w.peers), "a", incA)
		m.now, m.manager.off = func() time.Time { return w.at }, off
		m.reconcile(t, &operationLeader{Coordinator: m.Coordinator, logged: map[uint64]string{}})
		if got := len(m.group.Log) > 0; got == off {
			t.Errorf("a wrong clock %v: %+v", off, m.group.Log)
		}
	}
}
