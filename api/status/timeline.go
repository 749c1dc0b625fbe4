package status

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// Timeline lists the incidents together with the planned changes that affect production, such as handoffs, restarts and
// maintenance. Entries are sorted by start time, newest first. now is in Unix milliseconds.
func Timeline(state *fsm.State, now int64) []wire.TimelineEntry {
	t := timeline{state: state, inMaintenance: map[string]bool{}, entries: []wire.TimelineEntry{}}
	for _, e := range state.History {
		if text := t.plannedChange(e); text != "" {
			t.add(e, wire.TimelineEntry{Text: text, Members: []string{e.Subject}})
		}
	}
	for _, o := range state.Operations {
		if isPlannedChange(o) {
			t.add(fsm.Event{At: o.Started, Actor: o.Actor},
				wire.TimelineEntry{Text: operationText(o), Members: operationMembers(o), Operation: idText(o.ID)})
		}
	}
	for _, i := range slices.Backward(incidents(state, now)) {
		t.addIncident(i)
	}
	slices.Reverse(t.entries) // so that the later of two simultaneous entries comes first
	slices.SortStableFunc(t.entries, func(a, b wire.TimelineEntry) int { return cmp.Compare(b.At, a.At) })
	return t.entries
}

type timeline struct {
	state         *fsm.State
	inMaintenance map[string]bool // keyed by member or wholeCluster; updated by plannedChange
	entries       []wire.TimelineEntry
}

// add fills in an entry's time and actor from its event, and drops names that are not members.
func (t *timeline) add(e fsm.Event, entry wire.TimelineEntry) {
	members := []string{}
	for _, id := range t.state.MemberIDs() {
		if slices.Contains(entry.Members, id) {
			members = append(members, id)
		}
	}
	entry.At = wire.FormatMillis(cmp.Or(e.Since, e.At))
	entry.Actor = e.Actor
	entry.Members = members
	t.entries = append(t.entries, entry)
}

func (t *timeline) addIncident(i *incident) {
	entry := wire.TimelineEntry{Text: i.Text, Incident: true, Members: i.members}
	for _, o := range t.state.Operations {
		if failed(o) && o.Ended == i.At && o.Kind == i.Details().Operation {
			entry.Operation, entry.Members = idText(o.ID), operationMembers(o)
		}
	}
	t.add(i.Event, entry)
}

// plannedChange describes an event, or returns "" if the timeline omits it. Call it on all events, oldest first.
func (t *timeline) plannedChange(e fsm.Event) string {
	const wholeCluster = "the whole cluster"
	switch e.Kind {
	case "cluster.set":
		return t.maintenanceChange(wholeCluster, e.Details().Maintenance)
	case "member.set":
		return t.maintenanceChange(e.Subject, e.Details().Maintenance)
	case "maintenance.ended":
		scope := e.Subject
		if scope == t.state.Cluster.Name && !t.inMaintenance[scope] {
			scope = wholeCluster
		}
		t.inMaintenance[scope] = false
		return "maintenance expired for " + scope
	case "lease.granted":
		if e.Details().Cause != fsm.CauseFailover {
			return e.Subject + " became the holder"
		}
	case "member.joined":
		return e.Subject + " joined the cluster"
	case "member.started":
		return "the manager of " + e.Subject + " restarted"
	case "member.removed":
		delete(t.inMaintenance, e.Subject)
		return e.Subject + " was removed from the cluster"
	case fsm.ProductionYielded:
		return "production was yielded to a node outside the cluster"
	case fsm.ProductionReclaimed:
		return "the cluster took production back"
	}
	return ""
}

// maintenanceChange describes a change of the maintenance setting. It returns "" if the value is unchanged, as in
// events for other settings.
func (t *timeline) maintenanceChange(scope string, on bool) string {
	was := t.inMaintenance[scope]
	t.inMaintenance[scope] = on
	switch {
	case on == was:
		return ""
	case on:
		return "maintenance switched on for " + scope
	}
	return "maintenance switched off for " + scope
}

// isPlannedChange reports whether an operation has finished, affects production, and is not an incident. Backups are
// omitted, because hourly backups would crowd out everything else.
func isPlannedChange(o fsm.Operation) bool {
	switch {
	case o.Outcome == fsm.Running:
		return false
	case o.Handoff != nil:
		return true
	}
	return !failed(o) && (o.Rolling() || o.Kind == fsm.KindRestore)
}

// operationText describes an operation that satisfies isPlannedChange.
func operationText(o fsm.Operation) string {
	text := o.Kind + " of " + strings.Join(operationMembers(o), ", ")
	switch {
	case o.Handoff != nil:
		text = "handoff" + Prefixed(" from ", o.Handoff.From) + " to " + o.Handoff.To
	case o.Roll != nil && o.Roll.Upgrade != nil:
		text += " to " + o.Roll.Upgrade.Tag
	case o.Kind == fsm.KindRollout:
		text = "configuration rollout to " + strings.Join(o.Roll.Members, ", ")
	}
	if o.Outcome != fsm.Done {
		text += " " + string(o.Outcome) + Prefixed(": ", fsm.ShownText(o.Reason))
	}
	return text
}

func operationMembers(o fsm.Operation) []string {
	switch {
	case o.Handoff != nil:
		return []string{o.Handoff.From, o.Handoff.To}
	case o.Roll != nil:
		return o.Roll.Members
	case o.Task != nil:
		return []string{o.Task.Member}
	}
	return nil
}
