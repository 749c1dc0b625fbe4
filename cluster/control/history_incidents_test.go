package control

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// incidentLines returns the incidents of a group's history, as "KIND SUBJECT: TEXT".
func incidentLines(g *group) (lines []string) {
	s, _ := g.View()
	for _, e := range s.History {
		if strings.HasPrefix(e.Kind, "member.") || strings.HasPrefix(e.Kind, "quorum.") || strings.HasPrefix(e.Kind, "production.") {
			lines = append(lines, strings.TrimSpace(e.Kind+" "+e.Subject)+": "+e.Text)
		}
	}
	return lines
}

func sameLines(t *testing.T, g *group, want ...string) {
	t.Helper()
	if got := incidentLines(g); strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("the history tells\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func at(slot chain.Slot) string { return chain.Clock(slot.UnixMilli()) }

func TestAFailoverNamesTheLostHolder(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.State, *health.Peer)
		want   string
	}{
		"silent":      {func(_ *fsm.State, p *health.Peer) { p.Alive, p.Seen = false, testNow.Add(-3*time.Second) }, "not heard since 00:00:48 UTC"},
		"stopped":     {func(_ *fsm.State, p *health.Peer) { p.Alive, p.Report.Leaving = false, true }, "its manager was stopped"},
		"never heard": {func(_ *fsm.State, p *health.Peer) { *p = health.Peer{} }, "not heard, and its lease ended at 00:00:52 UTC"},
		"restarted": {func(s *fsm.State, _ *health.Peer) {
			m := s.Members["a"]
			m.Incarnation, m.Started = incC, testNow.UnixMilli()
			s.Members["a"] = m
		}, "its manager was restarted at 00:00:51 UTC"},
		"disk":      {func(_ *fsm.State, p *health.Peer) { p.Report.Stalled = true }, "its disk does not respond"},
		"node":      {func(_ *fsm.State, p *health.Peer) { p.Report.Node, p.Report.Reason = "backoff", "exit status 1" }, "its node is waiting to be started again: exit status 1"},
		"unfit":     {func(_ *fsm.State, p *health.Peer) { p.Report.Fit, p.Report.Reason = false, "its head stands still" }, "its node is not fit: its head stands still"},
		"just died": {func(*fsm.State, *health.Peer) {}, "not heard since 00:00:51 UTC"},
		"deaf":      {func(_ *fsm.State, p *health.Peer) { p.Seen = timeOf(104) }, "it is reachable, but did not extend its lease beyond 00:00:52 UTC"},
		"released": {func(s *fsm.State, _ *health.Peer) {
			s.Lease.Released = true
			s.Lease.Cause, s.Lease.Reason = fsm.ReleaseFault, "node not healthy: no answer"
		}, "the lease was released: node not healthy: no answer"},
	} {
		s, peers := world()
		p := peers["a"]
		c.change(s, &p)
		peers["a"] = p
		reason, _ := grantReason(leaseInput{state: s, peers: peers, now: 105, at: testNow}, "b")
		if !strings.HasPrefix(reason, "failover from a: ") || !strings.Contains(reason, c.want) {
			t.Errorf("%s: %q, want %q", name, reason, c.want)
		}
	}
}

// TestLostQuorumIsRecordedOnce: the managers lose their majority while a holds the lease up to slot 104, and have a leader again in slot 140.
func TestLostQuorumIsRecordedOnce(t *testing.T) {
	const why = ": there was no raft leader, which needs a majority"
	for name, c := range map[string]struct {
		seen  chain.Slot // when this process last knew a leader; 0: it was killed as well
		since chain.Slot // when the new leadership began
		want  string
	}{
		"all managers were killed":        {0, 140, "quorum.lost: nobody could sign " + chain.Span(chain.Slot(105).UnixMilli(), chain.Slot(142).UnixMilli()) + why},
		"this one survived":               {103, 140, "quorum.lost: nobody could sign " + chain.Span(chain.Slot(105).UnixMilli(), chain.Slot(142).UnixMilli()) + why},
		"the range had run out":           {120, 140, "quorum.lost: nobody could sign " + chain.Span(chain.Slot(120).UnixMilli(), chain.Slot(142).UnixMilli()) + why},
		"another leader found nobody fit": {139, 140, ""},
		"an election":                     {103, 105, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(world())
			m := newMachine(t, g, "b", incB)
			if m.slot = c.seen; c.seen != 0 {
				m.incidents.observeLeader("a", m.now())
			}
			m.slot = c.since + 2
			m.incidents.observeLeader("b", time.UnixMilli(c.since.UnixMilli()))
			delete(g.Reports, "a")
			for id, p := range g.Reports {
				p.Seen, p.Report.At = m.now(), m.now().UnixMilli()
				g.Reports[id] = p
			}
			leader := &leaseController{Manager: m.Manager, since: c.since}
			note := &incidentController{Manager: m.Manager}
			for range 3 {
				m.reconcile(t, leader)
				m.reconcile(t, note)
			}
			if s, _ := g.View(); s.Lease.Epoch != 4 {
				t.Fatalf("the lease is %+v: %s", s.Lease, m.LeaseReason())
			}
			if c.want == "" {
				sameLines(t, g)
			} else {
				sameLines(t, g, c.want)
			}
		})
	}
}

// TestABriefLeaderHidesNoLostQuorum: the lease ends with slot 104, and a leads again from slot 170, until b takes over.
func TestABriefLeaderHidesNoLostQuorum(t *testing.T) {
	for takeover, want := range map[chain.Slot][]fsm.NoteIncident{
		172: {{Name: fsm.QuorumLost, Since: chain.Slot(105).UnixMilli(), Until: chain.Slot(174).UnixMilli()}},
		190: nil, // a led for long, and found nobody fit
	} {
		var k incidents
		k.observeLeader("a", timeOf(103))
		for slot := chain.Slot(170); slot < takeover; slot++ {
			k.observeLeader("a", timeOf(slot))
		}
		k.observeLeader("b", timeOf(takeover))
		k.recordLeaderless(fsm.Lease{Epoch: 1, Last: 104}, takeover, takeover+2)
		if !reflect.DeepEqual(k.pending, want) {
			t.Errorf("b leads from slot %d: got %+v, want %+v", takeover, k.pending, want)
		}
	}
}

// TestSurvivingHolderRecordsTheLostQuorum: its lease runs out, and the new leader takes its extension.
func TestSurvivingHolderRecordsTheLostQuorum(t *testing.T) {
	g := newGroup(world())
	m := newMachine(t, g, "a", incA)
	extend := &extendController{Manager: m.Manager}
	g.Before = func(fsm.Command) error { return errLost }
	for m.slot = 103; m.slot < 109; m.slot++ {
		m.reconcile(t, extend)
	}
	g.Before = nil
	m.reconcile(t, extend)
	m.reconcile(t, &incidentController{Manager: m.Manager})
	sameLines(t, g, "quorum.lost: nobody could sign "+chain.Span(chain.Slot(105).UnixMilli(), chain.Slot(109).UnixMilli())+": there was no raft leader, which needs a majority")
}

// TestRepeatedOutagesAreOneLine as long as they follow each other closely.
func TestRepeatedOutagesAreOneLine(t *testing.T) {
	g := newGroup(world())
	m := newMachine(t, g, "b", incB)
	for _, from := range []chain.Slot{1000, 1400, 1800, 9000} {
		m.slot = from + 20
		m.incidents = incidents{} // each time another process
		m.incidents.recordLeaderless(fsm.Lease{Epoch: 1, Last: from - 1}, from+10, from+20)
		m.reconcile(t, &incidentController{Manager: m.Manager})
	}
	span := func(a, b chain.Slot) string {
		return chain.Span(a.UnixMilli(), b.UnixMilli()) + ": there was no raft leader, which needs a majority"
	}
	sameLines(t, g, "quorum.lost: nobody could sign, 3 times "+span(1000, 1820), "quorum.lost: nobody could sign "+span(9000, 9020))
}

func TestARefusalOfNodeosLeavesOneLine(t *testing.T) {
	g := newGroup(world())
	m := newMachine(t, g, "a", incA)
	c := &incidentController{Manager: m.Manager}
	refuse := func(why string, from, to chain.Slot) {
		if m.setPauseReason(nil); why != "" {
			m.setPauseReason(&why)
		}
		for m.slot = from; m.slot <= to; m.slot++ {
			m.reconcile(t, c)
		}
	}
	refuse("", 100, 102)
	refuse("no votes", 103, 104) // a moment
	refuse("", 105, 106)
	sameLines(t, g)
	refuse("perhaps no votes", 107, 110)
	sameLines(t, g, "production.withheld a: nodeos does not produce: perhaps no votes")
	latest := "no votes"
	m.setPauseReason(&latest) // a moment before the end
	refuse("", 121, 122)
	span := func(a, b chain.Slot) string { return chain.Span(a.UnixMilli(), b.UnixMilli()) }
	sameLines(t, g, "production.withheld a: nodeos did not produce "+span(107, 121)+": no votes")
	refuse("no votes", 130, 140)
	refuse("", 141, 142)
	sameLines(t, g, "production.withheld a: nodeos did not produce, 2 times "+span(107, 141)+": no votes")
	s, _ := g.View()
	if e := s.Incident(fsm.ProductionWithheld, "a"); e.Since != chain.Slot(107).UnixMilli() || e.Until != chain.Slot(141).UnixMilli() {
		t.Errorf("%+v", e)
	}
}

func TestAMemberIsLostAndBack(t *testing.T) {
	g := newGroup(world())
	m := newMachine(t, g, "a", incA)
	g.QuorumBegan = time.UnixMilli(chain.Slot(50).UnixMilli())
	c := &presenceLeader{m.Manager}
	pass := func(here bool, from, to chain.Slot) {
		for m.slot = from; m.slot <= to; m.slot++ {
			for id, p := range g.Reports {
				if p.Alive = id != "c" || here; p.Alive {
					p.Seen = m.now()
				}
				g.Reports[id] = p
			}
			m.reconcile(t, c)
		}
	}
	pass(true, 100, 110)
	pass(false, 111, 125) // a restart
	pass(true, 126, 130)
	sameLines(t, g)
	pass(false, 131, 200)
	sameLines(t, g, "member.lost c: not heard since "+at(130))
	pass(true, 201, 202)
	sameLines(t, g, "member.lost c: not heard since "+at(130), "member.back c: heard again; away "+chain.Span(chain.Slot(130).UnixMilli(), chain.Slot(201).UnixMilli()))
	for from := chain.Slot(210); from < 600; from += 40 {
		pass(false, from, from+30)
		pass(true, from+31, from+39)
	}
	if lines := incidentLines(g); len(lines) != 2 || !strings.HasSuffix(lines[1], "lost 11 times within a short time") {
		t.Errorf("a member that comes and goes: %q", lines)
	}
}

// TestNewMemberIsNotLost: its record may arrive before its first report.
func TestNewMemberIsNotLost(t *testing.T) {
	joined := time.UnixMilli(1_800_000_000_000)
	s := &fsm.State{History: []fsm.Event{{Kind: "member.joined", Subject: "b", At: joined.UnixMilli()}}}
	since := expectedSince(s, "b", joined.Add(-time.Hour))
	for silent, want := range map[time.Duration]bool{time.Second: false, memberLostTimeout: true} {
		if _, lost := planPresence(fsm.Event{}, "b", health.Peer{}, since, joined.Add(silent)); lost != want {
			t.Errorf("after %s: lost %v, want %v", silent, lost, want)
		}
	}
}

func TestALostMemberThatReturnsAsTheLeaderIsBack(t *testing.T) {
	g := newGroup(world())
	m := newMachine(t, g, "a", incA)
	lost := fsm.NoteIncident{Name: fsm.MemberLost, Subject: "a", Text: "gone", Since: chain.Slot(50).UnixMilli()}
	if _, err := g.Propose(t.Context(), lost, ""); err != nil {
		t.Fatal(err)
	}
	g.QuorumBegan = testNow
	m.reconcile(t, &presenceLeader{m.Manager})
	if got := g.State.Incident(fsm.MemberLost, "a").Kind; got != fsm.MemberBack {
		t.Errorf("got %s as its newest line, want %s", got, fsm.MemberBack)
	}
}
