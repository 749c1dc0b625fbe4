package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/notify"
)

// stepRunner performs this member's steps of rolling or backup operations. Long work runs in a single goroutine
// (step_run.go). The controller that embeds the runner starts that work, reports its progress, and cancels it when its
// step is over.
//
// The hook Config.Hold can pause a step. It gets the step's name with these prefixes, in order: "" before the step
// starts, "snapshot " before the chain snapshot of an upgrade, "stop " right before the node is stopped, "prove " when
// it responds again, and "after " when the work is finished but not reported.
type stepRunner struct {
	*Coordinator
	ownPart func(*fsm.State) (fsm.Operation, fsm.Assignment, bool) // this member's part of the current step

	run        *stepRun // the current run, or nil; used only by Reconcile
	reported   progress // the run's last report
	reportedAt time.Time

	progressed notify.Value[struct{}] // set when the run has new progress
}

const reportInterval = 2 * time.Second

// numbersReportInterval is the report interval when only the numbers in a node's progress text have changed.
const numbersReportInterval = 30 * time.Second

// minReportPercent is the smallest increase that is reported if the text has not changed.
const minReportPercent = 5

func newStepRunner(m *Coordinator, mine func(*fsm.State) (fsm.Operation, fsm.Assignment, bool)) *stepRunner {
	return &stepRunner{Coordinator: m, ownPart: mine}
}

// changed returns a channel that is closed when the run next makes progress.
func (c *stepRunner) changed() <-chan struct{} {
	_, changed := c.progressed.Watch()
	return changed
}

func (c *stepRunner) wake() { c.progressed.Store(struct{}{}) }

func (c *stepRunner) end() {
	if c.run != nil {
		c.run.cancel()
		<-c.run.done
	}
}

// obsolete reports whether the current run must be stopped, because it was canceled or its step is no longer this
// member's current one. A canceled run reports nothing, even if the reason for canceling has passed by the time it
// ends.
func (c *stepRunner) obsolete(o fsm.Operation, mine bool) bool {
	return c.run != nil && (!mine || !c.run.isCurrentStepOf(o) || c.run.canceled)
}

// cancelRun cancels the run and reports whether it has finished. If not, the controller is woken when it does.
func (c *stepRunner) cancelRun() bool {
	c.run.canceled = true
	c.run.cancel()
	select {
	case <-c.run.done:
		c.run = nil
		return true
	default:
		return false
	}
}

// isCurrentStepOf reports whether the run belongs to an operation's current step.
func (j *stepRun) isCurrentStepOf(o fsm.Operation) bool {
	return j.op == o.ID && j.number == o.StepNumber()
}

// nextPart returns this member's next fsm.Assignment in the matching operations: the most urgent one, then the oldest.
func (m *Coordinator) nextPart(s *fsm.State, matches func(fsm.Operation) bool, urgency func(step string) int) (fsm.Operation, fsm.Assignment, bool) {
	var found fsm.Operation
	var part fsm.Assignment
	if s.Members[m.id].Incarnation != m.incarnation {
		return found, part, false // its reports would be refused
	}
	for _, o := range s.RunningOperations() {
		p, ok := o.Current().AssignmentOf(m.id)
		if !matches(o) || !ok || p.Ended != 0 {
			continue
		}
		if found.ID == 0 || urgency(o.Current().Name) > urgency(found.Current().Name) {
			found = o
			part = p
		}
	}
	return found, part, found.ID != 0
}

// start begins a run. Its context expires shortly before the deadline, so that the run can report a specific reason.
func (c *stepRunner) start(ctx context.Context, o fsm.Operation, part fsm.Assignment, work func(context.Context, *stepRun) (string, error)) {
	left := time.UnixMilli(o.Deadline).Sub(c.now())
	ctx, cancelCause := context.WithCancelCause(ctx)
	j := &stepRun{
		op: o.ID, number: o.StepNumber(), step: o.Current().Name, part: part, roll: o.Roll, task: o.Task, kind: o.Kind, cancel: func() { cancelCause(ErrOver) }, done: make(chan struct{}), wake: c.wake,
		timeLimit: (time.Duration(o.Deadline-o.Current().Since) * time.Millisecond).Round(time.Second), until: c.now().Add(left),
		began: time.Now(),
	}
	j.extends = !o.Strict && j.timeLimit <= fsm.MaxTask*time.Millisecond/2
	if extra := c.extraTime(o); extra > 0 && j.extends {
		j.extraTime = extra
		j.timeLimit += extra
		j.advanced = time.Now() // so that the later deadline is reported
		left += extra
	}
	cancel := func() {}
	if !awaitsBlock(o) {
		ctx, cancel = j.withLimit(ctx, left-min(left/10, 2*time.Second), context.DeadlineExceeded)
	}
	j.current.percent = part.Percent
	c.run = j
	c.reported = progress{percent: part.Percent, text: part.Text}
	c.reportedAt = time.Time{}
	go func() {
		defer c.wake()
		defer close(j.done)
		defer cancelCause(nil)
		defer cancel()
		text, err := work(ctx, j)
		if ctx.Err() == nil || errors.Is(context.Cause(ctx), context.DeadlineExceeded) { // a cancellation needs no report
			j.setResult(ctx, text, err)
		}
	}()
}

// extraTime returns by how much this member's limit for a restart exceeds the operation's. That one comes from the member
// that started the operation, which may be a witness and so know nothing about nodes.
func (c *stepRunner) extraTime(o fsm.Operation) time.Duration {
	if !o.Rolling() || !fsm.TraitsOfStep(o.Current().Name).RollsOne() {
		return 0
	}
	return c.updater.View().Limit - time.Duration(o.Roll.Limit)*time.Millisecond
}

// report reports the run's result or, periodically, its progress.
func (c *stepRunner) report(ctx context.Context) (time.Duration, error) {
	j := c.run
	now := c.now()
	p := c.observe(j)
	switch {
	case p.ended && c.hold("after "+j.step):
		return control.HoldWait, nil
	case p.ended, p.deadline != 0:
	case p.text != c.reported.text && waitsForNode(j.step) && now.Sub(c.reportedAt) > numbersReportInterval:
	case control.WithoutNumbers(p.text) == control.WithoutNumbers(c.reported.text) &&
		p.percent-c.reported.percent < minReportPercent:
		return 0, nil
	case now.Sub(c.reportedAt) < reportInterval:
		return reportInterval - now.Sub(c.reportedAt), nil
	}
	err := c.reportProgress(ctx, j.op, j.number, p)
	if err != nil && !control.OnlyRefusals(err) {
		return 0, err
	}
	c.reported = p
	c.reportedAt = now
	if err != nil && p.ended { // either the step is already over, or the FSM refuses the result
		j.markRefused(err)
	}
	return 0, err
}

// markRefused turns a successful result that the FSM refused into a failure, so that the operation need not wait for
// its deadline.
func (j *stepRun) markRefused(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.current.fault == "" {
		j.current.fault = "its result was rejected: " + err.Error()
		j.current.stored = nil
		j.current.damaged = false
		j.current.remaining = 0
	}
}

func (c *stepRunner) reportProgress(ctx context.Context, op uint64, number int, p progress) error {
	return control.Propose(ctx, c.cluster, fsm.ReportOperation{
		ID: op, Number: number, Member: c.id, Incarnation: c.incarnation, Percent: p.percent, Text: p.text, Ended: p.ended, Fault: p.fault,
		Stored: p.stored, Damaged: p.damaged, Cause: p.cause, Summary: p.summary, Deadline: p.deadline,
		Remaining: p.remaining,
	}, "")
}

// pauseAt blocks while Config.Hold returns true.
func (c *stepRunner) pauseAt(ctx context.Context, moment string) {
	for c.hold(moment) && control.Sleep(ctx, control.HoldWait) {
	}
}

// stopPollInterval is how often a member checks whether its node may be stopped.
const stopPollInterval = 200 * time.Millisecond

// runExclusive runs work that stops the node, as soon as that is allowed. Meanwhile this member reports itself unfit
// and no other work may touch the node. It first waits for any earlier operation that is still starting the node. After
// that, it calls onPoll each time it finds that the node may not be stopped yet.
func (c *stepRunner) runExclusive(ctx context.Context, j *stepRun, onPoll func(), work func() error) error {
	for !c.stopMu.TryLock() {
		j.report(0, "waits: an earlier operation is still starting the node")
		if !control.Sleep(ctx, stopPollInterval) {
			return ctx.Err()
		}
	}
	defer c.stopMu.Unlock()
	defer c.lease.SetNodeBusy(false)
	if err := c.awaitStopAllowed(ctx, j, func() { onPoll(); c.giveUpLease(ctx, j) }); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.lease.SetNodeBusy(true)
	if err := c.transferKey(ctx, j.isOptional()); err != nil || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return work()
}

// awaitStopAllowed returns once the node may be stopped: everything committed so far is applied here, the step is still current, this
// member does not hold the lease, and its gate is closed. If this member gets the lease before that, the leader moves
// production away again.
func (c *stepRunner) awaitStopAllowed(ctx context.Context, j *stepRun, onPoll func()) error {
	for {
		reason := c.stopBlockedReason(ctx, j)
		if reason == "" {
			return nil
		}
		onPoll()
		j.report(0, reason)
		if !control.Sleep(ctx, stopPollInterval) {
			return ctx.Err()
		}
	}
}

// holdsReason is the reported text while the lease delays a step. It is reported with fsm.CauseHoldsLease.
const holdsReason = "waits: it holds the lease"

func (c *stepRunner) stopBlockedReason(ctx context.Context, j *stepRun) string {
	try, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := c.cluster.Barrier(try); err != nil {
		return "waits for a leader"
	}
	s, _ := c.cluster.View()
	o, part, _ := c.ownPart(s)
	var g control.GateView
	if c.gate != nil {
		g = c.gate.View()
	}
	switch {
	case !j.isCurrentStepOf(o) || part.Member != c.id:
		return "its step is over"
	case s.Lease.Open() && s.Lease.Holder == c.id && (o.Kind != fsm.KindRestore || s.Lease.Incarnation == c.incarnation):
		return holdsReason // a restore skips an earlier manager's unusable lease, as there may be no node to take over
	case g.Permitted > g.Closed:
		return "waits for its signing gate to close"
	}
	return ""
}

// awaitHealthy returns once the node has passed its health check.
func (c *stepRunner) awaitHealthy(ctx context.Context, report func(percent int, text string)) error {
	if err := c.proveUnlessForked(ctx, report); err != nil {
		return err
	}
	s, _ := c.cluster.View()
	if o, _, ok := c.ownPart(s); ok && s.Cluster.NoProducer && blocksStoppedDuring(o, c.node.View(), c.now()) {
		return errBlocksStopped
	}
	return nil
}

// bestOtherHead returns the other live members' newest head.
func (m *Coordinator) bestOtherHead() chain.Slot {
	s, _ := m.cluster.View()
	return control.OthersHead(s, m.cluster.Peers(), m.id)
}

func (c *stepRunner) connected() bool {
	s, _ := c.cluster.View()
	return !control.MissesPeers(s, c.node.View())
}

func (j *stepRun) timeoutFault() string {
	text := fmt.Sprintf("not done within %s", j.timeLimit)
	if j.task != nil {
		return hint.Format(text, "allow more time with --limit or backup.step_limit")
	}
	return text
}
