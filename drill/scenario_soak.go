package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// SoakPlan describes a soak test.
type SoakPlan struct {
	Length   time.Duration
	Every    time.Duration // interval between progress lines; default one minute
	Sandbox  Options       // for both clusters; Dir is required, and FixedLease is ignored
	Progress io.Writer     // nil for none
}

// Soak runs two clusters side by side, one with the default (adaptive) lease and one with a fixed-length lease, while
// transactions and jobs run and every core is kept busy. It returns a report for each. If ctx is canceled early, the
// reports cover the time up to that point.
func Soak(ctx context.Context, p SoakPlan) (reports []Report, err error) {
	if p.Length <= 0 || p.Every < 0 || p.Sandbox.Dir == "" {
		return nil, errors.New("drill: a soak test needs a length and a folder")
	}
	progress := cmp.Or[io.Writer](p.Progress, io.Discard)
	pair := []*soakCluster{{lease: "adaptive"}, {lease: "fixed"}}
	both := func(f func(*soakCluster) error) error {
		errs := make([]error, len(pair))
		var wg sync.WaitGroup
		for i, c := range pair {
			wg.Go(func() { errs[i] = f(c) })
		}
		wg.Wait()
		return errors.Join(errs...)
	}
	defer func() { err = errors.Join(err, both(func(c *soakCluster) error { return c.close(ctx) })) }()
	if err := both(func(c *soakCluster) error { return c.start(ctx, p.Sandbox) }); err != nil {
		return nil, err
	}
	load := pair[0]
	if err := load.startLoad(); err != nil {
		return nil, err
	}
	cpu, err := readCPU()
	if err != nil {
		return nil, err
	}
	began := time.Now()
	if err := both(func(c *soakCluster) error { return c.begin(ctx, began) }); err != nil {
		return nil, err
	}
	fmt.Fprintf(progress, "both clusters are producing; %d processes keep the cores busy for %s\n", len(load.load),
		p.Length)
	var abortErr error
	for end := began.Add(p.Length); time.Now().Before(end); {
		length := min(time.Until(end), cmp.Or(p.Every, time.Minute))
		if abortErr = both(func(c *soakCluster) error { return c.sleepAndRevive(ctx, length) }); abortErr != nil {
			abortErr = cmp.Or(ctx.Err(), abortErr) // an interruption stops both clusters, but is reported once
			break
		}
		for _, c := range pair {
			fmt.Fprintf(progress, "%8s  %-8s  %s\n", time.Since(began).Round(time.Second), c.lease, c.progress(ctx, cpu))
		}
	}
	used, err := cpu.usedSince()
	last := slotAt(time.Now()) - 1
	err = errors.Join(err, load.stopLoad(), both(func(c *soakCluster) error { return c.finish(ctx, last, used) }))
	for _, c := range pair {
		if abortErr != nil {
			c.report.Note = fmt.Sprintf("aborted after %s", slotTime(last).Sub(began).Round(time.Second))
		}
		reports = append(reports, c.report)
	}
	return reports, errors.Join(abortErr, err)
}

// SoakCounts holds a soak test's counters, other than the slot counts.
type SoakCounts struct {
	Failovers  int     `json:"failovers"`   // new epochs of the lease
	Elections  int     `json:"elections"`   // new raft terms, including leadership transfers
	JobsDone   int     `json:"jobs_done"`   // completed job runs
	CPUPercent float64 `json:"cpu_percent"` // of all cores of the machine
}

// String formats the counts on one line.
func (c SoakCounts) String() string {
	return fmt.Sprintf("failovers %d, elections %d, jobs done %d, machine's CPU %.1f %%",
		c.Failovers, c.Elections, c.JobsDone, c.CPUPercent)
}

type soakCluster struct {
	drill
	lease  string
	began  time.Time
	before SoakCounts // the counts when the soak began
	report Report
	closed bool
}

func (c *soakCluster) start(ctx context.Context, o Options) (err error) {
	o.Dir = unusedPath(filepath.Join(o.Dir, "soak-"+c.lease))
	o.FixedLease = c.lease == "fixed"
	if c.Sandbox, err = NewSandbox(o); err != nil {
		return err
	}
	c.report = Report{Scenario: "soak-" + c.lease, System: c.system.name(), Runs: 1, Fence: "gate", Nodeos: c.opts.Nodeos,
		LatencyMs: o.Latency.Milliseconds(), Setup: Plan{Sandbox: o}.setup(), Dir: o.Dir}
	for name, text := range c.exampleJobs() {
		if err := os.WriteFile(filepath.Join(c.JobsDir(), name+".toml"), []byte(text), 0o600); err != nil {
			return fmt.Errorf("drill: %w", err)
		}
	}
	if err := c.Start(); err != nil {
		return err
	}
	if err := c.settle(ctx); err != nil {
		return err
	}
	return errors.Join(c.checkLease(ctx), c.waitForSeparateLeader(ctx))
}

func (c *soakCluster) begin(ctx context.Context, at time.Time) (err error) {
	c.began = at
	c.before, err = c.counts(ctx)
	return err
}

// counts asks the cluster for its counts since the soak began.
func (c *soakCluster) counts(ctx context.Context) (SoakCounts, error) {
	o, err := c.Overview(ctx)
	if err != nil {
		return SoakCounts{}, err
	}
	m, err := c.Member(o.Member)
	if err != nil {
		return SoakCounts{}, err
	}
	list, err := m.APIClient().Jobs(ctx)
	n := SoakCounts{
		Failovers: int(o.Lease.Epoch) - c.before.Failovers, Elections: int(o.Term) - c.before.Elections,
		JobsDone: -c.before.JobsDone,
	}
	for _, job := range list.Jobs {
		n.JobsDone += int(job.Counts.Done)
	}
	return n, err
}

// progress describes the counts so far, or why they are unknown.
func (c *soakCluster) progress(ctx context.Context, cpu cpuTimes) string {
	last := slotAt(time.Now()) - trailingSlots // the newest blocks may be in flight
	counts, err1 := c.counts(ctx)
	ledger, err2 := c.signatures()
	err3 := c.Remember(ctx)
	chain, err4 := c.Chain(ctx, c.firstBlock())
	used, err5 := cpu.usedSince()
	if err := cmp.Or(err1, err2, err3, err4, err5); err != nil {
		return "unknown: " + err.Error()
	}
	counts.CPUPercent = used
	due, missed := Missed(chain, c.Schedule(), []string{c.Producer}, slotAt(c.began)+1, last)
	return fmt.Sprintf("missed %d of %d, signed twice %d, %s", len(missed), due, len(Doubles(ledger)), counts)
}

// finish stops the cluster and runs the checker.
func (c *soakCluster) finish(ctx context.Context, last uint64, cpu float64) error {
	ctx = context.WithoutCancel(ctx)
	r, first := &c.report, slotAt(c.began)+1
	counts, err := c.counts(ctx)
	if err != nil {
		r.Failures = append(r.Failures, "failovers, elections and jobs are unknown: "+err.Error())
	} else {
		counts.CPUPercent, r.Soak = cpu, &counts
		if counts.JobsDone == 0 {
			r.Failures = append(r.Failures, "no job run completed")
		}
	}
	r.Revived = c.revived
	r.Events = []Event{{Run: 1, What: "soak", Harmless: true, At: c.began, PreparedAt: c.began, FirstSlot: first, LastSlot: last}}
	if err := c.check(ctx, r, first, last, func() error { return c.close(ctx) }); err != nil {
		return err
	}
	r.FirstBlockMs, r.Events[0].FirstBlockMs = Spread{}, 0 // there is no fault to measure from
	if c.opts.FullBlocks {
		r.requireAhead()
	}
	return nil
}

func (c *soakCluster) close(ctx context.Context) error {
	if c.Sandbox == nil || c.closed {
		return nil
	}
	c.closed = true
	stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	return errors.Join(c.stopLoad(), c.Close(stop))
}
