package status

import (
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// probeNoticeTime is longer than gossip's probes take to notice a death.
const probeNoticeTime = 30 * time.Second

// unheardAdvice is the cure for a member that runsUnheard. Neither gossip nor a stream connects it with this one.
const unheardAdvice = "check the route between the two hosts, and open the raft and gossip ports"

// runsUnheard reports whether there is evidence that a member runs, although its reports do not arrive here.
func (s *Snapshot) runsUnheard(id string) bool {
	p := s.Peers[id]
	if id == s.Self || p.Alive || s.Leaderless() { // probes of an isolated member notice little
		return false
	}
	if s.Leader == id {
		return s.silence(id) > startupGrace
	}
	return s.extendsUnheard(id) || (p.Listed && s.silence(id) > probeNoticeTime)
}

// extendsUnheard reports whether a member holds the lease, and has been silent for longer than any lease lasts.
func (s *Snapshot) extendsUnheard(id string) bool {
	const longestLease = fsm.MaxLease * chain.SlotMillis * time.Millisecond
	l := s.State.Lease
	current := s.Held() && l.Holder == id && l.First <= s.slot() && l.Last <= s.slot()+fsm.MaxLease
	sinceGrant := s.age(l.First.UnixMilli())
	return current && min(s.silence(id), sinceGrant) > longestLease+maxGrantTime
}

// silence returns for how long this manager has received no report from a member.
func (s *Snapshot) silence(id string) time.Duration {
	if seen := s.Peers[id].Seen; !seen.IsZero() {
		return s.Now.Sub(seen)
	}
	return s.Uptime
}
