package status

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// failoverLeadMs is how long before a failover its holder may have fallen silent, or missed its first slot.
const failoverLeadMs = 15_000

// Event returns the view of a history event.
func Event(e fsm.Event) wire.Event {
	return wire.Event{
		Index: e.Index, At: wire.FormatMillis(e.At), Kind: e.Kind, By: e.By, Actor: e.Actor,
		Subject: e.Subject, Text: fsm.ShownText(e.Text),
		Since: wire.FormatMillis(e.Since), Until: wire.FormatMillis(e.Until),
	}
}

// One fault leaves several lines in the history. Each is folded into an outage's record, or else into the line that
// explains it, so that one incident remains.

// outageKind stands for a record in foldOrder.
const outageKind = "outage"

// foldOrder lists a cause before those that it can bring about.
var foldOrder = []string{
	outageKind, fsm.QuorumLost, fsm.ChainLost, fsm.ProductionWithheld, "lease.granted", fsm.MemberLost, "alarm.finality",
}

// incident is a line of the history or an outage's record, with what is folded into it.
type incident struct {
	fsm.Event // Text is complete without the other fields

	rank        int   // its position in foldOrder, or -1
	from, until int64 // the time in which it explains others, or is explained; Unix ms
	isLasting   bool  // it explains whatever happens meanwhile, and not only what concerns its members
	members     []string
	outage      *wire.Outage
	foldedInto  *incident
}

// Incidents lists one event per problem, newest first. now is in Unix milliseconds.
func Incidents(state *fsm.State, now int64) []wire.Event {
	events := []wire.Event{}
	for _, i := range incidents(state, now) {
		view := Event(i.Event)
		view.Text = i.Text
		view.Outage = i.outage
		events = append(events, view)
	}
	return events
}

func incidents(state *fsm.State, now int64) []*incident {
	list := slices.Concat(recordIncidents(state), lineIncidents(state, now), jobIncidents(state.History))
	slices.SortStableFunc(list, func(a, b *incident) int { return a.rank - b.rank })
	for n, i := range list {
		if cause := slices.IndexFunc(list[:n], func(c *incident) bool { return c.explains(i) }); cause >= 0 {
			i.foldedInto = cmp.Or(list[cause].foldedInto, list[cause])
			i.foldedInto.add(i)
		}
	}
	slices.SortStableFunc(list, func(a, b *incident) int { return cmp.Compare(b.Index, a.Index) })
	return slices.DeleteFunc(list, func(i *incident) bool { return i.foldedInto != nil })
}

func (i *incident) explains(effect *incident) bool {
	if i.rank < 0 || i.rank >= effect.rank || effect.from > i.until || effect.until < i.from {
		return false
	}
	isOfAHost := effect.Kind == fsm.MemberLost || effect.Kind == "lease.granted"
	return (isOfAHost && slices.Contains(i.members, effect.members[0])) || (i.isLasting && effect.Kind != fsm.MemberLost)
}

// add folds a line into the incident. A record has the other consequences already, and takes the first line's kind.
func (i *incident) add(effect *incident) {
	switch {
	case i.outage == nil:
		i.Text += "; also: " + effect.Text
	case effect.Kind == fsm.MemberLost || effect.Kind == "alarm.finality":
		i.outage.Also = append(i.outage.Also, effect.Text)
	case i.By == "":
		i.Kind = effect.Kind
		i.By = effect.By
		i.Subject = effect.Subject
	}
}

func recordIncidents(state *fsm.State) (list []*incident) {
	round := chain.Slot(len(state.Round.Schedule)) * chain.WindowSlots
	for _, o := range state.Round.Outages {
		if o.Cause == fsm.OutageMinor {
			continue
		}
		view := outageView(state, o)
		i := &incident{
			Index: o.Index, At: o.At, Kind: "round.missed", Subject: strings.Join(o.Accounts, ", "), Since: o.First.UnixMilli(),
			Text:    view.Text + Prefixed(": ", view.Detail) + "; " + slotsText(o.Missed) + " missed",
			members: o.Members, isLasting: control.IsLasting(o.Cause), outage: &view,
			from: o.First.UnixMilli(), until: (o.Last + 1).UnixMilli(),
		}
		if view.Until != "" {
			i.Until = i.until
		}
		if i.isLasting { // it may have been repaired just before our next window
			i.until = (o.Last + round).UnixMilli()
		}
		list = append(list, i)
	}
	return list
}

// lineIncidents returns the lines of the history that tell of a problem.
func lineIncidents(state *fsm.State, now int64) (list []*incident) {
	lost := map[string]*incident{} // by member
	for _, e := range state.History {
		i := &incident{Event: e, rank: slices.Index(foldOrder, e.Kind), from: e.At, until: e.At}
		i.Text = fsm.ShownText(e.Text)
		if e.Subject != "" {
			i.members = []string{e.Subject}
			i.Text = e.Subject + ": " + i.Text
		}
		_, isIncident := alarmName(e)
		switch e.Kind {
		case fsm.QuorumLost, fsm.ChainLost, fsm.ProductionWithheld:
			i.from = e.Since
			i.until = cmp.Or(e.Until, now)
			i.isLasting = true
			isIncident = true
			if e.Kind == fsm.ProductionWithheld {
				i.until = control.WithheldUntil(state, e, now)
			}
		case "lease.granted":
			d := e.Details()
			i.members = []string{d.Lost, e.Subject}
			i.Text = causeText(fsm.OutageFailover, i.members) + Prefixed(": ", fsm.ShownText(d.Reason))
			i.from = e.At - failoverLeadMs
			i.until = e.At + failoverLeadMs/5
			isIncident = d.Cause == fsm.CauseFailover
		case fsm.MemberLost:
			i.from = e.Since - failoverLeadMs/5
			i.until = e.Since + failoverLeadMs
			lost[e.Subject] = i
			isIncident = true
		case fsm.MemberBack:
			loss := lost[e.Subject]
			isIncident = loss == nil
			if loss != nil {
				loss.Text += "; " + fsm.ShownText(e.Text)
				loss.Until = e.Until
				delete(lost, e.Subject)
			}
		case "round.missed", "round.corrected", "round.filled":
			isRecorded := state.Round.RecordedSince != 0 && e.At >= state.Round.RecordedSince
			isIncident = !isRecorded
		case "backup.damaged":
			isIncident = true
		case fsm.ClusterHeld:
			i.Text = "the cluster was held: " + e.Text
			isIncident = true
		case fsm.ClusterRestored:
			i.Text = "the cluster was restored " + e.Text
			isIncident = true
		case "cluster.recovered":
			i.Text = e.Subject + " recovered the cluster without " + e.Details().Lost
			isIncident = true
		case "operation.failed", "operation.expired":
			i.Text = fsm.ShownText(e.Text)
			isIncident = e.Details().Operation != fsm.KindHandoff // production did not move, and the caller got the error
		}
		if isIncident {
			list = append(list, i)
		}
	}
	return list
}
