package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const (
	symptoms = "docs/reference/status.md"
	alerts   = "docs/reference/alerts.md"
	rules    = "deploy/prometheus/alerts.yml"
)

// TestEveryAlertIsExplained requires exactly one row with an anchor for each alert, and a link to it in the alert.
// A critical alert may link to the runbook instead.
func TestEveryAlertIsExplained(t *testing.T) {
	content, err := os.ReadFile(filepath.Join(root, rules))
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Labels      map[string]string
				Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(content, &doc); err != nil {
		t.Fatal(err)
	}
	named, anchors := map[string]bool{}, pageOf(t, alerts).anchors
	for _, g := range doc.Groups {
		for _, r := range g.Rules {
			if r.Alert == "" {
				continue
			}
			anchor := "alert-" + strings.ToLower(r.Alert)
			named[anchor] = true
			if !anchors[anchor] {
				t.Errorf("%s has no anchor %s for the alert %s", alerts, anchor, r.Alert)
			}
			url := r.Annotations["runbook_url"]
			toRunbook := r.Labels["severity"] == "critical" && strings.Contains(url, "/runbook.md")
			if !toRunbook && !strings.HasSuffix(url, "/reference/alerts.md#"+anchor) {
				t.Errorf("the alert %s leads to %q, not to reference/alerts.md#%s", r.Alert, url, anchor)
			}
		}
	}
	if len(named) < 5 {
		t.Fatalf("only %d alerts in %s", len(named), rules)
	}
	for a := range anchors {
		if strings.HasPrefix(a, "alert-") && !named[a] {
			t.Errorf("%s explains %s, which is no alert of %s", alerts, a, rules)
		}
	}
}

var metricName = regexp.MustCompile(`\broundtable_[a-z_]+[a-z]\b`)

// TestMetricsExist looks up the metrics named in the text in the reference, which a test of package api compares with the program.
func TestMetricsExist(t *testing.T) {
	known := map[string]bool{}
	for _, line := range pageOf(t, "docs/reference/metrics.md").lines {
		for _, m := range metricName.FindAllString(line, -1) {
			known[m] = true
		}
	}
	if len(known) < 20 {
		t.Fatalf("only %d metrics in the reference", len(known))
	}
	// The variables of the Ansible role have the same prefix as the metrics.
	for _, line := range pageOf(t, "deploy/ansible/roles/roundtable/defaults/main.yml").lines {
		if name, _, _ := strings.Cut(line, ":"); metricName.FindString(name) == name {
			known[name] = true
		}
	}
	for _, p := range pages(t) {
		for _, s := range p.spans {
			for _, m := range metricName.FindAllString(s.code, -1) {
				if !known[m] && !known[regexp.MustCompile(`_(bucket|sum|count)$`).ReplaceAllString(m, "")] {
					t.Errorf("%s:%d: there is no metric %s", p.file, s.line, m)
				}
			}
		}
	}
}

// searched matches the search text of a journal command.
var searched = regexp.MustCompile(`journalctl .*--grep "?([^"]+?)"?(?: -|$)`)

// TestSymptomsAreReal searches the program's source for the texts in the first column of the tables of symptoms, because operators
// search for what they see. A table lists symptoms if its first heading says that something "says", or is "reason" or "cause".
func TestSymptomsAreReal(t *testing.T) {
	var source strings.Builder
	for _, file := range goFiles(t) {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source.Write(content)
	}
	for _, name := range alarmNames(source.String()) {
		source.WriteString("\n" + name + " at")
	}
	for _, file := range []string{symptoms, "docs/troubleshooting.md"} {
		checkSymptoms(t, pageOf(t, file), source.String())
	}
}

// checkSymptoms looks up the symptoms of one page in the text of the program.
func checkSymptoms(t *testing.T, p *page, text string) {
	t.Helper()
	found, inside := 0, false
	for i, line := range p.lines {
		if m := searched.FindStringSubmatch(line); m != nil && !strings.Contains(text, m[1]) {
			t.Errorf("%s:%d: no line of the log says %q", p.file, i+1, m[1])
		}
	}
	for i, line := range p.lines {
		cells := strings.Split(line, "|")
		switch {
		case len(cells) < 3:
			inside = false
			continue
		case !inside:
			head := strings.TrimSpace(cells[1])
			inside = strings.Contains(head, "says") || head == "reason" || head == "cause" || head == "`status` says"
			continue
		}
		for _, m := range inlineCode.FindAllStringSubmatch(cells[1], -1) {
			for part := range strings.SplitSeq(m[1], "...") {
				if part = strings.TrimSpace(part); part == "" {
					continue
				}
				found++
				if !strings.Contains(text, part) {
					t.Errorf("%s:%d: %q stands nowhere in the program", p.file, i+1, part)
				}
			}
		}
	}
	if found < 20 {
		t.Errorf("only %d symptoms were found in %s", found, p.file)
	}
}
