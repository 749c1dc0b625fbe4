package status

import (
	"slices"
	"time"

	"roundtable/api/wire"
)

// A member that cannot catch up must report why, so the time for catching up is limited.
const (
	maxLeaderSearch = 15 * time.Second // while no leader is known; raft retries a returning follower within 10 s
	maxCatchUp      = time.Minute
)

const (
	alertCatchingUp = "catching_up"

	removedText    = "this member was removed from the cluster"
	catchingUpText = "this member is catching up with the cluster"
)

// firsthandAlerts are true whatever the raft log says, so a member reports them while it is catching up.
var firsthandAlerts = []string{wire.AlertDoubleSigned, wire.AlertGateSealed, "crash_loop", "relay_isolated"}

// Standing returns what limits this member's knowledge of the cluster, as in wire.Overview.Standing.
func (s *Snapshot) Standing() string {
	switch {
	case s.Removed:
		return wire.StandingRemoved
	case s.catchingUp():
		return wire.StandingCatchingUp
	case s.signedWithoutQuorum():
		return wire.StandingChainOnly
	}
	return ""
}

// catchingUp reports whether this manager has just started, and still lacks the current state or the holder's report.
// The state is current once it records this process. A member also catches up after a partition.
func (s *Snapshot) catchingUp() bool {
	if len(s.awaitedMembers()) > 0 { // the state cannot record this process before they have started
		return false
	}
	if s.Rejoining && !s.Held() && !s.NoProducer() {
		return true
	}
	if s.State.Members[s.Self].Incarnation == s.Peers[s.Self].Report.Incarnation {
		holderUnheard := s.holderSilent() && s.Peers[s.State.Lease.Holder].Seen.IsZero()
		return holderUnheard && s.Uptime < startupGrace
	}
	if s.Leaderless() {
		return s.Uptime < maxLeaderSearch
	}
	return s.Uptime < maxCatchUp
}

// dropUnfounded replaces the alerts that rest on a state which this member knows to be out of date.
func (s *Snapshot) dropUnfounded(alerts *Alerts) {
	switch {
	case s.Removed:
		alerts.drafts = nil
		alerts.Add(wire.AlertRemovedMemberRuns, removedText).
			Detail(": it knows nothing about production, and sends no notifications; stop its service").
			Member(s.Self).Severity(wire.Warning)
	case s.catchingUp():
		alerts.drafts = slices.DeleteFunc(alerts.drafts, func(d *Draft) bool {
			return !slices.Contains(firsthandAlerts, d.alert.Code)
		})
		alerts.Add(alertCatchingUp, catchingUpText).
			Detail(": it has just started or reconnected, and cannot judge production yet").Member(s.Self)
	}
}
