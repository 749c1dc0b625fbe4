package fsm

import (
	"slices"
)

// Home holds the desired and the reported version and configuration of a member's node. Since version 3.
type Home struct {
	Tag           string     `json:"tag,omitempty"`     // version to run; "" keeps the current one
	Config        string     `json:"config,omitempty"`  // hash of the configuration to run; "" keeps the current one
	Reported      NodeReport `json:"runs,omitzero"`     // reported by the member
	RefusedConfig string     `json:"refused,omitempty"` // hash of a configuration that failed on this member

	Restored int64 `json:"restored,omitempty"` // Unix ms of the last attempt to restore it from a backup; version 4

	Trial Trial `json:"trial,omitzero"` // version 10
}

// NodeReport is what a member reports about its node.
type NodeReport struct {
	Tag           string `json:"tag,omitempty"`
	Config        string `json:"config,omitempty"` // hash
	OfferedConfig string `json:"offers,omitempty"` // hash of a new configuration on disk, awaiting rollout
	Auto          bool   `json:"auto,omitempty"`   // roll OfferedConfig out automatically

	OverlayRevision uint64 `json:"overlaid,omitempty"` // the overlay revision (Cluster.Overlaid) that this report reflects

	// Replaces is the version from which an operator has switched to Tag by hand. If that is the desired version, Tag
	// takes its place. The state does not store it. Since version 12.
	Replaces string `json:"replaces,omitempty"`
}

// PutHome reports the version and configuration of a member's node. Since version 3.
type PutHome struct {
	Member   string     `json:"member"`
	Reported NodeReport `json:"runs"`
}

func (PutHome) Kind() string { return "home.put" }

func (c PutHome) minVersion() uint32 { return versionIf(12, c.Reported.Replaces != "") }

func (c PutHome) apply(s *State, _ Entry) error {
	if m, ok := s.Members[c.Member]; !ok || !m.HasNode() {
		return ErrMember.with("%q", c.Member)
	}
	for _, text := range []string{c.Reported.Tag, c.Reported.Config, c.Reported.OfferedConfig} {
		if text != "" && !isValidName(text) {
			return ErrMemberBad.with("%q is too long or contains invalid characters", clip(text))
		}
	}
	h := s.Homes[c.Member]
	h.Reported = c.Reported
	h.Reported.Replaces = ""
	if h.Tag != "" && h.Tag == c.Reported.Replaces && c.Reported.Tag != "" {
		h.Tag = c.Reported.Tag
	}
	s.Homes = withKey(s.Homes, c.Member, h)
	s.confirmOverlay()
	return nil
}

// setDesired sets the desired version or configuration of a step's members, and records the previous values in r.
func (s *State) setDesired(kind string, id uint64, step Step, r *Roll) {
	if !stepStopsNodes(step.Name) || kind == KindRestart {
		return
	}
	for _, p := range step.Assignments {
		if step.Name == StepUndo {
			s.revertDesired(p.Member, kind, id, *r)
			continue
		}
		h := s.Homes[p.Member]
		before := h
		if known := r.Before[p.Member].Reported.Tag; before.Reported.Tag == "" && known != "" && s.useVersion(trialSince) {
			before.Reported.Tag = known // a restarted manager reports no version until its node starts
		}
		r.Before = withKey(r.Before, p.Member, before)
		switch kind {
		case KindUpgrade:
			h.Tag = r.Upgrade.Tag
		case KindRollout:
			h.Config = r.Configs[p.Member]
			if h.RefusedConfig == h.Config {
				h.RefusedConfig = "" // an explicit request retries it
			}
		}
		s.Homes = withKey(s.Homes, p.Member, h)
	}
}

// revertDesired resets a member's desired version and configuration to their values before the operation.
func (s *State) revertDesired(member, kind string, id uint64, r Roll) {
	h := s.Homes[member]
	before := r.Before[member]
	if h.Trial.Operation == id {
		h.Trial = before.Trial
	}
	switch kind {
	case KindUpgrade:
		if !s.LeavesCrashedVersion(r, member) || !s.useVersion(crashSince) {
			h.Tag = firstNonEmpty(before.Tag, before.Reported.Tag)
		}
	case KindRollout:
		h.Config = firstNonEmpty(before.Config, before.Reported.Config)
		switch ran := before.Reported.Config; {
		case !r.RefuseOnlyIfAtFault:
			h.RefusedConfig = r.Configs[member]
		case ran != "" && ran != before.RefusedConfig: // a service restart may have changed it since the last rollout
			h.Config = ran
		}
	}
	s.Homes = withKey(s.Homes, member, h)
}

// RevertedBy reports whether a member that a rolling operation has touched must return to its previous version and
// configuration if the operation ends with finish. That always holds if it did not finish its step or crashed later. In
// a rollout, one crash reverts all members.
func (o Operation) RevertedBy(finish FinishOperation, member string) bool {
	r := o.Roll
	_, crashed := r.Crashed[member]
	if !slices.Contains(r.Done, member) || crashed || (o.Kind == KindRollout && len(r.Crashed) > 0) {
		return true
	}
	blamed := r.Verdict != nil && r.Verdict.Member == member
	undoesAll := r.Upgrade != nil && r.Upgrade.UndoAll
	before := r.Before[member]
	hasNoWayBack := o.Kind == KindUpgrade && before.Tag == "" && before.Reported.Tag == "" // its node could not start before
	return finish.RevertRest && (blamed || undoesAll) && !hasNoWayBack
}

// cleanUpHomes runs after an operation. It reverts the members that RevertedBy names, and Cluster.Overlay if it
// failed on a node. Once one member has completed a hard-fork upgrade, all stay on the new version.
func (s *State) cleanUpHomes(e Entry, o Operation) {
	r := o.Roll
	failed := false
	if o.Kind == KindRestart {
		return
	}
	finish, _ := e.Command.(FinishOperation) // zero if it has expired, or a cancellation has ended it
	for _, id := range o.touchedMembers() {
		if !slices.Contains(r.Members, id) || !o.RevertedBy(finish, id) {
			continue
		}
		failed = !r.RefuseOnlyIfAtFault || s.evaluateConfig(o, id) || failed
		if r.Upgrade == nil || !r.Upgrade.HardFork || len(r.Done) == 0 {
			s.revertDesired(id, o.Kind, o.ID, *r)
		}
	}
	c := &s.Cluster
	switch {
	case o.Kind != KindRollout || c.PreviousOverlay == nil || c.OverlayRevision != r.OverlayRevision: // a newer overlay has its own rollout
	case o.Outcome == Done:
		c.PreviousOverlay = nil
	case failed:
		s.discardOverlay(e, o)
	}
	s.confirmOverlay()
}

// discardOverlay restores the previous overlay, because a rollout has failed with the current one.
func (s *State) discardOverlay(e Entry, o Operation) {
	c := &s.Cluster
	c.Overlay = *c.PreviousOverlay
	c.PreviousOverlay = nil
	c.OverlayRevision = e.Index
	s.addHistory(e, "cluster.overlay", c.Name, "taken back: %s %d failed with it", o.Kind, o.ID)
	if s.useVersion(decisionsSince) {
		o.Roll = new(*o.Roll)
		o.Roll.Discarded = e.Index
		s.replaceOperation(o)
	}
}

// forgetMember removes a deleted member from Homes and from the running operations. Its unfinished Assignment of the
// current step fails if the step stops a node or belongs to a backup operation, and is dropped otherwise.
func (s *State) forgetMember(e Entry, id string) {
	s.Homes = without(s.Homes, id)
	s.forgetJobHost(id)
	for i, o := range s.Operations {
		if o.Outcome != Running || !o.isRollOrTask() {
			continue
		}
		if o.Roll != nil {
			r := *o.Roll
			r.Members = listWithout(r.Members, id)
			r.Done = listWithout(r.Done, id)
			r.Undone = listWithout(r.Undone, id)
			r.Before, r.Configs = without(r.Before, id), without(r.Configs, id)
			o.Roll = &r
		} else {
			t := *o.Task
			t.Avoid = listWithout(t.Avoid, id)
			o.Task = &t
		}
		o.Steps = slices.Clone(o.Steps)
		last := &o.Steps[len(o.Steps)-1]
		last.Assignments = slices.Clone(last.Assignments)
		switch at := slices.IndexFunc(last.Assignments, func(p Assignment) bool { return p.Member == id && p.Ended == 0 }); {
		case at < 0:
		case stepStopsNodes(last.Name) || o.Task != nil:
			last.Assignments[at].Ended = max(e.At, 1)
			last.Assignments[at].Fault = "it is no member any more"
		default:
			last.Assignments = slices.Delete(last.Assignments, at, at+1)
		}
		s.Operations = slices.Clone(s.Operations)
		s.Operations[i] = o
	}
}

func firstNonEmpty(a, b string) string {
	if a != "" {
		return a
	}
	return b
}
