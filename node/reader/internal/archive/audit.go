package archive

import (
	"context"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// auditPause is the delay after each listing page, so auditing a mainnet's 4,500 pages takes about half an hour.
const auditPause = 200 * time.Millisecond

// Audit checks the store for missing and empty bundles until ctx ends. It slowly lists the whole store once, and then
// only bundles that are assumed to exist but have not been seen. It records missing bundles as gaps, and empty ones as
// conflicts (rejected files).
func (a *Archive) Audit(ctx context.Context) {
	for ctx.Err() == nil {
		_, progressed := a.progress.Watch()
		if err := a.audit(ctx); err != nil && ctx.Err() == nil {
			a.log.Debug("cannot list the store", logkey.Err, err) // the blocks stay unchecked
			_ = clock.Sleep(ctx, maxRetryDelay)
		}
		select {
		case <-progressed:
		case <-ctx.Done():
		}
	}
}

// unchecked returns the blocks whose bundles we assume exist, but have neither uploaded nor audited.
func (a *Archive) unchecked() ranges {
	return a.chain.bundled.without(a.spool.blocks()).without(a.listed)
}

func (a *Archive) audit(ctx context.Context) error {
	a.mu.Lock()
	expected := a.unchecked()
	whole := !a.audited
	ready := a.chain.startSearched
	a.mu.Unlock()
	if !ready || (!whole && len(expected) == 0) {
		return nil
	}
	wanted := Range{block.First, dbin.MaxNumber}
	if !whole {
		wanted = Range{expected[0].First, expected.last()}
	}
	s, err := a.remote.store(ctx)
	if err != nil {
		return err
	}
	l := lister{store: s, wanted: wanted.touchedBundles(), pause: auditPause}
	if err := l.listAll(ctx); err != nil {
		return err
	}

	if err := a.uploader.turn.acquire(ctx); err != nil {
		return err
	}
	defer a.uploader.turn.release()
	defer a.uploader.wake()
	a.survey.next = time.Time{}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, base := range l.empty {
		_ = a.recordConflictLocked(bundleName(base), ErrEmpty)
	}
	for _, r := range l.found {
		a.listed.add(r)
	}
	a.audited = true
	a.markMissing(expected.without(a.listed))
	return nil
}

// markMissing turns bundles that are gone from the store into a gap. The caller holds a.mu.
func (a *Archive) markMissing(gone ranges) {
	a.listed = a.listed.without(gone)
	gone = gone.within(a.chain.bundled).without(a.spool.blocks())
	if len(gone) > 0 {
		a.log.Warn("bundles have disappeared from the store", "first", gone[0].First, "last", gone.last())
		a.chain.dropBundles(gone)
		a.publish(true)
	}
}
