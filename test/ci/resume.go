package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/test/sample"
	"roundtable/test/seed"
)

// seedsPerSample keeps the seeds of two samples apart, because some tests count upwards from theirs.
const seedsPerSample = 1000

// chooseSample returns the number that selects the cases of exhaustive tests and the seeds of random ones. It is the
// day's, unless a test is still failing or unfinished: the next sample could hide that failure.
func chooseSample(rec *record, steps []plannedStep, now time.Time) int {
	number := int(now.Unix() / (24 * 60 * 60))
	for _, p := range steps {
		for _, t := range p.units() {
			if e := rec.get(p.key(t)); e.Outcome != "" && !e.ok() {
				if number = e.Sample; p.oneIn > 0 || p.seeded {
					return number
				}
			}
		}
	}
	return number
}

// key names a test in the record. Only a step's variant tells two runs of a test in one suite apart.
func (p plannedStep) key(t test) string {
	return strings.TrimSpace(p.suite+" "+p.variant) + ": " + t.String()
}

// units returns everything that has a result: the step's tests and its command.
func (p plannedStep) units() []test {
	if p.command == "" {
		return p.all()
	}
	return append(p.all(), test{pkg: p.command})
}

// only returns the step with the given units.
func (p plannedStep) only(units []test) plannedStep {
	unwanted := func(t test) bool { return !slices.Contains(units, t) }
	p.selected = slices.Clone(p.selected)
	for i, tests := range p.selected {
		p.selected[i] = slices.DeleteFunc(slices.Clone(tests), unwanted)
	}
	if unwanted(test{pkg: p.command}) {
		p.command = ""
	}
	return p
}

// applySample gives a step its seeds, and reduces it to the run's sample.
func (f *fullRun) applySample(p plannedStep) plannedStep {
	p.env = slices.Clone(p.env)
	if p.seeded {
		first, err := strconv.Atoi(os.Getenv(seed.Variable))
		if err != nil {
			first = f.sample * seedsPerSample
		}
		p.env = append(p.env, fmt.Sprint("RAPID_SEED=", first), fmt.Sprint(seed.Variable, "=", first))
		if p.exact {
			p.env = append(p.env, fmt.Sprintf("ROUNDTABLE_SEEDS=%d-%d", first, first+199))
		}
	}
	switch all := p.all(); {
	case f.whole || p.oneIn == 0:
		p.env = append(p.env, sample.Variable+"=")
	case p.byTest:
		picked := sample.Pick(all, f.sample, p.oneIn)
		// A failure stays in the sample, even if new tests have shifted it.
		p = p.only(slices.DeleteFunc(slices.Clone(all), func(t test) bool {
			e := f.record.get(p.key(t))
			return !slices.Contains(picked, t) && (e.Outcome == "" || e.ok())
		}))
		f.suites[p.suite].addSample(fmt.Sprintf("%d of %d tests (%s)", len(p.all()), len(all), cmp.Or(p.variant, "plain")))
	default:
		p.env = append(p.env, fmt.Sprintf("%s=%d/%d", sample.Variable, f.sample, p.oneIn))
		f.suites[p.suite].addSample(fmt.Sprintf("1 case in %d", p.oneIn))
	}
	return p
}

func (f *fullRun) inputHash(p plannedStep, pkg string) string {
	return f.tree.inputsOf(pkg).hash(append([]string{p.flags, strconv.FormatBool(p.exact)}, p.env...)...)
}

// leaveOutPasses returns the part of a step that must run, and records it as unfinished.
func (f *fullRun) leaveOutPasses(p plannedStep) (plannedStep, error) {
	var due []test
	var entries []entry
	for _, pkg := range packagesOf(p.units()) {
		hash := f.inputHash(p, pkg)
		for _, t := range inPackage(p.units(), pkg) {
			switch e := f.record.get(p.key(t)); {
			case e.ok() && !f.again && e.Inputs == hash:
				f.suites[p.suite].reused++
			case e.ok() && f.failedOnly:
				f.suites[p.suite].outdated++
			default:
				due = append(due, t)
				entries = append(entries, entry{p.key(t), unfinished, e.Seconds, hash, f.sample})
			}
		}
	}
	return p.only(due), f.record.put(entries...)
}

// keep records the results of a package or a command. A test has failed if one of its subtests has, or if its package
// has failed without a failed test to explain it.
func (f *fullRun) keep(p plannedStep, results []result) (err error) {
	isFailure := func(r result) bool { return r.outcome == failed }
	unexplained := slices.ContainsFunc(results, isFailure) &&
		!slices.ContainsFunc(results, func(r result) bool { return isFailure(r) && r.name != "" })
	edited := map[string]string{}
	for _, r := range results {
		e := f.record.get(p.key(r.test))
		if e.Outcome != unfinished {
			continue // a subtest or a package
		}
		if _, known := edited[r.pkg]; !known {
			if edited[r.pkg] = f.tree.inputsOf(r.pkg).edited(); edited[r.pkg] != "" {
				fmt.Fprintf(f.out, "%s changed during the run, so the next run repeats %s\n", edited[r.pkg], r.pkg)
			}
		}
		if edited[r.pkg] != "" {
			e.Inputs = ""
		}
		family := slices.DeleteFunc(slices.Clone(results), func(other result) bool {
			return other.pkg != r.pkg || !strings.HasPrefix(other.name+"/", r.name+"/")
		})
		e.Outcome, e.Seconds = r.outcome, r.seconds
		if unexplained || slices.ContainsFunc(family, isFailure) {
			e.Outcome = failed
		}
		err = errors.Join(err, f.record.put(e), saveLog(e.Test, family))
	}
	return err
}

func saveLog(key string, results []result) error {
	var text strings.Builder
	for _, r := range results {
		text.WriteString(strings.Join(r.output, ""))
	}
	name := filepath.Join(recordFolder, "logs", strings.NewReplacer(": ", "/", " ", "-", "/", "-").Replace(key)+".log")
	if err := os.MkdirAll(filepath.Dir(name), 0o750); err != nil {
		return err
	}
	return os.WriteFile(name, []byte(text.String()), 0o600)
}
