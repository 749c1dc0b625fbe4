package fsm

import "slices"

// A rollout can fail for many reasons unrelated to its configuration. Marking a configuration as refused stops all
// automatic rollouts and discards Cluster.Overlay (the shared config.ini lines), so it requires evidence
// (Roll.OnEvidence).

// evidenceSince is the entry version that introduced this rule.
const evidenceSince = 8

// evaluateConfig decides and records whether to mark a configuration as refused after its rollout failed on a member.
// It is refused if nodeos rejects it or crashes with it but does not do so with the previous one, or if it failed twice
// and the previous one works.
func (s *State) evaluateConfig(o Operation, member string) (refused bool) {
	config := o.Roll.Configs[member]
	failedBefore := slices.ContainsFunc(s.Remembered(), func(earlier Operation) bool {
		return earlier.ID < o.ID && earlier.Kind == KindRollout && earlier.Roll.Configs[member] == config &&
			earlier.fixedByRollback(member)
	})
	onlyNew := func(cause Cause) bool {
		return o.partAt(StepRestart, member).Has(cause) && !o.partAt(StepUndo, member).Has(cause)
	}
	refused = onlyNew(CauseRejected) || (failedBefore && o.fixedByRollback(member)) || len(o.Roll.Crashed) > 0
	if !refused && onlyNew(CauseCrashed) {
		refused = s.useVersion(crashSince)
	}
	h := s.Homes[member]
	if refused {
		h.Refused = config
	} else if h.Refused == config {
		h.Refused = ""
	}
	s.Homes = withKey(s.Homes, member, h)
	return refused
}

// fixedByRollback reports whether a member's node failed with a rollout's configuration, and then worked with the
// previous one.
func (o Operation) fixedByRollback(member string) bool {
	restart := o.partAt(StepRestart, member)
	return restart.Ended != 0 && !restart.Has(CauseGivenUp) && slices.Contains(o.Roll.Undone, member)
}

// partAt returns a member's Part in the named step; zero if it had none.
func (o Operation) partAt(name, member string) Part {
	for _, step := range o.Steps {
		if part, ok := step.Part(member); ok && step.Name == name {
			return part
		}
	}
	return Part{}
}

// confirmOverlay forgets the previous overlay once all nodes run the current one, even if no single rollout completed.
// Otherwise the next bad configuration file would cause the current overlay to be discarded.
func (s *State) confirmOverlay() {
	if s.overlayIsComplete() {
		s.Cluster.Proven = nil
	}
}

// confirmOnRemovalSince is the first entry version in which removing a member can confirm the overlay.
const confirmOnRemovalSince = 12

// confirmOverlayAfterRemoval confirms an overlay that only the removed member lacked.
func (s *State) confirmOverlayAfterRemoval() {
	if !s.overlayIsComplete() {
		return
	}
	if s.useVersion(confirmOnRemovalSince) {
		s.Cluster.Proven = nil
	}
}

// overlayIsComplete reports whether an unconfirmed overlay has passed a health check and runs on all nodes.
func (s *State) overlayIsComplete() bool {
	missingOverlay := func(id string) bool {
		runs := s.Homes[id].Runs
		return s.Members[id].HasNode() && (runs.Overlaid != s.Cluster.Overlaid || runs.Offers != "")
	}
	passedCheck := func(o Operation) bool {
		return o.Kind == KindRollout && o.Roll.OnEvidence && o.Roll.Overlaid == s.Cluster.Overlaid && len(o.Roll.Done) > 0
	}
	return s.Cluster.Proven != nil && slices.ContainsFunc(s.Remembered(), passedCheck) &&
		!slices.ContainsFunc(s.MemberIDs(), missingOverlay) &&
		!slices.ContainsFunc(s.RunningOperations(), Operation.Rolling)
}
