package main

import (
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"roundtable/internal/textutil"
)

// report prints the results, and returns what went wrong in them.
func report(out io.Writer, results []result) (problems error) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "an hour\tdone\tfailed\tskipped\tslots missed\tdue to start: median\tp99\tmax\tmanagers' CPU a firing")
	for _, r := range results {
		fmt.Fprintf(w, "%d\t%d\t%d\t%d\t%d of %d\t%s\t%s\t%s\t%s\n", r.hourly, r.counts.Done, r.counts.Failed,
			r.counts.Skipped, r.slots.Missed.Total, r.slots.SlotsDue, r.delay(0.5), r.delay(0.99), r.delay(1),
			r.cpuPerFiring(results[0]))
		if !r.slots.OK() || r.slots.Missed.Total > 0 || r.counts.Failed > 0 {
			problems = errors.Join(problems, fmt.Errorf(
				"at %d firings an hour: %d failed; %d slots missed, %d signed twice; the checker's failures: %q",
				r.hourly, r.counts.Failed, r.slots.Missed.Total, r.slots.Doubled, r.slots.Failures))
		}
	}
	fmt.Fprintln(w, "\nan hour\tmember\tmanager, of a core\tresident\tits programs, of a core")
	for _, r := range results {
		for _, c := range r.members {
			fmt.Fprintf(w, "%d\t%s\t%.2f %%\t%s\t%.2f %%\n",
				r.hourly, c.name, 100*r.share(c.manager), textutil.FormatSize(c.resident), 100*r.share(c.programs))
		}
	}
	return errors.Join(problems, w.Flush())
}

func (r result) delay(quantile float64) string {
	if len(r.delays) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f ms", 1000*r.delays[int(quantile*float64(len(r.delays)-1))].Seconds())
}

// share converts CPU time to a part of one core.
func (r result) share(cpu time.Duration) float64 { return cpu.Seconds() / r.length.Seconds() }

func (r result) managersShare() (sum float64) {
	for _, c := range r.members {
		sum += r.share(c.manager)
	}
	return sum
}

// cpuPerFiring returns what all managers together used for a firing, beyond what they use without jobs.
func (r result) cpuPerFiring(idle result) string {
	if r.counts.Done == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f ms", 1000*(r.managersShare()-idle.managersShare())*r.length.Seconds()/float64(r.counts.Done))
}
