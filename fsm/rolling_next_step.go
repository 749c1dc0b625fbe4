package fsm

import "slices"

// nextSteps lists the steps that may follow each step, by operation kind. Every operation terminates: each member's
// node is stopped at most once for its own step and once for its rollback, and StepHandOver cannot recur without
// such a stop in between.
var nextSteps = func() map[string]map[string][]string {
	restart := map[string][]string{
		StepQueued:   {StepValidate},
		StepValidate: {StepRestart, StepHandOver},
		StepRestart:  {StepRestart, StepHandOver, StepTakeOver},
		StepHandOver: {StepRestart, StepTakeOver},
	}
	rollout := map[string][]string{
		StepQueued:   {StepValidate},
		StepValidate: {StepRestart, StepHandOver},
		StepRestart:  {StepRestart, StepHandOver, StepTakeOver, StepUndo},
		StepHandOver: {StepRestart, StepTakeOver, StepUndo},
	}
	begin := []string{StepSwitch, StepHandOver}
	upgrade := map[string][]string{
		StepQueued:   {StepValidate},
		StepValidate: {StepStage},
		StepStage:    append([]string{StepTrigger, StepSnapshot, StepArm}, begin...),
		StepTrigger:  append([]string{StepSnapshot, StepArm}, begin...),
		StepSnapshot: begin,
		StepSwitch:   {StepSwitch, StepHandOver, StepUndo},
		StepHandOver: {StepSwitch, StepUndo},
		StepUndo:     {StepUndo, StepHandOver},
		StepArm:      {StepFork},
		StepFork:     {StepResume, StepUndo},
	}
	return map[string]map[string][]string{KindRestart: restart, KindRollout: rollout, KindUpgrade: upgrade}
}()

// disruptive reports whether a rolling operation of this kind may stop a node at this step. Only one such operation
// runs at a time.
func disruptive(kind, step string) bool {
	switch step {
	case "", StepQueued: // ended or not started
		return false
	case StepValidate, StepStage, StepTrigger:
		return kind != KindUpgrade
	}
	return true
}

// StartNextStep advances a rolling operation to its next step. Accepted iff Number is the current step's number, Step
// may follow it, and the current step is over or past its deadline. A failed or late step can only be followed by the
// rollback. A step that stops a node is refused for the holder of the open lease and during a handoff. The first
// disruptive step is refused while another disruptive operation runs. Since version 3.
type StartNextStep struct {
	ID       uint64   `json:"id"`
	Number   int      `json:"number"`
	Step     string   `json:"step"`
	Members  []string `json:"members,omitempty"` // members that perform the step; empty means the leader
	Deadline int64    `json:"deadline"`          // Unix ms
	Fault    string   `json:"fault,omitempty"`   // why it rolls back; set for StepUndo and a StepHandOver before it
	// Why explains the choice of member in a backup operation's first step after StepValidate. Since version 4.
	Why string `json:"why,omitempty"`
}

func (StartNextStep) Kind() string { return "operation.turn" }

func (c StartNextStep) clipped() Command {
	c.Fault, c.Why = clip(c.Fault), clip(c.Why)
	return c
}

// operationAtStep returns a running rolling or backup operation. It must be at the given step, unless number is 0.
func (s *State) operationAtStep(id uint64, number int) (Operation, error) {
	o, ok := s.Operation(id)
	switch {
	case !ok:
		return o, ErrOperation.with("%d", id)
	case !o.isRollOrTask():
		return o, ErrStep.with("%s %d is not a rolling operation", o.Kind, id)
	case o.Outcome != Running:
		return o, ErrEnded.with("operation %d is %s", id, o.Outcome)
	case number != 0 && number != o.StepNumber():
		return o, ErrStep.with("operation %d is at step %d, not %d", id, o.StepNumber(), number)
	}
	return o, nil
}

func (c StartNextStep) apply(s *State, e Entry) error {
	if c.Number == 0 {
		return ErrStep.with("the command must specify the step that it ends")
	}
	o, err := s.operationAtStep(c.ID, c.Number)
	if err != nil {
		return err
	}
	if o.Task != nil {
		return s.advanceTask(o, c, e)
	}
	if err := s.validateNextStep(o, c, e); err != nil {
		return err
	}
	r := *o.Roll
	if r.Fault == "" {
		r.Fault = clip(c.Fault)
	}
	step := Step{Name: c.Step, Since: e.At}
	if len(c.Members) == 1 {
		step.Assignee = c.Members[0]
	}
	for _, id := range c.Members {
		step.Assignments = append(step.Assignments, Assignment{Member: id, Incarnation: s.Members[id].Incarnation})
	}
	if o.Current().Name == StepValidate {
		r.Before = s.desiredAndRunning(r.Members) // some may have reported only after the operation began
	}
	if c.Step == StepUndo {
		r.Done = listWithout(r.Done, c.Members[0])
	}
	s.setDesired(o.Kind, o.ID, step, &r)
	if c.Step == StepUndo && r.RefuseOnlyIfAtFault {
		s.evaluateConfig(o, c.Members[0])
	}
	if err := s.changeOperation(c.ID, "", func(o *Operation) {
		o.Roll = &r
		o.Steps = append(slices.Clip(slices.Clone(o.Steps)), step)
		o.Deadline = c.Deadline
	}); err != nil {
		return err
	}
	if c.Step != StepValidate {
		s.addHistory(e, "operation.step", step.Assignee, "%s %d: %s%s", o.Kind, o.ID, c.Step, reasonSuffix(c.Fault))
	}
	return nil
}

func (s *State) validateNextStep(o Operation, c StartNextStep, e Entry) error {
	now := o.Current()
	r := *o.Roll
	fault := r.Fault + c.Fault
	isRollback := c.Step == StepUndo || (c.Step == StepHandOver && o.Kind != KindRestart)
	other, waits := s.blocker(o)
	switch {
	case !slices.Contains(nextSteps[o.Kind][now.Name], c.Step):
		return ErrStep.with("step %q cannot follow %q", c.Step, now.Name)
	case !now.Finished() && e.At <= o.Deadline:
		return ErrStep.with("step %d, %q, has not finished", c.Number, now.Name)
	case now.Name == StepQueued && waits:
		return ErrBusy.with("%s %d, at step %q", other.Kind, other.ID, other.Current().Name)
	case r.Cancel && fault == "":
		return ErrEnded.with("operation %d is being canceled", c.ID)
	case fault == "" && now.hasFailed() && c.Step != StepResume:
		return ErrStep.with("step %d, %q, failed or timed out", c.Number, now.Name)
	case fault == "" && c.Step == StepUndo, fault != "" && !isRollback:
		return ErrStep.with("cannot go to step %q when the fault is %q", c.Step, clip(fault))
	}
	if err := s.checkStepDeadline(e, c.Step, c.Deadline); err != nil {
		return err
	}
	if disruptive(o.Kind, c.Step) && !disruptive(o.Kind, now.Name) {
		for _, other := range s.RunningOperations() {
			if other.ID != o.ID && other.Disruptive() {
				return ErrBusy.with("%s %d, at step %q", other.Kind, other.ID, other.Current().Name)
			}
		}
	}
	if err := r.checkStepOrder(now.Name, c.Step, fault); err != nil {
		return err
	}
	if c.Step == StepTakeOver && (!r.TakeOver || len(s.RemainingMembers(o)) > 0) {
		return ErrStep.with("no takeover was requested, or there are unfinished members")
	}
	return s.checkStepMembers(o, c)
}

// checkStepOrder refuses an upgrade step that was not requested, or that skips a requested step.
func (r Roll) checkStepOrder(now, step, fault string) error {
	u := r.Upgrade
	if u == nil || fault != "" {
		return nil
	}
	staged := now == StepStage || now == StepTrigger || now == StepSnapshot
	begins := staged && step != StepTrigger && step != StepSnapshot
	switch {
	case u.HardFork && (step == StepSwitch || step == StepHandOver), !u.HardFork && step == StepArm:
		return ErrStep.with("step %q does not apply to this kind of upgrade", step)
	case step == StepTrigger && u.countTriggers() == 0, step == StepSnapshot && !u.Snapshot:
		return ErrStep.with("step %q was not requested", step)
	case now == StepStage && step != StepTrigger && u.countTriggers() > 0 && !u.HardFork:
		return ErrStep.with("step %q must come first", StepTrigger)
	case begins && now != StepSnapshot && u.Snapshot:
		return ErrStep.with("step %q must come first", StepSnapshot)
	}
	return nil
}

func (s *State) checkStepDeadline(e Entry, step string, deadline int64) error {
	if !TraitsOfStep(step).Waits {
		return checkDeadline(e, deadline)
	}
	if deadline-MaxWait > e.At {
		return ErrDeadline.with("a wait can last at most %d ms", MaxWait)
	}
	return nil
}

// checkStepMembers refuses a step that its members cannot perform.
func (s *State) checkStepMembers(o Operation, c StartNextStep) error {
	r := o.Roll
	traits := TraitsOfStep(c.Step)
	switch {
	case traits.Leader != (len(c.Members) == 0):
		return ErrStep.with("wrong number of members (%d) for step %q", len(c.Members), c.Step)
	case len(c.Members) > 1 && traits.Halts:
		return ErrStep.with("step %q takes one member at a time", c.Step)
	case c.Step == StepStage && len(c.Members) != len(s.RemainingMembers(o)):
		return ErrStep.with("step %q must include all remaining members", c.Step)
	}
	for _, other := range s.RunningOperations() {
		if other.Handoff != nil && stepStopsNodes(c.Step) {
			return ErrBusy.with("%s %d from %q to %q", other.Kind, other.ID, other.Handoff.From, other.Handoff.To)
		}
	}
	for i, id := range c.Members {
		m, ok := s.Members[id]
		known := firstNonEmpty(s.Homes[id].Tag, s.Homes[id].Reported.Tag)
		if o.Kind == KindRollout {
			known = firstNonEmpty(s.Homes[id].Config, s.Homes[id].Reported.Config)
		}
		switch {
		case !ok || !m.HasNode() || !slices.Contains(r.Members, id):
			return ErrMember.with("%q", id)
		case slices.Contains(c.Members[:i], id):
			return ErrMember.with("%q is listed twice", id)
		case traits.Halts && s.Lease.Open() && s.Lease.Holder == id && !s.MayInterrupt(o):
			return ErrHolds.with("%q", id)
		case stepStopsNodes(c.Step) && o.Kind != KindRestart && known == "" && c.Step != StepSwitch: // another version may fix a node that cannot report what it runs
			return ErrStep.with("it is unknown what %q runs, so it could not be rolled back", id)
		case c.Step == StepUndo:
			if err := o.checkUndo(id); err != nil {
				return err
			}
		case stepStopsNodes(c.Step) && slices.Contains(r.Done, id):
			return ErrStep.with("%q has already finished", id)
		}
	}
	return nil
}

func (o Operation) checkUndo(id string) error {
	switch {
	case !slices.Contains(o.touchedMembers(), id):
		return ErrStep.with("work on %q never started", id)
	case o.Kind == KindUpgrade && firstNonEmpty(o.Roll.Before[id].Tag, o.Roll.Before[id].Reported.Tag) == "":
		return ErrStep.with("the previous version of %q is unknown, so it cannot be rolled back", id)
	case slices.Contains(o.Roll.Undone, id):
		return ErrStep.with("%q was already rolled back", id)
	case o.Roll.Upgrade != nil && o.Roll.Upgrade.HardFork && len(o.Roll.Done) > 0:
		return ErrStep.with("%s has completed the hard fork, so %q cannot be rolled back", o.Roll.Done[0], id)
	}
	return nil
}

// touchedMembers lists the distinct members whose nodes may have been stopped so far.
func (o Operation) touchedMembers() []string {
	var list []string
	for _, step := range o.Steps {
		for _, p := range step.Assignments {
			if stepStopsNodes(step.Name) && !slices.Contains(list, p.Member) {
				list = append(list, p.Member)
			}
		}
	}
	return list
}

func listWithout(list []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other == id })
}

func (s *State) desiredAndRunning(members []string) map[string]Home {
	now := make(map[string]Home, len(members))
	for _, id := range members {
		now[id] = s.Homes[id]
	}
	return now
}
