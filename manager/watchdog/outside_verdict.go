package watchdog

import (
	"slices"

	"roundtable/api/status"
	"roundtable/chain"
	"roundtable/cluster/health"
)

const (
	alertDisagrees = "outside_disagrees"
	alertUnusable  = "outside_unusable"
)

// disagreementThreshold is how many consecutive sampled blocks must be missing from the APIs to raise an alert. A
// single block may have been orphaned.
const disagreementThreshold = 3

// pollSummary summarizes the polls so far.
type pollSummary struct {
	health.OutsideView
	missingStreak int   // consecutive samples missing from at least one API and found on none
	problem       error // one API's error, if none is usable
}

func (v pollSummary) next(answers []answer, sample chain.Block) pollSummary {
	some := func(is func(answer) bool) bool { return slices.ContainsFunc(answers, is) }
	usable := some(func(a answer) bool { return a.err == nil })
	v.Running = some(func(a answer) bool { return a.running })
	v.Halted = usable && !v.Running
	v.problem = nil
	switch {
	case !usable:
		v.problem = answers[0].err
	case some(func(a answer) bool { return a.found }):
		v.Confirmed = sample.Slot
		v.missingStreak = 0
	case some(func(a answer) bool { return a.missing }):
		v.missingStreak++
	}
	return v
}

// Rule returns the watcher's alerts.
func (w *OutsideWatcher) Rule() status.Rule { return status.Rule{Check: w.check} }

func (w *OutsideWatcher) check(s *status.Snapshot, alerts *status.Alerts) {
	v := w.latest.Load()
	if v.problem != nil {
		alerts.Add(alertUnusable, "member %s can use none of its outside APIs", s.Self).
			Detail(": %s", v.problem).Member(s.Self).Shared()
	}
	if v.missingStreak >= disagreementThreshold {
		alerts.Add(alertDisagrees, "the outside APIs of member %s lack our nodes' blocks", s.Self).
			Detail(": either our nodes or those APIs are on a fork").Member(s.Self).Shared()
	}
}
