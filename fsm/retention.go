package fsm

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/chain"
)

// The history keeps all of its newest maxHistory lines. Of the older ones, it retains those that an operator needs
// after an incident. Each class has its own limit, so a flood in one class cannot evict another.
//
// These rules are part of entry version 6, since replicas would diverge if they changed without a new version.
const (
	maxCritical  = 32 // critical alarms
	maxWarnings  = 32 // other alarms
	maxFailovers = 32
	maxOutages   = 16 // lost members, quorums and chains, withheld production, recoveries
	maxMissed    = 32 // ranges with missed slots that belong to no retained failover or outage

	// A failover or an outage keeps its related lines: the member's loss and return, and the missed slots.
	maxLossLines   = 3 // two member.lost lines and one member.back
	maxMissedLines = 4

	maxRetained = maxCritical + maxWarnings + maxMissed + (maxFailovers+maxOutages)*(1+maxLossLines+maxMissedLines)
)

// Time windows around a failover, in ms.
const (
	missedBefore = 15_000  // missed slots are attributed to a failover from this long before it
	missedAfter  = 2_000   // until this long after it
	lostWithin   = 600_000 // a later member.lost line is unrelated to the failover
)

// RecentHistory returns the newest part of the history, which has no gaps. complete is false if earlier lines may have been
// dropped, even ones from the same entry as the first line.
func (s *State) RecentHistory() (lines []Event, complete bool) {
	return s.History[max(0, len(s.History)-maxHistory):], len(s.History) < maxHistory
}

type retentionClass int

const (
	classRoutine retentionClass = iota
	classCritical
	classWarning
	classFailover
	classOutage
	classReturn // member.back; retained only with its member.lost or failover
	classMissed
)

func classOf(e Event) retentionClass {
	switch e.Kind {
	case "lease.granted":
		if e.Details().Cause == CauseFailover {
			return classFailover
		}
	case MemberLost, QuorumLost, ProductionWithheld, ChainLost, "cluster.recovered":
		return classOutage
	case MemberBack:
		return classReturn
	case "round.missed", "round.corrected", "round.filled":
		return classMissed
	}
	switch {
	case !strings.HasPrefix(e.Kind, "alarm."):
		return classRoutine
	case e.Details().Critical:
		return classCritical
	}
	return classWarning
}

// appendRetaining appends to a copy of the history, and applies retention to the line that drops out of RecentHistory.
func appendRetaining(history []Event, line Event) []Event {
	n := len(history) + 1 - maxHistory // lines before the recent ones
	switch {
	case n <= 0:
		return slices.Concat(history, []Event{line})
	case classOf(history[n-1]) == classRoutine:
		return slices.Concat(history[:n-1], history[n:], []Event{line})
	}
	return slices.Concat(retain(history[:n]), history[n:], []Event{line})
}

type retention struct {
	lines   []Event
	details []Details
	classes map[retentionClass][]int // oldest first
	keep    []bool
}

// retain returns the old lines to keep, at most maxRetained.
func retain(old []Event) []Event {
	r := retention{old, make([]Details, len(old)), map[retentionClass][]int{}, make([]bool, len(old))}
	for i, e := range old {
		class := classOf(e)
		r.details[i], r.classes[class] = e.Details(), append(r.classes[class], i)
	}
	r.dropRecounted()
	r.keepAlarms(r.classes[classCritical], maxCritical)
	r.keepAlarms(r.classes[classWarning], maxWarnings)
	for _, i := range r.keepNewest(classFailover, maxFailovers) {
		r.keepLossAndReturn(i, r.details[i].Lost)
		r.keepMissed(old[i].At-missedBefore, old[i].At+missedAfter)
	}
	for _, i := range r.keepNewest(classOutage, maxOutages) {
		if e := old[i]; e.Kind == MemberLost {
			r.keepLossAndReturn(i, e.Subject)
		} else if e.Since != 0 {
			r.keepMissed(e.Since, cmp.Or(e.Until, old[len(old)-1].At))
		}
	}
	r.keepNewest(classMissed, maxMissed)
	var kept []Event
	for i, e := range old {
		if r.keep[i] {
			kept = append(kept, e)
		}
	}
	return kept
}

// keepNewest keeps and returns the newest lines of a class, skipping those already kept for another incident.
func (r *retention) keepNewest(class retentionClass, limit int) []int {
	lines := slices.DeleteFunc(slices.Clone(r.classes[class]), func(i int) bool { return r.keep[i] })
	lines = lines[max(0, len(lines)-limit):]
	for _, i := range lines {
		r.keep[i] = true
	}
	return lines
}

// dropRecounted keeps only the newest missed-slot count of each range, so no count is kept without its correction.
func (r *retention) dropRecounted() {
	newest := map[chain.Slot]int{}
	for _, i := range r.classes[classMissed] {
		newest[r.details[i].First] = i
	}
	r.classes[classMissed] = slices.DeleteFunc(r.classes[classMissed], func(i int) bool {
		return newest[r.details[i].First] != i
	})
}

// keepAlarms keeps up to limit alarms. It drops the oldest alarm that has a newer duplicate, or else the oldest of the
// most frequent kind. So a flood evicts only its own kind, and a superseded alarm never becomes the latest again.
func (r *retention) keepAlarms(lines []int, limit int) {
	type identity struct {
		kind, subject string
		cause         Cause
	}
	identify := func(i int) identity { return identity{r.lines[i].Kind, r.lines[i].Subject, r.details[i].Cause} }
	for len(lines) > limit {
		repeats := map[identity]int{}
		perKind := map[string]int{}
		most := 0
		for _, i := range lines {
			repeats[identify(i)]++
			perKind[r.lines[i].Kind]++
			most = max(most, perKind[r.lines[i].Kind])
		}
		drop := slices.IndexFunc(lines, func(i int) bool { return repeats[identify(i)] > 1 })
		if drop < 0 {
			drop = slices.IndexFunc(lines, func(i int) bool { return perKind[r.lines[i].Kind] == most })
		}
		lines = slices.Delete(lines, drop, drop+1)
	}
	for _, i := range lines {
		r.keep[i] = true
	}
}

// keepLossAndReturn keeps a member's member.lost and member.back lines, from an incident until the member returns,
// unless they concern a later loss.
func (r *retention) keepLossAndReturn(incident int, member string) {
	kept := 0
	for i := incident; i < len(r.lines) && kept < maxLossLines; i++ {
		e := r.lines[i]
		if e.Subject != member || (e.Kind != MemberLost && e.Kind != MemberBack) {
			continue
		}
		if kept == 0 && i > incident && e.Since > r.lines[incident].At+lostWithin {
			return
		}
		r.keep[i] = true
		kept++
		if e.Kind == MemberBack {
			return
		}
	}
}

// keepMissed keeps the first lines about slots that were missed between two times in Unix ms.
func (r *retention) keepMissed(from, to int64) {
	kept := 0
	for _, i := range r.classes[classMissed] {
		d := r.details[i]
		if kept < maxMissedLines && d.First.UnixMilli() <= to && (d.Last+1).UnixMilli() >= from {
			r.keep[i] = true
			kept++
		}
	}
}
