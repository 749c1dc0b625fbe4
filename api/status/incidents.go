package status

import (
	"cmp"
	"fmt"
	"slices"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
)

// Times in milliseconds.
const (
	blameBeforeMs = 15_000  // a lease grant is blamed for slots missed up to this long before it
	blameAfterMs  = 2_000   // and up to this long after it
	handoffLeadMs = 1_000   // a holder stops signing about this long before its lease transfer commits
	seriesGapMs   = 600_000 // events closer than this can belong to one incident
)

// Event returns the view of a history event.
func Event(e fsm.Event) wire.Event {
	return wire.Event{
		Index: e.Index, At: wire.FormatMillis(e.At), Kind: e.Kind, By: e.By, Actor: e.Actor,
		Subject: e.Subject, Text: fsm.ShownText(e.Text),
		Since: wire.FormatMillis(e.Since), Until: wire.FormatMillis(e.Until),
	}
}

// incident merges the events that describe one problem.
type incident struct {
	fsm.Event        // the first event, updated with the later ones
	text      string // replaces Event.Text; "" for missed slots without a known cause

	blameFrom, blameTo int64  // slots missed in this period count toward the incident; Unix ms, 0 for none
	lostHolder         string // the holder that a failover replaced
	routine            bool   // report it only if slots were missed

	missed        int
	windows       int  // number of windows whose missed slots have no known cause
	countedInBulk bool // one event covered several windows, so windows is too low
}

// Incidents condenses a history to one event per problem, newest first. now is in Unix milliseconds.
func Incidents(history []fsm.Event, now int64) []wire.Event {
	events := []wire.Event{}
	for _, i := range incidents(history, now) {
		events = append(events, i.view())
	}
	return events
}

func incidents(history []fsm.Event, now int64) []*incident {
	var list []*incident
	var released fsm.Event
	for _, e := range history {
		if e.Kind == "lease.released" {
			released = e
		}
		if i := incidentOf(e, now); i != nil {
			i.extendOverVacancy(released)
			list = append(list, i)
		}
	}
	list = append(addMissedSlots(mergeMemberOutages(list), history), jobIncidents(history)...)
	slices.SortStableFunc(list, func(a, b *incident) int { return cmp.Compare(b.Index, a.Index) })
	return slices.DeleteFunc(list, func(i *incident) bool { return i.routine && i.missed == 0 })
}

// extendOverVacancy extends a grant's incident back to the lease release, if that came much earlier.
func (i *incident) extendOverVacancy(released fsm.Event) {
	if i.Kind != "lease.granted" || released.At == 0 || released.At >= i.blameFrom {
		return
	}
	if d := released.Details(); d.Epoch+1 == i.Details().Epoch {
		i.blameFrom = released.At
		if i.routine {
			i.text = "no member could take over when " + released.Subject + " released the lease" +
				Prefixed(": ", d.Reason)
		}
	}
}

// headline briefly explains why an incident cost slots.
func (i *incident) headline() string {
	switch {
	case i.Kind == fsm.QuorumLost:
		return "there was no raft leader"
	case i.Kind == fsm.ProductionWithheld:
		return "nodeos did not produce on " + i.Subject
	case i.blameFrom < i.At-blameBeforeMs: // see extendOverVacancy
		return "no member could take over"
	case i.lostHolder != "":
		return "the holder " + i.lostHolder + " failed"
	}
	return "production moved to " + i.Subject
}

func (i *incident) view() wire.Event {
	view := Event(i.Event)
	switch missed := slotsText(i.missed) + " missed"; {
	case i.missed == 0:
		view.Text = i.text
	case i.text != "":
		view.Text = i.text + "; " + missed
	case i.windows > 1 && !i.countedInBulk:
		view.Text = fmt.Sprintf("%s in %d windows", missed, i.windows)
	default:
		view.Text = missed
	}
	return view
}

// incidentOf returns the incident that an event starts, or nil.
func incidentOf(e fsm.Event, now int64) *incident {
	i := &incident{Event: e, text: fsm.ShownText(e.Text)}
	if e.Subject != "" {
		i.text = e.Subject + ": " + fsm.ShownText(e.Text)
	}
	switch e.Kind {
	case "lease.granted", "lease.transferred":
		i.blameFrom = e.At - blameBeforeMs
		i.blameTo = e.At + blameAfterMs
		switch d := e.Details(); {
		case d.Cause == fsm.CauseFailover:
			i.text = "failover from " + d.Lost + " to " + e.Subject + Prefixed(": ", fsm.ShownText(d.Reason))
			i.lostHolder = d.Lost
		case d.Reason != "":
			i.text = e.Subject + " got the lease: " + fsm.ShownText(d.Reason)
			i.routine = true
		default:
			i.text = "handoff to " + e.Subject
			i.routine = true
		}
	case fsm.QuorumLost, fsm.ProductionWithheld:
		i.blameFrom = e.Since
		i.blameTo = cmp.Or(e.Until, now)
	case fsm.MemberLost, fsm.MemberBack, "backup.damaged":
	case "cluster.recovered":
		i.text = e.Subject + " recovered the cluster without " + e.Details().Lost
	case "operation.failed", "operation.expired":
		if e.Details().Operation == fsm.KindHandoff { // production did not move, and the caller got the error
			return nil
		}
		i.text = fsm.ShownText(e.Text)
	default:
		if _, isAlarm := alarmName(e); !isAlarm {
			return nil
		}
	}
	return i
}

// mergeMemberOutages merges a member's loss, the failover that it caused, and its return into one incident.
func mergeMemberOutages(list []*incident) []*incident {
	open := map[string]*incident{} // by member
	return slices.DeleteFunc(list, func(i *incident) (merged bool) {
		switch last := open[i.Subject]; {
		case i.lostHolder != "":
			open[i.lostHolder] = i
		case i.Kind == fsm.MemberLost && last != nil && causedFailover(i, last):
			last.Since = i.Since
			return true
		case i.Kind == fsm.MemberLost:
			open[i.Subject] = i
		case i.Kind == fsm.MemberBack && last != nil:
			last.text += "; "
			if last.lostHolder != "" {
				last.text += i.Subject + " was "
			}
			last.text += i.Text
			last.Until = i.Until
			delete(open, i.Subject)
			return true
		}
		return false
	})
}

// causedFailover reports whether a member's loss is the reason for an earlier incident, in which it lost the lease.
func causedFailover(loss, failover *incident) bool {
	silentByThen := loss.Since < failover.At+blameBeforeMs // a holder that was merely slow keeps reporting
	return failover.lostHolder == loss.Subject && loss.At-failover.At < seriesGapMs && silentByThen
}

// addMissedSlots attributes missed slots to the incidents that explain them. The rest become incidents of their own.
func addMissedSlots(list []*incident, history []fsm.Event) []*incident {
	var counts []fsm.Event
	latest := map[chain.Slot]int{} // latest missed count, by the range's first slot; a recount is a new event
	for _, e := range history {
		if e.Kind != "round.missed" && e.Kind != "round.corrected" && e.Kind != "round.filled" {
			continue
		}
		d := e.Details()
		if _, recount := latest[d.First]; !recount {
			counts = append(counts, e)
		}
		latest[d.First] = d.Missed
	}
	var series *incident
	for _, e := range counts {
		d := e.Details()
		missed := latest[d.First]
		start := d.First.UnixMilli()
		end := (d.Last + 1).UnixMilli()
		if cause := findCause(list, start, end); cause != nil {
			share := min(missed, cause.explainedSlots(start, end))
			cause.missed += share
			missed -= share
		}
		if missed == 0 {
			continue
		}
		if series == nil || start-series.Until > seriesGapMs {
			series = &incident{Event: e}
			series.Since = start
			list = append(list, series)
		}
		series.Index = e.Index
		series.At = e.At
		series.Since = min(series.Since, start)
		series.Until = max(series.Until, end)
		series.missed += missed
		series.windows++
		series.countedInBulk = series.countedInBulk || e.Kind == "round.filled"
	}
	return list
}

// explainedSlots returns how many of the slots between start and end the incident could have cost. A lease grant can
// explain earlier missed slots, because it is a response to a failure; a handoff cannot.
func (i *incident) explainedSlots(start, end int64) int {
	if i.blameTo == 0 || start > i.blameTo || end < i.blameFrom {
		return 0
	}
	if i.Kind == "lease.transferred" {
		if end <= i.At {
			return 0
		}
		start = max(start, i.At-handoffLeadMs)
	}
	return int((end - start) / chain.SlotMillis)
}

// findCause returns the incident that explains slots missed between start and end, or nil. A lost quorum takes
// precedence, since the failover that follows is not the holder's fault. Routine incidents come last.
func findCause(list []*incident, start, end int64) (cause *incident) {
	for _, i := range list {
		switch {
		case i.explainedSlots(start, end) == 0:
		case i.Kind == fsm.QuorumLost:
			return i
		case cause == nil || (cause.routine && !i.routine):
			cause = i
		}
	}
	return cause
}
