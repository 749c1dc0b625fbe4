package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"roundtable/drill/stall"
	"roundtable/test/kit"
)

//go:embed skips.txt
var listedSkips string

const (
	slowestShown = 8
	linesShown   = 40 // from each end of a failed test's output
	lineWidth    = 400
)

// summary judges and counts the results of a suite. It is safe for concurrent use.
type summary struct {
	strict bool // whether an unlisted skip fails

	mu      sync.Mutex
	results []result
}

func newSummary(strict bool) *summary { return &summary{strict: strict} }

var errFailed = errors.New("the suite has failed")

// add turns unlisted skips into failures, in place, and keeps the results.
func (s *summary) add(results ...result) {
	for i := range results {
		if r := &results[i]; r.outcome == skipped && s.strict && listedAs(*r) == "" {
			r.outcome, r.output = failed, append(r.output, "test/ci/skips.txt does not list this reason to skip\n")
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.results = append(s.results, results...)
}

// listedAs returns the line of skips.txt that allows a skip, or "".
func listedAs(r result) string {
	applies := map[string]bool{"always": true, "short": r.short, "user": os.Geteuid() != 0}
	for line := range strings.SplitSeq(listedSkips, "\n") {
		if when, reason, _ := strings.Cut(line, ": "); applies[when] && strings.Contains(skipReason(r), reason) {
			return line
		}
	}
	return ""
}

// writeSkips prints one line for each reason.
func writeSkips(w io.Writer, skips []result) {
	counts := map[string]int{}
	for _, r := range skips {
		switch when, reason, _ := strings.Cut(listedAs(r), ": "); when {
		case "short":
			counts["slow: another suite runs them"]++
		case "user":
			counts["only for root"]++
		default:
			counts[cmp.Or(reason, skipReason(r))]++
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(w, "skipped: %3d  %s\n", counts[reason], reason)
	}
}

// logLine matches the start of a message that a test logged. Its further lines are indented.
var logLine = regexp.MustCompile(`^\s+\w+\.go:\d+: `)

// skipReason returns the first line of the last message that a skipped test logged.
func skipReason(r result) string {
	for _, line := range slices.Backward(r.output) {
		if logLine.MatchString(line) {
			return strings.TrimSpace(logLine.ReplaceAllString(line, ""))
		}
	}
	return ""
}

// write prints the slowest tests, the skips, the samples, the excuses and the failures, and ends with the counts. It
// returns an error unless the suite has passed.
func (s *summary) write(w io.Writer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	by := map[string][]result{}
	for _, r := range s.results {
		by[r.outcome] = append(by[r.outcome], r)
	}
	s.writeSlowest(w)
	writeSkips(w, by[skipped])
	s.writeSamples(w)
	s.writeExcuses(w)
	writeFailures(w, by[failed])
	fmt.Fprintf(w, "%d passed, %d failed, %d skipped, counting subtests\n",
		len(by[passed]), len(by[failed]), len(by[skipped]))
	switch {
	case len(by[failed]) > 0:
		return errFailed
	case len(by[passed]) == 0:
		return errors.New("no test has run")
	}
	return nil
}

func (s *summary) writeSlowest(w io.Writer) {
	tests := slices.DeleteFunc(slices.Clone(s.results), func(r result) bool { return r.name == "" || r.seconds < 1 })
	slices.SortFunc(tests, func(a, b result) int { return cmp.Compare(b.seconds, a.seconds) })
	fmt.Fprintln(w)
	for _, r := range tests[:min(len(tests), slowestShown)] {
		fmt.Fprintf(w, "slowest: %6.1f s  %s\n", r.seconds, r.test)
	}
}

func (s *summary) writeSamples(w io.Writer) {
	for _, r := range s.results {
		for _, line := range r.output {
			if _, text, ok := strings.Cut(line, kit.SampleLogPrefix); ok {
				fmt.Fprintf(w, "%s%s: %s", kit.SampleLogPrefix, r.test, text)
			}
		}
	}
}

func (s *summary) writeExcuses(w io.Writer) {
	excuses, tests := 0, map[test]bool{}
	for _, r := range s.results {
		for _, line := range r.output {
			if _, text, ok := strings.Cut(line, stall.LogPrefix); ok {
				excuses, tests[r.test] = excuses+1, true
				fmt.Fprintf(w, "%s%s: %s\n", stall.LogPrefix, r.test, shorten(strings.TrimSpace(text)))
			}
		}
	}
	fmt.Fprintf(w, "excuses for stalls of this machine: %d, in %d tests\n", excuses, len(tests))
}

// writeFailures prints both ends of each output, saves all of it, and lists the names last.
func writeFailures(w io.Writer, failures []result) {
	if len(failures) == 0 {
		return
	}
	var whole strings.Builder
	for _, r := range failures {
		text := strings.Join(r.output, "")
		fmt.Fprintf(&whole, "\n== %s\n%s", r.test, text)
		lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
		if extra := len(lines) - 2*linesShown; extra > 0 {
			lines = slices.Replace(lines, linesShown, linesShown+extra, fmt.Sprintf("[%d more lines]", extra))
		}
		fmt.Fprintf(w, "\n== %s\n", r.test)
		for _, line := range lines {
			fmt.Fprintln(w, shorten(line))
		}
	}
	if file, err := save(whole.String()); err != nil {
		fmt.Fprintln(w, "\ncannot save the whole output:", err)
	} else {
		fmt.Fprintln(w, "\nthe whole output of the failures is in", file)
	}
	for _, r := range failures {
		fmt.Fprintln(w, "FAIL ", r.test)
	}
}

func save(text string) (name string, err error) {
	file, err := os.CreateTemp("", "roundtable-failures-*.log")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(text)
	return file.Name(), errors.Join(err, file.Close())
}

func shorten(line string) string { return strings.ToValidUTF8(line[:min(len(line), lineWidth)], "") }
