package archive

import (
	"context"
	"errors"
	"sync"
	"time"

	"roundtable/backup/store"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
)

const (
	minRetryDelay = time.Second
	maxRetryDelay = 30 * time.Second

	// Throttle waits while the backlog exceeds these limits.
	maxWaitingBlocks  = 1000
	maxWaitingBundles = 16
)

// task is work that Run repeats in the background and Finish runs one last time.
type task struct {
	turn    semaphore
	woken   chan struct{}
	failure *notify.Value[failure]
}

// failure is the error of a task's last attempt, and when the attempts began to fail.
type failure struct {
	err   error
	since time.Time
	count uint64 // total failed attempts
}

func newTask() task {
	return task{turn: make(semaphore, 1), woken: make(chan struct{}, 1), failure: new(notify.Value[failure])}
}

func (t task) wake() {
	select {
	case t.woken <- struct{}{}:
	default:
	}
}

func (t task) lastError() error { return t.failure.Load().err }

// Run builds and uploads bundles, and searches the store for missing blocks, until ctx ends, and then returns nil. It
// retries forever: see Status for errors.
func (a *Archive) Run(ctx context.Context) error {
	var group sync.WaitGroup
	group.Go(func() { a.repeat(ctx, a.packer, a.pack) })
	group.Go(func() { a.repeat(ctx, a.uploader, a.syncWithStore) })
	group.Wait()
	return nil
}

func (a *Archive) repeat(ctx context.Context, t task, work func(context.Context) error) {
	retry := backoff.Backoff{First: minRetryDelay, Max: maxRetryDelay}
	for ctx.Err() == nil {
		if err := a.attempt(ctx, t, work); err != nil {
			_ = clock.Sleep(ctx, retry.Next())
			continue
		}
		retry.Reset()
		select {
		case <-t.woken:
		case <-time.After(searchInterval):
		case <-ctx.Done():
		}
	}
}

// attempt does a task's work once and records the result.
func (a *Archive) attempt(ctx context.Context, t task, work func(context.Context) error) error {
	if err := t.turn.acquire(ctx); err != nil {
		return err
	}
	defer t.turn.release()
	err := work(ctx)
	if ctx.Err() != nil {
		return err
	}
	a.remote.reopenOnAccessError(err)
	a.record(t, err)
	return err
}

func (a *Archive) record(t task, err error) {
	switch before := t.failure.Load(); {
	case err != nil && before.err == nil:
		a.log.Warn("the reader cannot save its files and will keep trying", logkey.Err, err, "hint", store.Hint(err))
		t.failure.Store(failure{err, time.Now(), before.count + 1})
	case err != nil:
		t.failure.Store(failure{err, before.since, before.count + 1})
	case before.err != nil:
		a.log.Info("the reader can save its files again", "after", time.Since(before.since).Round(time.Second).String())
		t.failure.Store(failure{count: before.count})
	}
	a.progress.Store(struct{}{})
}

// fatalError returns a task's error if it is permanent or has outlasted Patience.
func (a *Archive) fatalError(t task) error {
	f := t.failure.Load()
	expired := a.config.Patience > 0 && time.Since(f.since) >= a.config.Patience
	if expired || errors.Is(f.err, ErrOtherChain) || errors.Is(f.err, ErrReopen) || errors.Is(f.err, ErrClosed) {
		return f.err
	}
	return nil
}

// Finish bundles what it can, uploads the remaining blocks as one-block files, and returns when everything is in the
// store. It works with or without Run. No data is lost on error; the next Open resumes.
func (a *Archive) Finish(ctx context.Context) error {
	if err := a.Sync(); err != nil {
		return err
	}
	for _, finishing := range []bool{false, true} { // the first round may close gaps, and so complete more bundles
		if err := a.retryTask(ctx, a.packer, a.pack); err != nil {
			return err
		}
		a.setFinishing(finishing)
		err := a.retryTask(ctx, a.uploader, func(ctx context.Context) error {
			a.survey.next = time.Time{}
			return a.syncWithStore(ctx)
		})
		a.setFinishing(false)
		if err != nil {
			return err
		}
	}
	if err := a.Sync(); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.spool.bundles {
		if err := errors.Join(a.conflicts[bundleName(b.base)].err, a.spool.sizeError(b.base)); err != nil {
			return err
		}
	}
	return nil
}

func (a *Archive) setFinishing(finishing bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.finishing = finishing
}

// retryTask repeats a task's work until it succeeds.
func (a *Archive) retryTask(ctx context.Context, t task, work func(context.Context) error) error {
	retry := backoff.Backoff{First: minRetryDelay, Max: maxRetryDelay}
	for a.attempt(ctx, t, work) != nil {
		if err := a.fatalError(t); err != nil {
			return err
		}
		if clock.Sleep(ctx, retry.Next()) != nil {
			return errors.Join(context.Cause(ctx), t.lastError())
		}
	}
	return nil
}

// Throttle waits while Run is far behind. Callers that can pause their input call it after each Append, so that memory
// and disk use do not grow with the input.
func (a *Archive) Throttle(ctx context.Context) error {
	for {
		_, progressed := a.progress.Watch()
		if farBehind := a.checkBacklog(); !farBehind {
			return nil
		}
		if err := errors.Join(a.fatalError(a.packer), a.fatalError(a.uploader)); err != nil {
			return err
		}
		select {
		case <-progressed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// checkBacklog reports whether too much is waiting to be stored. If a count finds that it is not, the next count is
// postponed.
func (a *Archive) checkBacklog() (farBehind bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.appended < maxWaitingBlocks/10 { // check only occasionally, since counting is expensive
		return false
	}
	blocks := a.chain.readyToBundle().size()
	if a.config.OneBlocks && a.chain.tip.Number() != 0 { // without a final block, uploads may be on hold
		blocks = max(blocks, len(a.pendingUploads()))
	}
	bundles := 0
	for _, b := range a.spool.bundles {
		if a.conflicts[bundleName(b.base)].err == nil { // waiting would not help a bundle with a conflict
			bundles++
		}
	}
	if blocks > maxWaitingBlocks || bundles > maxWaitingBundles {
		return true
	}
	a.appended = 0
	return false
}
