package attach

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/stuck"
	"roundtable/node/attach/running"
)

// A mainnet node spends minutes writing its state after it has stopped signing.

// minClosedTime is how long to wait after the old node's API closes, so that its last blocks can propagate.
const minClosedTime = time.Second

// watchableAPI returns the old node's producer API if it responds and takeOverEarly is allowed.
func (m *move) watchableAPI(ctx context.Context) Endpoint {
	if !m.earlyTakeover || m.r.Config == "" || m.probe(ctx, m.r.ProducerAPI) != nil {
		return Endpoint{}
	}
	return m.r.ProducerAPI
}

func (m *move) probe(ctx context.Context, e Endpoint) error {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	_, err := query(ctx, m.host, e, nodeAPI.Paused)
	return err
}

// takeOverEarly gives production to another member while the old node is still exiting. nodeos closes its listener only
// after its main loop, which does the signing, has exited. So a refused connection proves that it has stopped signing;
// a timeout does not. The guard file (an invalid config.ini) keeps a new nodeos from starting.
func (e *oldNodeStop) takeOverEarly(ctx context.Context, old []oldNode) error {
	if e.api.Address == "" {
		return nil
	}
	guarded, err := e.r.hasGuardFile()
	if err != nil {
		return err
	}
	if e.tookOver {
		if guarded {
			return nil
		}
		e.mustYieldNow = true
		return &Problem{"something has rewritten " + e.r.Config + ", so the old node can be started again", ""}
	}
	hasNewProcess := slices.ContainsFunc(old, func(n oldNode) bool {
		return !slices.ContainsFunc(e.initial, func(p running.Process) bool { return p.PID == n.PID })
	})
	err = e.probe(ctx, e.api)
	if !guarded || hasNewProcess || (!errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, fs.ErrNotExist)) {
		e.apiClosedAt = time.Time{}
		return nil
	}
	e.apiClosedAt = cmp.Or(e.apiClosedAt, e.Now())
	if e.since(e.apiClosedAt) < minClosedTime {
		return nil
	}
	state, err := e.state(ctx)
	if err != nil || state.Fit == "" {
		return err
	}
	e.yielded = false
	if state.holder() == "" {
		if err := e.Cluster.TakeOver(ctx); err != nil {
			return err
		}
	}
	e.tookOver = true
	e.Say("the old node has stopped signing: the cluster takes over while that node writes its state")
	return nil
}

// pollWhile is like pollUntil, but renews the timeout while progressing returns true.
func (m *move) pollWhile(ctx context.Context, limit time.Duration, awaited string,
	check func(context.Context) (missing string, err error), progressing func() bool,
) error {
	for {
		if err := m.pollUntil(ctx, limit, awaited, check); !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil || !progressing() {
			return err
		}
	}
}

// awaitExit polls check, renewing the timeout while a nodeos is busy with the data.
func (m *move) awaitExit(ctx context.Context, awaited string, check func(context.Context) (string, error)) error {
	return m.pollWhile(ctx, exitTimeout, awaited, check, func() bool {
		nodes, _ := m.host.Using(m.r.Data)
		return m.System.fakeHost == nil && slices.ContainsFunc(nodes, func(n running.Node) bool { return isBusy(ctx, n.PID) })
	})
}

// isBusy samples a process briefly, and reports whether it is processing data.
func isBusy(ctx context.Context, pid int) bool {
	const sampleTime = 5 * time.Second
	group, err := syscall.Getpgid(pid)
	before := stuck.Workload{pid: stuck.WorkloadOf(group)[pid]}
	if err != nil || clock.Sleep(ctx, sampleTime) != nil {
		return false
	}
	advances, _ := stuck.WorkloadOf(group).Since(before, sampleTime)
	return advances
}
