package schedule

import (
	"fmt"

	"roundtable/fsm"
)

// deferToTwin skips a firing that another job with the same payment has had, and waits while that job is firing [J9].
// ok is false if the firing may start.
func (l *planner) deferToTwin(j fsm.Job, fire fsm.FireJob) (d decision, ok bool) {
	if reason := l.state.AlreadyPaid(j, fire); reason != "" {
		fire.Skip = reason
		return decision{command: fire}, true
	}
	if twin := l.withProposals.RunningDuplicate(j, fire); twin != "" {
		return decision{waitReason: fmt.Sprintf("job %q is making the same payment", twin)}, true
	}
	return decision{}, false
}

// reserveFiring makes a proposed firing of an action visible to its twins. A cluster that is not finalized would accept
// the firings of both.
func (l *planner) reserveFiring(j fsm.Job, d decision) {
	fire, fires := d.command.(fsm.FireJob)
	if !fires || j.Spec.Kind != fsm.JobAction {
		return
	}
	entry := fsm.Entry{Index: l.withProposals.Index + 1, At: l.millis(), Command: fire}
	l.withProposals, _ = l.withProposals.Apply(entry)
}
