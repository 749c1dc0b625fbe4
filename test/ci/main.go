// Command ci runs one suite of tests and prints a summary. .ci/run, .ci/full and `make test` call it from the module's
// root; suites.go says which tests a suite has.
//
//	ci SUITE     runs a suite
//	ci -full     prints the names of the suites of .ci/full
//
// Nothing is retried. A selected test that reports no result fails. With CI=true, so does a skip that skips.txt does
// not list.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"roundtable/internal/hint"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "ci:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if slices.Equal(args, []string{"-full"}) {
		_, err := fmt.Fprintln(os.Stdout, strings.Join(names(fullTier), "\n"))
		return err
	}
	all := slices.Concat(fastTier, fullTier)
	i := slices.IndexFunc(all, func(s suite) bool { return slices.Equal(args, []string{s.name}) })
	if i < 0 {
		return hint.Withf(fmt.Errorf("there is no suite %q", strings.Join(args, " ")),
			"name one of %s", strings.Join(names(all), ", "))
	}
	tests, err := findTests(".")
	if err != nil {
		return err
	}
	r := &runner{out: os.Stdout, summary: newSummary(os.Getenv("CI") == "true")}
	for _, p := range plan(all, tests) {
		if p.suite == all[i].name && ctx.Err() == nil {
			r.runStep(ctx, p)
		}
	}
	return errors.Join(r.summary.write(os.Stdout), context.Cause(ctx))
}

func names(suites []suite) (list []string) {
	for _, s := range suites {
		list = append(list, s.name)
	}
	return list
}
