package fsm

import (
	"slices"
	"strings"
)

// startRolling validates the request and fills in the operation from the state.
func (s *State) startRolling(c StartOperation, e Entry, o *Operation) error {
	r := *c.Roll
	r.Before = nil
	r.Done = nil
	r.Undone = nil
	r.Fault = ""
	r.Cancel = false
	r.OverlayRevision = 0
	r.Crashed = nil
	r.Discarded = 0
	r.Verdict = nil
	if len(r.Members) == 0 {
		r.Members = nil // the command's own list must not be modified
		for _, id := range s.MemberIDs() {
			if s.Members[id].HasNode() {
				r.Members = append(r.Members, id)
			}
		}
	}
	switch {
	case (c.Name == KindUpgrade) != (r.Upgrade != nil):
		return ErrAsked.with("%s: an upgrade needs a version, and other kinds cannot have one", c.Name)
	case (c.Name == KindRollout) != (len(r.Configs) > 0):
		return ErrAsked.with("%s: a rollout needs a configuration, and other kinds cannot have one", c.Name)
	case c.Name == KindUpgrade && r.TakeOver:
		return ErrAsked.with("an upgrade cannot end with a takeover")
	case r.Limit <= 0 || r.Limit > MaxStep:
		return ErrAsked.with("the time limit per member is %d ms, but must be 1 to %d", r.Limit, MaxStep)
	case len(r.Members) == 0:
		return ErrAsked.with("no member has a node")
	}
	for i, id := range r.Members {
		m, ok := s.Members[id]
		switch {
		case !ok:
			return ErrMember.with("%q", id)
		case !m.HasNode():
			return ErrMember.with("%q is a witness: it has no node", id)
		case slices.Contains(r.Members[:i], id):
			return ErrAsked.with("%q is listed twice", id)
		case c.Name == KindRollout && !isValidName(r.Configs[id]):
			return ErrAsked.with("no configuration for %q", id)
		}
	}
	if c.Name == KindRollout {
		if len(r.Configs) != len(r.Members) {
			return ErrAsked.with("a configuration is given for a member that does not take part")
		}
		if !slices.ContainsFunc(r.Members, func(id string) bool { return s.Homes[id].Reported.OverlayRevision != s.Cluster.OverlayRevision }) {
			r.OverlayRevision = s.Cluster.OverlayRevision // left at 0 for an earlier overlay, which proves nothing about this one
		}
	}
	if u := r.Upgrade; u != nil {
		if err := u.check(); err != nil {
			return err
		}
	}
	r.Before = s.desiredAndRunning(r.Members)
	o.Roll = &r
	first := StepValidate
	if other, ok := s.blocker(*o); ok && !c.Queue {
		return ErrBusy.with("%s %d, at step %q", other.Kind, other.ID, other.Current().Name)
	} else if ok {
		first = StepQueued
	} else if c.Queue {
		if err := s.checkStepDeadline(e, StepQueued, o.Deadline); err != nil {
			return err
		}
		o.Deadline = e.At + PlanTime // the requested deadline was only for waiting in the queue
	}
	o.Steps = []Step{{Name: first, Since: e.At}}
	return nil
}

func (u Upgrade) check() error {
	if !isVersionTag(u.Tag) {
		return ErrAsked.with("%q is not a valid version", clip(u.Tag))
	}
	row := TableRow{Code: "-", Table: "-", Field: "-"}
	if u.Row != nil {
		row = *u.Row
	}
	for _, text := range []string{u.Feature, row.Code, row.Scope, row.Table, row.Key, row.Field} {
		if text != "" && !isValidName(text) {
			return ErrAsked.with("%q must have at most %d bytes and no control characters", clip(text), maxNameLength)
		}
	}
	hasOtherOption := u.Feature != "" || u.Row != nil || u.UndoAll || u.Snapshot
	switch {
	case u.SHA256 != "" && !isSHA256(u.SHA256):
		return ErrAsked.with("sha256 must be 64 hex digits")
	case u.HardFork && (u.AtBlock == 0 || hasOtherOption):
		return ErrAsked.with(
			"a hard fork needs a block number and takes no other trigger or option; make a chain snapshot beforehand")
	case row.Code == "" || row.Table == "" || row.Field == "":
		return ErrAsked.with("a table row needs a code, a table and a field")
	case len(row.Value) > maxText:
		return ErrAsked.with("the value has %d bytes; the limit is %d", len(row.Value), maxText)
	case u.countTriggers() > 1:
		return ErrAsked.with("only one trigger is allowed: a block, a feature or a table row")
	}
	return nil
}

func (u Upgrade) countTriggers() (n int) {
	for _, isSet := range []bool{u.AtBlock != 0, u.Feature != "", u.Row != nil} {
		if isSet {
			n++
		}
	}
	return n
}

// maxTag bounds the tag of a version, in bytes.
const maxTag = 64

// isVersionTag reports whether text is a valid version tag, which names a folder; node/versions has the same rule.
func isVersionTag(text string) bool {
	isAlnum := func(r rune) bool {
		digit := r >= '0' && r <= '9'
		letter := (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z')
		return digit || letter
	}
	return text != "" && len(text) <= maxTag && isAlnum(rune(text[0])) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !isAlnum(r) && !strings.ContainsRune("._+-", r) })
}

// Waits reports whether a queued operation has to wait for others.
func (s *State) Waits(o Operation) bool {
	_, waits := s.WaitsFor(o)
	return waits
}

// WaitsFor returns the first operation that this one has to wait for.
func (s *State) WaitsFor(o Operation) (Operation, bool) {
	if o.Task != nil {
		return s.taskBlocker(o)
	}
	return s.blocker(o)
}

// blocker returns the operation that a new or queued rolling operation has to wait for. An upgrade waits for another
// upgrade; a restart or rollout waits for any operation that may stop nodes or move production. An upgrade also waits
// for upgrades queued earlier, and a restart or rollout for restarts and rollouts queued earlier. A backup operation
// blocks only while it has a node stopped.
func (s *State) blocker(o Operation) (Operation, bool) {
	for _, other := range s.RunningOperations() {
		if other.Task != nil && !other.Disruptive() {
			continue
		}
		upgrades := o.Kind == KindUpgrade && other.Kind == KindUpgrade
		disturbs := o.Kind != KindUpgrade && other.Kind != KindUpgrade
		switch queued := other.Current().Name == StepQueued; {
		case other.ID == o.ID:
		case queued && other.ID < o.ID && (upgrades || disturbs), !queued && upgrades, o.Kind != KindUpgrade && other.Disruptive():
			return other, true
		}
	}
	return Operation{}, false
}
