package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// voting returns a node with instant finality; own and others are the ages in slots of the newest votes.
func voting(now chain.Slot, own, others chain.Slot) NodeView {
	return NodeView{State: "running", Run: 1, Healthy: true, PausedKnown: true, Savanna: true,
		Votes: Votes{Key: "PUB_BLS_a", HasOthers: true, Own: now - own, Others: now - others}}
}

func TestPlanVoteTimeout(t *testing.T) {
	const now = 1000
	at := time.UnixMilli(chain.Slot(now).UnixMilli())
	paused := func(n NodeView, said string, ago time.Duration, others bool) NodeView {
		n.Paused = true
		if said != "" {
			n.Refused = Refusal{Reason: said, At: at.Add(-ago), Others: others}
		}
		return n
	}
	alone := voting(now, 200, 0)
	alone.Votes.HasOthers, alone.Votes.Others = false, 0
	legacy := NodeView{PausedKnown: true}
	const own, others = "no recent votes received from configured producer", "no recent votes received from others"
	for _, c := range []struct {
		name     string
		node     NodeView
		since    time.Duration // since the last resume
		far      bool
		limited  bool
		resume   bool
		withheld string
	}{
		{"all vote", voting(now, 2, 2), time.Minute, false, false, false, ""},
		{"ours is away: nodeos must not get to its pause", voting(now, 9, 2), 3 * time.Second, false, false, true, ""},
		{"not more often than it needs", voting(now, 9, 2), 2 * time.Second, false, false, false, ""},
		{"no slot of ours is near", voting(now, 200, 2), time.Minute, true, false, false, ""},
		{"a resume would take the block of a hard fork back", voting(now, 200, 2), time.Minute, false, true, false, ""},
		{"nobody's votes come: its pause is right, and must come", voting(now, 30, 30), time.Minute, false, false, false, ""},
		{"ours was gone before the others", voting(now, 60, 30), time.Minute, false, false, false, ""},

		{"it paused itself for ours", paused(voting(now, 14, 2), own, 0, false), time.Minute, false, false, true, ""},
		{"even where finality stands", paused(voting(now, 60, 60), own, 0, false), time.Minute, false, false, true, ""},
		{"it paused itself for the others'", paused(voting(now, 14, 14), others, 0, true), time.Minute, false, false, false, others},
		{"for both", paused(voting(now, 14, 14), "no recent votes", 0, true), time.Minute, false, false, false, "no recent votes"},
		{"it has not said why yet", paused(voting(now, 14, 14), "", 0, false), time.Minute, false, false, false,
			unexplainedPause},
		{"what it said was answered", paused(voting(now, 14, 14), own, time.Minute, false), time.Second, false, false,
			false, unexplainedPause},
		{"it said so, and the others' votes are back", paused(voting(now, 14, 2), others, 0, true), time.Minute, false, false, true, ""},
		{"somebody paused it", paused(voting(now, 2, 2), "production is explicitly paused", 0, false), time.Minute, false, false, true, ""},
		{"somebody paused it while finality stands", paused(voting(now, 60, 60), "production is explicitly paused", 0, false), time.Minute, false, false, true, ""},
		{"there are no other finalizers", paused(alone, own, 0, false), time.Minute, false, false, true, ""},
		{"no instant finality", paused(legacy, "", 0, false), time.Minute, false, false, true, ""},
		{"not known whether it is paused", NodeView{Savanna: true}, time.Minute, false, false, false, ""},
	} {
		resume, withheld := planVoteTimeout(voteTimeoutInput{node: c.node, now: now, at: at, resumed: at.Add(-c.since), slotIsNear: !c.far, pauseScheduled: c.limited})
		if resume != c.resume || withheld != c.withheld {
			t.Errorf("%s: resume %v, withheld %q; want %v, %q", c.name, resume, withheld, c.resume, c.withheld)
		}
	}
}

// pauses simulates nodeos' pause for missing votes: 6 s after the last vote of our finalizer or of the others, or after a
// resume.
type pauses struct{ own, others time.Time }

// TestHolderKeepsProducing runs a holder through 5 minutes without the member that has the active finalizer key, and then
// through an isolation from all other finalizers, with nodeos' rule for its pause. The first costs nothing, the second
// pauses the node for good.
func TestHolderKeepsProducing(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	g.Set(func(s *fsm.State) { s.Round.Schedule, s.Lease.Last = []string{"x", "bp", "y"}, 2000 })
	m := newMachine(t, g, "a", incA)
	p := m.production()
	m.permit(t)
	m.slot = 104
	var clock pauses
	ownVotes, othersAreVoting := true, true
	missed, due := 0, 0
	step := func() {
		m.slot++
		now := m.now()
		calls := len(m.node.Calls)
		n := &m.node.Info
		if ownVotes || clock.own.IsZero() {
			clock.own = now
		}
		if othersAreVoting || clock.others.IsZero() {
			clock.others = now
		}
		n.Healthy, n.Savanna, n.Votes.Key, n.Votes.HasOthers = true, true, "PUB_BLS_a", true
		if m.slot%4 == 0 { // the chain is read every 2 s, and its certificates are 2 slots old
			if othersAreVoting { // otherwise there are no certificates
				n.Votes.Others = m.slot - 2
				if ownVotes {
					n.Votes.Own = m.slot - 2
				}
			}
		}
		own, others := now.Sub(clock.own) > 6*time.Second, now.Sub(clock.others) > 6*time.Second
		if own || others {
			n.Paused = true
		}
		if ours(g.State, m.slot) {
			due++
			if n.Paused {
				missed++
				n.Refused = Refusal{Reason: "no recent votes", At: now, Others: others}
			}
		}
		m.reconcile(t, p)
		if len(m.node.Calls) > calls { // a resume restarts both timers
			clock = pauses{now, now}
		}
	}
	for range 100 {
		step()
	}
	ownVotes, missed, due = false, 0, 0
	for range 600 {
		step()
	}
	if missed != 0 || due < 190 {
		t.Errorf("%d of %d slots were missed while the member with the active key was away", missed, due)
	}
	if n := len(m.node.Calls); n > 70 {
		t.Errorf("nodeos was told %d times", n)
	}
	othersAreVoting = false
	for range 60 {
		step()
	}
	missed, due = 0, 0
	calls := len(m.node.Calls)
	for range 300 {
		step()
	}
	if missed != due || due == 0 || len(m.node.Calls) != calls {
		t.Errorf("cut off from all other finalizers it produced %d of %d slots, and was told %v", due-missed, due, m.node.Calls[calls:])
	}
	if m.SelfPauseReason() == "" {
		t.Error("nobody is told why it does not produce")
	}
	othersAreVoting = true
	for range 60 {
		step()
		m.node.Info.Paused = m.node.Info.Paused && m.now().Sub(clock.others) > 6*time.Second // nodeos resumes automatically
	}
	if m.SelfPauseReason() != "" || m.node.View().Paused {
		t.Errorf("the votes are back: withheld %q, paused %v", m.SelfPauseReason(), m.node.View().Paused)
	}
}

// TestReleaseKnowsThePause: a holder whose nodeos is right to pause keeps the lease, which would otherwise move in
// circles. If another member is not cut off, that one gets it. For other unsigned slots the reason includes nodeos' own.
func TestReleaseKnowsThePause(t *testing.T) {
	s, _ := world()
	s.Round.Schedule = []string{"bp"}
	in := releaseInput{state: s, ours: true, owner: func(chain.Slot) (string, bool) { return "bp", true }, now: 170, resumed: 100, node: NodeView{State: "running", Healthy: true}}
	if _, got := planRelease(in); !strings.HasSuffix(got, "slots of ours went by unsigned") {
		t.Errorf("got reason %q, want one that ends with the slots that went by unsigned", got)
	}
	in.node.Refused = Refusal{Reason: "max-reversible-blocks 3600 reached", At: time.UnixMilli(chain.Slot(169).UnixMilli())}
	if _, got := planRelease(in); !strings.HasSuffix(got, "unsigned: nodeos says: max-reversible-blocks 3600 reached") {
		t.Errorf("got reason %q, want one that ends with nodeos' refusal %q", got, in.node.Refused.Reason)
	}
	in.node.Refused.At = time.UnixMilli(chain.Slot(100).UnixMilli())
	if _, got := planRelease(in); strings.Contains(got, "nodeos says") {
		t.Errorf("an old reason was told: %q", got)
	}
	in.pauseReason = "no recent votes received from others"
	if _, got := planRelease(in); got != "" {
		t.Errorf("the lease would go in circles: %q", got)
	}
	in.finalizingMember = "b"
	if _, got := planRelease(in); got != "nodeos does not produce: no recent votes received from others, while b sees blocks become final" {
		t.Errorf("got reason %q, want that nodeos lacks the others' votes while b sees blocks become final", got)
	}
}

func TestFinalElsewhere(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	m.node.Info.LIB = 500
	told := func(lib uint32) {
		all := map[string]health.Peer{}
		for id, p := range peers {
			p.Report.LIB = lib
			p.Seen, p.Alive = m.now(), true
			all[id] = p
		}
		g.Reports = all
	}
	told(503)
	if got := m.memberWithHigherLIB(s); got != "" {
		t.Errorf("%s is as far", got)
	}
	told(600)
	if got := m.memberWithHigherLIB(s); got == "" || got == "a" {
		t.Errorf("got %q, want a member other than a", got)
	}
}
