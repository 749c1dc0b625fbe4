package stall

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Verdict is the outcome of a check that a stall can disturb. Worse verdicts are greater, so max combines them. The
// zero value means no verdict, and does not pass.
type Verdict int

// The verdicts.
const (
	Met       Verdict = iota + 1 // within the limit, without any excuse
	Excused                      // within the limit once stalls are discounted
	NotJudged                    // like Excused, but stalls covered more than half of the observed period
	Failed                       // over the limit even after stalls are discounted
)

// Passed reports whether the verdict is Met or Excused.
func (v Verdict) Passed() bool { return v == Met || v == Excused }

// String returns the verdict in words.
func (v Verdict) String() string {
	switch v {
	case Met:
		return "met"
	case Excused:
		return "excused"
	case NotJudged:
		return "not judged"
	case Failed:
		return "failed"
	}
	return "no verdict"
}

// Coverage is how much of the observed period the stalls covered. Both numbers have the same unit.
type Coverage struct{ Covered, Watched int64 }

// Overloaded reports whether stalls covered more than half.
func (c Coverage) Overloaded() bool { return 2*c.Covered > c.Watched }

// Percent returns the covered share, rounded down.
func (c Coverage) Percent() int64 { return 100 * c.Covered / max(1, c.Watched) }

// Decide checks a count of missed slots or unwanted events against its limit. covered is the number that stalls excuse.
func Decide(count, covered, limit int, c Coverage) Verdict {
	switch {
	case count <= limit:
		return Met
	case count-covered > limit:
		return Failed
	case c.Overloaded() || c.Watched <= 0:
		return NotJudged
	}
	return Excused
}

// Result is a verdict with its evidence.
type Result struct {
	Verdict   Verdict
	Coverage  Coverage // in slots or in milliseconds
	Stalls    []Stall  // the stalls that cover a missed slot or the event
	Unexcused []uint64 // the missed slots that no stall covers
}

// String returns the verdict with its reason. For an excused result, it begins with LogPrefix.
func (r Result) String() string {
	const shown = 3
	var causes []string
	for _, s := range r.Stalls[:min(shown, len(r.Stalls))] {
		causes = append(causes, s.String())
	}
	if more := len(r.Stalls) - shown; more > 0 {
		causes = append(causes, fmt.Sprintf("and %d more", more))
	}
	switch r.Verdict {
	case Excused:
		return LogPrefix + strings.Join(causes, ", ")
	case NotJudged:
		return fmt.Sprintf("not judged: this machine was overloaded for %d%% of the time (%s)",
			r.Coverage.Percent(), strings.Join(causes, ", "))
	case Failed:
		return "failed: not explained by any stall of this machine"
	}
	return r.Verdict.String()
}

// Slots judges the missed slots against a limit. watched lists all slots that were due, missed or not.
func Slots(missed []uint64, limit int, watched []uint64, stalls []Stall) Result {
	r := Result{
		Coverage: Coverage{int64(CountCovered(watched, stalls)), int64(len(watched))},
		Stalls: slices.DeleteFunc(slices.Clone(stalls), func(s Stall) bool {
			return !slices.ContainsFunc(missed, s.Covers)
		}),
		Unexcused: slices.DeleteFunc(slices.Clone(missed), func(slot uint64) bool { return Covered(slot, stalls) }),
	}
	r.Verdict = Decide(len(missed), len(missed)-len(r.Unexcused), limit, r.Coverage)
	return r
}

// Event judges something that should not have happened, such as a failover or an election, so the verdict is never Met.
// event is when it happened: an instant, or the shortest period that is known to contain it. watched is the whole
// period in which it would have been a failure.
func Event(event, watched Period, stalls []Stall) Result {
	r := Result{
		Coverage: TimeCoverage(watched, stalls),
		Stalls: slices.DeleteFunc(slices.Clone(stalls), func(s Stall) bool {
			return !s.withAftermath().overlaps(event)
		}),
	}
	r.Verdict = Decide(1, min(1, len(r.Stalls)), 0, r.Coverage)
	return r
}

// TimeCoverage returns how many of the watched milliseconds fall within a stall or its aftermath.
func TimeCoverage(watched Period, stalls []Stall) Coverage {
	return Coverage{CoveredTime(watched, stalls).Milliseconds(), watched.To.Sub(watched.From).Milliseconds()}
}

// ErrNotJudged is returned by a drill or demo that found no failure, but whose missed slots could not be judged.
var ErrNotJudged = errors.New("the missed slots could not be judged, because this machine was overloaded")
