package drill

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"slices"
	"strings"
)

//go:embed report.html
var pageText string

// In each list of runs, maxExpandedRuns are expanded and maxVisibleRuns are visible; the rest are collapsed.
const (
	maxExpandedRuns = 2
	maxVisibleRuns  = 10
)

// page builds HTML without templates. Templates look up methods by name, so the linker would keep every method that the
// program's libraries export, which amounts to a quarter of the binary.
type page struct{ strings.Builder }

// add appends formatted HTML, escaping string values.
func (p *page) add(format string, values ...any) {
	for i, v := range values {
		if text, ok := v.(string); ok {
			values[i] = html.EscapeString(text)
		}
	}
	fmt.Fprintf(p, format, values...)
}

// markBadIf appends the attribute that highlights a bad value.
func (p *page) markBadIf(wrong bool) {
	if wrong {
		p.add(` class="bad"`)
	}
}

// WriteHTML writes a self-contained page with the tables and each run's timeline. The runs are listed worst first, and
// each timeline is drawn when it is expanded.
func WriteHTML(w io.Writer, reports []Report) error {
	var rows, scenarios page
	plots := []*Timeline{} // indexed by the data-plot attribute
	for i, r := range reports {
		rows.summary(i, r)
		scenarios.heading(i, r)
		plots = scenarios.runs(cmp.Or(r.System, "roundtable"), r.Events, plots)
		for _, b := range r.Baselines {
			plots = scenarios.runs(b.Name, b.Events, plots)
		}
		scenarios.add("</section>\n")
	}
	data, err := json.Marshal(plots) // it escapes anything that could end the script element
	if err == nil {
		_, err = strings.NewReplacer("{{rows}}", rows.String(), "{{scenarios}}", scenarios.String(), "{{plots}}", string(data)).WriteString(w, pageText)
	}
	if err != nil {
		return fmt.Errorf("drill: HTML report: %w", err)
	}
	return nil
}

// summary appends the rows of a scenario and its baselines to the table at the top.
func (p *page) summary(i int, r Report) {
	p.add(`<tr><td><a href="#s%d">%s</a></td><td>%d</td><td>%d</td>`, i, r.Scenario, r.Runs, r.SlotsDue)
	p.add(`<td>%d</td><td>%d</td><td>%d</td><td>%d</td>`, r.Missed.Total, r.Missed.P50, r.Missed.P99, r.Missed.Max)
	doubled := "good"
	if r.Doubled > 0 {
		doubled = "bad"
	}
	p.add(`<td class="%s">%d</td><td>%d</td><td>%d</td><td`, doubled, r.Doubled, r.Lost, r.Forks)
	p.markBadIf(r.Unrecovered > 0)
	p.add(`>%d</td><td>%d</td><td>`, r.Unrecovered, r.FalseFailovers)
	if f := r.FirstBlockMs; f.Max > 0 {
		p.add(`%d / %d / %d`, f.P50, f.P99, f.Max)
	}
	p.add("</td></tr>\n")
	for _, b := range r.Baselines {
		p.add(`<tr class="baseline"><td>%s</td><td></td><td></td>`, b.Name)
		p.add(`<td>%d</td><td>%d</td><td>%d</td><td>%d</td><td`, b.Missed.Total, b.Missed.P50, b.Missed.P99, b.Missed.Max)
		p.markBadIf(b.Doubled > 0)
		p.add(">%d</td><td>%d</td><td></td><td>%d</td><td></td><td></td></tr>\n", b.Doubled, b.Lost, b.Unrecovered)
	}
}

// heading starts a scenario's section with its result, options and findings.
func (p *page) heading(i int, r Report) {
	class := "bad"
	if r.Passed() {
		class = "good"
	}
	p.add("<section>\n<h2 id=\"s%d\">%s <span class=\"%s\">%s</span></h2>\n", i, r.Scenario, class, r.verdictText())
	p.add(`<p class="soft">%d runs, seed %d, fence %s, %s`, r.Runs, r.Seed, r.Fence, r.Nodeos)
	if r.LatencyMs != 0 {
		p.add(`, %v ms between the nodes`, r.LatencyMs)
	}
	if r.Elsewhere != 0 {
		p.add(`; %d slots missed outside any run`, r.Elsewhere)
	}
	p.add("</p>\n")
	if r.Note != "" {
		p.add("<p class=\"soft\">%s</p>\n", r.Note)
	}
	for _, f := range r.Failures {
		p.add("<p class=\"bad\">%s</p>\n", f)
	}
	for _, text := range r.Broken() {
		p.add("<p class=\"bad\">guarantee violated: %s</p>\n", text)
	}
	for _, line := range r.stallNotes() {
		p.add("<p>%s</p>\n", line)
	}
	for _, s := range r.Outside {
		p.add("<p class=\"bad\">%s signed block %d in slot %d without the lease for it</p>\n", s.Node, s.Num, s.Slot)
	}
}

// runs lists one system's runs, worst first, and appends their timelines to plots.
func (p *page) runs(system string, events []Event, plots []*Timeline) []*Timeline {
	if len(events) == 0 {
		return plots
	}
	p.add("<h3>%s</h3>\n", system)
	for i, e := range worstFirst(events) {
		if i == maxVisibleRuns {
			p.add("<details><summary class=\"soft\">%d more runs</summary>\n", len(events)-maxVisibleRuns)
		}
		p.add("<details")
		if e.Timeline != nil {
			p.add(` data-plot="%d"`, len(plots))
			plots = append(plots, e.Timeline)
		}
		if i < maxExpandedRuns {
			p.add(" open")
		}
		p.run(e)
	}
	if len(events) > maxVisibleRuns {
		p.add("</details>\n")
	}
	return plots
}

func (p *page) run(e Event) {
	p.add("><summary>run %d: %s", e.Run, cmp.Or(e.Fault, e.What))
	if e.From != "" || e.To != "" {
		p.add(", %s → %s", e.From, e.To)
	}
	p.add(` <span class="soft">%d ms into the slot; missed %d`, e.PhaseMs, e.Missed)
	if e.Lost != 0 {
		p.add(", lost %d", e.Lost)
	}
	if e.FirstBlockMs != 0 {
		p.add(", first block after %d ms", e.FirstBlockMs)
	}
	p.add("</span>")
	if e.Doubled != 0 {
		p.add(` <span class="bad">signed twice: %d</span>`, e.Doubled)
	}
	if e.Failure != "" {
		p.add(` <span class="bad">%s</span>`, e.Failure)
	}
	p.add("</summary></details>\n")
}

// worstFirst sorts runs by severity: double signatures, failure to recover, missed slots, lost blocks, slowness.
func worstFirst(events []Event) []Event {
	list := slices.Clone(events)
	failed := func(e Event) int {
		if e.Failure != "" {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(list, func(a, b Event) int {
		return cmp.Or(cmp.Compare(b.Doubled, a.Doubled), cmp.Compare(failed(b), failed(a)), cmp.Compare(b.Missed, a.Missed),
			cmp.Compare(b.Lost, a.Lost), cmp.Compare(b.FirstBlockMs, a.FirstBlockMs), cmp.Compare(a.Run, b.Run))
	})
	return list
}
