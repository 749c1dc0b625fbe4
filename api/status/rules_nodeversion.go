package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// configuredTag is the version tag of the nodeos binary named in config.toml. Another tag may refer to the same binary.
const configuredTag = "genesis"

// checkNodeVersions reports nodes that run different versions while no operation is changing them.
func (s *Snapshot) checkNodeVersions(alerts *Alerts) {
	var last fsm.Operation // the last upgrade that has changed a node
	for _, o := range s.State.KnownOperations() {
		switch {
		case o.Kind != fsm.KindUpgrade:
		case o.Outcome == fsm.Running && o.Disruptive():
			return
		case len(o.Roll.Done) > 0:
			last = o
		}
	}
	unfinished := last.ID != 0 && last.Outcome != fsm.Done
	var tags, versions, list []string
	for _, id := range s.State.MemberIDs() {
		tag := s.State.Homes[id].Reported.Tag
		version := s.State.Members[id].Node
		if tag == "" || version == "" || !s.State.Members[id].HasNode() {
			continue
		}
		tags = append(tags, tag)
		versions = append(versions, version)
		list = append(list, id+" "+version)
		if tag != version && tag != configuredTag {
			list[len(list)-1] += " (" + tag + ")"
		}
	}
	named := slices.DeleteFunc(slices.Clone(tags), func(tag string) bool { return tag == configuredTag })
	if !hasDifferentValues(versions) && !hasDifferentValues(named) && (!unfinished || !hasDifferentValues(tags)) {
		return
	}
	d := alerts.Add(wire.AlertVersionsDiffer, "the nodes run different versions of nodeos").
		Detail(": %s", strings.Join(list, ", ")).Planned(last.Outcome == fsm.Done && len(last.Roll.Members) < len(tags))
	if unfinished {
		d.Detail("; upgrade %d %s", last.ID, last.Outcome)
	}
	failedTrial := func(id string) bool { return s.State.Homes[id].Trial.Failed }
	switch command, id := rollbackCommand(s.State); {
	case command != "":
		if o, _ := s.State.Operation(id); o.Crashed() {
			d.Detail("; %s has crashed", o.Roll.Upgrade.Tag)
		}
		d.Detail("; roll back to the previous one").Hint("%s", command)
	case !hasDifferentValues(tags) && slices.ContainsFunc(s.State.MemberIDs(), failedTrial):
		d.Detail("; the new version has failed, so reinstall the previous one on every host, then restart").
			Hint("roundtable restart --rolling --wait")
	case !hasDifferentValues(tags):
		d.Detail("; install the same version on every host first").Hint("roundtable restart --rolling --wait")
	case last.ID != 0 && last.Crashed() && shouldRollBack(s.State, last): // previous version unknown on a member
		other := slices.IndexFunc(tags, func(tag string) bool { return tag != last.Roll.Upgrade.Tag })
		d.Detail("; %s has crashed", last.Roll.Upgrade.Tag).Hint("roundtable upgrade %s --yes --wait", tags[other])
	case last.ID != 0 && slices.Contains(tags, last.Roll.Upgrade.Tag):
		s.adviseUpgrade(d, last.Roll.Upgrade.Tag, last)
	default:
		s.adviseUpgrade(d, named[0], last)
	}
}

// adviseUpgrade suggests the command that upgrades all nodes to tag. Members do not report their installed versions, so
// it also names the members that may lack this version, such as a new host.
func (s *Snapshot) adviseUpgrade(d *Draft, tag string, last fsm.Operation) {
	d.Hint("roundtable upgrade %s --yes --wait", tag)
	maybeMissing := slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool {
		m := s.State.Members[id]
		// An upgrade installs the version on all its members before switching any of them.
		unfinished := last.ID != 0 && last.Outcome != fsm.Done && last.Roll.Upgrade.Tag == tag
		staged := unfinished && m.Joined <= last.Started && slices.Contains(last.Roll.Members, id)
		return !m.HasNode() || s.State.Homes[id].Reported.Tag == tag || staged
	})
	if len(maybeMissing) > 0 && tag != configuredTag {
		d.Detail("; on %s, first make sure that the home has versions/%s, "+
			"or that upgrade.source and upgrade.auto_install are set", strings.Join(maybeMissing, ", "), tag)
	}
}

// rollbackCommand returns the command to roll back members left on a bad version, and the id of the upgrade that
// installed it. command is "" if there are no such members.
func rollbackCommand(s *fsm.State) (command string, upgrade uint64) {
	var tag string
	var members []string
	for _, id := range s.MemberIDs() {
		h := s.Homes[id]
		o, previous, _ := s.LastUpgrade(id, cmp.Or(h.Tag, h.Reported.Tag))
		failedTrial := h.Trial.Failed && h.Trial.Operation == o.ID
		fitsCommand := previous != "" && (tag == "" || tag == previous) // one command has one tag
		if fitsCommand && (shouldRollBack(s, o) || failedTrial) {
			tag = previous
			members = append(members, id)
			upgrade = max(upgrade, o.ID)
		}
	}
	if tag == "" {
		return "", 0
	}
	return fmt.Sprintf("roundtable upgrade %s --members %s --yes --wait", tag, strings.Join(members, ",")), upgrade
}

// shouldRollBack reports whether the version that an upgrade installed has failed on a node, or the upgrade failed with
// UndoAll set.
func shouldRollBack(s *fsm.State, o fsm.Operation) bool {
	if o.Roll.Upgrade.HardFork || s.LeavesCrashedVersion(*o.Roll, o.Roll.Done[0]) {
		return false
	}
	// Any attempted rollback counts as a failure of the version, unless the leader merely gave up on the member.
	rolledBack := slices.ContainsFunc(o.Steps, func(step fsm.Step) bool { return step.Name == fsm.StepUndo }) &&
		!o.ChangeFailedBy(fsm.CauseGivenUp)
	return o.Crashed() || rolledBack || (failed(o) && o.Roll.Upgrade.UndoAll)
}

func hasDifferentValues(list []string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return item != list[0] })
}
