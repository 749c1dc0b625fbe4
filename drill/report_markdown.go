package drill

import (
	"fmt"
	"io"
	"strings"

	"roundtable/drill/stall"
)

// WriteMarkdown writes the table as Markdown: a row for each report, followed by the rows of its baselines.
func WriteMarkdown(w io.Writer, reports []Report) error {
	var b strings.Builder
	b.WriteString("| scenario | runs | seed | slots due | missed p50 | p99 | max | signed twice | blocks lost | unrecovered | false failovers | elsewhere | first block, ms: p50 | max | verdict |\n")
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|\n")
	for _, r := range reports {
		first := "| |"
		if r.FirstBlockMs.Max > 0 {
			first = fmt.Sprintf("%d | %d |", r.FirstBlockMs.P50, r.FirstBlockMs.Max)
		}
		name := "**" + r.Scenario + "**"
		if r.Setup != "" {
			name += ", " + r.Setup
		}
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %d | %d | %d | **%d** | %d | %d | %d | %d | %s %s |\n", name, r.Runs, r.Seed, r.SlotsDue,
			r.Missed.P50, r.Missed.P99, r.Missed.Max, r.Doubled, r.Lost, r.Unrecovered, r.FalseFailovers, r.Elsewhere, first, r.findings())
		for _, s := range r.Baselines {
			fmt.Fprintf(&b, "| · %s | %d | | | %d | %d | %d | **%d** | %d | %d | | | | | |\n",
				s.Name, s.Runs, s.Missed.P50, s.Missed.P99, s.Missed.Max, s.Doubled, s.Lost, s.Unrecovered)
		}
	}
	for _, r := range reports {
		if r.Note != "" {
			fmt.Fprintf(&b, "\n%s: %s\n", r.Scenario, r.Note)
		}
		if r.verdict() == verdictNotJudged {
			fmt.Fprintf(&b, "\n%s: %v\n", r.Scenario, stall.ErrNotJudged)
		}
	}
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("drill: report: %w", err)
	}
	return nil
}

// findings returns the number of problems that WriteTable lists or, if there are none, the drill's result.
func (r Report) findings() string {
	switch n := len(r.Failures) + len(r.Outside) + len(r.Broken()); n {
	case 0:
		return r.verdictText()
	case 1:
		return "1 finding"
	default:
		return fmt.Sprintf("%d findings", n)
	}
}
