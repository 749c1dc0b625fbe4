package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/storemark"
)

// errTimeMismatch means that a block's timestamp is impossible on our chain.
var errTimeMismatch = fmt.Errorf("%w: it belongs to another chain", dbin.ErrLink)

// checkTimeline fails if a block cannot be on our chain, because there are fewer slots than blocks between it and our
// last final block. This distinguishes chains even if their block ranges are far apart.
func (c *chain) checkTimeline(h block.Header) error {
	const slot, tolerance = 500 * time.Millisecond, time.Minute
	low := h
	high := c.tip
	if low.Number() > high.Number() {
		low, high = high, low
	}
	if low.Time.Unix() <= 0 || high.Time.Unix() <= 0 ||
		high.Time.Sub(low.Time)+tolerance >= time.Duration(high.Number()-low.Number())*slot {
		return nil
	}
	return fmt.Errorf("%w: its block %d is from %s, and our block %d from %s", errTimeMismatch,
		h.Number(), h.Time.UTC().Format(time.RFC3339), c.tip.Number(), c.tip.Time.UTC().Format(time.RFC3339))
}

// compare checks that the store holds our chain, using the highest bundle that overlaps or adjoins our final blocks. If
// there is no such bundle and the store lacks our chain ID marker, it checks the newest bundle's timestamp.
func (a *Archive) compare(ctx context.Context, have ranges) error {
	for _, r := range slices.Backward(have) {
		if found, err := a.compareHighest(ctx, Range{r.First - 1, r.Last + 1}); found || err != nil {
			return err
		}
	}
	if a.survey.empty || a.remote.marked.Load() {
		return nil
	}
	_, err := a.compareHighest(ctx, Range{block.First, dbin.MaxNumber})
	return err
}

func (a *Archive) compareHighest(ctx context.Context, r Range) (found bool, err error) {
	s, err := a.remote.store(ctx)
	if err != nil {
		return false, err
	}
	near := lister{store: s, wanted: r.touchedBundles()}
	if _, err := near.scan(ctx, slices.Backward, 1); err != nil || len(near.found) == 0 {
		return false, err
	}
	switch _, err = a.inspect(ctx, near.found.last()); {
	case errors.Is(err, errTimeMismatch) && !a.remote.marked.Load():
		return true, fmt.Errorf("%w: %w", ErrOtherChain, err)
	case dbin.IsBad(err), errors.Is(err, backup.ErrNotFound):
		return true, nil
	}
	return true, err
}

// claim marks the store with our chain id if it is empty, or if all its bundles are contiguous with our blocks.
func (a *Archive) claim(ctx context.Context) error {
	id := a.remote.chainID()
	if id == "" || a.remote.marked.Load() {
		return nil
	}
	s, err := a.remote.store(ctx)
	if err != nil {
		return err
	}
	a.mu.Lock()
	c := &a.chain
	stored := a.listed
	agrees := a.audited && a.survey.chainCompared && len(a.conflicts) == 0
	gapless := len(stored) == 1 && len(c.have) == 1
	ours := agrees && gapless && c.bundled.contains(stored.last())
	a.mu.Unlock()
	switch {
	case ours:
		err = storemark.Claim(ctx, s, id)
	case a.survey.empty:
		err = storemark.ClaimIfEmpty(ctx, s, id)
	}
	return cmp.Or(a.remote.readMark(ctx), err)
}
