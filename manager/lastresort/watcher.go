package lastresort

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/api/blocktime"
	"roundtable/chain"
	"roundtable/node/nodeapi"
)

const (
	// maxHeadAge is how far an API's head may be from the local clock.
	maxHeadAge = 30 * time.Second
	// maxObservationGap is how long the missed-round count is kept while the API is unusable. During a longer gap,
	// the producer could have unregistered and re-registered unnoticed.
	maxObservationGap = 30 * time.Second
)

// watcher counts the rounds that our producer misses, according to one API. A round is missed if the producer was
// registered and scheduled, its window is irreversible and empty, and the chain was running.
type watcher struct {
	host     string
	api      chainAPI
	chainID  string
	producer string
	limit    int // cap on len(missed)
	now      func() time.Time

	failing bool // the last observation failed

	// The last view of the chain.
	seen       time.Time
	info       nodeapi.Info
	registered bool
	version    uint32
	schedule   []string

	next   chain.Slot   // start of our first window that has not been evaluated; 0 if nothing is being counted
	missed []chain.Slot // start slots of the windows missed since our last block
}

// resetCount clears the missed rounds. Counting resumes with a future window.
func (w *watcher) resetCount() {
	w.next = 0
	w.missed = nil
}

func (w *watcher) limitReached() bool { return len(w.missed) >= w.limit }

func (w *watcher) round() chain.Slot { return chain.Slot(len(w.schedule) * chain.WindowSlots) }

// observe reads the chain's state, and evaluates the windows that have become irreversible.
func (w *watcher) observe(ctx context.Context) error {
	info, err := w.currentInfo(ctx)
	if err != nil {
		return err
	}
	schedules, err := w.api.Schedule(ctx)
	if err != nil {
		return err
	}
	schedule := schedules.Active.Names()
	if len(schedule) == 0 {
		return errors.New("it reports no producer schedule")
	}
	_, registered, err := w.api.Registration(ctx, w.producer)
	if err != nil {
		return err
	}
	// Our windows' slots can be computed only while the schedule is known not to have changed.
	changed := schedules.Active.Version != w.version || !slices.Equal(schedule, w.schedule)
	if changed || !registered || w.now().Sub(w.seen).Abs() > maxObservationGap {
		w.resetCount()
	}
	w.info = info
	w.registered = registered
	w.version = schedules.Active.Version
	w.schedule = schedule
	if w.next == 0 && registered {
		// Start one window later, because the schedule was read after the head.
		start := info.Head().Slot.WindowLast() + 1 + chain.WindowSlots
		w.next, _ = start.Next(schedule, func(name string) bool { return name == w.producer })
	}
	if err := w.countMissed(ctx); err != nil {
		return err // if this persists, as when the API has pruned the blocks, the count restarts
	}
	w.seen = w.now()
	return nil
}

// currentInfo returns get_info, unless the API serves another chain or its head is not current.
func (w *watcher) currentInfo(ctx context.Context) (nodeapi.Info, error) {
	info, err := w.api.Info(ctx)
	switch age := w.now().Sub(info.HeadTime.Time).Round(time.Second); {
	case err != nil:
		return info, err
	case info.ChainID != w.chainID:
		return info, fmt.Errorf("it serves the chain %.64q, not the one in last_resort.chain_id", info.ChainID)
	case age > maxHeadAge:
		return info, fmt.Errorf("its head is %s old: it is behind, or the chain has stopped", age)
	case age < -maxHeadAge:
		return info, fmt.Errorf("its head is %s ahead of this machine's clock", age.Abs())
	}
	return info, nil
}

// countMissed evaluates our windows up to the last irreversible block. Later ones prove nothing, because the API may be
// on a fork without our blocks.
func (w *watcher) countMissed(ctx context.Context) error {
	if w.next == 0 || w.next.WindowLast() > w.info.Head().Slot {
		return nil
	}
	final, err := w.api.BlockInfo(ctx, w.info.LIBNum)
	if err != nil {
		return err
	}
	for ; w.next.WindowLast() <= min(final.Block().Slot, w.info.Head().Slot); w.next += w.round() {
		last, err := w.lastBlockUpTo(ctx, w.next.WindowLast())
		switch slot := last.Block().Slot; {
		case err != nil:
			return err
		case slot >= w.next || last.Producer == w.producer:
			w.missed = nil
		case slot+w.round() > w.next.WindowLast(): // others produced since our previous window
			w.missed = append(w.missed, w.next)
			w.missed = w.missed[max(0, len(w.missed)-w.limit):]
		}
	}
	return nil
}

func (w *watcher) lastBlockUpTo(ctx context.Context, slot chain.Slot) (nodeapi.BlockInfo, error) {
	found, err := blocktime.Search(ctx, w.api, w.info, min(slot, w.info.Head().Slot))
	return found.Block, err
}

var errProduced = errors.New("it shows a recent block from the producer")

// confirm checks that our window at slot first and all later ones are empty, including reversible ones. It starts with
// the newest, where a recovered producer is most likely to appear.
func (w *watcher) confirm(ctx context.Context, first chain.Slot) error {
	head := w.info.Head().Slot
	if head < first {
		return errors.New("it is behind")
	}
	for window := head - (head-first)%w.round(); window >= first; window -= w.round() {
		last, err := w.lastBlockUpTo(ctx, window.WindowLast())
		switch {
		case err != nil:
			return err
		case last.Block().Slot >= window || last.Producer == w.producer:
			return errProduced
		}
	}
	return nil
}
