package fsm

import "slices"

// A node may pass its health check with a new version or configuration, and crash later.

// crashSince is the entry version that introduced the rules for crashes.
const crashSince = 9

// NoteCrash records that the node of a finished member has crashed with the change that an upgrade or a rollout brought.
// A running operation can then only fail, whatever becomes of that member. One that has ended keeps its outcome, but the
// configuration of a rollout is refused all the same. Version 9.
type NoteCrash struct {
	ID     uint64 `json:"id"`
	Member string `json:"member"`
	Exit   string `json:"exit"` // how the node ended
}

// Kind implements Command.
func (NoteCrash) Kind() string { return "operation.crash" }

func (c NoteCrash) apply(s *State, e Entry) error {
	i := indexOf(s.Operations, c.ID)
	if i < 0 {
		return ErrOperation.with("%d", c.ID)
	}
	o := s.Operations[i]
	if !o.Rolling() || o.Kind == KindRestart || !slices.Contains(o.Roll.Done, c.Member) {
		return ErrStep.with("operation %d has not changed the node of %q", c.ID, clip(c.Member))
	}
	if _, noted := o.Roll.Crashed[c.Member]; noted {
		return nil
	}
	s.addHistory(e, "operation.fault", c.Member, "%s %d: its node crashed after the change: %s", o.Kind, o.ID, c.Exit)
	o.Roll = new(*o.Roll)
	o.Roll.Crashed = withKey(o.Roll.Crashed, c.Member, cut(c.Exit, maxSaid))
	s.replaceOperation(o)
	s.judgeTrials(o)
	if o.Outcome != Running && o.Kind == KindRollout {
		s.refuseAfterEnd(e, o, c.Member)
	}
	return nil
}

// refuseAfterEnd sends a member back whose node crashed with the configuration of an ended rollout. If that rollout
// was not done, its other members follow, and an overlay that no rollout has proven is discarded.
func (s *State) refuseAfterEnd(e Entry, o Operation, crashed string) {
	for _, id := range o.Roll.Done {
		h, exists := s.Homes[id]
		if exists && h.Config == o.Roll.Configs[id] && (id == crashed || o.Outcome != Done) {
			s.judgeConfig(o, id)
			s.revertDesired(id, o.Kind, o.ID, *o.Roll)
		}
	}
	if c := s.Cluster; c.Proven != nil && c.Overlaid == o.Roll.Overlaid {
		s.discardOverlay(e, o)
	}
}

// replaceOperation stores a changed copy of an operation in Operations.
func (s *State) replaceOperation(o Operation) {
	s.Operations = slices.Clone(s.Operations)
	s.Operations[indexOf(s.Operations, o.ID)] = o
}

// Crashed reports whether a node crashed with the change of a rolling operation, during its health check or later.
func (o Operation) Crashed() bool { return len(o.Roll.Crashed) > 0 || o.ChangeFailedBy(CauseCrashed) }

// ChangeFailedBy reports whether a member's restart or switch gave that cause.
func (o Operation) ChangeFailedBy(cause Cause) bool {
	return slices.ContainsFunc(o.Steps, func(step Step) bool {
		return (step.Name == StepRestart || step.Name == StepSwitch) &&
			slices.ContainsFunc(step.Parts, func(p Part) bool { return p.Has(cause) })
	})
}

// LastUpgrade returns the last ended upgrade that left a member on a version, and the version that the member ran before
// that one; "" if that is unknown. ok is false if no upgrade brought that version.
func (s *State) LastUpgrade(member, tag string) (last Operation, previous string, ok bool) {
	for _, o := range s.Remembered() {
		if o.Kind != KindUpgrade || o.Outcome == Running || o.Roll.Upgrade.Tag != tag || !slices.Contains(o.Roll.Done, member) {
			continue
		}
		last, ok = o, true
		if before := o.Roll.Before[member].Runs.Tag; before != tag {
			previous = before
		}
	}
	return last, previous, ok
}

// LeavesCrashedVersion reports whether an upgrade has taken a member back from a version that crashed. If the member
// fails, it is not rolled back to that version: its node is most likely just too damaged to start.
func (s *State) LeavesCrashedVersion(r Roll, member string) bool {
	before := r.Before[member]
	last, previous, ok := s.LastUpgrade(member, firstNonEmpty(before.Tag, before.Runs.Tag))
	return r.Upgrade != nil && ok && last.Crashed() && r.Upgrade.Tag == previous && s.Homes[member].Runs.Tag == previous &&
		s.VersionInUse() >= crashSince
}
