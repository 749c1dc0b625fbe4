package status

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/production"
	"roundtable/fsm"
)

// The marks of our slots have three sources. The counted windows go back furthest. The nodes that follow the chain
// report the last two rounds and what is not counted yet, and overrule them. The lease fills in what neither knows,
// but only with misses.

const (
	// maxGaplessHeadAge is how old the head may be if every slot is ours, in slots. It allows for a slow failover.
	maxGaplessHeadAge = 10
	// leaseProofSlots is how old a slot must be before the lease proves it missed: an extension or a report may be late.
	leaseProofSlots = 4
)

func (s *Snapshot) gapless() bool { return chain.Gapless(s.State.Round.Schedule, s.State.Cluster.Ours) }

// chainFollowers returns the reports of the members whose nodes follow the chain, the most advanced last.
func (s *Snapshot) chainFollowers() (reports []health.Report) {
	for _, id := range s.State.MemberIDs() {
		r := s.Peers[id].Report
		connected := r.Head.Num > 0 && !r.Forked && r.Isolation.Absent == 0
		halted := s.gapless() && r.Head.Slot+maxGaplessHeadAge < s.slot() // no other producer's absence shows that
		if s.runsOnOurChain(id) && connected && !halted {
			reports = append(reports, r)
		}
	}
	slices.SortStableFunc(reports, func(a, b health.Report) int {
		return cmp.Or(cmp.Compare(a.LIB, b.LIB), cmp.Compare(a.Head.Slot, b.Head.Slot))
	})
	return reports
}

// oldestMarked returns the first slot that has a mark. A new schedule can put almost two rounds between two windows.
func (s *Snapshot) oldestMarked() chain.Slot {
	round := chain.Slot(len(s.State.Round.Schedule)) * chain.WindowSlots
	period := max(production.PeriodSlots, 3*round)
	return (s.slot() - min(s.slot(), period)).WindowFirst()
}

// dueSince returns the slot from which the present schedule says which slots are this cluster's to sign.
func (s *Snapshot) dueSince() chain.Slot {
	since := s.oldestMarked()
	switch first := s.oldestLease(); first.Epoch {
	case 0:
		return s.slot().WindowLast() + 1
	case 1:
		since = max(since, first.First)
	}
	return max(since, s.State.ScheduleSince())
}

func (s *Snapshot) oldestLease() fsm.Lease {
	if len(s.State.Past) > 0 {
		return s.State.Past[0]
	}
	return s.State.Lease
}

// withMarks returns a copy that has its marks ready, for callers that need them several times.
func (s *Snapshot) withMarks() *Snapshot {
	ready := *s
	ready.marks = new(s.productionMarks())
	return &ready
}

// productionMarks returns the marks of our recent windows. The caller must not change them.
func (s *Snapshot) productionMarks() (marks production.Marks) {
	schedule := s.State.Round.Schedule
	if s.marks != nil {
		return *s.marks
	}
	if len(schedule) == 0 {
		return nil
	}
	since := s.dueSince()
	for first := since.WindowFirst(); first <= s.slot(); first += chain.WindowSlots {
		if account := schedule[first.Owner(len(schedule))]; s.State.Cluster.Ours(account) {
			marks.Put(production.OpenWindow(account, first))
		}
	}
	s.putCountedMarks(&marks)
	for _, r := range s.chainFollowers() {
		for _, w := range r.Marks { // a node cannot know which earlier slots were due
			marks.Put(w.Map(func(slot chain.Slot, mark byte) byte {
				if slot < since {
					return production.Open
				}
				return mark
			}))
		}
	}
	if !s.knowsEveryLease() {
		return marks
	}
	for i, w := range marks {
		marks[i] = w.Map(func(slot chain.Slot, mark byte) byte {
			if mark == production.Open && slot >= since && s.leaseProvesMiss(slot) {
				return production.Missed
			}
			return mark
		})
	}
	return marks
}

// putCountedMarks adds the counted windows. They were counted by the clock, on a node that may have been cut off. Such
// a node has blocks that the chain lacks, and lacks those of a node outside the cluster.
func (s *Snapshot) putCountedMarks(marks *production.Marks) {
	unconfirmed := s.unconfirmedFrom()
	head := control.BestHead(s.State, s.Peers)
	for _, w := range s.State.Round.Windows {
		if w.First < s.oldestMarked() {
			continue
		}
		counted := production.Window{Account: w.Producer, First: w.First, Slots: w.Slots}
		if w.Slots == "" { // an old entry has only the totals
			counted.Slots = strings.Repeat(".", chain.WindowSlots-w.Due) + strings.Repeat("s", w.Signed) +
				strings.Repeat("m", w.Missed)
		}
		marks.Put(counted.Map(func(slot chain.Slot, mark byte) byte {
			switch {
			case mark == production.Signed && unconfirmed != 0 && slot >= unconfirmed:
				return production.Unconfirmed
			case s.isYielded(slot) && slot > head && !s.gapless():
				return production.Open
			}
			return mark
		}))
	}
}

func (s *Snapshot) isYielded(slot chain.Slot) bool {
	return s.State.Yielded != nil && slot >= s.State.Yielded.From
}

// knowsEveryLease reports whether no member can hold a lease that this member's state lacks.
func (s *Snapshot) knowsEveryLease() bool {
	if s.stateFromPreviousRun() || s.Rejoining || s.logProblem(s.Self) != "" {
		return false
	}
	return !s.Leaderless() || !s.othersMayProduce()
}

// leaseProvesMiss reports whether no member was allowed to sign a slot, or the holder says that it has not.
func (s *Snapshot) leaseProvesMiss(slot chain.Slot) bool {
	if slot+leaseProofSlots >= s.slot() || s.isYielded(slot) {
		return false
	}
	if leased, known := s.State.Signable(slot); !leased {
		return known
	}
	l := s.State.Lease
	holder := s.Peers[l.Holder].Report
	reported := holder.Incarnation == l.Incarnation && chain.SlotAt(holder.At) > slot+leaseProofSlots
	return slot >= l.First && reported && holder.Signed.Slot < slot
}
