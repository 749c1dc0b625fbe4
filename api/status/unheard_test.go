package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
)

func (f *fixture) silentFor(d time.Duration, id string, listed bool) {
	f.down(f.Now.Add(-d), id)
	f.peer(id, func(p *health.Peer) { p.Listed = listed })
}

func TestARunningMemberIsNotCalledDead(t *testing.T) {
	const runs, isDead = "b runs, but its reports do not arrive here", "b is not alive"
	holdsFor := func(f *fixture, silent time.Duration) {
		f.hold("b")
		f.State.Lease.First = slotNow - 200
		f.silentFor(silent, "b", false)
	}
	for name, c := range map[string]struct {
		change     func(*fixture)
		code, want string
	}{
		"probes reach it":     {func(f *fixture) { f.silentFor(time.Minute, "b", true) }, wire.AlertMemberDown, runs},
		"probes have failed":  {func(f *fixture) { f.silentFor(time.Minute, "b", false) }, wire.AlertMemberDown, isDead},
		"probes may yet fail": {func(f *fixture) { f.silentFor(5*time.Second, "b", true) }, wire.AlertMemberDown, isDead},
		"it leads": {
			func(f *fixture) {
				f.silentFor(time.Minute, "b", false)
				f.lead("b")
			}, wire.AlertMemberDown, runs,
		},
		"it extends its lease": {
			func(f *fixture) { holdsFor(f, time.Minute) }, wire.AlertHolderSilent, "it still extends its lease",
		},
		"its lease may end": {func(f *fixture) { holdsFor(f, 3*time.Second) }, wire.AlertHolderSilent, "then failover"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c.change(f)
			if got := fmt.Sprintf("%+v", f.alert(c.code, "b")); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %q in it", got, c.want)
			}
		})
	}
}

func TestAVacantLeaseNamesTheUnheardMember(t *testing.T) {
	f := newFixture(t)
	f.State.Lease.Released = true
	f.LeaseCause = control.LeaseNoCandidate
	f.report(func(r *health.Report) { r.Fit = false }, "a", "c")
	f.unfit("its node is stopped", "a", "c")
	f.silentFor(time.Minute, "b", true)
	got := fmt.Sprintf("%+v", f.alert(wire.AlertNoHolder, ""))
	for _, want := range []string{"b runs, but its reports do not arrive here", "roundtable leader transfer"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q in it", got, want)
		}
	}
}

func TestAnUnheardVoterCountsForTheMajority(t *testing.T) {
	for name, c := range map[string]struct {
		runs bool
		want string
	}{
		"it runs":    {true, "2 of 4 members are heard here: one more loss"},
		"it is dead": {false, "2 of 4 members are alive, which is not a majority"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.silentFor(time.Minute, "c", false)
			f.silentFor(time.Minute, "b", c.runs)
			if got := fmt.Sprintf("%+v", f.alerts()); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %q in it", got, c.want)
			}
		})
	}
}

func TestRejectedGossipIsNotBlamedOnAPort(t *testing.T) {
	const cause = "b:9060 answers with another gossip key"
	s := &Snapshot{Self: "a", Servers: []wire.RaftPeer{{ID: "b", Trouble: cause, RejectsGossip: true}, {ID: "c"}}}
	if got := s.deafAdvice("a"); strings.Contains(got, "port") || !strings.Contains(got, "cluster.name") {
		t.Errorf("got %q, want advice about the name and the key", got)
	}
	if got := s.deafAdvice("c"); !strings.Contains(got, "port") {
		t.Errorf("without a rejection: got %q, want advice about the port", got)
	}
}

func TestADeafMemberStillJudgesTheOthers(t *testing.T) {
	f := newFixture(t)
	f.report(func(r *health.Report) { r.DeafAt = "192.0.2.2:9071" }, f.Self)
	f.silentFor(time.Minute, "b", false)
	f.alert(wire.AlertMemberDown, "b")
}
