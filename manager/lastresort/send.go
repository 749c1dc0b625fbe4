package lastresort

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/internal/logkey"
	"roundtable/node/nodeapi"
)

const (
	// txLifetime is short, so that a transaction that got stuck cannot take effect after the producer has recovered.
	txLifetime = maxHeadAge + 30*time.Second
	retryDelay = 15 * time.Second
)

// unregistration is a signed unregprod. The chain executes it at most once, however often it is sent.
type unregistration struct {
	nodeapi.Transaction
	since    chain.Slot // the first of the missed windows that justify sending it
	accepted bool
}

// unregister sends unregprod if one API has counted enough missed rounds and no other contradicts it. The producer may
// recover while the APIs refuse or lose the transaction, so they are asked before each sending.
func (s *Switch) unregister(ctx context.Context, usable []*watcher) {
	i := slices.IndexFunc(usable, (*watcher).limitReached)
	if i < 0 {
		s.failure = nil
		return
	}
	if s.pending == nil {
		if s.cfg.Now().Before(s.retryAt) {
			return
		}
		s.retryAt = s.cfg.Now().Add(retryDelay)
	}
	reporter := usable[i]
	err := corroborate(ctx, reporter, usable)
	if errors.Is(err, errProduced) {
		s.cfg.Log.Info("not sending unregprod", "reason", err)
		reporter.resetCount()
		s.dropPending()
		s.failure = nil
		return
	}
	if err == nil && s.pending == nil {
		s.pending, err = s.sign(ctx, reporter, usable)
	}
	switch {
	case err == nil:
		s.deliver(ctx, usable)
	case s.pending == nil || !s.pending.accepted:
		s.fail(err)
	}
}

// reviewPending drops the pending transaction once the producer is unregistered, the missed rounds no longer justify
// it, or it has expired.
func (s *Switch) reviewPending(usable []*watcher) {
	switch {
	case s.pending == nil:
	case slices.ContainsFunc(usable, func(w *watcher) bool { return !w.registered }):
		s.cfg.Log.Warn("the producer is unregistered; register it again when it can produce", "producer", s.producer)
		s.pending = nil
		s.resetCount()
	case !slices.ContainsFunc(usable, (*watcher).limitReached) || usable[0].info.HeadTime.After(s.pending.Expires):
		s.dropPending()
	}
}

func (s *Switch) dropPending() {
	if s.pending != nil && s.pending.accepted { // either it was lost, or the producer re-registered between two polls
		s.resetCount()
	}
	s.pending = nil
}

func (s *Switch) resetCount() {
	for _, w := range s.watchers {
		w.resetCount()
	}
}

func (s *Switch) fail(err error) {
	s.failure = fmt.Errorf("unregprod is due, but was not sent: %w", err)
}

// corroborate asks all APIs about the windows that reporter found empty, and all later ones. reporter must respond;
// other APIs that fail are ignored.
func corroborate(ctx context.Context, reporter *watcher, usable []*watcher) error {
	for _, w := range usable {
		if !w.registered || !slices.Equal(w.schedule, reporter.schedule) {
			return fmt.Errorf("%s and %s disagree about the registration or the schedule", reporter.host, w.host)
		}
	}
	first := reporter.missed[0]
	errs := forEachWatcher(ctx, usable, func(ctx context.Context, w *watcher) error { return w.confirm(ctx, first) })
	if i := slices.IndexFunc(errs, func(err error) bool { return errors.Is(err, errProduced) }); i >= 0 {
		return errs[i]
	}
	return errs[slices.Index(usable, reporter)]
}

func (s *Switch) sign(ctx context.Context, reporter *watcher, usable []*watcher) (*unregistration, error) {
	key, err := s.authorize(ctx, usable)
	if err != nil {
		return nil, err
	}
	var data nodeapi.Packer
	data.Name(nodeapi.Name(s.producer))
	packed, err := data.Bytes()
	if err != nil {
		return nil, err
	}
	signed, err := nodeapi.Sign(reporter.info, txLifetime, key, nodeapi.Action{
		Account: contract, Name: unregprod, Data: packed,
		Auth: []nodeapi.Permission{{Actor: nodeapi.Name(s.producer), Name: nodeapi.Name(s.permission)}},
	})
	if err != nil {
		return nil, err
	}
	return &unregistration{Transaction: signed, since: reporter.missed[0]}, nil
}

// deliver sends the pending transaction through every API, because an accepted transaction may never reach a block.
func (s *Switch) deliver(ctx context.Context, usable []*watcher) {
	p := s.pending
	errs := forEachWatcher(ctx, usable, func(ctx context.Context, w *watcher) error {
		if _, err := w.api.SendTransaction(ctx, p.Transaction); !errors.Is(err, nodeapi.ErrDuplicateTransaction) {
			return err
		}
		return nil
	})
	switch {
	case p.accepted:
	case slices.Contains(errs, nil):
		p.accepted = true
		s.failure = nil
		s.report.sent++
		s.report.sentAt = s.cfg.Now()
		s.report.transaction = p.ID
		s.cfg.Log.Error("sent unregprod: the producer has stopped producing", "producer", s.producer,
			"missed_rounds", s.cfg.MissedRounds, "since", chain.UTC(p.since.UnixMilli()), "transaction", p.ID)
	default:
		s.cfg.Log.Debug("no API accepted unregprod", logkey.Err, errors.Join(errs...))
		s.fail(errors.Join(errs...))
	}
}
