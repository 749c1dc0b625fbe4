package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const modulePrefix = "roundtable/"

// event is a line of `go doc test2json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// The actions that end a test or a package.
const (
	passed  = "pass"
	failed  = "fail"
	skipped = "skip"
)

// result is the outcome of a test or a subtest. With an empty name, it is that of a package or a command.
type result struct {
	test
	outcome string // "" while it runs
	seconds float64
	short   bool // whether it ran with -short
	output  []string
}

// results collects the events of one command.
type results struct {
	expected  []test
	short     bool
	byTest    map[test]*result
	ordered   []*result
	taken     []string // packages
	hasFailed bool     // whether take has returned a failure
}

func newResults(expected []test, short bool) *results {
	return &results{expected: expected, short: short, byTest: map[test]*result{}}
}

func (rs *results) of(t test) *result {
	if rs.byTest[t] == nil {
		rs.byTest[t] = &result{test: t, short: rs.short}
		rs.ordered = append(rs.ordered, rs.byTest[t])
	}
	return rs.byTest[t]
}

// add records an event. At the end of a package it returns a line of progress.
func (rs *results) add(e event) (progress string) {
	r := rs.of(test{strings.TrimPrefix(e.Package, modulePrefix), e.Test})
	switch e.Action {
	case "output", "build-output": // a compiler's messages have no package
		if !strings.HasPrefix(e.Output, "=== ") {
			r.output = append(r.output, e.Output)
		}
	case passed, failed, skipped:
		r.outcome, r.seconds = e.Action, e.Elapsed
		if e.Test == "" {
			if len(rs.expected) == 1 && rs.byTest[rs.expected[0]] != nil {
				rs.byTest[rs.expected[0]].seconds = e.Elapsed // its own time leaves out its parallel subtests
			}
			return rs.progress(*r)
		}
	}
	return ""
}

// progress describes a package that has ended, or its test if only one was selected.
func (rs *results) progress(r result) string {
	if len(rs.expected) == 1 {
		r.test = rs.expected[0]
		if only := rs.byTest[r.test]; only != nil && only.outcome == skipped {
			r.outcome = skipped
		}
	}
	return fmt.Sprintf("%-4s  %6.1f s  %s", strings.Replace(r.outcome, failed, "FAIL", 1), r.seconds, r.test)
}

// take returns the results of a package that has ended. Whatever did not report a result has failed.
func (rs *results) take(pkg string) (all []result) {
	rs.taken = append(rs.taken, pkg)
	whole := rs.of(test{pkg: pkg})
	for _, t := range inPackage(rs.expected, pkg) {
		// A package that fails to compile or panics explains why its other tests did not start.
		if rs.byTest[t] == nil && whole.outcome != failed {
			rs.of(t).output = []string{"it did not run\n"}
		}
	}
	for _, r := range rs.ordered {
		if r.pkg == pkg && r.name != "" {
			r.outcome = cmp.Or(r.outcome, failed)
			all = append(all, *r)
		}
	}
	skipEmptyParents(all)
	if whole.outcome == failed {
		stray := rs.of(test{})
		whole.output, stray.output = append(whole.output, stray.output...), nil
		all = append(all, *whole)
	}
	rs.hasFailed = rs.hasFailed || slices.ContainsFunc(all, func(r result) bool { return r.outcome == failed })
	return all
}

// skipEmptyParents turns the pass of a test whose subtests all skipped into a skip, with the last one's reason.
// Subtests must follow their parents.
func skipEmptyParents(all []result) {
	for i := range slices.Backward(all) {
		var last *result
		for j := i + 1; j < len(all) && (last == nil || last.outcome == skipped); j++ {
			if strings.HasPrefix(all[j].name, all[i].name+"/") {
				last = &all[j]
			}
		}
		if all[i].outcome == passed && last != nil && last.outcome == skipped {
			all[i].outcome, all[i].output = skipped, slices.Concat(all[i].output, last.output)
		}
	}
}

// finish returns the remaining results after the command has ended with err.
func (rs *results) finish(err error, stderr string) (all []result) {
	stray := rs.of(test{})
	stray.output = append(stray.output, stderr)
	for _, pkg := range packagesOf(rs.expected) {
		if slices.Contains(rs.taken, pkg) {
			continue
		}
		if whole := rs.of(test{pkg: pkg}); err != nil && whole.outcome == "" {
			whole.outcome, whole.output = failed, append(whole.output, err.Error()+"\n")
		}
		all = append(all, rs.take(pkg)...)
	}
	if left := strings.Join(stray.output, ""); err != nil && (!rs.hasFailed || left != "") {
		all = append(all, commandResult("go test", left, err))
	}
	return all
}

func commandResult(command, output string, err error) result {
	r := result{test: test{pkg: command}, outcome: passed, output: slices.Collect(strings.Lines(output))}
	if err != nil {
		r.outcome, r.output = failed, append(r.output, err.Error()+"\n")
	}
	return r
}
