package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"roundtable/drill/stall"
	"roundtable/internal/hint"
)

// campaign performs all runs of a Plan on one system: Roundtable or a baseline.
type campaign struct {
	Plan
	scenario scenario
	baseline string         // baseline kind; "" for Roundtable
	machine  *stall.Monitor // set by run
}

// run distributes the runs over parallel workers and merges their reports.
func (c campaign) run(ctx context.Context) (Report, error) {
	if err := os.MkdirAll(c.Sandbox.Dir, 0o700); err != nil {
		return Report{}, fmt.Errorf("drill: %w", err)
	}
	began := time.Now()
	var err error
	if c.machine, err = stall.Watch(c.Sandbox.Dir); err != nil {
		return Report{}, err
	}
	defer c.machine.Close()
	reports := make([]Report, c.Parallel)
	errs := make([]error, c.Parallel)
	var wg sync.WaitGroup
	for worker := range c.Parallel {
		var runs []int
		for run := worker + 1; run <= c.Runs; run += c.Parallel {
			if c.Only == 0 || run == c.Only {
				runs = append(runs, run)
			}
		}
		wg.Go(func() { reports[worker], errs[worker] = c.runWorker(ctx, worker, runs) })
	}
	wg.Wait()
	r := Report{Scenario: c.Scenario, System: cmp.Or(c.baseline, "roundtable"), Runs: c.Runs, Seed: c.Seed, Fence: "gate", LatencyMs: c.Sandbox.Latency.Milliseconds(), Namespaces: c.Sandbox.Namespaces, Dir: c.Sandbox.Dir}
	if c.baseline != "" {
		r.Fence = "none"
	}
	r.Setup, r.Limit = c.setup(), c.limit()
	for _, part := range reports {
		r.add(part)
	}
	r.summarize()
	if c.Sandbox.FullBlocks && len(r.Events) > 0 {
		r.requireAhead()
	}
	err = annotateOverload(errors.Join(errs...), c.machine, began)
	planned := c.Runs
	if c.Only > 0 {
		planned = 1
	}
	r.Runs = len(r.Events)
	if r.Runs < planned {
		r.Failures = append(r.Failures, fmt.Sprintf("aborted after %d of %d runs: %v", r.Runs, planned, err))
	}
	return r, err
}

// limit returns how many slots one run may miss, or nil if there is no limit.
func (c campaign) limit() *int {
	if c.scenario.limits == nil || c.baseline != "" {
		return nil
	}
	return new(c.scenario.limits.limitFor(c.Sandbox))
}

// setup describes the options that differ from the defaults.
func (p Plan) setup() string {
	o := p.Sandbox
	var parts []string
	for _, part := range []struct {
		set  bool
		text string
	}{
		{o.Managers != 0 && o.Managers != 3, fmt.Sprintf("%d members", o.Managers)},
		{o.Witnesses == 1, "a witness"},
		{o.Witnesses > 1, fmt.Sprintf("%d witnesses", o.Witnesses)},
		{o.Latency > 0, fmt.Sprintf("%d ms round trip", 2*o.Latency.Milliseconds())},
		{o.Producers > 1, fmt.Sprintf("%d producers", o.Producers)},
		{o.Producers > 1 && p.InWindow, "events in our window"},
		{o.FullBlocks, "full blocks"},
		{o.Profile != "", "the profile " + o.Profile},
		{o.FixedLease, "the fixed lease"},
		{!isSimulated(o.Nodeos), "a real nodeos"},
	} {
		if part.set {
			parts = append(parts, part.text)
		}
	}
	return strings.Join(parts, ", ")
}

// With longRoundProducers or more producers, starting a new cluster is quicker than waiting for our next window.
const longRoundProducers = 8

func (p Plan) repeatCommand(run int) string {
	text := fmt.Sprintf("drill %s --seed %d --runs %d --only %d", p.Scenario, p.Seed, p.Runs, run)
	for _, f := range []struct {
		name  string
		set   bool
		value any
	}{
		{"length", p.Length > 0, p.Length}, {"longest", p.Longest > 0, p.Longest}, {"latency", p.Sandbox.Latency > 0, p.Sandbox.Latency},
		{"producers", p.Sandbox.Producers > 1, p.Sandbox.Producers}, {"managers", p.Sandbox.Managers > 0, p.Sandbox.Managers},
		{"savanna", p.Sandbox.Savanna, true}, {"nodeos", p.Sandbox.Nodeos != "", hint.Quote(p.Sandbox.Nodeos)},
		{"netns", p.Sandbox.Namespaces, true}, {"witnesses", p.Sandbox.Witnesses > 0, p.Sandbox.Witnesses},
		{"fixed-lease", p.Sandbox.FixedLease, true}, {"full-blocks", p.Sandbox.FullBlocks, true}, {"in-window", p.InWindow, true},
		{"profile", p.Sandbox.Profile != "", p.Sandbox.Profile}, {"tls", p.Sandbox.Secure, true},
		{"nodeos-next", p.Sandbox.NodeosNext != "", hint.Quote(p.Sandbox.NodeosNext)},
	} {
		if f.set {
			text += fmt.Sprintf(" --%s=%v", f.name, f.value)
		}
	}
	return text
}

// length applies Plan.Length and Plan.Longest to a fault's random duration.
func (p Plan) length(randomLength time.Duration) time.Duration {
	if p.Length > 0 {
		return p.Length
	}
	if p.Longest > 0 {
		return min(randomLength, p.Longest)
	}
	return randomLength
}

// runWorker performs its runs in order, and reuses a sandbox for as long as the cluster recovers.
func (c campaign) runWorker(ctx context.Context, worker int, runs []int) (Report, error) {
	var all Report
	for n := 1; len(runs) > 0; n++ {
		o := c.Sandbox
		o.Baseline = c.baseline
		name := fmt.Sprintf("%s-%s-%d.%d", c.Scenario, cmp.Or(c.baseline, "roundtable"), worker+1, n)
		o.Dir = unusedPath(filepath.Join(c.Sandbox.Dir, name))
		if c.scenario.needs != nil {
			c.scenario.needs(&o)
		}
		o.earlyWindow = c.InWindow && o.Producers >= longRoundProducers
		batch := runs
		if c.scenario.fresh || o.earlyWindow {
			batch = runs[:1]
		}
		done, r, err := c.runInSandbox(ctx, o, batch)
		all.add(r)
		if err != nil {
			return all, err
		}
		runs = runs[done:]
		if r.clean() || c.baseline != "" {
			if err := os.RemoveAll(o.Dir); err != nil {
				return all, fmt.Errorf("drill: %w", err)
			}
		}
	}
	return all, nil
}

// unusedPath returns path, with a number appended if it exists: an earlier drill may have kept its logs there.
func unusedPath(path string) string {
	candidate := path
	for n := 2; ; n++ {
		if _, err := os.Lstat(candidate); err != nil { // creating the folder reports any other error
			return candidate
		}
		candidate = fmt.Sprintf("%s-%d", path, n)
	}
}

// runInSandbox performs runs on a new sandbox until the cluster fails to recover, and returns how many it performed.
func (c campaign) runInSandbox(ctx context.Context, o Options, runs []int) (done int, r Report, err error) {
	s, err := NewSandbox(o)
	if err != nil {
		return 0, Report{}, err
	}
	r.Nodeos = s.opts.Nodeos
	r.Scenario = c.Scenario
	r.Limit = c.limit() // needed to keep the logs if a limit is exceeded
	d := &drill{Sandbox: s, machine: c.machine, length: c.length, inWindow: c.InWindow,
		faultsInWindow: c.InWindow && !c.scenario.planned}
	closed := false
	finish := func() error {
		if closed {
			return nil
		}
		closed = true
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		return s.Close(stop)
	}
	defer func() { err = errors.Join(err, d.stopLoad(), finish()) }()
	if err := s.Start(); err != nil {
		return 0, r, err
	}
	if err := s.yieldToOutsideNode(ctx); err != nil {
		return 0, r, err
	}
	if err := d.settle(ctx); err != nil {
		return 0, r, err
	}
	if err := s.checkLease(ctx); err != nil {
		return 0, r, err
	}
	first := slotAt(time.Now()) + 1
	var canceled error
	for _, run := range runs {
		d.rand = rand.New(rand.NewPCG(uint64(c.Seed), uint64(run)))
		e, failed := d.runOnce(ctx, c.scenario)
		canceled = ctx.Err()
		if canceled != nil {
			break // the completed runs are still checked
		}
		done++
		e.Run = run
		line := fmt.Sprintf("%s %s run %d: %s %s -> %s", s.system.name(), c.Scenario, run, e.What, e.From, e.To)
		if failed != nil {
			e.Failure = failed.Error()
			r.Unrecovered++
			r.Failures = append(r.Failures, fmt.Sprintf("run %d (repeat it with: %s): %s: %v", run, c.repeatCommand(run), e.What, failed))
			line += ": " + e.Failure
		}
		r.Events = append(r.Events, e)
		r.Revived += e.Revived
		fmt.Fprintln(c.Progress, line)
		if failed != nil {
			break
		}
	}
	last := slotAt(time.Now()) - 1
	err = d.check(context.WithoutCancel(ctx), &r, first, last, finish)
	stalls := d.stalls()
	if c.scenario.loadsMachine {
		stalls = withoutOwnLoad(stalls, r.Events)
	}
	r.recordStalls(stalls)
	if err != nil && c.baseline != "" { // a baseline may end without a readable chain; its double signatures were still counted
		err = nil
	}
	return done, r, errors.Join(err, canceled)
}
