package observe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// deployed is the folder of the tested files.
const deployed = "../../deploy"

// tool finds a program of Debian's package prometheus. If it is missing, the test is skipped, except in CI.
func tool(t *testing.T, name string) string {
	t.Helper()
	return kit.FindTool(t, name, "prometheus")
}

type ruleFile struct {
	Groups []struct {
		Name  string `yaml:"name"`
		Rules []rule `yaml:"rules"`
	} `yaml:"groups"`
}

type rule struct {
	Record      string            `yaml:"record,omitempty"`
	Alert       string            `yaml:"alert,omitempty"`
	Expr        string            `yaml:"expr"`
	For         string            `yaml:"for,omitempty"`
	Labels      map[string]string `yaml:"labels,omitempty"`
	Annotations map[string]string `yaml:"annotations,omitempty"`
}

func readRules(t *testing.T, file string) (all ruleFile) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(deployed, "prometheus", file))
	box.Must(t, err)
	box.Must(t, yaml.Unmarshal(text, &all))
	return all
}

func alerts(t *testing.T) (list []rule) {
	t.Helper()
	for _, g := range readRules(t, "alerts.yml").Groups {
		list = append(list, slices.DeleteFunc(g.Rules, func(r rule) bool { return r.Alert == "" })...)
	}
	return list
}

const clusterName = "sandbox"

// Replacements for longer waits in the rules.
const (
	shortFor = 2 * time.Second  // for problems caused by a drill
	longFor  = 15 * time.Second // for all others: a node that starts on a busy machine, for example, is down for some seconds
)

// prometheus is an instance that scrapes a sandbox.
type prometheus struct {
	t   *testing.T
	url string
}

// watch starts a Prometheus with the deployed configuration, except that it scrapes and evaluates every second, targets the sandbox, and
// shortens the alerts' waits, most of all for the expected ones. It returns once it has data of the whole cluster.
func (b *sandbox) watch(t *testing.T, expected ...string) *prometheus {
	t.Helper()
	var targets []string
	for _, m := range b.Managers() {
		u, err := url.Parse(m.API)
		box.Must(t, err)
		targets = append(targets, u.Host)
	}
	p := startPrometheus(t, targets, expected, func(dir string, job map[string]any) {
		if b.CA() == nil { // without TLS or tokens
			job["scheme"] = "http"
			delete(job, "authorization")
			delete(job, "tls_config")
			return
		}
		b.writeSecrets(t, dir)
	})
	box.Eventually(t, 20*time.Second, "all members scraped", func(ctx context.Context) error {
		got, err := p.query(ctx, `count(count_over_time(up{job="roundtable"}[1m]) > 3) and sum(up) == count(up)`)
		if err == nil && (len(got) != 1 || got[0].value != float64(len(targets))) {
			err = fmt.Errorf("%v", got)
		}
		return err
	})
	return p
}

func startPrometheus(t *testing.T, targets, expected []string, change func(dir string, job map[string]any)) *prometheus {
	t.Helper()
	program := tool(t, "prometheus")
	dir := t.TempDir()
	writeConfig(t, dir, targets, expected, change)
	address := box.FreeAddress(t)
	log, err := os.Create(filepath.Join(dir, "log"))
	box.Must(t, err)
	c := exec.Command(program, "--config.file", filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", address, "--log.level=warn")
	c.Stdout, c.Stderr = log, log
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	box.Must(t, c.Start())
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
		log.Close()
		if text, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("Prometheus said:\n%s", text[max(0, len(text)-2000):])
		}
	})
	p := &prometheus{t, "http://" + address}
	box.Eventually(t, 20*time.Second, "a Prometheus that is ready", func(ctx context.Context) error {
		_, err := p.get(ctx, "/-/ready", nil)
		return err
	})
	return p
}

// writeSecrets writes the credentials for Prometheus to the locations in the deployed configuration.
func (b *sandbox) writeSecrets(t *testing.T, dir string) {
	t.Helper()
	box.Must(t, os.MkdirAll(filepath.Join(dir, "secrets"), 0o700))
	for name, text := range map[string][]byte{"ca.pem": b.CA().Cert(), "token": []byte(b.Token("read"))} {
		box.Must(t, os.WriteFile(filepath.Join(dir, "secrets", name), text, 0o600))
	}
}

// writeConfig copies the deployed files into a folder with the necessary changes only.
func writeConfig(t *testing.T, dir string, targets, expected []string, change func(dir string, job map[string]any)) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(deployed, "prometheus", "prometheus.yml"))
	box.Must(t, err)
	var conf map[string]any
	box.Must(t, yaml.Unmarshal(text, &conf))
	conf["global"] = map[string]any{"scrape_interval": "1s", "scrape_timeout": "1s", "evaluation_interval": "1s"}
	change(dir, conf["scrape_configs"].([]any)[0].(map[string]any))
	rules := readRules(t, "alerts.yml")
	for _, g := range rules.Groups {
		for i := range g.Rules {
			g.Rules[i].For = shortened(t, g.Rules[i], expected)
		}
	}
	for name, v := range map[string]any{
		"prometheus.yml": conf, "rules.yml": readRules(t, "rules.yml"), "alerts.yml": rules,
		"targets.yml": []map[string]any{{"labels": map[string]string{"cluster": clusterName}, "targets": targets}},
	} {
		out, err := yaml.Marshal(v)
		box.Must(t, err)
		box.Must(t, os.WriteFile(filepath.Join(dir, name), out, 0o600))
	}
}

// shortened returns how long an alert waits in the tests; "" if it does not wait.
func shortened(t *testing.T, r rule, expected []string) string {
	t.Helper()
	if r.For == "" {
		return ""
	}
	deployed, err := time.ParseDuration(r.For)
	box.Must(t, err)
	if slices.Contains(expected, r.Alert) {
		return min(deployed, shortFor).String()
	}
	return min(deployed, longFor).String()
}

// get sends a request to Prometheus' API, and returns the data of a JSON response.
func (p *prometheus) get(ctx context.Context, path string, query url.Values) (json.RawMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	status, body, err := box.HTTP(ctx, http.MethodGet, p.url+path+"?"+query.Encode())
	if err != nil || status != http.StatusOK {
		return nil, errors.Join(err, fmt.Errorf("%s: %d: %s", path, status, body))
	}
	var answer struct {
		Data json.RawMessage `json:"data"`
	}
	if json.Valid([]byte(body)) {
		err = json.Unmarshal([]byte(body), &answer)
	}
	return answer.Data, err
}

// point is one element of a query's result.
type point struct {
	labels map[string]string
	value  float64
}

// query evaluates an expression now.
func (p *prometheus) query(ctx context.Context, expr string) ([]point, error) {
	data, err := p.get(ctx, "/api/v1/query", url.Values{"query": {expr}})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", expr, err)
	}
	var answer struct {
		Type   string `json:"resultType"`
		Result []struct {
			Metric map[string]string `json:"metric"`
			Value  [2]any            `json:"value"`
		} `json:"result"`
	}
	if err := json.Unmarshal(data, &answer); err != nil || answer.Type != "vector" {
		return nil, fmt.Errorf("%s: a %s: %w", expr, answer.Type, err)
	}
	var list []point
	for _, r := range answer.Result {
		v, err := strconv.ParseFloat(fmt.Sprint(r.Value[1]), 64)
		if err != nil {
			return nil, err
		}
		list = append(list, point{r.Metric, v})
	}
	return list, nil
}

// fired returns the alerts that have fired since this Prometheus started, by name.
func (p *prometheus) fired(ctx context.Context) (map[string]bool, error) {
	list, err := p.query(ctx, `max by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))`)
	names := map[string]bool{}
	for _, f := range list {
		names[f.labels["alertname"]] = true
	}
	return names, err
}

// fires waits until each of these has fired.
func (p *prometheus) fires(t *testing.T, within time.Duration, names ...string) {
	t.Helper()
	box.Eventually(t, within, fmt.Sprint(names, " fire"), func(ctx context.Context) error {
		fired, err := p.fired(ctx)
		if err != nil {
			return err
		}
		missing := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return fired[n] })
		if len(missing) > 0 {
			return fmt.Errorf("not yet: %v", missing)
		}
		return nil
	})
	p.readable(t)
}

// onlyFired fails if any other alert has ever fired. A stall at its onset excuses any but those of double signing.
func (p *prometheus) onlyFired(t *testing.T, names ...string) {
	t.Helper()
	fired, err := p.fired(t.Context())
	box.Must(t, err)
	for name := range fired {
		if slices.Contains(names, name) || name == "StatusAlert" && len(names) > 0 { // it forwards what a fault entails
			continue
		}
		why, err := p.query(t.Context(), `max_over_time(ALERTS{alertstate="firing",alertname="`+name+`"}[1h])`)
		if slices.Contains(keyStolen, name) {
			t.Errorf("%s fired: %v %v", name, why, err)
		} else {
			box.ErrorUnlessStalledAt(t, p.onsets(t, name), "%s fired: %v %v", name, why, err)
		}
	}
}

// onsets returns, for each series of an alert that has fired, the period in which its cause began.
func (p *prometheus) onsets(t *testing.T, name string) (periods []stall.Period) {
	t.Helper()
	data, err := p.get(t.Context(), "/api/v1/query", url.Values{"query": {`ALERTS{alertstate="firing",alertname="` + name + `"}[1h]`}})
	box.Must(t, err)
	var answer struct {
		Result []struct{ Values [][2]json.Number } // seconds since 1970 and the value, oldest first
	}
	box.Must(t, json.Unmarshal(data, &answer))
	for _, series := range answer.Result {
		seconds, err := series.Values[0][0].Float64()
		box.Must(t, err)
		fired := time.UnixMilli(int64(1000 * seconds))
		const lag = 2 * time.Second // one scrape and one evaluation
		periods = append(periods, stall.Period{From: fired.Add(-longFor - lag), To: fired})
	}
	return periods
}

// readable requires complete texts for the alerts that are firing.
func (p *prometheus) readable(t *testing.T) {
	t.Helper()
	data, err := p.get(t.Context(), "/api/v1/alerts", nil)
	box.Must(t, err)
	var answer struct {
		Alerts []struct {
			Labels, Annotations map[string]string
		}
	}
	box.Must(t, json.Unmarshal(data, &answer))
	for _, a := range answer.Alerts {
		for key, text := range a.Annotations {
			if strings.Contains(text, "<no value>") || strings.Contains(text, "{{") || strings.Contains(text, "error expanding") {
				t.Errorf("%s: its %s is %q", a.Labels["alertname"], key, text)
			}
		}
	}
}
