package attach

import (
	"fmt"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/textutil"
	"roundtable/node/finalizer"
)

// Lines describes the plan for the operator, one fact per line.
func (p *Plan) Lines() []string {
	n := &p.Node
	r := p.record
	var all []string // masked, because the operator's commands may contain a key
	add := func(format string, args ...any) { addPlanLine(&all, format, args...) }
	add("nodeos, pid %d, user %s, %s", n.PID, userName(n.UID), p.describeRole())
	add("its data stays in %s", n.DataDir)
	if n.Edited {
		add("%s was changed after nodeos started: the changes take effect now", n.ConfigFile)
	}
	all = append(all, p.describeKeys())
	for _, key := range p.finalizers {
		add("its finalizer key %s... stays with it, and cannot vote during the restart", finalizer.Short(key))
	}
	if len(p.finalizers) == 0 && p.evidence.savanna && !p.NoProducer {
		add("it has no finalizer key, so it cannot vote in place of another member; see the manual, Finalizer keys")
	}
	all = append(all, p.trialResults...)
	for _, w := range p.Settings.warnings {
		add("warning: %s", w)
	}
	add("made: %s, the manager's home", r.Home)
	for _, f := range r.Files {
		add("made: %s", f)
	}
	for _, c := range p.Settings.Changes {
		add("changed: %s", c)
	}
	for _, d := range p.Settings.dropped {
		add("not carried over: %s", d)
	}
	if !p.NoProducer {
		add("not carried over: /v1/producer/pause and resume, which the manager reverses. " +
			"Turn failover scripts off first, or two nodes may sign")
	}
	if r.Manager.Start == "" {
		add("started: %s, as user %s, also at boot", r.unit(), userName(n.UID))
	} else {
		add("started: `%s`%s", r.Manager.Start, r.describeUser(r.managerCommand(r.Manager.Start)))
	}
	add("stopped: %s%s%s", r.Owner, r.describeUser(r.nodeCommand(r.Owner.Stop)), p.describeStop())
	if len(p.alsoStopped) > 0 {
		add("may end with it: %s", strings.Join(p.alsoStopped, ", "))
	}
	for _, unit := range p.blockedUnits {
		add("warning: %s depends on the old node's unit, and may no longer start; %s", unit, r.dependencyHint())
	}
	if start := r.nodeCommand(r.Owner.Start); start.line != "" {
		add("the way back: `%s`%s", start.line, r.describeUser(start))
	}
	if r.Owner.Container != "" {
		add("the way back: the stopped container; if `%s system prune` removes it, create it again before detach",
			r.Owner.Engine)
	}
	if r.Produced && p.round().gap() > 0 {
		add("cost: %s", p.describeCost())
	}
	add("set aside: %s, so that nothing starts the old node again; roundtable detach puts it back", n.ConfigFile)
	if r.Founded && !r.Produced && !p.NoProducer {
		add("the cluster signs nothing until you attach the producing node or run: roundtable takeover")
	}
	return all
}

func (p *Plan) inSchedule() bool { return slices.ContainsFunc(p.Schedule, p.round().ours) }

func (p *Plan) describeRole() string {
	accounts := strings.Join(p.evidence.accounts, ", ")
	v := p.verdict
	switch {
	case v.produces != yes:
		return "does not produce: " + v.why
	case p.evidence.schedules != nil && !p.inSchedule():
		return "would sign for " + accounts + ", which is not in the active schedule"
	case v.why != "":
		return "produces for " + accounts + " (" + v.why + ")"
	}
	return "produces for " + accounts
}

func (p *Plan) describeKeys() string {
	if p.NoProducer {
		return "it becomes a relay, in a cluster without a producer and without keys"
	}
	switch {
	case p.evidence.schedules == nil:
		return "not checked: the keys, because the schedule is unknown"
	case len(entries(p.evidence.schedules, p.Producers)) > 0:
		return "checked: this member will have the keys that the schedule requires"
	case len(p.registered) > 0:
		return "checked: this member will have the keys that are registered on the chain"
	}
	return "not checked: the keys, because the schedule has no account to compare them with"
}

func (p *Plan) describeStop() string {
	switch gap := p.round().gap(); {
	case !p.record.Produced:
		return ""
	case p.evidence.schedules == nil:
		return ", immediately; its windows are unknown, so slots may be missed"
	case !p.inSchedule():
		return ", immediately; none of the slots is ours"
	case gap == 0:
		return "; every slot is ours, so slots are missed until nodeos is back, unless another member takes over"
	default:
		return fmt.Sprintf(", when our window ends; the next one begins %s later", textutil.FormatDuration(gap))
	}
}

func (p *Plan) describeCost() string {
	const slow = "12 slots for each window that passes until nodeos has stopped and started; a large state takes minutes"
	if r := p.record; r.Founded || r.ProducerAPI.Address == "" {
		return slow
	}
	return "none if another member is fit and nodeos is seen to close its API; otherwise " + slow
}

func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}
