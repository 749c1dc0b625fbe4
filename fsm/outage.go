package fsm

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/chain"
)

// Each count of our slots also files its misses in the outage records, so the records always add up to the totals. The
// state does not know why slots were missed: a member adds that later, with ExplainOutage.

// OutagesSince is the entry version that introduced the outage records, the daily totals and ChainLost.
const OutagesSince = 13

const (
	maxOutageRecords    = 1000
	newestOutageRecords = 100 // never evicted for being small

	// MaxConsequences limits Explanation.Also.
	MaxConsequences = 4

	// Outages with the same cause are one if at most this many slots (ten minutes) lie between them.
	recurrenceSlots = 1200
)

// OutageCause says why slots were missed. The values are stored.
type OutageCause string

// The causes of an outage.
const (
	OutageYielded     OutageCause = "yielded"      // it was the turn of a node outside the cluster
	OutageMembersDown OutageCause = "members_down" // too few members ran for a majority
	OutageNoLeader    OutageCause = "no_leader"    // enough ran, but they had no raft leader
	OutageRecovered   OutageCause = "recovered"    // the holder was lost for good, until a recovery or a restore
	OutageSigner      OutageCause = "signer"       // the holder's signer failed
	OutageDeclined    OutageCause = "declined"     // the holder's nodeos ran, but built no block
	OutageChainLost   OutageCause = "chain_lost"   // the other producers' blocks did not arrive
	OutagePaused      OutageCause = "paused"       // the holder's nodeos paused itself for lack of votes
	OutageStopped     OutageCause = "stopped"      // the holder was stopped on purpose, and nobody took over
	OutageNoMember    OutageCause = "no_member"    // the holder failed, and nobody could take over
	OutageFailover    OutageCause = "failover"     // the holder failed, and the lease was granted again at once
	OutageHandoff     OutageCause = "handoff"
	OutageRefused     OutageCause = "refused" // the holder's gate or nodeos refused a few slots
	OutageMinor       OutageCause = "minor"   // a few slots at a change of producers, without a known fault of ours
	OutageDropped     OutageCause = "dropped" // we signed, but the chain did not keep the block
	OutageUnknown     OutageCause = "unknown"
)

// Explanation is the root cause of an outage, with its consequences.
type Explanation struct {
	Cause   OutageCause   `json:"cause,omitempty"`   // "": no member has looked for it yet
	Members []string      `json:"members,omitempty"` // those that the cause is about
	Detail  string        `json:"detail,omitempty"`  // such as nodeos' own words
	Also    []OutageCause `json:"also,omitempty"`    // what else held meanwhile
}

// Outage is a run of missed slots, or several runs with one cause.
type Outage struct {
	First    chain.Slot `json:"first"` // the first and the last missed slot
	Last     chain.Slot `json:"last"`
	Missed   int        `json:"missed"`
	Accounts []string   `json:"accounts"`          // sorted
	Repeats  int        `json:"repeats,omitempty"` // runs after the first

	// Index and At (Unix ms) are those of the last entry that added slots.
	Index uint64 `json:"index,omitempty"`
	At    int64  `json:"at,omitempty"`

	Explanation
}

// Outages lists records, oldest first. Its methods never change the list itself.
type Outages []Outage

// Outage returns the window's missed slots as a record. Missed is 0 if it has none, or does not list them.
func (w Window) Outage() Outage {
	first := strings.IndexByte(w.Slots, 'm')
	if first < 0 {
		return Outage{}
	}
	last := strings.LastIndexByte(w.Slots, 'm')
	return Outage{
		First: w.First + chain.Slot(first), Last: w.First + chain.Slot(last), Missed: w.Missed, Accounts: []string{w.Producer},
	}
}

// Find returns the position of the record that spans a slot, or else of the next one.
func (list Outages) Find(slot chain.Slot) (i int, found bool) {
	i, _ = slices.BinarySearchFunc(list, slot, func(o Outage, slot chain.Slot) int { return cmp.Compare(o.Last, slot) })
	return i, i < len(list) && list[i].First <= slot
}

// With returns the list with one more record, joined to its neighbors where they are the same outage. producers is the
// length of the schedule.
func (list Outages) With(o Outage, producers int) Outages {
	if o.Missed == 0 {
		return list
	}
	i, _ := list.Find(o.First)
	for ; i > 0 && list[i-1].isOneWith(o, producers); i-- {
		o = list[i-1].joined(o, producers)
		list = slices.Concat(list[:i-1], list[i:])
	}
	next := i
	for ; next < len(list) && o.isOneWith(list[next], producers); next++ {
		o = o.joined(list[next], producers)
	}
	return slices.Concat(list[:i], Outages{o}, list[next:])
}

// Reaches reports whether an account signs nothing between the outage and a later slot: no more lies between them than
// the other producers' windows.
func (o Outage) Reaches(slot chain.Slot, producers int) bool {
	return slot <= o.Last+1+chain.Slot(max(producers-1, 0))*chain.WindowSlots
}

func (o Outage) isOneWith(later Outage, producers int) bool {
	sameCause := o.Cause == later.Cause && slices.Equal(o.Members, later.Members)
	recurs := sameCause && o.Cause != "" && o.Cause != OutageMinor && later.First <= o.Last+recurrenceSlots
	return recurs || o.Reaches(later.First, producers)
}

func (o Outage) joined(later Outage, producers int) Outage {
	o.Repeats += later.Repeats
	if !o.Reaches(later.First, producers) {
		o.Repeats++
	}
	if o.Cause == "" && o.Missed <= chain.WindowSlots { // more than a window is a new beginning, with its own cause
		o.Explanation = later.Explanation
	}
	o.First = min(o.First, later.First)
	o.Last = max(o.Last, later.Last)
	o.Missed += later.Missed
	o.Accounts = slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.Accounts, later.Accounts))))
	if later.Index > o.Index {
		o.Index = later.Index
		o.At = later.At
	}
	return o
}

// without returns the list without the misses that a window had before it was counted again. windows has the new count.
func (list Outages) without(before Window, windows []Window) Outages {
	misses := before.Outage()
	i, found := list.Find(misses.First)
	if !found {
		return list
	}
	o := list[i]
	o.Missed -= misses.Missed
	if o.Missed <= 0 {
		return slices.Concat(list[:i], list[i+1:])
	}
	var others []Outage
	for _, w := range windows {
		if m := w.Outage(); w.First != before.First && o.First <= m.First && m.Last <= o.Last {
			others = append(others, m)
		}
	}
	if o.First == misses.First && len(others) > 0 {
		o.First = others[0].First
	}
	if o.Last == misses.Last && len(others) > 0 {
		o.Last = others[len(others)-1].Last
	}
	return slices.Concat(list[:i], Outages{o}, list[i+1:])
}

// recordWindow brings the records up to date with a window's count. before is its previous count, if any.
func (s *State) recordWindow(e Entry, w, before Window) {
	if w.Slots == "" || !s.useVersion(OutagesSince) {
		return
	}
	if w.Slots != before.Slots {
		s.Round.Outages = s.Round.Outages.without(before, s.Round.Windows)
		s.addOutage(e, w.Outage())
	}
	isSettledMinor := func(o Outage) bool { return o.Cause == OutageMinor && o.Last < s.Round.Windows[0].First }
	if i := slices.IndexFunc(s.Round.Outages, isSettledMinor); i >= 0 {
		s.keepOnlyCount(i)
	}
}

func (s *State) addOutage(e Entry, o Outage) {
	s.Round.RecordedSince = cmp.Or(s.Round.RecordedSince, e.At)
	o.Index = e.Index
	o.At = e.At
	list := s.Round.Outages.With(o, len(s.Round.Schedule))
	s.Round.Outages = list
	if len(list) > maxOutageRecords {
		smallest := slices.MinFunc(list[:len(list)-newestOutageRecords], func(a, b Outage) int { return a.Missed - b.Missed })
		i, _ := list.Find(smallest.First)
		s.keepOnlyCount(i)
	}
}

// keepOnlyCount drops a record, and counts its slots as minor.
func (s *State) keepOnlyCount(i int) {
	list := s.Round.Outages
	s.addToDay(Day{At: list[i].First.UnixMilli(), Minor: list[i].Missed})
	s.Round.Outages = slices.Concat(list[:i], list[i+1:])
}

// ExplainOutage sets the cause of the record that begins at First. It is refused if the record has gained slots since
// the entry Index, because the cause may no longer fit. Since version 13.
type ExplainOutage struct {
	First chain.Slot `json:"first"`
	Index uint64     `json:"index"`
	Explanation
}

// Kind implements Command.
func (ExplainOutage) Kind() string { return "round.explain" }

func (c ExplainOutage) clipped() Command {
	c.Detail = clip(c.Detail)
	return c
}

func (c ExplainOutage) apply(s *State, _ Entry) error {
	list := s.Round.Outages
	i, found := list.Find(c.First)
	switch {
	case !found || list[i].First != c.First || list[i].Index != c.Index:
		return ErrRound.with("the outage from slot %d has changed since entry %d", c.First, c.Index)
	case c.Cause == "" || len(c.Also) > MaxConsequences || len(c.Members) > maxMembers:
		return ErrRound.with("an outage needs a cause, and has at most %d consequences", MaxConsequences)
	}
	o := list[i]
	o.Explanation = c.Explanation
	o.Detail = clip(o.Detail)
	s.Round.Outages = slices.Concat(list[:i], list[i+1:]).With(o, len(s.Round.Schedule))
	return nil
}
