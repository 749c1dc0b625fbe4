package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"roundtable/test/kit"
	"roundtable/test/setup"
)

// seedsPerSample keeps the seeds of two samples apart, because some tests count upwards from theirs.
const seedsPerSample = 1000

// cases says which cases the exhaustive and the random tests of a step run.
type cases struct {
	Sample int    `json:"sample"`
	Seed   int    `json:"seed"`
	Whole  bool   `json:"whole"`
	Setup  string `json:"setup,omitempty"` // "" for a step that has only the default setup
}

// chooseSample returns the sample of an interrupted run, or else the day's.
func chooseSample(rec *record, steps []plannedStep, now time.Time) int {
	for _, p := range steps {
		for _, t := range p.units() {
			if e := rec.get(p.key(t)); e.Outcome == unfinished && !e.Failing {
				return e.Cases.Sample
			}
		}
	}
	return int(now.Unix() / (24 * 60 * 60))
}

// casesOf returns the run's cases, unless the step has failed with others: new cases could hide that failure.
func (f *fullRun) casesOf(p plannedStep) cases {
	c := cases{Sample: f.sample, Seed: f.sample * seedsPerSample, Whole: f.whole || p.oneIn == 0}
	if given, err := strconv.Atoi(os.Getenv(kit.SeedVariable)); err == nil {
		c.Seed = given
	}
	if p.setups {
		c.Setup = cmp.Or(os.Getenv(setup.Variable), setupOf(f.sample, p.oneIn))
	}
	alwaysTheSame := p.oneIn == 0 && !p.seeded && !p.setups
	if f.again || alwaysTheSame {
		return c
	}
	for _, t := range p.all() {
		if e := f.record.get(p.key(t)); e.Failing && e.Cases != c {
			fmt.Fprintf(f.out, "%s keeps the cases with which it failed (%+v); --again drops them\n", e.Test, e.Cases)
			e.Cases.Whole = e.Cases.Whole || c.Whole
			return e.Cases
		}
	}
	return c
}

// setupOf returns the setup whose turn it is. If a step runs one of an even number of parts, the setup changes only
// after all of them, because each part would otherwise always meet the same one.
func setupOf(sample, oneIn int) string {
	turn := sample
	if oneIn > 0 && oneIn%2 == 0 {
		turn = sample / oneIn
	}
	if turn%2 == 0 {
		return setup.Default
	}
	return setup.Custom
}

// applyCases gives a step its setup and its seeds, and reduces it to the sample.
func (f *fullRun) applyCases(p plannedStep, c cases) plannedStep {
	p.env = append([]string{setup.Variable + "=" + c.Setup}, p.env...) // the step's own choice wins
	if c.Setup == setup.Custom {
		f.suites[p.suite].hasCustomSetup = true
	}
	if p.seeded {
		p.env = append(p.env, fmt.Sprint("RAPID_SEED=", c.Seed), fmt.Sprint(kit.SeedVariable, "=", c.Seed))
		if p.exact {
			p.env = append(p.env, fmt.Sprintf("ROUNDTABLE_SEEDS=%d-%d", c.Seed, c.Seed+199))
		}
	}
	switch all := p.all(); {
	case c.Whole:
		p.env = append(p.env, kit.SampleVariable+"=")
	case p.byTest:
		picked := kit.PickSample(all, c.Sample, p.oneIn)
		// What is failing or unfinished stays in the sample, even if new tests have shifted it.
		p = p.only(slices.DeleteFunc(slices.Clone(all), func(t test) bool {
			e := f.record.get(p.key(t))
			return !slices.Contains(picked, t) && (e.Outcome == "" || e.ok())
		}))
		f.suites[p.suite].addSample(fmt.Sprintf("%d of %d tests (%s)", len(p.all()), len(all), cmp.Or(p.variant, "plain")))
	default:
		p.env = append(p.env, fmt.Sprintf("%s=%d/%d", kit.SampleVariable, c.Sample, p.oneIn))
		f.suites[p.suite].addSample(fmt.Sprintf("1 case in %d", p.oneIn))
	}
	return p
}
