package control

import (
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The reserve is normally one slot [L12]. Until every member learns of extensions directly from the leader's response
// (lease_answer.go), the holder must also ride out stalls of its own disk. Its reserve is then the second longest delay
// of the last 24 hours, since the longest may be a fluke.

// stallThreshold is the shortest delay that costs slots if the lease has no reserve.
const stallThreshold = 700 * time.Millisecond

// delay is the time from when an extension was due until this member knew that it was committed.
type delay struct {
	began  time.Time
	length time.Duration
	cause  health.ReserveCause
}

type delaySummary struct {
	longest, second delay
	stalls          int // delays of stallThreshold or more
}

// rank keeps a delay if it is one of the two longest. A delay that began at the same time as the longest is the same
// delay, measured again.
func (s *delaySummary) rank(d delay) {
	switch sameDelay := d.began.Equal(s.longest.began); {
	case sameDelay && d.length > s.longest.length:
		s.longest = d
	case sameDelay:
	case d.length > s.longest.length:
		s.longest, s.second = d, s.longest
	case d.length > s.second.length:
		s.second = d
	}
}

// delays holds hourly summaries of the last 24 hours.
type delays struct {
	hours     [24]delaySummary
	lastStall time.Time // start of the last stall
}

// add records a delay, unless it is an outage longer than any lease.
func (d *delays) add(s *fsm.State, began, ended time.Time, cause health.ReserveCause) {
	length := ended.Sub(began)
	if length > time.Duration(outageSlots(s))*slotTime {
		return
	}
	hour := &d.hours[began.UTC().Hour()]
	if began.Sub(hour.longest.began) > time.Hour {
		*hour = delaySummary{}
	}
	hour.rank(delay{began, length, cause})
	if length >= stallThreshold && !began.Equal(d.lastStall) {
		d.lastStall = began
		hour.stalls++
	}
}

// lastDay summarizes the delays of the 24 hours before now.
func (d *delays) lastDay(now time.Time) (day delaySummary) {
	day.longest.cause, day.second.cause = health.ReserveCommit, health.ReserveCommit
	oldest := now.Add(-24 * time.Hour)
	for _, hour := range &d.hours {
		if hour.longest.began.After(oldest) {
			day.rank(hour.longest)
			day.rank(hour.second)
			day.stalls += hour.stalls
		}
	}
	return day
}

// reserveLimit is the reserve at which the lease is as long as with s.FixedLease.
func reserveLimit(s *fsm.State) time.Duration { return time.Duration(s.Cluster.Slots) * slotTime }

// outageSlots is the length beyond which a delay counts as a failure rather than a stall.
func outageSlots(s *fsm.State) chain.Slot { return chain.Slot(2 * s.Cluster.Slots) }

// noSpareMargin is added to reserveLimit while every healthy voter is needed. A stall of any of them then stops the
// log, and a process pause causes an election. The margin is small because after a crash, a manager must wait for its
// old lease to expire.
const noSpareMargin = 2 * slotTime

// lacksSpareVoter reports whether there are several voters, but too few are healthy to commit without the holder.
func lacksSpareVoter(s *fsm.State, peers map[string]health.Peer, now time.Time) bool {
	commits := func(id string) bool { return ableToCommit(s.Members[id], peers[id], now) }
	others, voters := otherVoters(s, s.Lease.Holder, commits)
	return voters > 1 && len(others) <= voters/2
}

// planReserve returns the reserve (lead time on top of the usual one slot) and its cause [L12]. A short lease helps
// only if there is a successor; otherwise the holder uses the maximum reserve.
func planReserve(s *fsm.State, day delaySummary, hasSuccessor, answered bool) (time.Duration, health.ReserveCause) {
	switch {
	case !hasSuccessor:
		return reserveLimit(s), health.ReserveAlone
	case answered: // each configured slot above the default adds one slot to the reserve
		return slotTime + max(0, reserveLimit(s)-fsm.DefaultSlots*slotTime), health.ReserveConstant
	}
	return min(day.second.length, reserveLimit(s)), day.second.cause
}

// longLease reports whether this holder's lease is meant to outlast stalls of its own disk and host.
func (m *Manager) longLease(s *fsm.State) bool {
	r := m.reserve.Load()
	return s.FixedLease() || (!m.usesAnswers(s) && r != nil && r.Ms >= stallThreshold.Milliseconds())
}
