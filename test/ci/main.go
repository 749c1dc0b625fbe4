// Command ci runs suites of tests and prints a summary. .ci/run, .ci/full and `make test` call it from the module's
// root; suites.go says which tests a suite has.
//
//	ci SUITE                      runs a suite of the fast tier
//	ci [FLAG...] [SUITE...]       runs or resumes suites of the full tier
//	ci -full [FLAG...] [SUITE...] only prints their names
//
// Nothing is retried. A selected test that reports no result fails. With CI=true, so does a skip that skips.txt does
// not list.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"roundtable/test/setup"
)

func main() {
	o, list, suites, err := parseArgs(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "ci:", err)
		os.Exit(2)
	}
	if list {
		fmt.Fprintln(os.Stdout, strings.Join(suites, "\n"))
		return
	}
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as with nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	err = run(ctx, o, suites)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "ci:", err)
		os.Exit(1)
	}
}

func parseArgs(args []string) (o options, list bool, suites []string, err error) {
	if len(args) == 1 && slices.Contains(names(fastTier), args[0]) {
		return o, false, args, nil
	}
	if list = len(args) > 0 && args[0] == "-full"; list {
		args = args[1:]
	}
	flags := flag.NewFlagSet("ci", flag.ExitOnError)
	flags.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: .ci/full [FLAG...] [SUITE...]\nsuites:", strings.Join(names(fullTier), " "))
		flags.VisitAll(func(f *flag.Flag) { fmt.Fprintf(os.Stderr, "  --%-8s%s\n", f.Name, f.Usage) })
	}
	flags.BoolVar(&o.whole, "whole", false, "run every case of the exhaustive suites, not a sample")
	flags.BoolVar(&o.again, "again", false, "also run the tests that have passed with the same inputs")
	flags.BoolVar(&o.failedOnly, "failed", false, "run only the tests that have not passed, whatever has changed")
	flags.IntVar(&o.sample, "sample", 0, "use the cases and seeds of the sample whose number follows")
	flags.Func("nodeos", "run real and size on the nodeos whose path follows; repeat it, oldest first", o.addNodeos)
	for flags.Parse(args) == nil && flags.NArg() > 0 { // flags may also follow the names
		if !slices.Contains(names(fullTier), flags.Arg(0)) {
			return o, list, nil, fmt.Errorf("there is no suite %q in the full tier: name some of %s",
				flags.Arg(0), strings.Join(names(fullTier), ", "))
		}
		suites, args = append(suites, flags.Arg(0)), flags.Args()[1:]
	}
	if path := os.Getenv(nodeosVariable); path != "" && len(o.nodeos) == 0 {
		err = o.addNodeos(path)
	}
	err = cmp.Or(err, setup.Check(os.Getenv(setup.Variable)))
	switch {
	case slices.Contains(suites, realSuite) && len(o.nodeos) == 0:
		err = cmp.Or(err, errors.New(noNodeos))
	case slices.Contains(suites, sizeSuite) && len(o.nodeos) == 0:
		err = cmp.Or(err, errors.New("the suite size tests nothing without a real nodeos: add --nodeos PATH"))
	case o.again && o.failedOnly:
		err = errors.New("--again and --failed contradict each other: give one of them")
	case o.sample < 0:
		err = errors.New("--sample takes a positive number, such as the one that a run has printed")
	case len(suites) == 0:
		suites = names(fullTier)
	}
	return o, list, suites, err
}

func run(ctx context.Context, o options, suites []string) error {
	tests, err := findTests(".")
	if err != nil {
		return err
	}
	steps := slices.DeleteFunc(plan(slices.Concat(fastTier, fullTier), tests), func(p plannedStep) bool {
		return !slices.Contains(suites, p.suite)
	})
	if slices.Contains(names(fullTier), suites[0]) {
		return runFull(ctx, os.Stdout, o, forEachNodeos(steps, o.nodeos))
	}
	s := newSummary(os.Getenv("CI") == "true")
	r := &runner{out: os.Stdout, report: s.add}
	for _, p := range steps {
		r.runStep(ctx, p)
	}
	return errors.Join(s.write(os.Stdout), context.Cause(ctx))
}

func names(suites []suite) (list []string) {
	for _, s := range suites {
		list = append(list, s.name)
	}
	return list
}
