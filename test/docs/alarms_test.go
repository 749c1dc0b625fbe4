package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// raised matches the names of alarms in the history, which `status` shows in capitals.
	raised = regexp.MustCompile(`(?:\b[aA]larm\(|\bRaiseAlarm\{Name: )"([a-z]+)"`)
	// added matches a statement that adds an alert, with its continuation lines.
	added   = regexp.MustCompile(`\balerts\.Add\((?:.*[.,+]\n)*.*`)
	literal = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	verb    = regexp.MustCompile(`%[.\d]*[a-z]`)
)

// alarmNames returns the history's alarms as written by `status`.
func alarmNames(source string) (names []string) {
	for _, m := range raised.FindAllStringSubmatch(source, -1) {
		names = append(names, strings.ToUpper(m[1]))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// statusSymptoms returns the phrases in the first column of the first table of the messages of status, each split at "...".
func statusSymptoms(t *testing.T) (list [][]string) {
	t.Helper()
	inside := false
	for _, line := range pageOf(t, symptoms).lines {
		cells := strings.Split(line, "|")
		switch {
		case strings.HasPrefix(line, "| `roundtable status`"):
			inside = true
		case inside && len(cells) < 3:
			return list
		case inside:
			for _, m := range inlineCode.FindAllStringSubmatch(cells[1], -1) {
				list = append(list, strings.Split(m[1], " ... "))
			}
		}
	}
	t.Fatalf("%s has no table of what status says", symptoms)
	return nil
}

// TestEveryAlarmIsExplained requires a row in the first table of the messages of status for every problem that `roundtable status` can report.
func TestEveryAlarmIsExplained(t *testing.T) {
	rows := statusSymptoms(t)
	explained := func(alarm string) bool {
		return slices.ContainsFunc(rows, func(parts []string) bool {
			rest := alarm
			for _, p := range parts {
				_, behind, found := strings.Cut(rest, p)
				if !found {
					return false
				}
				rest = behind
			}
			return true
		})
	}
	files, err := filepath.Glob(filepath.Join(root, "api", "status", "rules*.go"))
	if err != nil {
		t.Fatal(err)
	}
	alarms := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, statement := range added.FindAllString(string(content), -1) {
			statement, _, _ = strings.Cut(statement, "Hint(")
			text := strings.ReplaceAll(strings.Join(literal.FindAllString(statement, -1), ""), `"`, "")
			if len(strings.Fields(verb.ReplaceAllString(text, ""))) < 3 {
				continue // the text comes from elsewhere
			}
			if alarms++; !explained(text) {
				t.Errorf("%s: the first table of %s has no row for the alarm %q", file, symptoms, text)
			}
		}
	}
	var source strings.Builder
	for _, file := range goFiles(t) {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source.Write(content)
	}
	for _, name := range alarmNames(source.String()) {
		if alarms++; !explained(name + " at 12:00") {
			t.Errorf("the first table of %s has no row for the alarm `%s at`", symptoms, name)
		}
	}
	if alarms < 30 {
		t.Errorf("only %d alarms were found", alarms)
	}
}

// TestShellLinesCanBePasted: an explanation next to a command must be a shell comment, so that the whole line can be pasted.
func TestShellLinesCanBePasted(t *testing.T) {
	column := regexp.MustCompile(`^\s*(?:bin/|make |docker |roundtable |go ).*\S {3,}[^#\s\\-]`)
	for _, p := range pages(t) {
		for _, b := range p.blocks {
			for i, line := range b.code {
				if (b.info == "" || b.info == "sh") && column.MatchString(line) {
					t.Errorf("%s:%d: the explanation needs a #: %s", p.file, b.line+i, line)
				}
			}
		}
	}
}
