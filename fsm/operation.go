package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Operation is long-running work that must survive any crash: a handoff, a rolling operation (rolling.go) or a backup
// operation (task.go). Its current step has an assignee, which proposes the outcome, and a deadline. The leader expires
// an overdue step, so a stuck operation never blocks the next one.
type Operation struct {
	ID       uint64   `json:"id"` // index of the entry that started it
	Kind     string   `json:"kind"`
	Handoff  *Handoff `json:"handoff,omitempty"`
	Roll     *Roll    `json:"roll,omitempty"`   // of a rolling operation; version 3
	Task     *Task    `json:"task,omitempty"`   // of a backup operation (task.go); version 4
	Parent   uint64   `json:"parent,omitempty"` // the operation that requested this handoff; version 3
	By       string   `json:"by"`               // member that received the request
	Actor    string   `json:"actor,omitempty"`  // who requested it
	Started  int64    `json:"started"`          // Unix ms
	Steps    []Step   `json:"steps"`            // in order; while it is running, the last is the current step
	Outcome  Outcome  `json:"outcome"`
	Reason   string   `json:"reason,omitempty"` // why it failed, was canceled or expired
	Ended    int64    `json:"ended,omitempty"`
	Deadline int64    `json:"deadline"`         // of the current step, Unix ms
	Vacant   bool     `json:"vacant,omitempty"` // as in StartOperation; version 6
	Strict   bool     `json:"strict,omitempty"` // as in StartOperation; version 7
	EndBy    int64    `json:"end_by,omitempty"` // as in CancelOperation; version 8
}

// Outcome is the result of an operation, or Running.
type Outcome string

// The outcomes.
const (
	Running  Outcome = "running"
	Done     Outcome = "done"
	Failed   Outcome = "failed"
	Canceled Outcome = "canceled"
	Expired  Outcome = "expired"
)

// Step is one step of an operation.
type Step struct {
	Name        string       `json:"name"`
	Assignee    string       `json:"assignee"`        // member id; "" means the leader
	Since       int64        `json:"since"`           // Unix ms
	Assignments []Assignment `json:"parts,omitempty"` // one per member that performs the step; empty if the leader does
}

// The kinds of operations, and the steps of a handoff in their order (docs/design/lease.md, "Handoff").
const (
	KindHandoff = "handoff"

	StepValidate = "validate"     // leader: is the target fit?
	StepAwait    = "await window" // holder: waits for the gap after our window, or for a block
	StepStop     = "stop"         // holder: gate closed, nodeos paused; ends with the transfer entry
	StepStart    = "start"        // target: resumes once its head has the last block
	StepVerify   = "verify"       // leader: a block from the target is on the chain
)

// MaxStep bounds a step's deadline, in ms after the entry that starts the step, so that a deadline from a wrong clock
// or in the wrong unit cannot block the next operation forever.
const MaxStep = 3_600_000

// handoffSteps maps each step to the next. Only an entry that moves the lease leads to StepStart; StepVerify is the
// last step.
var handoffSteps = map[string]string{StepValidate: StepAwait, StepAwait: StepStop, StepStart: StepVerify}

// Handoff is a handoff request and the lease that it started from.
type Handoff struct {
	To    string `json:"to"`
	When  string `json:"when"`  // "safe" or "now"
	From  string `json:"from"`  // holder at the start
	Epoch uint64 `json:"epoch"` // at the start; if it changes before the transfer, something else moved the lease
}

// Current returns the current step; zero when the operation has ended.
func (o Operation) Current() Step {
	if o.Outcome != Running || len(o.Steps) == 0 {
		return Step{}
	}
	return o.Steps[len(o.Steps)-1]
}

// Disruptive reports whether the operation moves or may stop production. Only one such operation runs at a time, except
// for a handoff that belongs to a rolling operation.
func (o Operation) Disruptive() bool {
	if o.Kind == KindHandoff {
		return true
	}
	return (o.Rolling() && disruptive(o.Kind, o.Current().Name)) || (o.Task != nil && stepStopsNodes(o.Current().Name))
}

// Operation looks up an operation by id.
func (s *State) Operation(id uint64) (Operation, bool) {
	for _, list := range [][]Operation{s.Operations, s.Decisions} {
		if i := indexOf(list, id); i >= 0 {
			return list[i], true
		}
	}
	return Operation{}, false
}

// RunningOperations lists the running operations, oldest first.
func (s *State) RunningOperations() []Operation {
	var running []Operation
	for _, o := range s.Operations {
		if o.Outcome == Running {
			running = append(running, o)
		}
	}
	return running
}

// HandoffOf returns the running handoff that has the given member as its source or target.
func (s *State) HandoffOf(id string) (Operation, bool) {
	for _, o := range s.RunningOperations() {
		if o.Handoff != nil && (o.Handoff.From == id || o.Handoff.To == id) {
			return o, true
		}
	}
	return Operation{}, false
}

// StartOperation starts an operation at its first step. Its id is the index of this entry.
type StartOperation struct {
	Name     string   `json:"name"` // the operation's kind
	Handoff  *Handoff `json:"handoff,omitempty"`
	Roll     *Roll    `json:"roll,omitempty"`   // version 3
	Parent   uint64   `json:"parent,omitempty"` // the operation that needs this handoff to stop a node; version 3
	Task     *Task    `json:"task,omitempty"`   // version 4
	Queue    bool     `json:"queue,omitempty"`  // if blocked, wait until Deadline instead of failing; version 3
	Deadline int64    `json:"deadline"`         // of the first step, Unix ms
	// Vacant marks a handoff that starts while no member can sign. In that case the lease may already be released, and
	// the leader moves it (GrantHandoff). Since version 6.
	Vacant bool `json:"vacant,omitempty"`
	// Strict means that an operator chose the time limit, so progress does not extend it. Since version 7.
	Strict bool `json:"strict,omitempty"`
}

// AdvanceOperation ends step From and starts step To. Accepted iff From is the current step.
type AdvanceOperation struct {
	ID       uint64 `json:"id"`
	From     string `json:"from"`
	To       string `json:"to"`
	Assignee string `json:"assignee"`
	Deadline int64  `json:"deadline"`
}

// FinishOperation ends an operation as done (at the last step only), failed or canceled. Step must be the current step,
// or "" for a cancellation, which is accepted at any step.
type FinishOperation struct {
	ID      uint64  `json:"id"`
	Step    string  `json:"step,omitempty"`
	Outcome Outcome `json:"outcome"`
	Reason  string  `json:"reason,omitempty"`
	Number  int     `json:"number,omitempty"` // current step number, for a rolling operation; version 3

	// RevertRest completes a rollback that has only absent members left: the one that failed its trial and, with
	// Upgrade.UndoAll, the others that finished their step. They are rolled back when they return. Since version 13.
	RevertRest bool `json:"revert_rest,omitempty"`
}

// ExpireOperation ends an operation whose current step is overdue by the proposer's clock.
type ExpireOperation struct {
	ID     uint64 `json:"id"`
	Step   string `json:"step"`
	Number int    `json:"number,omitempty"` // current step number, for a rolling operation; version 3
}

func (StartOperation) Kind() string { return "operation.start" }

func (AdvanceOperation) Kind() string { return "operation.advance" }

func (FinishOperation) Kind() string { return "operation.finish" }

func (ExpireOperation) Kind() string { return "operation.expire" }

func (c StartOperation) minVersion() uint32 {
	return max(versionIf(3, c.Roll != nil || c.Parent != 0 || c.Queue), versionIf(4, c.Task != nil),
		versionIf(6, c.Vacant),
		versionIf(7, c.Strict), versionIf(configFaultSince, c.Roll != nil && c.Roll.RefuseOnlyIfAtFault),
		versionIf(8, (c.Task != nil && c.Task.Prompt) || acceptsDowntime(c.Roll, c.Task)),
		versionIf(9, c.Task.hasHistoryOptions()), versionIf(10, c.Task.usesGivenSnapshot()),
		versionIf(9, c.Roll != nil && (len(c.Roll.Crashed) > 0 || c.Roll.Discarded != 0)))
}

func (c FinishOperation) minVersion() uint32 {
	return max(versionIf(3, c.Number != 0), versionIf(13, c.RevertRest))
}

func (c ExpireOperation) minVersion() uint32 { return versionIf(3, c.Number != 0) }

func (c StartOperation) apply(s *State, e Entry) error { return c.start(s, e, "") }

// start starts the operation. plan names the plan that fired it, if any.
func (c StartOperation) start(s *State, e Entry, plan string) error {
	o := Operation{ID: e.Index, Kind: c.Name, Parent: c.Parent, By: e.By, Actor: clip(e.Actor), Started: e.At, Outcome: Running, Deadline: c.Deadline}
	o.Strict = c.Strict
	onlyTask := c.Task != nil && c.Roll == nil && c.Handoff == nil
	if nextTaskSteps[c.Name] != nil && onlyTask && c.Parent == 0 {
		if c.Task.Plan != plan {
			return ErrAsked.with("a plan's %s can only be started with %s", c.Name, FirePlan{}.Kind())
		}
		if err := s.startTask(c, e, &o); err != nil {
			return err
		}
		s.Operations = appendOperation(s.Operations, o)
		where := "in " + o.Task.Repository
		if o.Task.Given {
			where = "from a chain snapshot"
		}
		s.addHistory(e, "operation.started", o.Task.Member, "%s %d %s", o.Kind, o.ID, where)
		return nil
	}
	onlyRoll := c.Roll != nil && c.Task == nil && c.Handoff == nil
	if nextSteps[c.Name] != nil && onlyRoll && c.Parent == 0 {
		if err := s.startRolling(c, e, &o); err != nil {
			return err
		}
	}
	running := s.RunningOperations()
	for _, r := range running {
		if r.Disruptive() && o.Disruptive() && (r.ID != o.Parent || r.Handoff != nil) {
			return ErrBusy.with("%s %d, at step %q", r.Kind, r.ID, r.Current().Name)
		}
	}
	if o.Rolling() {
		waiting := 0
		for _, r := range running {
			if r.Kind == o.Kind && r.Current().Name == StepQueued {
				waiting++
			}
		}
		if waiting >= maxQueued && o.Current().Name == StepQueued {
			return ErrBusy.with("%d operations of this kind are already queued", waiting)
		}
		if err := s.checkStepDeadline(e, o.Steps[0].Name, o.Deadline); err != nil {
			return err
		}
		s.Operations = appendOperation(s.Operations, o)
		s.addHistory(e, "operation.started", "", "%s %d of %s", o.Kind, o.ID, strings.Join(o.Roll.Members, ", "))
		return nil
	}
	if err := checkDeadline(e, c.Deadline); err != nil {
		return err
	}
	onlyHandoff := c.Handoff != nil && c.Roll == nil && c.Task == nil
	if c.Name != KindHandoff || !onlyHandoff || c.Queue {
		return ErrOperation.with("unknown kind %q", c.Name)
	}
	if p, _ := s.Operation(c.Parent); c.Parent != 0 && (p.Handoff != nil || !p.Disruptive()) {
		return ErrEnded.with("the handoff's parent, operation %d, is not a running operation that stops nodes", c.Parent)
	}
	h := *c.Handoff
	if _, stopped := s.OperationStopping(h.To); stopped {
		return ErrHandoff.with("the node of %q is being restarted", h.To)
	}
	if other, ok := s.OperationPausing(h.To); ok && other.Task != nil { // version 3 allowed this for non-backups
		return ErrHandoff.with("the node of %q is halted while it writes a chain snapshot: %s %d", h.To, other.Kind, other.ID)
	}
	if t := s.SnapshotPause; t.Member == h.To && t.Long && t.Active(e.At) {
		return ErrHandoff.with("the node of %q is halted while it writes a chain snapshot", h.To)
	}
	target, ok := s.Members[h.To]
	switch {
	case h.When != "safe" && h.When != "now":
		return ErrHandoff.with("\"when\" must be safe or now, not %q", h.When)
	case !ok:
		return ErrMember.with("%q", h.To)
	case !target.MaySign():
		return target.cannotSignError()
	case s.Yielded != nil:
		return ErrYielded.with("since slot %d", s.Yielded.From)
	case !s.Lease.Open() && !c.Vacant:
		return ErrHandoff.with("no member holds the lease")
	case c.Vacant && s.Level >= finalSince: // after a rollback, the last holder may be the only member with a node
	case s.Lease.Open() && s.Lease.Holder == h.To:
		return ErrHandoff.with("%q already holds the lease", h.To)
	}
	h.From = s.Lease.Holder
	h.Epoch = s.Lease.Epoch
	o.Handoff = &h
	o.Vacant = c.Vacant
	o.Steps = []Step{{Name: StepValidate, Since: e.At}}
	s.Operations = appendOperation(s.Operations, o)
	s.addHistory(e, "operation.started", h.To, "handoff %d from %s, %s", o.ID, cmp.Or(h.From, "nobody"), h.When)
	return nil
}

func (c AdvanceOperation) apply(s *State, e Entry) error {
	o, ok := s.Operation(c.ID)
	if !ok {
		return ErrOperation.with("%d", c.ID)
	}
	if next, ok := handoffSteps[c.From]; !ok || next != c.To || o.isRollOrTask() {
		return ErrStep.with("step %q cannot follow %q", c.To, c.From)
	}
	if o.Handoff != nil && c.From != StepStart && s.Lease.Epoch != o.Handoff.Epoch {
		return ErrEpoch.with("the lease is at epoch %d, but the handoff began at epoch %d", s.Lease.Epoch, o.Handoff.Epoch)
	}
	return s.moveOperation(e, c.ID, c.From, c.To, c.Assignee, c.Deadline)
}

func (c FinishOperation) clipped() Command {
	c.Reason = clip(c.Reason)
	return c
}

func (c FinishOperation) apply(s *State, e Entry) error {
	switch c.Outcome {
	case Done, Failed:
		if c.Step == "" {
			return ErrStep.with("an outcome must specify its step")
		}
	case Canceled:
	default:
		return ErrStep.with("unknown outcome %q", c.Outcome)
	}
	o, _ := s.Operation(c.ID)
	switch {
	case o.Rolling():
		if err := s.checkFinish(o, c); err != nil {
			return err
		}
	case o.Task != nil:
		if err := s.checkFinishTask(o, c); err != nil {
			return err
		}
	case c.Outcome == Done && c.Step != StepVerify:
		return ErrStep.with("a handoff completes at step %q, not at %q", StepVerify, c.Step)
	}
	return s.endOperation(e, c.ID, c.Step, c.Outcome, c.Reason)
}

func (c ExpireOperation) apply(s *State, e Entry) error {
	o, ok := s.Operation(c.ID)
	if !ok {
		return ErrOperation.with("%d", c.ID)
	}
	if c.Step == "" {
		return ErrStep.with("an expiry must specify its step")
	}
	if o.isRollOrTask() && c.Number != o.StepNumber() {
		return ErrStep.with("operation %d is at step %d, not %d", c.ID, o.StepNumber(), c.Number)
	}
	if o.Outcome == Running && e.At <= o.Deadline {
		return ErrDeadline.with("operation %d has %d ms left", c.ID, o.Deadline-e.At)
	}
	return s.endOperation(e, c.ID, c.Step, Expired, "step "+c.Step+" was not done in time")
}

func checkDeadline(e Entry, deadline int64) error {
	if deadline-MaxStep > e.At {
		return ErrDeadline.with("a step can last at most %d ms", MaxStep)
	}
	return nil
}

func (s *State) moveOperation(e Entry, id uint64, from, to, assignee string, deadline int64) error {
	if err := checkDeadline(e, deadline); err != nil {
		return err
	}
	return s.changeOperation(id, from, func(o *Operation) {
		o.Steps = append(slices.Clip(slices.Clone(o.Steps)), Step{Name: to, Assignee: assignee, Since: e.At})
		o.Deadline = deadline
	})
}

func (s *State) endOperation(e Entry, id uint64, step string, outcome Outcome, reason string) error {
	if err := s.changeOperation(id, step, func(o *Operation) {
		o.Outcome = outcome
		o.Reason = clip(reason)
		o.Ended = e.At
	}); err != nil {
		return err
	}
	o, _ := s.Operation(id)
	subject := ""
	if o.Handoff != nil {
		subject = o.Handoff.To
	}
	if o.Rolling() {
		s.updateTrials(o)
		s.cleanUpHomes(e, o)
	}
	if o.Task != nil {
		subject = o.Task.Member
		s.endTask(e, o)
	}
	text := fmt.Sprintf("%s %d%s", o.Kind, id, reasonSuffix(reason))
	s.record(e, Event{Kind: "operation." + string(outcome), Subject: subject, Text: text, Data: Details{Operation: o.Kind}})
	return nil
}

// changeOperation replaces a running operation with a changed copy. An empty step matches any step.
func (s *State) changeOperation(id uint64, step string, change func(*Operation)) error {
	for i, o := range s.Operations {
		if o.ID != id {
			continue
		}
		if o.Outcome != Running {
			return ErrEnded.with("operation %d is %s", id, o.Outcome)
		}
		if step != "" && o.Current().Name != step {
			return ErrStep.with("operation %d is at step %q, not %q", id, o.Current().Name, step)
		}
		change(&o)
		s.Operations = slices.Clone(s.Operations)
		s.Operations[i] = o
		return nil
	}
	return ErrOperation.with("%d", id)
}

// appendOperation keeps all running operations and the newest finished ones.
func appendOperation(list []Operation, o Operation) []Operation {
	next := slices.Clone(list)
	ended := 0
	for _, o := range next {
		if o.Outcome != Running {
			ended++
		}
	}
	if ended >= maxOperations {
		oldest := slices.IndexFunc(next, func(o Operation) bool { return o.Outcome != Running })
		next = slices.Delete(next, oldest, oldest+1)
	}
	return append(next, o)
}
