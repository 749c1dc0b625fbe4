// Package lastresort unregisters a producer that has stopped producing, so that the chain no longer waits for it.
//
// It is needed when nothing else works, so it uses neither the cluster nor the local node: each member that has it
// configured watches the chain through outside APIs, and decides independently. Sending unregprod twice is harmless.
// Sending it by mistake is not, so a round counts as missed only if that is certain.
package lastresort

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/config"
	"roundtable/internal/logkey"
	"roundtable/internal/panics"
	"roundtable/internal/redact"
	"roundtable/node/nodeapi"
)

const (
	pollInterval   = 3 * time.Second
	requestTimeout = 4 * time.Second
	// stepTimeout limits each API's time per step, so that a slow one does not block the others.
	stepTimeout = 10 * time.Second
)

// chainAPI is an outside API: a *nodeapi.Client.
type chainAPI interface {
	Call(ctx context.Context, path string, in, out any) error
	Info(ctx context.Context) (nodeapi.Info, error)
	BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error)
	Schedule(ctx context.Context) (nodeapi.Schedules, error)
	Registration(ctx context.Context, name string) (nodeapi.Producer, bool, error)
	SendTransaction(ctx context.Context, t nodeapi.Transaction) (uint32, error)
	Close()
}

// Config configures a Switch.
type Config struct {
	config.LastResort
	BlockKeys func() []string // the public keys of the local signer, if there is one
	Held      func() bool     // reports whether the cluster is held (fsm.Hold); may be nil
	Now       func() time.Time
	Log       *slog.Logger
}

// Switch is one member's last resort, a dead man's switch. Only Run modifies it; other goroutines read its published
// report.
type Switch struct {
	cfg                  Config
	producer, permission string
	connect              func(url string) (chainAPI, error)
	published            atomic.Pointer[report]

	watchers []*watcher
	key      keyCheck
	pending  *unregistration // signed, but not yet confirmed or expired
	retryAt  time.Time       // earliest time of the next attempt to sign
	failure  error           // why unregprod has not been sent although it is due
	report   report
}

// New returns a Switch for a validated configuration. A disabled Switch does nothing.
func New(cfg Config) *Switch {
	s := &Switch{cfg: cfg}
	s.producer, s.permission, _ = strings.Cut(cfg.Permission, "@")
	s.connect = func(url string) (chainAPI, error) { return nodeapi.NewRemote(url, requestTimeout) }
	return s
}

// Run watches the chain until ctx ends.
func (s *Switch) Run(ctx context.Context) {
	if s.cfg.MissedRounds == 0 {
		return
	}
	for _, url := range s.cfg.APIs {
		api, err := s.connect(url)
		if err != nil {
			s.publish(err)
			return
		}
		defer api.Close()
		s.watchers = append(s.watchers, &watcher{
			host: redact.URLHost(url), api: api, chainID: s.cfg.ChainID,
			producer: s.producer, limit: s.cfg.MissedRounds, now: s.cfg.Now,
		})
	}
	s.cfg.Log.Info("watching the chain", "producer", s.producer, "missed_rounds", s.cfg.MissedRounds)
	for {
		problem := s.step(ctx)
		if ctx.Err() != nil {
			return
		}
		s.publish(problem)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollInterval):
		}
	}
}

// step checks the chain once and acts. It returns any problem that keeps the switch from working.
func (s *Switch) step(ctx context.Context) error {
	usable, err := s.observe(ctx)
	if len(usable) == 0 {
		return fmt.Errorf("no outside API is usable: %w", err)
	}
	s.checkKey(ctx, usable)
	s.reviewPending(usable)
	if s.cfg.Held != nil && s.cfg.Held() { // after the takeover, the cluster gets the full time to produce
		s.resetCount()
		s.dropPending()
	}
	s.unregister(ctx, usable)
	if s.key.err != nil {
		return s.key.err
	}
	return s.failure
}

// observe updates all watchers. It returns those with a current view of the chain, and the errors of the others.
func (s *Switch) observe(ctx context.Context) (usable []*watcher, err error) {
	errs := forEachWatcher(ctx, s.watchers, func(ctx context.Context, w *watcher) error { return w.observe(ctx) })
	for i, w := range s.watchers {
		switch failed := errs[i] != nil; {
		case ctx.Err() != nil:
		case failed && !w.failing:
			s.cfg.Log.Warn("an outside API is not usable", logkey.Err, errs[i])
		case !failed && w.failing:
			s.cfg.Log.Info("an outside API is usable again", "api", w.host)
		}
		w.failing = errs[i] != nil
		if !w.failing {
			usable = append(usable, w)
		}
	}
	return usable, errors.Join(errs...)
}

var errPanicked = errors.New("the call panicked")

// forEachWatcher calls f for all watchers concurrently, and returns their errors in order.
func forEachWatcher(ctx context.Context, watchers []*watcher, f func(context.Context, *watcher) error) []error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	errs := make([]error, len(watchers))
	var wg sync.WaitGroup
	for i, w := range watchers {
		wg.Go(func() {
			defer panics.Recover(ctx)
			err := errPanicked // overwritten if f returns
			defer func() {
				if err != nil {
					errs[i] = fmt.Errorf("%s: %w", w.host, err)
				}
			}()
			err = f(ctx, w)
		})
	}
	wg.Wait()
	return errs
}
