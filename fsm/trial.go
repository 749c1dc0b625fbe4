package fsm

import "slices"

// trialSince is the entry version that added Home.Trial.
const trialSince = 10

// Trial is a new version, configuration or binary that has yet to prove stable on a member's node. It begins when the
// member finishes its step. A rollback restores the previous trial. Since version 10.
type Trial struct {
	Operation uint64 `json:"operation"` // the operation that made the change; 0 if nothing is on trial
	Since     int64  `json:"since"`     // Unix ms at which the member's step began

	// Tag and Config are what the node ran afterward. A crash with other values does not count against the change.
	Tag    string `json:"tag,omitempty"`
	Config string `json:"config,omitempty"`

	Failed bool `json:"failed,omitempty"` // failed on this or another node; the member is now a last choice as holder
}

// EndTrial records that a member's trial is over. Since version 10.
type EndTrial struct {
	Member    string `json:"member"`
	Operation uint64 `json:"operation"`
}

// Kind implements Command.
func (EndTrial) Kind() string { return "home.end_trial" }

func (c EndTrial) apply(s *State, _ Entry) error {
	if c.Operation == 0 || s.Homes[c.Member].Trial.Operation != c.Operation {
		return ErrStep.with("the change of operation %d is not on trial on %q", c.Operation, clip(c.Member))
	}
	s.setTrial(c.Member, Trial{})
	return nil
}

// TrialFailure says which node failed its trial, and why. Since version 10.
type TrialFailure struct {
	Member string `json:"member"`
	Reason string `json:"reason"`
}

// FailTrial records a failed trial in the running operation that waited for it. It marks every member's trial as
// failed, because the change may span several operations, but skips the members that this operation has yet to handle.
// Since version 10.
type FailTrial struct {
	ID      uint64       `json:"id"`
	Verdict TrialFailure `json:"verdict"`
}

// Kind implements Command.
func (FailTrial) Kind() string { return "operation.fail_trial" }

func (c FailTrial) apply(s *State, _ Entry) error {
	o, err := s.operationAtStep(c.ID, 0)
	if err != nil {
		return err
	}
	if !o.Rolling() || o.Roll.Verdict != nil {
		return ErrStep.with("operation %d awaits no verdict", c.ID)
	}
	o.Roll = new(*o.Roll)
	o.Roll.Verdict = &TrialFailure{Member: clip(c.Verdict.Member), Reason: clip(c.Verdict.Reason)}
	s.replaceOperation(o)
	for _, id := range s.MemberIDs() {
		if t := s.Homes[id].Trial; t.Operation != 0 && !slices.Contains(s.RemainingMembers(o), id) {
			t.Failed = true
			s.setTrial(id, t)
		}
	}
	return nil
}

func (s *State) setTrial(member string, t Trial) {
	h := s.Homes[member]
	h.Trial = t
	s.Homes = withKey(s.Homes, member, h)
}

// ChangedAt returns the start (Unix ms) of the step that changed a member's version, configuration or binary. It is 0
// if the member is not in Roll.Done or was not changed.
func (o Operation) ChangedAt(member string) int64 {
	if !o.Rolling() || !slices.Contains(o.Roll.Done, member) {
		return 0
	}
	for _, step := range o.Steps {
		part, own := step.AssignmentOf(member)
		restartChanges := o.Kind == KindRollout || part.Has(CauseNewProgram)
		if own && (step.Name == StepSwitch || (step.Name == StepRestart && restartChanges)) {
			return step.Since
		}
	}
	return 0
}

// trialFrom returns the trial that an operation has begun on a member; ok is false if the node was not changed.
func (s *State) trialFrom(o Operation, member string) (t Trial, ok bool) {
	runs := s.Homes[member].Reported
	t = Trial{Operation: o.ID, Since: o.ChangedAt(member), Tag: runs.Tag, Config: runs.Config}
	switch o.Kind {
	case KindUpgrade:
		t.Tag = o.Roll.Upgrade.Tag
	case KindRollout:
		t.Config = o.Roll.Configs[member]
	}
	return t, t.Since != 0
}

// TrialOf returns a member's current trial. A cluster below entry version 10 cannot store trials, so it uses the last
// change that the member finished.
func (s *State) TrialOf(member string) Trial {
	if s.VersionInUse() >= trialSince {
		return s.Homes[member].Trial
	}
	for _, o := range slices.Backward(s.Operations) {
		if t, ok := s.trialFrom(o, member); ok {
			return t
		}
	}
	return Trial{}
}

// beginTrial starts a member's trial if its step changed the node.
func (s *State) beginTrial(id uint64, member string) {
	o, _ := s.Operation(id)
	if t, ok := s.trialFrom(o, member); ok && s.useVersion(trialSince) {
		s.setTrial(member, t)
	}
}

// updateTrials sets or clears Trial.Failed when a rolling operation ends, or a node that it changed crashes.
func (s *State) updateTrials(o Operation) {
	changed := slices.ContainsFunc(o.Roll.Done, func(id string) bool { return o.ChangedAt(id) != 0 })
	handedOver := slices.ContainsFunc(o.Steps, func(step Step) bool { return step.Name == StepHandOver })
	for _, id := range s.MemberIDs() {
		succeeded := o.Outcome == Done && !o.Crashed()
		switch t := s.Homes[id].Trial; {
		case t.Operation == o.ID && o.Crashed():
			t.Failed = true
			s.setTrial(id, t)
		case t.Failed && succeeded && changed && handedOver: // a second attempt has succeeded
			t.Failed = false
			s.setTrial(id, t)
		}
	}
}
