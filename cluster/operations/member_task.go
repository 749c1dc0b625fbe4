package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/internal/textutil"
)

// taskMember performs this member's steps of backup operations. They can take hours, so they run in parallel with
// rolling operations.
//
// While this member holds the lease, steps with heavy reads or writes are stopped. They resume if production soon moves
// to another member; otherwise the leader fails them (unavailable.go).
type taskMember struct {
	*stepRunner
	cleanup        *cleanupRun // the running cleanup, or nil; used only by Reconcile
	lastCleanup    time.Time   // start of the last cleanup
	inUseAtCleanup []string    // the backups that were in use at the last cleanup
	failures       *failureReports
}

func newTaskMember(m *Coordinator) *taskMember {
	c := &taskMember{failures: newFailureReports(m)}
	c.stepRunner = newStepRunner(m, func(s *fsm.State) (fsm.Operation, fsm.Assignment, bool) {
		return m.nextPart(s, func(o fsm.Operation) bool { return o.Task != nil }, taskUrgency)
	})
	return c
}

func (*taskMember) Name() string { return "task member" }

// taskUrgency prioritizes steps that stop the node, since other operations wait for them.
func taskUrgency(step string) int {
	if fsm.TraitsOfStep(step).Stops {
		return 1
	}
	return 0
}

// Causes for interrupting a run.
var (
	errCanceled = errors.New("canceled by an operator")
	errTooSlow  = errors.New("the step exceeded its time limit")
)

// Reconcile starts steps, reports their progress and cancels obsolete ones.
func (c *taskMember) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	o, part, ok := c.ownPart(s)
	if c.obsolete(o, ok) && !c.cancelRun() {
		return 0, nil
	}
	waits := ok && fsm.TraitsOfStep(o.Current().Name).PausesOnHolder && c.lease.Holds(s.Lease) && !s.MayInterrupt(o)
	if c.run != nil && waits && !c.run.progress().ended && !c.cancelRun() {
		return 0, nil
	}
	switch {
	case c.run != nil:
		if o.Task.Cancel {
			c.run.interrupt(errCanceled)
		}
		return c.report(ctx)
	case !ok:
		return c.cleanUpIfDue(ctx), nil
	case waits && !part.Has(fsm.CauseHoldsLease):
		return 0, c.reportProgress(ctx, o.ID, o.StepNumber(), progress{percent: part.Percent, text: holdsReason, cause: fsm.CauseHoldsLease})
	case waits, !c.now().Before(time.UnixMilli(o.Deadline)): // the leader decides
		return 0, nil
	case c.hold(o.Current().Name):
		return control.HoldWait, nil
	case !c.stopCleanup():
		return 0, nil
	}
	c.lastCleanup = time.Time{} // run the cleanup soon after this step
	c.start(ctx, o, part, c.work)
	return 0, nil
}

// end waits for this member's work to finish after its context is canceled.
func (c *taskMember) end() {
	c.stepRunner.end()
	if c.cleanup != nil {
		<-c.cleanup.done
	}
}

func (c *taskMember) work(ctx context.Context, j *stepRun) (summary string, err error) {
	switch {
	case c.backups == nil:
		return "", errors.New("this member has no backup repository")
	case !j.task.Given && !slices.Contains(c.backups.Repositories(), j.task.Repository):
		return "", fmt.Errorf("its config.toml has no repository %q", j.task.Repository)
	}
	t, s, err := c.backupTask(ctx, j)
	if err != nil {
		return "", err
	}
	switch j.step {
	case fsm.StepPrepare:
		return "", c.backups.Prepare(ctx, t, j.report)
	case fsm.StepSnapshot:
		return "", c.snapshot(ctx, j, t)
	case fsm.StepCopy:
		return c.copyData(ctx, j, t)
	case fsm.StepStore:
		stored, err := c.backups.Store(ctx, t, j.report)
		j.setBackupContent(stored)
		return fmt.Sprintf("block %d, %s stored", stored.Head, textutil.FormatSize(stored.Stored)), err
	case fsm.StepFetch:
		return "", c.backups.Fetch(ctx, t, j.report)
	case fsm.StepReplace:
		return c.replace(ctx, j, t)
	case fsm.StepCheck:
		return c.backups.Check(ctx, t, j.report)
	case fsm.StepSweep:
		return c.sweep(ctx, j, t, s)
	case fsm.StepScan:
		return c.scan(ctx, j, t)
	}
	return "", fmt.Errorf("this version of Roundtable does not know the step %q", j.step)
}

func (j *stepRun) setBackupContent(stored fsm.BackupContents) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.current.stored = &stored
}

// backupTask waits until all committed entries are applied here, then returns the step's task and the state. It fails
// if the step has ended.
func (c *taskMember) backupTask(ctx context.Context, j *stepRun) (BackupTask, *fsm.State, error) {
	for !c.upToDate(ctx) {
		j.report(j.part.Percent, "waits for a leader")
		if !control.Sleep(ctx, stopPollInterval) {
			return BackupTask{}, nil, ctx.Err()
		}
	}
	s, _ := c.cluster.View()
	if o, _ := s.Operation(j.op); o.Outcome != fsm.Running || !j.isCurrentStepOf(o) {
		return BackupTask{}, nil, context.Canceled // the controller ends the run too, so this error is never reported
	}
	t := BackupTask{Task: *j.task, Operation: j.op, Kind: j.kind, Record: s.Backups[j.task.Backup], Cluster: s.Cluster.Name, ChainID: s.Cluster.ChainID}
	t.CutByContent = t.Copies == fsm.CopiesSnapshot && s.EntryVersion() >= fsm.SnapshotCutsSince
	for _, id := range slices.Sorted(maps.Keys(s.Backups)) {
		b := s.Backups[id]
		if b.Repository != t.Repository {
			continue
		}
		switch {
		case b.State == fsm.BackupDone:
			t.Known = true
			if !b.Suspect || j.kind == fsm.KindSweep { // a sweep must keep suspect backups too
				t.Bases = append(t.Bases, id)
			}
		case b.State == fsm.BackupDamaged:
			t.Known = true
		case j.kind == fsm.KindSweep && (b.State == fsm.BackupFailed || b.State == fsm.BackupExpired):
			t.Drops = append(t.Drops, id)
		}
	}
	if t.CutByContent {
		t.Bases = slices.DeleteFunc(t.Bases, func(id string) bool {
			return !fsm.MaySharePacks(s.Backups[id].Created, t.Record.Created)
		})
	}
	// Order matters: the backup engine examines only the first few bases.
	fsm.SortBackupBases(t.Bases, func(id string) fsm.BackupBase {
		b := s.Backups[id]
		return fsm.BackupBase{SameKind: b.Copies == t.Copies, Own: b.Member == c.id, Created: b.Created}
	})
	for _, d := range s.Dropped {
		if j.kind == fsm.KindSweep && d.Repository == t.Repository {
			t.Dropped = append(t.Dropped, d.ID)
		}
	}
	return t, s, nil
}

// upToDate reports whether everything committed before the call is applied here. On error it returns false, so that
// nobody relies on a state that may be stale.
func (m *Coordinator) upToDate(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return m.cluster.Barrier(ctx) == nil
}

// snapshot makes nodeos write a chain snapshot.
func (c *taskMember) snapshot(ctx context.Context, j *stepRun, t BackupTask) error {
	if err := c.transferKey(ctx, j.isOptional()); err != nil {
		return err
	}
	defer c.awaitCaughtUp(ctx, 0)
	return c.repeatLostSnapshot(ctx, j, func() error { return c.backups.Snapshot(ctx, t, j.report) })
}

// stoppedContext returns the context for work done while the node is stopped. Its deadline leaves time for the rest of
// the step, and an operator's cancellation ends it.
func (c *taskMember) stoppedContext(ctx context.Context, j *stepRun) (context.Context, context.CancelFunc) {
	left := j.until.Sub(c.now())
	return j.withLimit(j.cancelable(ctx), left-min(left/4, c.limit(0)), errTooSlow)
}

// runWithNodeStopped runs work that stops the node, as soon as that is allowed, and reports whether it was started.
func (c *taskMember) runWithNodeStopped(
	ctx context.Context, j *stepRun, work func() error,
) (workStarted bool, err error) {
	c.pauseAt(ctx, "stop "+j.step)
	if j.task.Cancel {
		j.interrupt(errCanceled)
	}
	err = c.runExclusive(ctx, j, func() {}, func() error { workStarted = true; return work() })
	return workStarted, j.withCause(ctx, err)
}

// withCause adds the cause to an error if the context is done.
func (j *stepRun) withCause(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil {
		return err
	}
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errCanceled):
		return errCanceled
	case errors.Is(cause, errTooSlow):
		return errors.New(j.timeoutFault() + ": " + j.progress().text)
	}
	return err
}

// copyData copies the node's data while the node is stopped, and checks the node afterward even if the copy failed.
func (c *taskMember) copyData(ctx context.Context, j *stepRun, t BackupTask) (string, error) {
	limitCtx, cancel := c.stoppedContext(ctx, j)
	defer cancel()
	workStarted, err := c.runWithNodeStopped(limitCtx, j,
		func() error { return c.backups.Copy(limitCtx, t, j.reportFirstHalf) })
	if !workStarted && !errors.Is(err, errCanceled) { // an earlier process may have stopped the node
		return "", err
	}
	c.pauseAt(ctx, "prove "+j.step)
	healthErr := c.awaitHealthy(ctx, j.reportSecondHalf)
	switch {
	case err != nil && healthErr != nil:
		return "", fmt.Errorf("%w; its node also failed the health check afterward: %w", err, healthErr)
	case healthErr != nil:
		return "", fmt.Errorf("its node failed the health check after the copy: %w", healthErr)
	}
	return "its node is back", err
}

// restoredFromSnapshot is the result of restoring an operator-supplied snapshot.
const restoredFromSnapshot = "restored from the snapshot"

// rollbackTimeout limits the time to restore the previous data, excluding the node's startup.
const rollbackTimeout = 5 * time.Minute

// replace installs a backup's data in the node and checks the node. If the check fails, the previous data is restored.
func (c *taskMember) replace(ctx context.Context, j *stepRun, t BackupTask) (string, error) {
	own := c.cluster.Peers()[c.id].Report
	t.ReplaceHistory = !t.Auto && (t.ReplaceHistory || own.Forked) // a forked node's logs would return it to the fork
	limitCtx, cancel := c.stoppedContext(ctx, j)
	defer cancel()
	workStarted, err := c.runWithNodeStopped(limitCtx, j,
		func() error { return c.backups.Replace(limitCtx, t, j.reportFirstHalf) })
	if err == nil {
		c.pauseAt(limitCtx, "prove "+j.step)
		err = j.withCause(limitCtx, c.awaitRestoredNode(limitCtx, j))
	}
	if errors.Is(context.Cause(ctx), context.Canceled) { // on shutdown, the next process retries
		return "", err
	}
	// An earlier run may have installed the data, so a run that reports a failure undoes that run's work too.
	hadEarlierRun := j.part.Incarnation != c.incarnation || j.part.Percent > 0
	failsResumedStep := hadEarlierRun && !errors.Is(context.Cause(ctx), ErrOver)
	if !workStarted && !failsResumedStep {
		return "", err
	}
	keep, cancelSettle := c.withNodeStallTimeout(context.WithoutCancel(ctx), rollbackTimeout+c.limit(0))
	defer cancelSettle()
	if err != nil {
		if back := c.restorePreviousData(keep, j, t); back != nil {
			return "", fmt.Errorf("%w; the node did not come back with its previous data either: %w", err, back)
		}
		err = fmt.Errorf("%w; its node has its previous data again", err)
		h := own.Watch.History
		keptLogs := h.Kept() && !t.Auto && !t.ReplaceHistory
		fitsLogs := t.Given || h.AllowsBackup(t.Record.Copies == fsm.CopiesSnapshot, t.Record.Of.Head)
		if keptLogs && fitsLogs && !errors.Is(err, errCanceled) {
			err = hint.With(err, "if its logs are damaged or on a wrong fork, add --replace-history, which "+h.Loss())
		}
		return "", err
	}
	if err := c.backups.Settle(keep, t, false); err != nil {
		c.log.Warn("cleaning up after the restore failed", "operation", j.op, logkey.Err, err)
	}
	if t.Given {
		return restoredFromSnapshot, nil
	}
	return "restored from backup " + t.Backup, nil
}

// awaitRestoredNode is the health check of a restore. That needs new blocks, and a node that lacks ours produces none
// until an operator gives those up, so the progress names that request.
func (c *taskMember) awaitRestoredNode(ctx context.Context, j *stepRun) error {
	return c.awaitHealthy(ctx, func(percent int, text string) {
		s, _ := c.cluster.View()
		advice := control.LostBlocksAdvice(s, c.cluster.Peers(), c.id, chain.SlotAt(c.now().UnixMilli()))
		j.reportSecondHalf(percent, cmp.Or(advice, text))
	})
}

// restorePreviousData rolls back a restore. It first releases the lease, which this member may have been granted before
// its health check if no other member could produce. The rollback runs under keep, which outlasts the step.
func (c *taskMember) restorePreviousData(keep context.Context, j *stepRun, t BackupTask) error {
	c.stopMu.Lock()
	defer c.stopMu.Unlock()
	c.lease.SetNodeBusy(true)
	defer c.lease.SetNodeBusy(false)
	j.report(0, "its node returns to its previous data")
	s, _ := c.cluster.View()
	if c.lease.Holds(s.Lease) {
		if err := c.lease.Release(keep, s.Lease, fsm.ReleaseFault, "a restore failed, and its node returns to its previous data"); err != nil {
			c.log.Warn("releasing the lease failed; the gate is closed", logkey.Err, err)
		}
	}
	return c.backups.Settle(keep, t, true)
}

// sweep deletes failed and expired backups according to the state at the start of the step; nothing is added to the
// repository meanwhile. If the operator asked to delete unknown backups too, they are cataloged first.
func (c *taskMember) sweep(ctx context.Context, j *stepRun, t BackupTask, s *fsm.State) (string, error) {
	kept := map[string]bool{}
	fate := func(id string) SweepAction {
		condemned, known := s.ShouldSweep(t.Repository, id)
		switch {
		case condemned:
			return FateDrop
		case known:
			return FateKeep
		case !t.Unknown:
			return FateUnknown
		}
		err := c.addToCatalogue(ctx, j, fsm.PutBackup{Backup: fsm.Backup{ID: id, Repository: t.Repository}})
		if err == nil {
			view, _ := c.cluster.View()
			if gone, _ := view.ShouldSweep(t.Repository, id); gone {
				return FateDrop
			}
		}
		kept[id] = true
		return FateKeep
	}
	dropped := func(ctx context.Context, id string) error {
		err := c.changeCatalogue(ctx, fsm.DropBackup{ID: id})
		if control.OnlyRefusals(err) {
			return nil
		}
		return err
	}
	t.Measured = func(bytes int64) {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.current.remaining = bytes
	}
	what, err := c.backups.Sweep(ctx, t, fate, dropped, j.report)
	if err == nil && len(kept) > 0 {
		what += "; not removed, because the catalogue could not record them: " + strings.Join(slices.Sorted(maps.Keys(kept)), ", ")
	}
	return what, err
}

// CatalogueReserve is how many catalogue entries a scan leaves free for new backups, since scanned backups are pinned
// and do not expire. With fewer free entries, the catalogue counts as nearly full.
const CatalogueReserve = 64

// scan adds the repository's unknown backups to the catalogue, newest first, while there is room and the state machine
// accepts them. They are added as pinned.
func (c *taskMember) scan(ctx context.Context, j *stepRun, t BackupTask) (string, error) {
	s, _ := c.cluster.View()
	cataloged := 0
	pinned := 0
	refusals := []string{}
	var unknown []fsm.Backup
	var elsewhere []fsm.Backup // the catalogue lists them in another repository
	var newer []int            // for each known backup, how many unknown ones came before it
	summary, err := c.backups.Scan(ctx, t, func(_ context.Context, b fsm.Backup) error {
		b.Repository = t.Repository
		if isListedElsewhere(s, b) {
			elsewhere = append(elsewhere, b)
		}
		switch condemned, known := s.ShouldSweep(b.Repository, b.ID); {
		case !known:
			unknown = append(unknown, b)
		case !condemned:
			newer = append(newer, len(unknown))
			fallthrough
		default:
			cataloged++
		}
		return nil
	}, j.report)
	var moves string
	if err == nil {
		moves, err = c.moveFound(ctx, j, elsewhere, unknown)
	}
	seen := 0
	for err == nil && seen < len(unknown) {
		s, _ = c.cluster.View()
		batch := unknown[seen:min(len(unknown), seen+max(0, s.BackupRoom()-CatalogueReserve))]
		if len(batch) == 0 {
			break
		}
		var refused []error
		if refused, err = c.inspectFound(ctx, s, batch, j.report); err != nil {
			return "", err
		}
		for i, b := range batch {
			why := refused[i]
			if why == nil {
				why = c.addToCatalogue(ctx, j, fsm.PutBackup{Backup: b})
			}
			switch {
			case errors.Is(why, fsm.ErrBackup), errors.Is(why, ErrUnproved):
				refusals = append(refusals, b.ID+": "+why.Error())
			case why != nil:
				return "", why
			default:
				cataloged++
				pinned++
			}
		}
		seen += len(batch)
	}
	left := len(unknown) - seen
	// passedOver means that a skipped backup is newer than one in the catalogue.
	switch passedOver := slices.ContainsFunc(newer, func(n int) bool { return n > seen }); {
	case err != nil:
		return summary, err
	case left > 0 && (passedOver || cataloged == 0):
		err := fmt.Errorf("the catalogue has no room for %d backups in the repository: "+
			"it holds at most %d, and a scan leaves room for %d new ones", left, fsm.MaxBackups, CatalogueReserve)
		return "", hint.With(err, "remove old backups with roundtable backup rm, then scan again")
	case left > 0:
		summary += fmt.Sprintf("; %d older ones were left out, because the catalogue holds at most %d", left, fsm.MaxBackups)
	}
	summary += moves
	if pinned > 0 {
		summary += fmt.Sprintf("; %d added and pinned: unpin those that you do not need (roundtable backup unpin)", pinned)
	}
	switch refused := strings.Join(refusals, "; "); {
	case refused == "":
		return summary, nil
	case cataloged == 0:
		return "", errors.New("no backup in the repository is usable: " + refused)
	default:
		return summary + "; not added: " + refused, nil
	}
}

// inspectFound checks that scanned backups are plausible and match their manifests, and updates list from the
// manifests. It returns an error for each unusable backup, and nil for the others.
func (c *taskMember) inspectFound(ctx context.Context, s *fsm.State, list []fsm.Backup, report func(percent int, text string)) ([]error, error) {
	newest := newestBlock(s, c.cluster.Peers())
	checkPlausible := func(b fsm.Backup) error {
		switch {
		case s.Cluster.ChainID == "" || newest == 0:
			return hint.With(fmt.Errorf("%w: the cluster's chain is not known yet", ErrUnproved),
				"scan again when a node is up")
		case b.Of.Head > newest && b.Of.ChainID == s.Cluster.ChainID:
			err := fmt.Errorf("%w: it claims to be at block %d, but the chain's head is block %d",
				ErrUnproved, b.Of.Head, newest)
			return hint.With(err, "if the nodes are behind, scan again when they are in sync")
		}
		return nil
	}
	refused := make([]error, len(list))
	var toInspect []fsm.Backup
	var at []int // index in list
	for i, b := range list {
		// The state machine refuses backups of other chains.
		refused[i] = checkPlausible(b)
		if refused[i] == nil && b.Of.ChainID == s.Cluster.ChainID {
			toInspect = append(toInspect, b)
			at = append(at, i)
		}
	}
	if len(toInspect) == 0 {
		return refused, nil
	}
	unproved, err := c.backups.Prove(ctx, toInspect, report)
	if err != nil {
		return nil, err
	}
	for n, i := range at {
		list[i], refused[i] = toInspect[n], unproved[n]
		if refused[i] == nil {
			refused[i] = checkPlausible(toInspect[n])
		}
	}
	return refused, nil
}

func (c *taskMember) addToCatalogue(ctx context.Context, j *stepRun, put fsm.PutBackup) error {
	put.Operation = j.op
	put.Incarnation = c.incarnation
	if s, _ := c.cluster.View(); s.EntryVersion() < fsm.SnapshotCutsSince { // a newer cluster may have made the backup
		put.Backup.Of.Needs = 0
	}
	return c.changeCatalogue(ctx, put)
}

// changeCatalogue proposes a command until it is accepted or refused, or ctx ends. A step makes hundreds of proposals,
// and any election leaves the outcome of one unknown. The command must have no effect if it is applied a second time.
func (c *taskMember) changeCatalogue(ctx context.Context, command fsm.Command) error {
	for {
		err := control.Propose(ctx, c.cluster, command, "")
		if err == nil || control.OnlyRefusals(err) || !control.Sleep(ctx, control.RetryWait) {
			return err
		}
	}
}
