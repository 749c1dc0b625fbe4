package fsm

// Limits for plans.
const (
	maxPlans  = 64
	maxJitter = 24 * MaxStep // ms
)

// Plan is a recurring backup operation, due at a time or at a block. One entry fires it and sets the next due time, so
// that it fires once even if several members believe they are the leader. Since version 4.
type Plan struct {
	ID     string `json:"id"`
	Name   string `json:"kind"`             // kind of operation: backup, verify or sweep
	Task   Task   `json:"task"`             // without a backup id, which is set at each firing
	Every  int64  `json:"every,omitempty"`  // interval in ms
	Cron   string `json:"cron,omitempty"`   // five fields, UTC
	Blocks uint32 `json:"blocks,omitempty"` // interval in blocks; set exactly one of Every, Cron and Blocks
	Jitter int64  `json:"jitter,omitempty"` // ms: largest random delay of each firing
	// Blackout is the time before and after each of our windows in which the plan does not fire, in ms. It applies only
	// if the schedule leaves a long enough gap.
	Blackout int64 `json:"blackout,omitempty"`
	CatchUp  bool  `json:"catch_up,omitempty"` // run a missed firing once, later; otherwise skip it
	Late     int64 `json:"late,omitempty"`     // ms until a firing counts as missed; 0: until the next is due
	Tries    int   `json:"tries,omitempty"`    // maximum retries of a failed operation; 0: see State.PlanRetries
	NoRetry  bool  `json:"no_retry,omitempty"` // Tries was explicitly set to 0. Since version 10
	Disabled bool  `json:"disabled,omitempty"`

	// The remaining fields are set by the state machine.

	Due       int64  `json:"due,omitempty"`       // Unix ms
	DueBlock  uint32 `json:"due_block,omitempty"` // head block at which it is due
	Try       int    `json:"try,omitempty"`       // retries of the last firing
	Fired     int64  `json:"fired,omitempty"`     // Unix ms of the last firing
	FiredAt   int64  `json:"fired_for,omitempty"` // the due time or block of the last firing
	Operation uint64 `json:"operation,omitempty"` // the last operation that it started
	Count     uint64 `json:"count,omitempty"`     // number of firings
	Skipped   uint64 `json:"skipped,omitempty"`
	Why       string `json:"why,omitempty"` // why the last firing was skipped
	Actor     string `json:"actor,omitempty"`

	Former FormerSchedules `json:"former,omitempty"` // since version 12
}

const defaultRetrySince = 10

// PlanRetries returns how many times a plan's failed run may be retried. A plan that specifies neither retries nor a
// member gets one retry, so that another member can try.
func (s *State) PlanRetries(p Plan) int {
	if p.Tries == 0 && !p.NoRetry && p.Task.Member == "" && s.VersionInUse() >= defaultRetrySince {
		return 1
	}
	return p.Tries
}

// PutPlan adds or changes a plan; a changed plan keeps its run history. Due or DueBlock says when it first fires.
// Since version 4.
type PutPlan struct {
	Plan Plan `json:"plan"`
}

// SetPlan enables or disables a plan. Enabling also sets the next due time. Since version 4.
type SetPlan struct {
	ID       string `json:"id"`
	Disabled bool   `json:"disabled"`
	Due      int64  `json:"due,omitempty"`
	DueBlock uint32 `json:"due_block,omitempty"`
}

// RemovePlan removes a plan; a running operation continues. Since version 4.
type RemovePlan struct {
	ID string `json:"id"`
}

// FirePlan starts or skips a due operation. Due, DueBlock and Try must match the plan's current values, so that only
// the first of several proposals takes effect. A retry (Again) or a manual run (Now) leaves the next due time
// unchanged. Since version 4.
type FirePlan struct {
	ID        string          `json:"id"`
	Due       int64           `json:"due,omitempty"`
	DueBlock  uint32          `json:"due_block,omitempty"`
	Try       int             `json:"try,omitempty"` // must equal Plan.Try; 0 except for a retry
	Again     bool            `json:"again,omitempty"`
	Now       bool            `json:"now,omitempty"`
	Next      int64           `json:"next,omitempty"` // next due time
	NextBlock uint32          `json:"next_block,omitempty"`
	Skip      string          `json:"skip,omitempty"`  // why the run is skipped
	Start     *StartOperation `json:"start,omitempty"` // an operation of the plan's kind
}

func (PutPlan) Kind() string { return "plan.put" }

func (SetPlan) Kind() string { return "plan.set" }

func (RemovePlan) Kind() string { return "plan.remove" }

func (FirePlan) Kind() string { return "plan.fire" }

func (c FirePlan) clipped() Command {
	c.Skip = clip(c.Skip)
	return c
}

func (p Plan) check(s *State) error {
	schedules := 0
	for _, isSet := range []bool{p.Every != 0, p.Cron != "", p.Blocks != 0} {
		if isSet {
			schedules++
		}
	}
	t := p.Task
	switch {
	case !isValidBackupID(p.ID):
		return ErrPlan.with("the name %q must have 1 to %d lowercase letters, digits or '-', and cannot start with '-'",
			clip(p.ID), maxBackupID)
	case p.Name != KindBackup && p.Name != KindVerify && p.Name != KindSweep:
		return ErrPlan.with("the kind %q is not %s, %s or %s", clip(p.Name), KindBackup, KindVerify, KindSweep)
	case schedules != 1:
		return ErrPlan.with("it needs exactly one schedule: an interval, a cron expression or a number of blocks")
	case p.Every < 0 || (p.Every > 0 && p.Every < 1000), p.Jitter < 0 || p.Jitter > maxJitter, p.Blackout < 0 || p.Blackout > MaxStep, p.Late < 0, p.Tries < 0 || p.Tries > 16:
		return ErrPlan.with("a value is out of range: every %d ms, jitter %d ms, blackout %d ms, late after %d ms, %d tries",
			p.Every, p.Jitter, p.Blackout, p.Late, p.Tries)
	case p.Cron != "" && !isValidName(p.Cron):
		return ErrPlan.with("malformed cron expression %q", clip(p.Cron))
	case (p.Blocks != 0) != (p.DueBlock != 0) || (p.Blocks == 0) != (p.Due != 0) || p.Due < 0:
		return ErrPlan.with("its first due time or block is missing, or does not match its schedule")
	case t.Backup != "" || len(t.Avoid) > 0 || t.Auto || t.Plan != "":
		return ErrPlan.with("its task sets fields that only a firing can set")
	}
	if t.Limit == 0 { // it is set when the plan fires
		t.Limit = MaxTask
	}
	if p.verifiesOneKind() {
		t.Copies = "" // in a verify plan, it only selects the backups
	}
	return s.validateTaskFields(p.Name, t)
}

// verifiesOneKind reports whether p is a verify plan that is limited to one kind of backup. Since version 11.
func (p Plan) verifiesOneKind() bool {
	return p.Name == KindVerify && (p.Task.Copies == CopiesData || p.Task.Copies == CopiesSnapshot)
}

func (c PutPlan) apply(s *State, e Entry) error {
	p := c.Plan
	if err := p.check(s); err != nil {
		return err
	}
	if _, handoff := s.Handoffs[p.ID]; handoff {
		return ErrPlan.with("%q is a planned handoff", p.ID)
	}
	old, known := s.Plans[p.ID]
	if !known && len(s.Plans) >= maxPlans {
		return ErrPlan.with("the limit of %d plans is reached", len(s.Plans))
	}
	if (p.Blocks != 0) != (old.Blocks != 0) { // changed from a time to a block, or back
		old.FiredAt = 0
	}
	if err := old.checkNotFired(p.ID, p.Due, p.DueBlock); err != nil {
		return err
	}
	p.Try = 0
	p.Fired = old.Fired
	p.FiredAt = old.FiredAt
	p.Operation = old.Operation
	p.Count = old.Count
	p.Skipped = old.Skipped
	p.Why = old.Why
	p.Former = nil
	p.Actor = clip(e.Actor)
	p.Task.Cancel = false
	p.Task.Why = ""
	s.Plans = withKey(s.Plans, p.ID, p)
	s.addHistory(e, "plan.put", p.ID, "%s in %s", p.Name, p.Task.Repository)
	return nil
}

func (c SetPlan) apply(s *State, e Entry) error {
	p, ok := s.Plans[c.ID]
	if !ok {
		return ErrNoPlan.with("%q", clip(c.ID))
	}
	switch {
	case c.Disabled:
	case p.Blocks != 0 && (c.DueBlock == 0 || c.Due != 0), p.Blocks == 0 && (c.Due <= 0 || c.DueBlock != 0):
		return ErrPlan.with("its due time or block is missing, or does not match its schedule")
	default:
		if err := p.checkNotFired(c.ID, c.Due, c.DueBlock); err != nil {
			return err
		}
		p.Due = c.Due
		p.DueBlock = c.DueBlock
		p.Try = 0
	}
	p.Disabled = c.Disabled
	s.Plans = withKey(s.Plans, p.ID, p)
	s.addHistory(e, "plan.set", p.ID, "disabled %v", p.Disabled)
	return nil
}

// checkNotFired refuses a due time at or before the last firing's, so that a plan never fires twice for one due time.
func (p Plan) checkNotFired(id string, due int64, block uint32) error {
	if max(due, int64(block)) <= p.FiredAt {
		return ErrPlan.with("%q has already fired at %d, so it cannot be due at %d", id, p.FiredAt, max(due, int64(block)))
	}
	return nil
}

func (c RemovePlan) apply(s *State, e Entry) error {
	_, plan := s.Plans[c.ID]
	if _, handoff := s.Handoffs[c.ID]; !plan && !handoff {
		return ErrNoPlan.with("%q", clip(c.ID))
	}
	s.Plans, s.Handoffs = without(s.Plans, c.ID), without(s.Handoffs, c.ID)
	s.addHistory(e, "plan.removed", c.ID, "")
	return nil
}

func (c FirePlan) apply(s *State, e Entry) error {
	p, ok := s.Plans[c.ID]
	last, _ := s.Operation(p.Operation)
	switch {
	case !ok:
		return ErrNoPlan.with("%q", clip(c.ID))
	case (c.Start == nil) == (c.Skip == ""):
		return ErrPlan.with("a firing needs either an operation to start or a reason to skip it")
	case (c.Now || c.Again) && c.Start == nil, c.Now && c.Again:
		return ErrPlan.with("a firing cannot be both manual and a retry, and neither can be skipped")
	case !c.Now && p.Disabled:
		return ErrPlan.with("%q is disabled", c.ID)
	case !c.Now && (c.Due != p.Due || c.DueBlock != p.DueBlock || c.Try != p.Try):
		return ErrPlan.with("the firing is stale: %q is due at %d, block %d, after %d tries", c.ID, p.Due, p.DueBlock, p.Try)
	case c.Again && (p.Try >= s.PlanRetries(p) || (last.Outcome != Failed && last.Outcome != Expired)):
		return ErrPlan.with("%q has no failed run to retry, or no tries left", c.ID)
	case c.Start != nil && last.Outcome == Running:
		return last.busyError()
	case !c.Now && !c.Again && e.At < p.Due:
		return ErrPlan.with("%q is not due for another %d ms", c.ID, p.Due-e.At)
	case !c.Now && !c.Again && !p.hasNextDue(c):
		return ErrPlan.with("%q is due at %d, block %d, so it cannot next be due at %d, block %d",
			c.ID, p.Due, p.DueBlock, c.Next, c.NextBlock)
	}
	if c.Start != nil {
		if err := p.start(*c.Start, s, e); err != nil {
			return err
		}
		p.Operation = e.Index
		p.Why = ""
		if !c.Again {
			p.Fired = max(e.At, 1)
			p.Count++
		}
	}
	switch {
	case c.Again:
		p.Try++
		if p.Try > p.Tries {
			s.useVersion(defaultRetrySince) // an older version would have refused this entry
		}
	case c.Now:
		p.Try = 0
	default:
		p.FiredAt = max(p.Due, int64(p.DueBlock))
		p.Due = c.Next
		p.DueBlock = c.NextBlock
		p.Try = 0
		p.Former = nil
	}
	if c.Skip != "" {
		p.Skipped, p.Why = p.Skipped+1, clip(c.Skip)
		s.addHistory(e, "plan.skipped", p.ID, "%s", c.Skip)
	}
	s.Plans = withKey(s.Plans, p.ID, p)
	return nil
}

func (p Plan) hasNextDue(c FirePlan) bool {
	if p.Blocks != 0 {
		return c.NextBlock > p.DueBlock && c.Next == 0
	}
	return c.Next > p.Due && c.NextBlock == 0
}

// start starts the plan's operation; its id is this entry's index.
func (p Plan) start(c StartOperation, s *State, e Entry) error {
	onlyTask := c.Task != nil && c.Handoff == nil && c.Roll == nil
	if c.Name != p.Name || !onlyTask || c.Parent != 0 {
		return ErrPlan.with("%q can only start a %s", p.ID, p.Name)
	}
	requested := *c.Task
	requested.Backup = ""
	requested.Avoid = nil
	requested.Plan = ""
	if p.Task.Limit == 0 {
		requested.Limit = 0
	}
	if p.verifiesOneKind() {
		requested.Copies = p.Task.Copies
	}
	if !sameTask(requested, p.Task) || c.Task.Plan != p.ID {
		return ErrPlan.with("the task differs from the one in plan %q", p.ID)
	}
	return c.start(s, e, p.ID)
}

// sameTask reports whether two tasks are the same request, and both have an empty Avoid list.
func sameTask(a, b Task) bool {
	sameSubject := a.Member == b.Member && a.Repository == b.Repository && a.Copies == b.Copies && a.Backup == b.Backup
	sameOptions := a.Trial == b.Trial && a.Downtime == b.Downtime && a.Unknown == b.Unknown
	sameOrigin := a.Auto == b.Auto && a.Plan == b.Plan
	sameLimits := a.Keep == b.Keep && a.Limit == b.Limit
	if !sameSubject || !sameOptions || !sameOrigin || !sameLimits {
		return false
	}
	return len(a.Avoid)+len(b.Avoid) == 0
}
