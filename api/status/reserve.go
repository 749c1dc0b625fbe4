package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
)

// Reserve returns how early the holder extends the lease, and why. Unless the lease has a fixed length, only the holder
// knows these values, so they come from its report.
func (s *Snapshot) Reserve() wire.Reserve {
	limit := int64(s.State.Cluster.Slots) * chain.SlotMillis
	unknown := func(format string, args ...any) wire.Reserve {
		return wire.Reserve{Cause: wire.ReserveUnknown, LimitMs: limit, Reason: fmt.Sprintf(format, args...)}
	}
	fixed := func(cause, reason string) wire.Reserve {
		return wire.Reserve{Fixed: true, Ms: &limit, LimitMs: limit, Cause: cause, Reason: reason}
	}
	l, fixedMembers := s.State.Lease, s.State.FixedLeaseMembers()
	older := slices.DeleteFunc(slices.Clone(fixedMembers), func(id string) bool {
		return s.entryVersion(id) > s.State.Members[id].EntryVersion
	})
	p := s.Peers[l.Holder]
	switch {
	case s.State.Cluster.Name == "":
		return unknown("the cluster has no configuration yet")
	case s.State.Cluster.FixedLease:
		return fixed(wire.ReserveSwitch, "the setting fixed_lease is on")
	case len(older) == 1:
		return fixed(wire.ReserveOlderMember, "member "+older[0]+" runs an older version of Roundtable")
	case len(older) > 1:
		return fixed(wire.ReserveOlderMember, "members "+strings.Join(older, ", ")+" run an older version of Roundtable")
	case len(fixedMembers) > 0:
		return fixed(wire.ReserveOlderMember, "the upgrade of Roundtable is not finalized")
	case !s.Held():
		return unknown("no member holds the lease")
	case s.holderSilent():
		return unknown("%s", s.silenceText())
	case p.Report.Incarnation != l.Incarnation || p.Report.Reserve == health.Reserve{}:
		return unknown("holder %s has not reported it", l.Holder)
	}
	r := p.Report.Reserve
	reason := s.reserveReason(l.Holder, r.Cause)
	if r.Ms > limit {
		reason = "no failover is possible without a spare voter"
		limit = r.Ms
	} else if r.Ms == limit {
		reason += "; this is the limit, lease.slots"
	}
	return wire.Reserve{Ms: &r.Ms, LimitMs: limit, Cause: string(r.Cause), Reason: reason, Stalls: r.Stalls}
}

func (s *Snapshot) reserveReason(holder string, cause health.ReserveCause) string {
	switch cause {
	case health.ReserveConstant:
		return "it is set by the slots setting as long as a standby can take over"
	case health.ReserveCommit:
		return "it covers the second slowest commit of the last day"
	case health.ReservePause:
		return "it covers repeated pauses of the manager of " + holder
	case health.ReserveUnsteady:
		stalled := slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool { return !s.Peers[id].Report.Unsteady })
		return cmp.Or(strings.Join(stalled, ", "), "a member") +
			" had a stall within the last 5 minutes, so a failover now costs as much as with the fixed lease"
	case health.ReserveAlone:
		if s.State.Cluster.Maintenance {
			return "no other member takes over during maintenance"
		}
		return "no other member could take over"
	}
	return fmt.Sprintf("%s reports the cause %q", holder, cause)
}
