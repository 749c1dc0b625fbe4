package observe

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"roundtable/api/alert"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// promtool runs promtool, which must succeed.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), tool(t, "promtool"), args...).CombinedOutput()
	if err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// oddNames are metrics whose names violate Prometheus' conventions, with the reason for keeping them.
var oddNames = map[string]string{"nodeos_connected_peers_total": "dashboards of the tools before us ask for it"}

// lintMetrics checks the managers' metrics with promtool.
func (b *sandbox) lintMetrics(t *testing.T) {
	t.Helper()
	for _, m := range b.Members {
		text, err := m.APIClient().Metrics(t.Context())
		box.Must(t, err)
		c := exec.CommandContext(t.Context(), tool(t, "promtool"), "check", "metrics")
		c.Stdin = strings.NewReader(text)
		out, err := c.CombinedOutput()
		odd := map[string]bool{}
		for line := range strings.Lines(string(out)) {
			name, _, _ := strings.Cut(line, " ")
			if odd[name] = true; oddNames[name] == "" {
				t.Errorf("promtool on the metrics of %s: %s", m.ID, line)
			}
		}
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) || len(odd) != len(oddNames) {
			t.Errorf("promtool on the metrics of %s: %v: %s", m.ID, err, out)
		}
	}
}

// TestDeployedFiles checks the deployed files with promtool, together with the secrets that the configuration names.
func TestDeployedFiles(t *testing.T) {
	kit.NeedToolOption(t, "--lint-fatal", tool(t, "promtool"), "check", "rules")
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(deployed, "prometheus"))); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "secrets"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"token", "ca.pem"} {
		if err := os.WriteFile(filepath.Join(dir, "secrets", name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	promtool(t, "check", "config", filepath.Join(dir, "prometheus.yml"))
	promtool(t, "check", "rules", "--lint=all", "--lint-fatal", filepath.Join(dir, "rules.yml"))
}

// TestAlertsAreWhole: each alert has the information that an operator on call needs. test/docs checks its row in the manual.
func TestAlertsAreWhole(t *testing.T) {
	for _, a := range alerts(t) {
		if s := a.Labels["severity"]; s != "critical" && s != "warning" {
			t.Errorf("%s has the severity %q", a.Alert, s)
		}
		for _, key := range []string{"summary", "description", "runbook_url"} {
			if a.Annotations[key] == "" {
				t.Errorf("%s has no %s", a.Alert, key)
			}
		}
		if !strings.Contains(a.Annotations["summary"], "$labels.cluster") {
			t.Errorf("%s does not name its cluster", a.Alert)
		}
		if a.Labels["severity"] == "critical" && !strings.HasSuffix(a.Annotations["runbook_url"], "/runbook.md") {
			t.Errorf("%s is critical, and does not link to the runbook", a.Alert)
		}
		if _, err := time.ParseDuration(a.For); a.For != "" && err != nil {
			t.Errorf("%s lasts %q", a.Alert, a.For)
		}
	}
}

// These types are parts of promtool's format.
type (
	exprTest struct {
		Expr       string        `yaml:"expr"`
		EvalTime   string        `yaml:"eval_time"`
		ExpSamples []sampleValue `yaml:"exp_samples"`
	}
	sampleValue struct {
		Labels string `yaml:"labels,omitempty"`
		Value  int    `yaml:"value"`
	}
	unit struct {
		Interval string              `yaml:"interval"`
		Name     string              `yaml:"name"`
		Input    []map[string]string `yaml:"input_series"`
		Exprs    []exprTest          `yaml:"promql_expr_test"`
	}
)

func (s series) input() (list []map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		list = append(list, map[string]string{"series": name, "values": s[name]})
	}
	return list
}

// unit converts the case for promtool.
func (c ruleCase) unit() unit {
	s := healthy()
	c.turn(s)
	u := unit{Interval: c.step, Name: c.name, Input: s.input()}
	const firing = `group by (alertname, severity) (ALERTS{alertstate="firing"})`
	end := exprTest{firing, c.end, nil}
	for _, f := range c.fires {
		name, severity, _ := strings.Cut(f, "/")
		end.ExpSamples = append(end.ExpSamples, sampleValue{fmt.Sprintf("{alertname=%q,severity=%q}", name, severity), 1})
	}
	u.Exprs = []exprTest{{firing, c.quiet, nil}, end}
	return u
}

// TestAlertRules runs every case with promtool, and requires one for every alert.
func TestAlertRules(t *testing.T) {
	short(t) // promtool takes half a minute
	t.Parallel()
	untested := map[string]bool{}
	for _, a := range alerts(t) {
		untested[a.Alert+"/"+a.Labels["severity"]] = true
	}
	for _, t := range alert.Types() { // TestEveryAlertReachesPrometheus has these
		delete(untested, t.Rule+"/warning")
		delete(untested, t.Rule+"/critical")
	}
	byStep := map[string][]unit{}
	for _, c := range ruleCases {
		c.step = cmp.Or(c.step, "5s")
		byStep[c.step] = append(byStep[c.step], c.unit())
		for _, f := range c.fires {
			delete(untested, f)
		}
	}
	if len(untested) > 0 {
		t.Errorf("no case lets these fire: %v", slices.Sorted(maps.Keys(untested)))
	}
	for step, units := range byStep {
		runUnits(t, step, units)
	}
}

func runUnits(t *testing.T, step string, units []unit) {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join(deployed, "prometheus"))
	box.Must(t, err)
	text, err := yaml.Marshal(struct {
		Files    []string `yaml:"rule_files"`
		Interval string   `yaml:"evaluation_interval"`
		Tests    []unit   `yaml:"tests"`
	}{[]string{filepath.Join(dir, "rules.yml"), filepath.Join(dir, "alerts.yml")}, step, units})
	box.Must(t, err)
	cases := filepath.Join(t.TempDir(), "cases.yml")
	box.Must(t, os.WriteFile(cases, text, 0o600))
	promtool(t, "test", "rules", cases)
}

// TestRulesForwardTheDeclaredCodes keeps alerts.yml in step with alerts.toml.
func TestRulesForwardTheDeclaredCodes(t *testing.T) {
	declared := map[string][]string{}
	for _, a := range alert.Types() {
		declared[a.Rule] = append(declared[a.Rule], a.Code)
	}
	selector := regexp.MustCompile(`^max by \([\w, ]+\) \(\w+:roundtable_alerts:max\{code=~?"([^"]+)"`)
	for _, r := range alerts(t) {
		got := ""
		if m := selector.FindStringSubmatch(r.Expr); m != nil {
			got = m[1]
		}
		if want := strings.Join(declared[r.Alert], "|"); got != want {
			t.Errorf("%s forwards the codes %q, want %q", r.Alert, got, want)
		}
	}
}

// A rule may change an alert's severity, so every code is tried with both.
func TestEveryAlertReachesPrometheus(t *testing.T) {
	short(t)
	t.Parallel()
	rules, waits := map[string][]string{"": nil}, map[string]time.Duration{}
	for _, a := range alerts(t) {
		rules[a.Alert] = append(rules[a.Alert], a.Labels["severity"])
		waits[a.Alert], _ = time.ParseDuration(a.For) // TestAlertsAreWhole checks it
	}
	var units []unit
	for _, a := range alert.Types() {
		if _, known := rules[a.Rule]; !known {
			t.Errorf("%s names the rule %s, which does not exist", a.Code, a.Rule)
		}
		for severity, atLeast := range map[string]string{"critical": "critical", "warning": "warning|critical"} {
			s := series{}
			s.alert(a.Code, severity, "1x10")
			firing := fmt.Sprintf(`group(ALERTS{alertstate="firing",cluster="c",severity=~%q})`, atLeast)
			tests := []exprTest{{firing, "4m", []sampleValue{{Value: 1}}}}
			if slices.Contains(rules[a.Rule], severity) && waits[a.Rule] < time.Hour { // under its own name
				named := fmt.Sprintf(`group(ALERTS{alertstate="firing",alertname=%q,severity=%q})`, a.Rule, severity)
				tests = append(tests, exprTest{named, "6m", []sampleValue{{Value: 1}}})
			}
			units = append(units, unit{"1m", a.Code + " " + severity, s.input(), tests})
		}
	}
	runUnits(t, "1m", units)
}
