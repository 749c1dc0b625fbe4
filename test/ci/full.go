package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"
)

// options are the flags of the full tier.
type options struct {
	whole, again, failedOnly bool
	sample                   int      // 0 leaves the choice to chooseSample
	nodeos                   []string // the programs of the suites real and size
	build                    string   // builds the programs under test; "": make build
}

// fullRun runs suites of the full tier, and resumes from the record.
type fullRun struct {
	options
	out      io.Writer
	tree     *sourceTree
	record   *record
	suites   map[string]*suiteReport
	prepared map[string]bool // by command
}

func runFull(ctx context.Context, out io.Writer, o options, steps []plannedStep) (err error) {
	f := &fullRun{options: o, out: out, suites: map[string]*suiteReport{}, prepared: map[string]bool{}}
	if f.tree, err = readTree(ctx); err != nil {
		return err
	}
	// After hashing, so that no pass is recorded for sources that are newer than the programs.
	build := cmp.Or(o.build, "make build")
	if output, err := command(ctx, nil, "sh", "-c", build).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", build, err, output)
	}
	if f.record, err = openRecord(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.record.file.Close()) }()
	f.sample = cmp.Or(f.sample, chooseSample(f.record, steps, time.Now()))

	var reports []*suiteReport
	var due []plannedStep
	tests := 0
	for _, p := range steps {
		if f.suites[p.suite] == nil {
			f.suites[p.suite] = &suiteReport{name: p.suite, summary: newSummary(os.Getenv("CI") == "true")}
			reports = append(reports, f.suites[p.suite])
		}
		c := f.casesOf(p)
		if p, err = f.leaveOutPasses(f.applyCases(p, c), c); err != nil {
			return err
		}
		if n := len(p.units()); n > 0 {
			due, tests = append(due, p), tests+n
		}
	}
	fmt.Fprintf(out, "Tests to run: %d. Sample: %d. Results and logs: %s\n", tests, f.sample, recordFolder)
	f.schedule(ctx, due)
	for _, p := range due {
		for _, t := range p.units() {
			f.suites[p.suite].outcomes = append(f.suites[p.suite].outcomes, f.record.get(p.key(t)).Outcome)
		}
	}
	return f.writeReport(reports, steps)
}

// schedule runs the steps in an order that keeps heavy work away from tests in real time: it builds what the clusters
// need, runs them from one queue, then the containers from another, and then each remaining step alone. Simulations
// and the compiler for those last steps use the CPU time that the others leave.
func (f *fullRun) schedule(ctx context.Context, steps []plannedStep) {
	var clusters, containers []job
	var alone, simulations []plannedStep
	for _, p := range steps {
		f.timed(p, 1, func() {
			switch {
			case ctx.Err() != nil || !f.prepare(ctx, p):
			case p.docker:
				containers = append(containers, f.jobsOf(ctx, p)...)
			case p.clusters > 0:
				clusters = append(clusters, f.jobsOf(ctx, p)...)
			case p.exact:
				simulations = append(simulations, p)
			default:
				alone = append(alone, p)
			}
		})
	}
	queued, queuesEnded := context.WithCancel(ctx)
	var background sync.WaitGroup
	if len(clusters)+len(containers) > 0 {
		background.Go(func() {
			for _, p := range alone {
				precompile(queued, p)
			}
			for ; len(simulations) > 0 && queued.Err() == nil; simulations = simulations[1:] {
				f.runInSpareTime(ctx, simulations[0])
			}
		})
	}
	queue{clustersAtOnce, machineIsBusy}.run(ctx, largestFirst(clusters))
	queue{containerTestsAtOnce, machineIsBusy}.run(ctx, largestFirst(containers))
	queuesEnded()
	background.Wait() // the remaining steps leave no spare time
	for _, p := range slices.Concat(alone, simulations) {
		f.timed(p, 1, func() { f.runnerOf(ctx, p).runStep(ctx, p) })
	}
}

// prepare runs a step's preparation, unless another step has, and reports whether it succeeded.
func (f *fullRun) prepare(ctx context.Context, p plannedStep) bool {
	r := f.runnerOf(ctx, p)
	report := r.report
	r.report = func(results ...result) { // a preparation can fail a suite, but does not count as a passed test
		report(slices.DeleteFunc(results, func(r result) bool { return r.outcome == passed })...)
	}
	f.prepared[p.prepare] = f.prepared[p.prepare] || r.runCommand(ctx, p.prepare, nil)
	return f.prepared[p.prepare]
}

func (f *fullRun) runInSpareTime(ctx context.Context, p plannedStep) {
	r, began := f.runnerOf(ctx, p), time.Now()
	r.background = true
	r.runStep(ctx, p)
	f.suites[p.suite].background += time.Since(began)
}

// largestFirst leaves the small and short jobs to fill the gaps at the end.
func largestFirst(jobs []job) []job {
	slices.SortStableFunc(jobs, func(a, b job) int {
		return cmp.Or(cmp.Compare(b.places, a.places), cmp.Compare(b.seconds, a.seconds))
	})
	return jobs
}

func (f *fullRun) jobsOf(ctx context.Context, p plannedStep) []job {
	jobs := f.runnerOf(ctx, p).clusterJobs(ctx, p)
	for i, j := range jobs {
		jobs[i].seconds = f.record.get(p.key(j.test)).Seconds
		jobs[i].run = func() { f.timed(p, float64(j.places)/float64(p.clusters), j.run) }
	}
	return jobs
}

// timed charges a step's suite for work that takes a share of the machine.
func (f *fullRun) timed(p plannedStep, share float64, work func()) {
	began := time.Now()
	work()
	f.suites[p.suite].nanoseconds.Add(int64(share * float64(time.Since(began))))
}

func (f *fullRun) runnerOf(ctx context.Context, p plannedStep) *runner {
	s := f.suites[p.suite].summary
	return &runner{out: f.out, report: func(results ...result) {
		if ctx.Err() != nil {
			return // an interrupted test has not failed: it stays unfinished
		}
		s.add(results...)
		if err := f.keep(p, results); err != nil {
			s.add(commandResult("recording the results", "", err))
		}
	}}
}
