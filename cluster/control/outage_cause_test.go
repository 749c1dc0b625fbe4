package control

import (
	"fmt"
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// story builds the state after an outage. Our window among three producers begins at slot 3600.
type story struct {
	*fsm.State
	peers map[string]health.Peer
}

func (s story) line(kind, subject string, since, until chain.Slot, d fsm.Details) {
	e := fsm.Event{Index: uint64(len(s.History) + 1), Kind: kind, Subject: subject, At: since.UnixMilli(), Data: d}
	if until != 0 {
		e.Since = e.At
		e.Until = until.UnixMilli()
	}
	s.History = append(s.History, e)
}

// moves ends the lease with a slot, and grants it again later. The holder releases it if there is a cause.
func (s story) moves(last chain.Slot, cause fsm.ReleaseCause, to string, at chain.Slot) {
	old := s.Lease
	old.Last = last
	old.Cause = cause
	old.Released = cause != ""
	if old.Released {
		s.line("lease.released", old.Holder, last+1, 0, fsm.Details{Epoch: old.Epoch, Reason: "its reason"})
	}
	s.line("lease.granted", to, at, 0, fsm.Details{Epoch: old.Epoch + 1, Reason: "not heard"})
	s.Past = append(s.Past, old)
	s.Lease = fsm.Lease{Epoch: old.Epoch + 1, Holder: to, First: at, Last: 9000}
}

func (s story) restarted(at chain.Slot, ids ...string) {
	for _, id := range ids {
		s.Members[id] = fsm.Member{ID: id, Started: at.UnixMilli()}
	}
}

func TestTheCauseOfAnOutage(t *testing.T) {
	const empty = "mmmmmmmmmmmm"
	noPeers := fsm.Details{Reason: "no peers"}
	for name, c := range map[string]struct {
		windows string
		tell    func(story)
		stored  fsm.OutageCause
		want    string
	}{
		"nothing is noted":        {windows: empty, want: "unknown [] []"},
		"in the middle":           {windows: "sssssmssssss", want: "unknown [] []"},
		"at the edges":            {windows: "sssssssssssm mmssssssssss", want: "minor [] []"},
		"too many for a neighbor": {windows: "ssssssssmmmm", want: "unknown [] []"},
		"no neighbor": {windows: "sssssssssssm", want: "unknown [] []",
			tell: func(s story) { s.Round.Schedule = []string{"bp"} }},
		"a microfork grows": {windows: "sssssssssssm " + empty, stored: fsm.OutageMinor, want: "unknown [] []"},
		"a failover at the edge": {windows: "ssssssssssmm", want: "failover [a b] [] not heard",
			tell: func(s story) { s.moves(3611, "", "b", 3613) }},
		"a failover after the window": {windows: "mmssssssssss", want: "minor [] []",
			tell: func(s story) { s.moves(3620, "", "b", 3622) }},
		"a failover does not last": {windows: "ssssssssssmm " + empty + " " + empty, want: "unknown [] [failover]",
			stored: fsm.OutageFailover, tell: func(s story) { s.moves(3611, "", "b", 3613) }},
		"a handoff": {windows: "sssssmssssss", want: "handoff [b] []",
			tell: func(s story) { s.line("lease.transferred", "b", 3606, 0, fsm.Details{}) }},
		"a handoff after the window": {windows: "sssssssssssm", want: "minor [] []",
			tell: func(s story) { s.line("lease.transferred", "b", 3612, 0, fsm.Details{}) }},
		"nobody is fit": {windows: empty, want: "no_member [a] [] its reason",
			tell: func(s story) { s.moves(3590, fsm.ReleaseFault, "b", 3620) }},
		"a restore": {windows: empty, want: "recovered [] []", tell: func(s story) {
			s.moves(3590, fsm.ReleaseFault, "b", 3620)
			s.Past[0].Holder = ""
		}},
		"a planned stop": {windows: empty, want: "stopped [a] [] its reason",
			tell: func(s story) { s.moves(3590, fsm.ReleaseStop, "a", 3620) }},
		"all signers": {windows: empty, want: "signer [] [failover]", tell: func(s story) {
			s.moves(3599, fsm.ReleaseFault, "b", 3602)
			s.moves(3601, fsm.ReleaseNoSignature, "c", 3606)
		}},
		"two dead hosts": {windows: "ssssssssssmm " + empty, want: "members_down [a b] [no_member]", tell: func(s story) {
			s.moves(3612, "", "c", 3660)
			s.line(fsm.QuorumLost, "", 3613, 3660, fsm.Details{})
			s.restarted(3650, "a")
			s.line(fsm.MemberLost, "b", 3610, 0, fsm.Details{})
		}},
		"one restart explains no lost majority": {windows: empty, want: "no_leader [] []", tell: func(s story) {
			s.line(fsm.QuorumLost, "", 3590, 3660, fsm.Details{})
			s.restarted(3650, "a")
		}},
		"a cut peer": {windows: "ssssssssssmm " + empty, want: "chain_lost [] [paused] no peers", tell: func(s story) {
			s.line(fsm.ProductionWithheld, "a", 3636, 3670, fsm.Details{Reason: "no votes"})
			s.line(fsm.ChainLost, "", 3612, 3670, noPeers)
		}},
		"all producers decline": {windows: empty, want: "declined [] [chain_lost] its reason", tell: func(s story) {
			s.moves(3599, fsm.ReleaseNoBlock, "b", 3604)
			s.line(fsm.ChainLost, "", 3588, 3670, noPeers)
		}},
		"all decline at the end of a window": {windows: "sssssssssmmm " + empty, tell: func(s story) {
			s.moves(3608, fsm.ReleaseFault, "b", 3611)
			s.moves(3611, fsm.ReleaseNoBlock, "c", 3640)
			s.line(fsm.ChainLost, "", 3612, 3670, noPeers)
		}, want: "declined [] [chain_lost failover] its reason"},
		"a restart during the repair": {windows: empty + " " + empty, want: "chain_lost [] [members_down] no peers",
			tell: func(s story) {
				s.line(fsm.ChainLost, "", 3590, 3640, noPeers)
				s.line(fsm.QuorumLost, "", 3640, 3660, fsm.Details{})
				s.restarted(3650, "a", "b", "c")
			}},
		"the paused holder died long ago": {windows: "ssssssssssmm", want: "minor [] []", tell: func(s story) {
			s.History = []fsm.Event{{Kind: fsm.ProductionWithheld, Subject: "a", Since: chain.Slot(2990).UnixMilli()}}
			s.moves(3000, "", "b", 3002)
		}},
		"others are down, but our holder failed": {windows: "sssssmssssss", want: "failover [a b] [] not heard",
			tell: func(s story) {
				s.line(fsm.ChainLost, "", 3000, 3700, fsm.Details{Reason: reasonOthersDown})
				s.moves(3605, "", "b", 3606)
			}},
		"a handoff between two runs": {windows: "sssssmssssss ssssssssssss sssssmssssss", want: "unknown [] []",
			tell: func(s story) {
				s.line("lease.transferred", "b", 3640, 0, fsm.Details{})
				s.Round.Outages = fsm.Outages{{First: 3605, Last: 3677, Missed: 2, Repeats: 1}}
			}},
		"between two losses of the chain": {windows: "sssssmssssss", stored: fsm.OutageFailover, want: "failover [] []",
			tell: func(s story) {
				s.line(fsm.ChainLost, "", 3000, 3700, noPeers)
				s.History[0].Times = 2
			}},
		"the note is gone": {windows: empty, stored: fsm.OutageSigner, want: "signer [] []"},
		"a yield": {windows: empty, want: "yielded [] []",
			tell: func(s story) { s.Yielded = &fsm.Yielded{From: 3000} }},
		"a refusal": {windows: "sssssmssssss", want: "refused [a] [] locked", tell: func(s story) {
			refusal := health.Refusal{Reason: "signer_error", Detail: "locked", At: chain.Slot(3605).UnixMilli()}
			s.peers["a"] = health.Peer{Report: health.Report{Signing: health.Signing{Refusal: refusal}}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := story{fsm.New(), map[string]health.Peer{}}
			s.Cluster = fsm.Cluster{Producers: []string{"bp"}, Slots: 4}
			s.Round.Schedule = []string{"bp", "x", "y"}
			s.Lease = fsm.Lease{Epoch: 1, Holder: "a", First: 100, Last: 9000}
			s.restarted(1, "a", "b", "c")
			for i, slots := range strings.Fields(c.windows) {
				w := fsm.Window{Producer: "bp", First: chain.Slot(3600 + 36*i), Missed: strings.Count(slots, "m"), Slots: slots}
				s.Round.Windows = append(s.Round.Windows, w)
				s.Round.Outages = s.Round.Outages.With(w.Outage(), 3)
			}
			if c.tell != nil {
				c.tell(s)
			}
			o := s.Round.Outages[0]
			o.Cause = c.stored
			notes := ReadNotes(s.State, s.peers, timeOf(3700))
			o.Explanation = notes.Explain(s.State, o)
			if got := strings.TrimSpace(fmt.Sprint(o.Cause, " ", o.Members, o.Also, " ", o.Detail)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if again := notes.Explain(s.State, o); fmt.Sprint(again) != fmt.Sprint(o.Explanation) {
				t.Errorf("got %+v the second time, so the members would never agree", again)
			}
		})
	}
}
