package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"roundtable/drill/stall"
	"roundtable/internal/clock"
	"roundtable/internal/hint"
	"roundtable/node/trial"
)

// Plan describes a drill.
type Plan struct {
	Scenario  string
	Runs      int
	Only      int           // repeat only this run; 0 for all
	Seed      int64         // seeds all random choices; those of run N depend only on Seed and N
	Parallel  int           // concurrent sandboxes, which share the runs; default 1
	Length    time.Duration // duration of every fault; 0 for random
	Longest   time.Duration // caps the random length; 0 for no cap
	Baselines bool          // also run the scenario on the conventional setups
	InWindow  bool          // with several producers, act during our windows; otherwise faults occur between them
	Sandbox   Options
	Progress  io.Writer // a line per run; nil for none
}

const (
	settleTimeout      = 60 * time.Second // for a cluster to start, or a member to come back
	stableTime         = time.Second      // how long a cluster must stay healthy to count as settled
	settlePollInterval = 200 * time.Millisecond
	handoffTimeout     = 15 * time.Second
	trailingSlots      = 4 // slots watched after a fault or operation ends
)

// Run runs a scenario on new sandboxes and checks the result. Failed runs are part of the report. An error means that
// the drill could not be completed.
func Run(ctx context.Context, p Plan) (Report, error) {
	act, err := scenarioOf(p.Scenario)
	switch {
	case err != nil:
		return Report{}, err
	case !act.runsOn(p.Sandbox.Nodeos):
		return Report{}, hint.With(fmt.Errorf("drill: %s works only with the stand-in", act.name), "omit --nodeos")
	case p.Runs < 1:
		return Report{}, fmt.Errorf("drill: the number of runs must be at least 1, not %d", p.Runs)
	case p.Length < 0 || p.Longest < 0:
		return Report{}, fmt.Errorf("drill: a fault cannot last %s", min(p.Length, p.Longest))
	case p.Only < 0 || p.Only > p.Runs:
		return Report{}, fmt.Errorf("drill: there is no run %d of %d", p.Only, p.Runs)
	}
	p.Parallel = max(1, min(p.Parallel, p.Runs))
	p.Progress = &lockedWriter{w: cmp.Or[io.Writer](p.Progress, io.Discard)}
	if p.Sandbox.Dir == "" {
		if p.Sandbox.Dir, err = os.MkdirTemp(trial.ChoosePlace(trial.Places("")...), "roundtable-"); err != nil {
			return Report{}, fmt.Errorf("drill: %w", err)
		}
	}
	if p.Sandbox.Namespaces {
		if err := checkBridge(); err != nil {
			return Report{}, err
		}
		if act.name == "mix" {
			if err := checkDelay(); errors.Is(err, errNoDelay) {
				fmt.Fprintf(p.Progress, "packet loss is injected without latency: %v\n", err)
			}
		}
	}
	r, err := campaign{Plan: p, scenario: act}.run(ctx)
	if err != nil || !p.Baselines {
		return r, err
	}
	if act.skipBaselines != "" {
		r.Note = "not run on the baselines: " + act.skipBaselines
		return r, nil
	}
	err = runBaselines(ctx, p, act, &r)
	return r, err
}

type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (s *lockedWriter) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.w.Write(b)
}

// drill is a scenario in progress on one sandbox.
type drill struct {
	*Sandbox
	machine       *stall.Monitor // nil if missed slots are not checked
	rand          *rand.Rand
	load          []*process
	loadToken     string                                         // of the clients of the scenario load; "" before fillState
	revived       int                                            // managers restarted in this run after a deliberate exit
	faultDuration time.Duration                                  // length of the current fault
	length        func(randomLength time.Duration) time.Duration // overrides a fault's random length; may be nil

	inWindow       bool // Plan.InWindow
	faultsInWindow bool // inWindow and the scenario is not planned, so the holder may change mid-window
}

// runOnce performs the scenario once and waits until the cluster has recovered.
func (d *drill) runOnce(ctx context.Context, s scenario) (Event, error) {
	if err := d.waitForSeparateLeader(ctx); err != nil {
		return Event{}, err
	}
	if s.pickVictim != nil { // choose the target first: that takes time and must not delay the fault
		if _, err := s.pickVictim(d, ctx); err != nil {
			return Event{What: s.name}, err
		}
	}
	at := d.randomEventTime(time.Now(), s.planned)
	unsteady, err := d.awaitFault(ctx, s.limits, func(ctx context.Context) error {
		for at.Before(time.Now()) { // if late, wait a whole round, so that the seed still determines the offset
			at = at.Add(d.roundTime())
		}
		return clock.Sleep(ctx, time.Until(at))
	})
	if err != nil {
		return Event{What: s.name}, err
	}
	prepared := time.Now()
	d.revived = 0
	exposed := d.watchExposure(ctx)
	e, err := s.act(d, ctx)
	e.PreparedAt = prepared
	e.Harmless = s.keepsHolder
	e.unsteady = unsteady
	if err == nil {
		err = d.settle(ctx)
	}
	e.RecoveredAt = time.Now()
	if err == nil && d.hasGaps() {
		from := time.Now()
		if d.inWindow {
			from = prepared
		}
		err = d.waitForWindowEnd(ctx, from)
	}
	if err == nil {
		err = clock.Sleep(ctx, trailingSlots*500*time.Millisecond)
	}
	e.LastSlot = slotAt(time.Now())
	e.Revived = d.revived
	e.Exposure = exposed()
	if v, viewErr := d.currentView(ctx); viewErr == nil {
		e.To = v.Holder
	}
	return e, err
}

// settle waits until every running manager is fit and one of them is producing. That must remain true for a while,
// because a manager may react to a fault just after it has ended, for example by releasing the lease.
func (d *drill) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout+d.extraTimeout())
	defer cancel()
	var since time.Time
	if err := Poll(ctx, settlePollInterval, func(ctx context.Context) error {
		if err := d.revive(); err != nil {
			return permanentError{err}
		}
		if err := cmp.Or(d.system.settled(ctx, d.Sandbox), d.checkRecoverable()); err != nil {
			since = time.Time{}
			return err
		}
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) < stableTime {
			return errors.New("it has not been stable for long enough")
		}
		return nil
	}); err != nil {
		return fmt.Errorf("the cluster did not settle: %w", err)
	}
	return nil
}

// revive restarts the managers that have exited, as a service manager would, and counts them.
func (d *drill) revive() error {
	n, err := d.Revive()
	d.revived += n
	return err
}

// sleepAndRevive sleeps, restarting any manager that exits in the meantime.
func (d *drill) sleepAndRevive(ctx context.Context, length time.Duration) error {
	for end := time.Now().Add(length); ; {
		rest := time.Until(end)
		if rest <= 0 {
			return nil
		}
		if err := clock.Sleep(ctx, min(rest, 200*time.Millisecond)); err != nil {
			return err
		}
		if err := d.revive(); err != nil {
			return err
		}
	}
}

// sleepRandom waits for a random time shorter than span.
func (d *drill) sleepRandom(ctx context.Context, span time.Duration) error {
	return clock.Sleep(ctx, time.Duration(d.rand.Int64N(int64(span))))
}

var errNoStandby = errors.New("drill: this step needs a standby (use --managers 2 or more)")

// otherMember picks a random member other than the given one.
func (d *drill) otherMember(id string) (*Member, error) {
	list := slices.DeleteFunc(slices.Clone(d.Members), func(m *Member) bool { return m.ID == id })
	if len(list) == 0 {
		return nil, errNoStandby
	}
	return list[d.rand.IntN(len(list))], nil
}
