package manager

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/internal/panics"
)

// guard catches one feature's panics. After the first, it cancels the feature's loops and skips its callbacks, because
// their state may be corrupt and a lock may never be released.
type guard struct {
	alive   context.Context // canceled at the first panic
	onPanic panics.Handler
}

// newGuard returns a guard that passes every panic to report.
func newGuard(report panics.Handler) *guard {
	alive, stop := context.WithCancel(context.Background())
	return &guard{alive: alive, onPanic: func(value any, stack []byte) {
		defer stop()
		report(value, stack)
	}}
}

func (g *guard) stopped() bool { return g.alive.Err() != nil }

// withPanicHandler returns a context in which panics.Recover stops the feature.
func (g *guard) withPanicHandler(ctx context.Context) context.Context {
	return panics.WithHandler(ctx, g.onPanic)
}

// call calls f, unless the feature has stopped.
func (g *guard) call(f func()) {
	if g.stopped() {
		return
	}
	defer panics.Recover(g.withPanicHandler(g.alive))
	f()
}

// run runs a loop until it returns or the feature stops. It does not wait for a stopped feature's loop: that loop may
// be blocked on the goroutine that panicked, and waiting would keep this member from becoming leader again.
func (g *guard) run(ctx context.Context, loop func(context.Context)) {
	ctx, cancel := context.WithCancel(g.withPanicHandler(ctx))
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		g.call(func() { loop(ctx) })
	}()
	select {
	case <-done:
	case <-g.alive.Done():
	}
}

// guarded wraps a feature's callback so that it returns the zero value once the feature has stopped.
func guarded[T any](g *guard, f func() T) func() T {
	return func() (v T) {
		g.call(func() { v = f() })
		return v
	}
}

// extension wraps the callbacks of a feature's extension.
func (g *guard) extension(e api.Extension) api.Extension {
	if check := e.Alerts.Check; check != nil {
		e.Alerts.Check = func(s *status.Snapshot, alerts *status.Alerts) { g.call(func() { check(s, alerts) }) }
	}
	if e.Metrics != nil {
		e.Metrics = guardedCollector{g, e.Metrics}
	}
	e.Routes = slices.Clone(e.Routes)
	for i, route := range e.Routes {
		if route.Handle != nil {
			e.Routes[i].Handle = g.handler(route.Handle)
		}
	}
	return e
}

var errPanicked = errors.New("the feature has panicked")

// handler catches the panics of goroutines that a request starts. Panics in the handler itself are caught by the server
// and fail only the request. A stopped feature keeps its routes, so that an operator can still read and change its
// state.
func (g *guard) handler(handle api.Handler) api.Handler {
	return func(r *api.Request) (api.Response, error) {
		var panicked atomic.Bool
		r.Request = r.WithContext(panics.WithHandler(r.Context(), func(value any, stack []byte) {
			panicked.Store(true)
			g.onPanic(value, stack)
		}))
		response, err := handle(r)
		if panicked.Load() {
			return api.Response{}, errPanicked
		}
		return response, err
	}
}

type guardedCollector struct {
	guard   *guard
	metrics prometheus.Collector
}

// Describe implements prometheus.Collector.
func (c guardedCollector) Describe(out chan<- *prometheus.Desc) {
	c.guard.call(func() { c.metrics.Describe(out) })
}

// Collect implements prometheus.Collector.
func (c guardedCollector) Collect(out chan<- prometheus.Metric) {
	collected := make(chan prometheus.Metric)
	go func() {
		defer close(collected)
		c.guard.call(func() { c.metrics.Collect(collected) })
	}()
	for metric := range collected {
		out <- guardedMetric{metric, c.guard}
	}
}

// guardedMetric is for metrics such as a GaugeFunc, which run the feature's code after Collect has returned.
type guardedMetric struct {
	prometheus.Metric
	guard *guard
}

// Write implements prometheus.Metric.
func (m guardedMetric) Write(out *dto.Metric) error {
	err := errPanicked
	m.guard.call(func() { err = m.Metric.Write(out) })
	return err
}
