package cluster

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// runbookStep is a section of docs/runbook.md.
type runbookStep struct {
	text    string
	command string // without the program's name
	sample  string // the output that the page shows
	rows    []runbookRow
}

// runbookRow is a row of a step's table. It either names a cause or leads to another step.
type runbookRow struct {
	phrases []string
	advice  string
	cause   string
	next    int // from 1
}

const anythingElse = "anything else"

// captures returns the first group of every match.
func captures(pattern, text string) (list []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		list = append(list, match[1])
	}
	return list
}

func readRunbook(t *testing.T) (steps []runbookStep) {
	t.Helper()
	for i, text := range strings.Split(kit.ReadFile(t, "../../docs/runbook.md"), "\n## ")[1:] {
		commands, rows := captures("```sh\nroundtable (.*)\n```", text), captures(`(?m)^\| (.*) \|$`, text)
		if len(commands) != 1 || len(rows) < 2 || !strings.HasPrefix(rows[len(rows)-1], anythingElse) {
			t.Fatalf("step %d needs one command, and a table that ends with %q", i+1, anythingElse)
		}
		step := runbookStep{text: text, command: commands[0], sample: strings.Join(captures("(?s)```text\n(.*?)```", text), "")}
		for _, line := range rows[1:] {
			condition, advice, _ := strings.Cut(line, " | ")
			row := runbookRow{phrases: captures("`(.*?)`", condition), advice: advice}
			if row.phrases == nil {
				row.phrases = []string{condition}
			}
			row.cause = strings.Join(captures(`^\*\*(.*?)\.?\*\*`, advice), "")
			row.next, _ = strconv.Atoi(strings.Join(captures(`Go to step (\d)$`, advice), "")) // 0 if there is none
			if (row.cause != "") == (row.next > i+1) {
				t.Fatalf("a row needs either a cause or a later step: %s", line)
			}
			step.rows = append(step.rows, row)
		}
		steps = append(steps, step)
	}
	return steps
}

// decide returns the first row that matches any of the outputs.
func (s runbookStep) decide(names *strings.Replacer, outputs ...string) (row runbookRow) {
	for _, row = range s.rows {
		for _, phrase := range row.phrases {
			for _, output := range outputs {
				if strings.Contains(strings.Join(strings.Fields(output), " "), names.Replace(phrase)) {
					return row
				}
			}
		}
	}
	return row
}

func TestRunbookSamplesMatchTheirTables(t *testing.T) {
	for i, step := range readRunbook(t) {
		if row := step.decide(strings.NewReplacer(), step.sample); row.phrases[0] == anythingElse {
			t.Errorf("no row of step %d matches its output:\n%s", i+1, step.sample)
		}
	}
}
