package control

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The history notes each condition while it holds, even if no slot is due. An outage's cause is found by comparing its
// slots with those notes, so every member finds the same, also after all managers have restarted.

// causeOrder lists a cause before those that it can bring about. Whatever makes our nodeos decline, such as too many
// reversible blocks, may halt the other producers too.
var causeOrder = []fsm.OutageCause{
	fsm.OutageYielded, fsm.OutageMembersDown, fsm.OutageNoLeader, fsm.OutageRecovered, fsm.OutageSigner,
	fsm.OutageDeclined, fsm.OutageChainLost, fsm.OutagePaused, fsm.OutageStopped, fsm.OutageNoMember,
	fsm.OutageFailover, fsm.OutageHandoff, fsm.OutageRefused, fsm.OutageMinor, fsm.OutageDropped, fsm.OutageUnknown,
}

func byCauseOrder(a, b fsm.OutageCause) int {
	return slices.Index(causeOrder, a) - slices.Index(causeOrder, b)
}

// IsLasting reports whether a cause can account for an outage of any length.
func IsLasting(cause fsm.OutageCause) bool {
	return cause != "" && byCauseOrder(cause, fsm.OutageFailover) < 0
}

// IsOwnFault reports whether a cause is known to lie with this cluster, its nodes or their connection.
func IsOwnFault(cause fsm.OutageCause) bool { return byCauseOrder(cause, fsm.OutageMinor) < 0 }

const (
	// maxMomentSlots is the most that a cause can cost which does not last.
	maxMomentSlots = fsm.MaxLease + countDelaySlots
	// explainPeriod is how long after its last missed slot an outage's cause may still change, since notes come late.
	explainPeriod = 2 * time.Minute

	noEnd = chain.Slot(math.MaxInt64)
)

// A note says that a cause held from one slot to another.
type note struct {
	fsm.Explanation
	first, last chain.Slot
	mergedAt    int64 // when its line was written, in Unix ms, if that covers several times and the time between them
}

// Notes lists what is known to have kept the cluster from producing, and when.
type Notes []note

func (n *Notes) add(cause fsm.OutageCause, first, last chain.Slot, detail string, members ...string) {
	*n = append(*n, note{fsm.Explanation{Cause: cause, Detail: detail, Members: members}, first, last, 0})
}

var causeOfRelease = map[fsm.ReleaseCause]fsm.OutageCause{
	fsm.ReleaseYield: fsm.OutageYielded, fsm.ReleaseNoSignature: fsm.OutageSigner, fsm.ReleaseNoBlock: fsm.OutageDeclined,
}

// ReadNotes reads the notes from the state, and from the last refusals of the gates.
func ReadNotes(s *fsm.State, peers map[string]health.Peer, now time.Time) (notes Notes) {
	released := map[uint64]fsm.Event{}
	granted := map[uint64]fsm.Event{}
	for _, e := range s.History {
		first := chain.SlotAt(cmp.Or(e.Since, e.At))
		last := cmp.Or(chain.SlotAt(e.Until), noEnd)
		before := len(notes)
		switch e.Kind {
		case "lease.released":
			released[e.Details().Epoch] = e
		case "lease.granted":
			granted[e.Details().Epoch] = e
		case "lease.transferred": // the holder stops signing about a second earlier
			notes.add(fsm.OutageHandoff, max(first-2, first.WindowFirst()), first+countDelaySlots, "", e.Subject)
		case fsm.ProductionWithheld:
			notes.add(fsm.OutagePaused, first-2, chain.SlotAt(WithheldUntil(s, e, now.UnixMilli())), e.Details().Reason)
		case fsm.ChainLost: // nobody has built on the window before the first empty one
			if reason := e.Details().Reason; reason != reasonOthersDown {
				notes.add(fsm.OutageChainLost, first-chain.WindowSlots, last, reason)
			}
		case fsm.QuorumLost: // a dead holder's lease lasts a little longer
			cause, down := explainQuorumLoss(s, e)
			notes.add(cause, first-fsm.MaxLease, last, "", down...)
		}
		if e.Times > 1 && len(notes) > before {
			notes[before].mergedAt = e.At
		}
	}
	for _, l := range append(slices.Clip(s.Past), s.Lease) {
		notes.addVacancy(s, l, chain.SlotAt(granted[l.Epoch].At), released[l.Epoch], granted[l.Epoch+1], slotAt(now))
	}
	if s.Yielded != nil && !s.Lease.Fenced() { // a restored cluster waits for its operator, not for another node
		notes.add(fsm.OutageYielded, s.Yielded.From, noEnd, "")
	}
	for _, id := range s.MemberIDs() {
		notes.addRefusal(id, peers[id].Report.Signing.Refusal)
	}
	return notes
}

// WithheldUntil returns the end of a line about withheld production, in Unix ms. Only its member ends such a line, which
// a dead one cannot do. So it also ends when another member gets the lease.
func WithheldUntil(s *fsm.State, withheld fsm.Event, now int64) int64 {
	until := cmp.Or(withheld.Until, now)
	since := withheld.Since
	if withheld.Times > 1 { // the lease may have moved in between
		since = withheld.At
	}
	for _, e := range s.History {
		movesLease := e.Kind == "lease.granted" || e.Kind == "lease.transferred"
		if movesLease && e.At > since && e.Subject != withheld.Subject {
			return min(until, e.At)
		}
	}
	return until
}

// addRefusal notes a gate's last refusal for the whole of its window, in which there may have been others.
func (n *Notes) addRefusal(id string, r health.Refusal) {
	switch r.Reason {
	case "", "no_lease", "closed": // normal when the holder changes
		return
	case "out_of_range":
		r.Detail = "it could not extend its lease in time, as an election, a disk or the network was slow"
	}
	at := chain.SlotAt(r.At)
	n.add(fsm.OutageRefused, (at - countDelaySlots).WindowFirst(), (at + countDelaySlots).WindowLast(), r.Detail, id)
}

// explainQuorumLoss names the voters that were down, if they are enough to explain the loss.
func explainQuorumLoss(s *fsm.State, loss fsm.Event) (cause fsm.OutageCause, down []string) {
	voters := 0
	for _, id := range s.MemberIDs() {
		m := s.Members[id]
		if m.Nonvoter {
			continue
		}
		voters++
		absence := s.Incident(fsm.MemberLost, id)
		wasAbsent := absence.Index != 0 && absence.Since <= loss.Until && cmp.Or(absence.Until, loss.Until) > loss.Since
		if wasAbsent || (m.Started > loss.Since && m.Started < loss.Until+memberLostTimeout.Milliseconds()) {
			down = append(down, id)
		}
	}
	if 2*len(down) < voters {
		return fsm.OutageNoLeader, nil
	}
	return fsm.OutageMembersDown, down
}

// addVacancy notes the slots between a lease and the next. release and grant are their lines, or zero. began is when
// the lease itself was granted, or 0.
func (n *Notes) addVacancy(s *fsm.State, l fsm.Lease, began chain.Slot, release, grant fsm.Event, now chain.Slot) {
	end := chain.SlotAt(grant.At)
	if l.Epoch == s.Lease.Epoch && vacant(s, now) {
		end = now
	}
	if end == 0 || l.Epoch == 0 { // it is held or was transferred
		return
	}
	first := min(l.Last+1, cmp.Or(chain.SlotAt(release.At), noEnd)) // a release keeps a slot that may have been signed
	if !l.Released {                                                // the holder may have died early in its range
		first -= min(first, fsm.MaxLease)
	}
	failures := []fsm.ReleaseCause{fsm.ReleaseNoBlock, fsm.ReleaseNoSignature, fsm.ReleaseFault}
	if slices.Contains(failures, l.Cause) { // the holder notices a miss only afterwards
		first -= min(first, countDelaySlots)
	}
	first = max(first, began)
	last := end + countDelaySlots
	reason := cmp.Or(release.Details().Reason, grant.Details().Reason)
	switch cause, known := causeOfRelease[l.Cause]; {
	case l.Fenced(): // it has no holder to name
		n.add(fsm.OutageRecovered, first, last, "")
	case cause == fsm.OutageDeclined:
		n.add(cause, first, last, reason)
	case known: // the reason says no more
		n.add(cause, first, last, "")
	case end <= max(l.Last, chain.SlotAt(release.At))+chain.WindowSlots && grant.Index != 0:
		n.add(fsm.OutageFailover, first, last, reason, l.Holder, grant.Subject)
	case l.Cause == fsm.ReleaseStop || l.Cause == fsm.ReleaseFork:
		n.add(fsm.OutageStopped, first, last, reason, l.Holder)
	default:
		n.add(fsm.OutageNoMember, first, last, reason, l.Holder)
	}
}

// Explain returns the root cause of an outage, and what else held meanwhile. The root is the first lasting cause in
// causeOrder that held up to the first whole window that was missed, or else the first that held at all. A stored
// cause competes too, because its note may be gone or known to another member only.
func (n Notes) Explain(s *fsm.State, o fsm.Outage) fsm.Explanation {
	held := slices.DeleteFunc(slices.Clone(n), func(n note) bool { return !n.concerns(s, o) })
	stored := note{Explanation: o.Explanation}
	if IsLasting(o.Cause) {
		held = append(held, stored) // a new note may know more
	} else if o.Cause != "" {
		held = slices.Insert(held, 0, stored)
	}
	also := slices.Clone(o.Also)
	for _, n := range held {
		also = append(also, n.Cause)
	}
	held.add(fsm.OutageMinor, 0, 0, "")
	held.add(fsm.OutageUnknown, 0, 0, "")
	held = slices.DeleteFunc(held, func(n note) bool { return !canExplain(s, n.Cause, o) })
	nextWindow := o.First.WindowFirst() + roundSlots(s.Round.Schedule)
	isEarly := func(n note) bool {
		isInNext := o.First > o.First.WindowFirst() && n.first <= nextWindow.WindowLast() && n.last >= nextWindow
		return IsLasting(n.Cause) && (n.first <= o.First.WindowLast() || isInNext)
	}
	root := slices.MinFunc(held, func(a, b note) int {
		return cmp.Or(CompareBool(isEarly(b), isEarly(a)), byCauseOrder(a.Cause, b.Cause))
	}).Explanation

	slices.SortFunc(also, byCauseOrder)
	also = slices.DeleteFunc(slices.Compact(also), func(cause fsm.OutageCause) bool {
		saysNothing := cause == fsm.OutageMinor || cause == fsm.OutageUnknown || cause == fsm.OutageRefused
		return saysNothing || cause == root.Cause || root.Cause == fsm.OutageMinor
	})
	root.Also = append([]fsm.OutageCause(nil), also[:min(len(also), fsm.MaxConsequences)]...)
	return root
}

// concerns reports whether a note held while an outage's slots were missed. Both may span quiet times.
func (n note) concerns(s *fsm.State, o fsm.Outage) bool {
	first := max(n.first, o.First)
	last := min(n.last, o.Last)
	hasMiss := func(w fsm.Window) bool { return w.Missed > 0 && w.First <= last && first <= w.First.WindowLast() }
	wasExplainedBefore := o.Cause != "" && o.At < n.mergedAt
	return first <= last && !wasExplainedBefore && (o.Repeats == 0 || slices.ContainsFunc(s.Round.Windows, hasMiss))
}

// canExplain reports whether a cause can have cost as many slots as an outage has.
func canExplain(s *fsm.State, cause fsm.OutageCause, o fsm.Outage) bool {
	if cause != fsm.OutageMinor {
		return IsLasting(cause) || !IsOwnFault(cause) || o.Missed <= maxMomentSlots*(o.Repeats+1)
	}
	atEdges := 0
	for _, w := range s.Round.Windows {
		start, end := health.LostAtEdges(w.Slots)
		if w.First <= o.Last && o.First <= w.First.WindowLast() && w.Missed <= health.ToleratedLoss {
			atEdges += start + end
		}
	}
	return atEdges >= o.Missed && !chain.Gapless(s.Round.Schedule, s.Cluster.Ours)
}

// planExplanation returns the entry for the oldest outage that has no cause, or a better one; nil for none.
func (m *Manager) planExplanation(s *fsm.State) fsm.Command {
	for _, o := range s.Round.Outages {
		if o.Cause != "" && m.now().Sub(time.UnixMilli(o.At)).Abs() > explainPeriod {
			continue
		}
		notes := ReadNotes(s, m.cluster.Peers(), m.now())
		if m.fateOf(s, o.First) == fateSigned {
			notes.add(fsm.OutageDropped, o.First, o.First, "")
		}
		r := m.node.View().Refused
		if at := slotAt(r.At); r.Reason != "" && heldBy(s, m.id, m.incarnation, at) {
			notes.add(fsm.OutageRefused, at-1, at+1, "nodeos says: "+r.Reason, m.id)
		}
		if found := notes.Explain(s, o); !reflect.DeepEqual(found, o.Explanation) {
			return fsm.ExplainOutage{First: o.First, Index: o.Index, Explanation: found}
		}
	}
	return nil
}
