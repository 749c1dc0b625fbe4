package fsm

import "slices"

// This file handles nodes that pass the health check after an upgrade or rollout, but crash later.

// crashSince is the entry version that introduced these rules.
const crashSince = 9

// NoteCrash records that a member's node crashed after an upgrade or rollout finished changing it. If the operation is
// still running, it must fail, whatever then happens to that member. A finished operation keeps its outcome, but a
// rollout's configuration is still marked as refused. Since version 9.
type NoteCrash struct {
	ID     uint64 `json:"id"`
	Member string `json:"member"`
	Exit   string `json:"exit"` // how the node exited
}

// Kind implements Command.
func (NoteCrash) Kind() string { return "operation.crash" }

func (c NoteCrash) clipped() Command {
	c.Exit = clip(c.Exit)
	return c
}

func (c NoteCrash) apply(s *State, e Entry) error {
	i := indexOf(s.Operations, c.ID)
	if i < 0 {
		return ErrOperation.with("%d", c.ID)
	}
	o := s.Operations[i]
	if !o.Rolling() || o.Kind == KindRestart || !slices.Contains(o.Roll.Done, c.Member) {
		return ErrStep.with("operation %d has not changed the node of %q", c.ID, clip(c.Member))
	}
	if _, recorded := o.Roll.Crashed[c.Member]; recorded {
		return nil
	}
	s.addHistory(e, "operation.fault", c.Member, "%s %d: its node crashed after the change: %s", o.Kind, o.ID, c.Exit)
	o.Roll = new(*o.Roll)
	o.Roll.Crashed = withKey(o.Roll.Crashed, c.Member, truncate(c.Exit, maxPartText))
	s.replaceOperation(o)
	s.updateTrials(o)
	if o.Outcome != Running && o.Kind == KindRollout {
		s.revertAfterLateCrash(e, o, c.Member)
	}
	return nil
}

// revertAfterLateCrash rolls back a member whose node crashed with the configuration of a finished rollout. If that
// rollout did not succeed, its other members are rolled back too, and Cluster.Overlay is reverted unless it has already
// reached all members.
func (s *State) revertAfterLateCrash(e Entry, o Operation, crashed string) {
	for _, id := range o.Roll.Done {
		h, exists := s.Homes[id]
		if exists && h.Config == o.Roll.Configs[id] && (id == crashed || o.Outcome != Done) {
			s.evaluateConfig(o, id)
			s.revertDesired(id, o.Kind, o.ID, *o.Roll)
		}
	}
	if c := s.Cluster; c.PreviousOverlay != nil && c.OverlayRevision == o.Roll.OverlayRevision {
		s.discardOverlay(e, o)
	}
}

func (s *State) replaceOperation(o Operation) {
	s.Operations = slices.Clone(s.Operations)
	s.Operations[indexOf(s.Operations, o.ID)] = o
}

// Crashed reports whether a node crashed after a rolling operation changed it, during its health check or later.
func (o Operation) Crashed() bool { return len(o.Roll.Crashed) > 0 || o.ChangeFailedBy(CauseCrashed) }

// ChangeFailedBy reports whether any member reported that cause in its restart or switch step.
func (o Operation) ChangeFailedBy(cause Cause) bool {
	return slices.ContainsFunc(o.Steps, func(step Step) bool {
		return (step.Name == StepRestart || step.Name == StepSwitch) &&
			slices.ContainsFunc(step.Assignments, func(p Assignment) bool { return p.Has(cause) })
	})
}

// LastUpgrade returns the last finished upgrade that left a member on a version, and the member's previous version (""
// if unknown). ok is false if no upgrade installed that version.
func (s *State) LastUpgrade(member, tag string) (last Operation, previous string, ok bool) {
	for _, o := range s.KnownOperations() {
		if o.Kind != KindUpgrade || o.Outcome == Running || o.Roll.Upgrade.Tag != tag || !slices.Contains(o.Roll.Done, member) {
			continue
		}
		last = o
		ok = true
		if before := o.Roll.Before[member].Reported.Tag; before != tag {
			previous = before
		}
	}
	return last, previous, ok
}

// LeavesCrashedVersion reports whether an upgrade has returned a member to its previous version after a newer one
// crashed. If this upgrade then fails, the member is not rolled back to the crashed version, because the likely cause
// is that its node is too damaged to start.
func (s *State) LeavesCrashedVersion(r Roll, member string) bool {
	before := r.Before[member]
	last, previous, ok := s.LastUpgrade(member, firstNonEmpty(before.Tag, before.Reported.Tag))
	if r.Upgrade == nil || !ok || !last.Crashed() {
		return false
	}
	return r.Upgrade.Tag == previous && s.Homes[member].Reported.Tag == previous && s.VersionInUse() >= crashSince
}
