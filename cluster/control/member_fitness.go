package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

// Candidate is a member's rating as a possible holder. A relay is fit while it is serving.
type Candidate struct {
	ID     string `json:"id"`
	Fit    bool   `json:"fit"`
	Reason string `json:"reason,omitempty"` // why it is unfit, for the operator
}

const (
	maxHeadLag = 2 // maximum slots behind the best head among live members
	// maxLostSlots is how many blocks a node may be behind our last signed block after all nodes were lost. It exceeds
	// the slowest finality (325 blocks with 21 producers).
	maxLostSlots = 360
	maxOffset    = chain.SlotMillis * time.Millisecond // largest clock offset from the median
	// Fresh is the maximum age of a candidate's newest report, which allows for two lost reports. Gossip takes longer
	// to detect a dead member, and a dead holder that still counts as alive would get its own lease again.
	Fresh = 2*reportInterval + 200*time.Millisecond
)

// Rank rates every member as a holder, best first: the holder, then by priority, head and id. planned is for a handoff
// that an operator requested, and allows members that are nofailover or in maintenance.
//
// Members that gave up the lease recently come last, the most recent at the very end. Otherwise a member with an
// unresponsive signer, which looks fit to the others, would keep getting the lease back. Just before them come members
// whose node may soon run out of space, or is about to be stopped for a backup or restore (neither can run on the
// holder). While the holder's new version or configuration is unproven, members without that change are preferred over
// all others.
func Rank(s *fsm.State, peers map[string]health.Peer, now time.Time, planned bool) []Candidate {
	return rankBy(s, peers, now, planned, Unfit, "", lossesForHandoff(s))
}

// lossesForHandoff is recentLosses, except that a member with a backup or restore counts as having lost the most. Those
// losses are forgiven after one clean round, so only a failover lets them cost a backup.
func lossesForHandoff(s *fsm.State) map[string]int {
	lost := recentLosses(s)
	worst := 0
	for _, slots := range lost {
		worst = max(worst, slots)
	}
	for id := range s.Members {
		if hasBackupTask(s, id) {
			lost[id] = worst
		}
	}
	return lost
}

// unfitReason returns why a member cannot get the lease, or "".
type unfitReason func(s *fsm.State, id string, p health.Peer, best chain.Slot, now time.Time, planned bool) string

// rankBy is Rank with a custom fitness check, and the slots that count as lost by each member. The leader, if given,
// comes last among members of equal priority [L14].
func rankBy(
	s *fsm.State, peers map[string]health.Peer, now time.Time, planned bool, unfit unfitReason, leader string,
	lost map[string]int,
) []Candidate {
	best := BestHead(s, peers)
	risky := health.SharesHoldersRisk(s, peers)
	var list []Candidate
	for _, id := range s.MemberIDs() {
		reason := unfit(s, id, peers[id], best, now, planned)
		list = append(list, Candidate{ID: id, Fit: reason == "", Reason: reason})
	}
	slices.SortStableFunc(list, func(a, b Candidate) int {
		return cmp.Or(
			-CompareBool(a.Fit, b.Fit),
			CompareBool(slices.Contains(risky, a.ID), slices.Contains(risky, b.ID)),
			cmp.Compare(releasedEpoch(s, a.ID, now), releasedEpoch(s, b.ID, now)),
			-CompareBool(a.ID == s.Lease.Holder, b.ID == s.Lease.Holder),
			CompareBool(peers[a.ID].Report.Stability.Failing(), peers[b.ID].Report.Stability.Failing()),
			CompareBool(s.Homes[a.ID].Trial.Failed, s.Homes[b.ID].Trial.Failed),
			CompareBool(lacksAccounts(s, a.ID), lacksAccounts(s, b.ID)),
			cmp.Compare(lost[a.ID], lost[b.ID]),
			CompareBool(peers[a.ID].Report.Watch.IsLowOnSpace(), peers[b.ID].Report.Watch.IsLowOnSpace()),
			CompareBool(hasBackupTask(s, a.ID), hasBackupTask(s, b.ID)),
			-cmp.Compare(s.Members[a.ID].Priority, s.Members[b.ID].Priority),
			CompareBool(a.ID == leader, b.ID == leader),
			-cmp.Compare(peers[a.ID].Report.Head.Slot, peers[b.ID].Report.Head.Slot),
			cmp.Compare(a.ID, b.ID),
		)
	})
	return list
}

// successors returns the members that a failover could give the lease to.
func successors(s *fsm.State, peers map[string]health.Peer, now time.Time) []string {
	if s.Cluster.Maintenance {
		return nil
	}
	best := OthersHead(s, peers, s.Lease.Holder) // when blocks are full, the holder's head is always ahead
	return slices.DeleteFunc(s.MemberIDs(), func(id string) bool {
		return id == s.Lease.Holder || unhealthyReason(s, id, peers[id], best, now, false) != ""
	})
}

// hasBackupTask reports whether a backup or restore of a member's node is running.
func hasBackupTask(s *fsm.State, id string) bool {
	return slices.ContainsFunc(s.RunningOperations(), func(o fsm.Operation) bool {
		return o.Task != nil && o.Task.Member == id && (o.Kind == fsm.KindBackup || o.Kind == fsm.KindRestore)
	})
}

// recentSlots is how long a member's release counts against it: one minute.
const recentSlots = 120

// releasedEpoch returns a member's last epoch if it released or transferred that in the last minute. It returns 0 unless
// the lease is currently released.
func releasedEpoch(s *fsm.State, id string, now time.Time) uint64 {
	l := s.LastLeaseOf(id)
	if !s.Lease.Released || !l.Released || l.Last+recentSlots < slotAt(now) {
		return 0
	}
	return l.Epoch
}

// BestHead returns the newest head among the live members whose nodes are running and not forked. A node behind it must
// not get the lease.
func BestHead(s *fsm.State, peers map[string]health.Peer) chain.Slot { return OthersHead(s, peers, "") }

// runsOurChain reports whether a live member's node is running, and is not known to be on another chain or a fork.
func runsOurChain(s *fsm.State, p health.Peer) bool {
	r := p.Report
	return p.Alive && r.Node == "running" && !r.Forked && serving.OnChain(s.Cluster.ChainID, r.Chain)
}

// OthersHead returns the newest head among the other live members.
func OthersHead(s *fsm.State, peers map[string]health.Peer, self string) (best chain.Slot) {
	for id := range s.Members {
		if p := peers[id]; id != self && runsOurChain(s, p) {
			best = max(best, p.Report.Head.Slot)
		}
	}
	return best
}

// Unfit returns why a member cannot get the lease, or "".
func Unfit(s *fsm.State, id string, p health.Peer, best chain.Slot, now time.Time, planned bool) string {
	if why := operationReason(s, id, now); why != "" {
		return why
	}
	return unhealthyReason(s, id, p, best, now, planned)
}

// unfitReasonAsOfNow is like Unfit, but ignores blocks that are ahead of the clock. When blocks are full, the holder
// signs several between two reports, so a member that follows it closely may seem to be behind.
func unfitReasonAsOfNow(s *fsm.State, id string, p health.Peer, best chain.Slot, now time.Time, planned bool) string {
	return Unfit(s, id, p, min(best, slotAt(now)), now, planned)
}

// NodeUnfit returns why a member's node is not synced and healthy, or "". For a member that may sign, it is Unfit for a
// planned handoff.
func NodeUnfit(s *fsm.State, id string, p health.Peer, best chain.Slot, now time.Time) string {
	if !s.Members[id].Reader {
		return Unfit(s, id, p, best, now, true)
	}
	if why := operationReason(s, id, now); why != "" {
		return why
	}
	return notReadyReason(s, id, p, best, now, true)
}

// operationReason describes the operation that is using a member's node, or returns "".
func operationReason(s *fsm.State, id string, now time.Time) string {
	if t := s.SnapshotPause; t.Member == id && t.Long && t.Active(now.UnixMilli()) {
		return "its node is writing a chain snapshot, as planned"
	}
	if o, ok := s.OperationStopping(id); ok {
		if o.Current().Name == fsm.StepFork {
			return fmt.Sprintf("its node switches at the hard fork, block %d: %s %d", o.Roll.Upgrade.AtBlock, o.Kind, o.ID)
		}
		action := "restarted"
		if o.Task != nil {
			action = "stopped and started"
		}
		return fmt.Sprintf("its node is being %s: %s %d", action, o.Kind, o.ID)
	}
	if o, ok := s.OperationPausing(id); ok {
		return fmt.Sprintf("its node is writing a chain snapshot: %s %d", o.Kind, o.ID)
	}
	return ""
}

// unhealthyReason is Unfit without the checks for running operations. It is the fallback when no member passes Unfit: a
// node that is about to restart, is writing a snapshot or has not been checked since startup is better than none.
func unhealthyReason(s *fsm.State, id string, p health.Peer, best chain.Slot, now time.Time, planned bool) string {
	if s.Members[id].Reader {
		return "is a reader: it never signs"
	}
	return notReadyReason(s, id, p, best, now, planned)
}

// notReadyReason is unhealthyReason for any member with a node, whether or not it may sign.
func notReadyReason(s *fsm.State, id string, p health.Peer, best chain.Slot, now time.Time, planned bool) string {
	m := s.Members[id]
	r := p.Report
	switch {
	case !m.HasNode():
		return "is a witness: it has no node"
	case s.Unconfirmed(id):
		return "was invited with a token, and has no vote yet"
	case m.Maintenance && !planned:
		return "is in maintenance"
	case m.Paused && !planned:
		return "is paused until safely_resume_production is called"
	case m.NoFailover && !planned:
		return "has nofailover set"
	case !p.Alive:
		return "is not alive in gossip"
	case now.Sub(p.Seen) > Fresh:
		return fmt.Sprintf("its last report is %.1f s old", now.Sub(p.Seen).Seconds())
	case r.DisagreesWith != "":
		return "its history contradicts that of " + r.DisagreesWith
	case r.Incarnation != m.Incarnation:
		return "was restarted and has not rejoined yet"
	case r.Sealed != "":
		return "gate sealed: " + r.Sealed
	case r.Chain != "" && s.Cluster.ChainID != "" && !strings.HasPrefix(s.Cluster.ChainID, r.Chain):
		return wrongChainReason(s, r.Chain)
	case r.Stalled:
		return "disk stalled"
	case r.LogProblem != "":
		return "its raft log does not advance: " + r.LogProblem
	case r.Forked && best >= s.Final.Slot:
		return forkedReason(s) + ": restore it from a backup or a chain snapshot"
	case !r.Fit:
		return cmp.Or(r.Reason, "its node is not fit")
	case m.Relay:
		return r.Unserved
	case wrongClock(r):
		return fmt.Sprintf("its clock is %d ms off the median", r.OffsetMs)
	case r.Head.Slot+maxHeadLag < best:
		return fmt.Sprintf("its head is %d slots behind", best-r.Head.Slot)
	case !planned && predatesRelease(s, id, r):
		return "has not reported since it released the lease"
	case !planned && fsm.ExcludedByHardFork(s, id, now.UnixMilli()):
		return "has missed the hard fork, and still runs the previous version"
	case !planned:
		return behindStateReason(s, id, r, slotAt(now))
	}
	return ""
}

// predatesRelease reports whether the lease is released, and a member's report is older than its own last release. A
// release travels at once, but a report may wait for the next heartbeat. Until then, the member looks fit, and would
// get and release the lease as fast as raft commits.
func predatesRelease(s *fsm.State, id string, r health.Report) bool {
	l := s.LastLeaseOf(id)
	releasedByThisProcess := l.Released && l.Incarnation == r.Incarnation
	gateWasOpen := r.NextEpoch != 0 && r.NextEpoch <= l.Epoch
	return s.Lease.Released && releasedByThisProcess && gateWasOpen
}

// lastSignedSlot returns a lower bound for our last signed slot, from our finished windows and the last handoff.
func lastSignedSlot(s *fsm.State) chain.Slot {
	last := s.LastBlock.Slot
	for _, w := range s.Round.Windows {
		if w.Signed > 0 {
			last = max(last, w.First)
		}
	}
	return last
}

// CompareBool sorts false before true.
func CompareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func wrongClock(r health.Report) bool { return max(r.OffsetMs, -r.OffsetMs) > maxOffset.Milliseconds() }
