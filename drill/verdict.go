package drill

import (
	"fmt"
	"slices"

	"roundtable/drill/stall"
)

// The values of Report.Verdict.
const (
	verdictPassed    = "passed"
	verdictNotJudged = "not judged"
	verdictFailed    = "failed"
)

// noLimit is the limit of an event that may miss any number of slots.
const noLimit = -1

// stallRecord lists the slots, failovers and runs that coincided with stalls: pauses of the machine's CPU or disk.
type stallRecord struct {
	SlotsDue        int      `json:"slots_due"`
	MissedSlots     []uint64 `json:"missed_slots,omitempty"`
	CostlyFailovers int      `json:"costly_failovers,omitempty"`
	RestlessRuns    []int    `json:"restless_runs,omitempty"` // stalls prevented a steady state before the fault
	Causes          []string `json:"causes,omitempty"`        // the stalls that could have caused a missed slot
}

func (s *stallRecord) add(part stallRecord) {
	s.SlotsDue += part.SlotsDue
	s.MissedSlots = append(s.MissedSlots, part.MissedSlots...)
	s.CostlyFailovers += part.CostlyFailovers
	s.RestlessRuns = append(s.RestlessRuns, part.RestlessRuns...)
	for _, cause := range part.Causes {
		if !slices.Contains(s.Causes, cause) {
			s.Causes = append(s.Causes, cause)
		}
	}
}

// covered returns how many of the missed slots coincided with a stall.
func (s stallRecord) covered(missed []uint64) (n int) {
	for _, slot := range missed {
		if slices.Contains(s.MissedSlots, slot) {
			n++
		}
	}
	return n
}

// recordStalls matches the stalls against one sandbox's missed slots and failovers.
func (r *Report) recordStalls(stalls []stall.Stall) {
	result := stall.Slots(r.MissedSlots, 0, r.due, stalls)
	r.stalls = stallRecord{SlotsDue: int(result.Coverage.Covered)}
	for _, slot := range r.MissedSlots {
		if !slices.Contains(result.Unexcused, slot) {
			r.stalls.MissedSlots = append(r.stalls.MissedSlots, slot)
		}
	}
	for _, s := range result.Stalls {
		r.stalls.Causes = append(r.stalls.Causes, s.String())
	}
	for _, e := range costlyFailovers(r.falseFailoverEpochs, r.MissedSlots) {
		if stall.Covered(slotAt(e.At), stalls) {
			r.stalls.CostlyFailovers++
		}
	}
	for _, e := range r.Events {
		if e.unsteady {
			r.stalls.RestlessRuns = append(r.stalls.RestlessRuns, e.Run)
		}
	}
}

// withoutOwnLoad removes the stalls that began while the drill kept the cores busy, so that slots missed because of
// that load still count against the limits.
func withoutOwnLoad(stalls []stall.Stall, events []Event) []stall.Stall {
	return slices.DeleteFunc(slices.Clone(stalls), func(s stall.Stall) bool {
		return slices.ContainsFunc(events, func(e Event) bool { return !s.From.Before(e.At) && s.From.Before(e.HealedAt) })
	})
}

func (r Report) coverage() stall.Coverage {
	return stall.Coverage{Covered: int64(r.stalls.SlotsDue), Watched: int64(r.SlotsDue)}
}

// overrun is a count of missed slots or failovers that exceeds its limit.
type overrun struct {
	text    string
	verdict stall.Verdict
}

// overruns checks every limit on missed slots. Safety is checked separately, so a stall never excuses a safety
// violation.
func (r Report) overruns() (list []overrun) {
	check := func(count, covered, limit int, unsteady bool, format string, args ...any) {
		o := overrun{fmt.Sprintf(format, args...), stall.Decide(count, covered, limit, r.coverage())}
		if o.verdict == stall.Met {
			return
		}
		if covered > 0 {
			o.text += fmt.Sprintf("; %d of them during stalls of this machine", covered)
		}
		if unsteady && o.verdict == stall.Failed {
			o.verdict = stall.NotJudged
			o.text += "; stalls kept the cluster from becoming steady before the fault"
		}
		list = append(list, o)
	}
	coveredInEvents := 0
	for i, e := range r.Events {
		covered := r.stalls.covered(e.MissedSlots)
		unsteady := slices.Contains(r.stalls.RestlessRuns, e.Run)
		coveredInEvents += covered
		const format = "%s missed %d slots, more than %d"
		switch {
		case r.Limit != nil:
			check(e.Missed, covered, *r.Limit, unsteady, format, fmt.Sprint("run ", e.Run), e.Missed, *r.Limit)
		case i < len(r.eventLimits) && r.eventLimits[i] != noLimit:
			check(e.Missed, covered, r.eventLimits[i], unsteady, format, "the "+e.title(), e.Missed, r.eventLimits[i])
		}
	}
	if s, err := scenarioOf(r.Scenario); err == nil && s.mustMissNothing {
		missed := r.Missed.Total - r.Elsewhere
		check(missed, coveredInEvents, 0, false, "it must miss no slots, but missed %d", missed)
	}
	switch {
	case r.eventLimits != nil: // every slot counts, including those lost to a false failover
		check(r.Elsewhere, len(r.stalls.MissedSlots)-coveredInEvents, 0, false,
			"%d slots were missed although nothing was done to the cluster", r.Elsewhere)
	case r.Soak == nil:
		check(r.CostlyFailovers, r.stalls.CostlyFailovers, 0, false,
			"%d false failovers cost slots", r.CostlyFailovers)
	}
	return list
}

func (r Report) overrunsWith(v stall.Verdict) (list []string) {
	for _, o := range r.overruns() {
		if o.verdict == v {
			list = append(list, o.text)
		}
	}
	return list
}

// OK reports whether nothing was signed twice or without the lease, every run recovered, and the nodes ended with the
// same chain.
func (r Report) OK() bool {
	signedSafely := r.Doubled == 0 && len(r.Outside) == 0
	recovered := r.Unrecovered == 0 && r.Forks == 0
	return signedSafely && recovered && len(r.Failures) == 0
}

// Broken lists the missed-slot limits that were exceeded, even allowing for machine stalls: a planned operation or
// a false failover that cost a slot, or a fault that cost more than its limit. A soak test has no such limits.
func (r Report) Broken() []string { return r.overrunsWith(stall.Failed) }

// Excuses lists the limits that were exceeded only by slots missed during machine stalls. They do not fail the
// drill.
func (r Report) Excuses() []string { return r.overrunsWith(stall.Excused) }

// Passed reports whether OK is true and every limit was met or excused (see Excuses). If OK is true and Broken is empty
// but Passed is false, the machine was too overloaded to judge the drill.
func (r Report) Passed() bool { return r.verdict() == verdictPassed }

func (r Report) verdict() string {
	switch {
	case !r.OK() || len(r.Broken()) > 0:
		return verdictFailed
	case len(r.overrunsWith(stall.NotJudged)) > 0:
		return verdictNotJudged
	}
	return verdictPassed
}

func (r Report) verdictText() string {
	if n := len(r.Excuses()); n > 0 {
		return fmt.Sprintf("%s, %d excused", r.verdict(), n)
	}
	return r.verdict()
}

// stallNotes describes how machine stalls affected the result.
func (r Report) stallNotes() (lines []string) {
	const shownCauses = 3
	for _, text := range r.Excuses() {
		lines = append(lines, stall.LogPrefix+text)
	}
	for _, text := range r.overrunsWith(stall.NotJudged) {
		lines = append(lines, "not judged: "+text)
	}
	if c := r.coverage(); c.Overloaded() {
		lines = append(lines, fmt.Sprintf("this machine was overloaded: its stalls covered %d of the %d slots due",
			c.Covered, c.Watched))
	}
	causes := r.stalls.Causes
	lines = append(lines, causes[:min(shownCauses, len(causes))]...)
	if more := len(causes) - shownCauses; more > 0 {
		lines = append(lines, fmt.Sprintf("%d more stalls coincided with missed slots", more))
	}
	if r.verdict() == verdictNotJudged {
		lines = append(lines, stall.ErrNotJudged.Error())
	}
	return lines
}
