package manager

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/api/alert"
	"roundtable/api/wire"
)

// These tests compare the references with the routes, alerts and metrics of all features, which package api cannot see.

// realAPI starts a manager and returns its API's configuration, with the extensions of all features.
func realAPI(t *testing.T) api.Config {
	t.Helper()
	c := witnessConfig(t)
	if err := PermitFounding(c.Manager.Home); err != nil {
		t.Fatal(err)
	}
	var conf api.Config
	startManager(t, c, feature{Extension: func(before api.Config) api.Extension { // it comes last
		conf = before
		return api.Extension{Name: "test"}
	}})
	return conf
}

func document(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile("../api/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

func TestOpenAPIMatchesRoutes(t *testing.T) {
	s, err := api.New(realAPI(t))
	if err != nil {
		t.Fatal(err)
	}
	doc, parameter := document(t), regexp.MustCompile(`:(\w+)`)
	described := map[string]bool{}
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			described[method+" "+path] = true
		}
	}
	for _, rt := range s.Routes() {
		path := parameter.ReplaceAllString(rt.Path, "{$1}")
		name := rt.Method + " " + path
		if !described[name] {
			t.Errorf("%s is not described", name)
			continue
		}
		delete(described, name)
		item := doc.Paths.Value(path)
		op := item.GetOperation(rt.Method)
		if role := op.Extensions["x-role"]; role != string(rt.Role) {
			t.Errorf("%s: x-role is %v, not %s", name, role, rt.Role)
		}
		if peers := op.Extensions["x-peers"] == true; peers != rt.Peers {
			t.Errorf("%s: x-peers is %v, not %v", name, peers, rt.Peers)
		}
		if open := op.Security != nil && len(*op.Security) == 0; open != (rt.Role == wire.None) {
			t.Errorf("%s: security says %v, the role is %s", name, open, rt.Role)
		}
		if (op.RequestBody != nil) != rt.Body {
			t.Errorf("%s: a body is described: %v, taken: %v", name, op.RequestBody != nil, rt.Body)
		}
		var query, inPath []string
		keyed := false
		for _, p := range slices.Concat(item.Parameters, op.Parameters) {
			switch p.Value.In {
			case openapi3.ParameterInQuery:
				query = append(query, p.Value.Name)
			case openapi3.ParameterInPath:
				inPath = append(inPath, ":"+p.Value.Name)
			}
			keyed = keyed || p.Value.Name == "Idempotency-Key"
		}
		if !slices.Contains(rt.Query, "*") {
			if d := cmp.Diff(slices.Sorted(slices.Values(rt.Query)), slices.Sorted(slices.Values(query))); d != "" {
				t.Errorf("%s: parameters: %s", name, d)
			}
		}
		if d := cmp.Diff(parameter.FindAllString(rt.Path, -1), inPath); d != "" {
			t.Errorf("%s: parameters of the path: %s", name, d)
		}
		if acts := rt.Method != http.MethodGet && rt.Role != wire.Peer && rt.Role != wire.Host; keyed != acts {
			t.Errorf("%s: an Idempotency-Key is described: %v", name, keyed)
		}
		if op.Summary == "" || op.OperationID == "" || len(op.Tags) != 1 {
			t.Errorf("%s has no summary, no id or no tag", name)
		}
	}
	for name := range described {
		t.Errorf("%s is described, but is not a route", name)
	}
}

// TestAlertCodes: no feature declares a code of its own, and each code links to a section of the manual.
func TestAlertCodes(t *testing.T) {
	evaluator, err := api.NewEvaluator(realAPI(t))
	if err != nil {
		t.Fatal(err)
	}
	types := evaluator.Types()
	if got, want := len(types), len(alert.Types()); got != want {
		t.Errorf("got %d types of alerts, want only the %d of alerts.toml", got, want)
	}
	for _, k := range types {
		page, anchor, _ := strings.Cut(k.Link, "#")
		if !anchorsOf(t, page)[anchor] {
			t.Errorf("%s: docs has no %q", k.Code, k.Link)
		}
	}
}

// anchorsOf are the headings and anchors of a page of the manual.
func anchorsOf(t *testing.T, page string) map[string]bool {
	t.Helper()
	text, err := os.ReadFile("../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	anchors := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$|<a id="([^"]+)">`).FindAllStringSubmatch(string(text), -1) {
		heading := regexp.MustCompile(`<[^>]*>|[^a-z0-9 _-]`).ReplaceAllString(strings.ToLower(m[1]), "")
		anchors[strings.ReplaceAll(heading, " ", "-")+m[2]] = true
	}
	return anchors
}

// TestEveryMetricIsInTheReference finds a feature whose metrics no test writes into the reference.
func TestEveryMetricIsInTheReference(t *testing.T) {
	text, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	descs := make(chan *prometheus.Desc, 1000)
	for _, e := range realAPI(t).Extensions {
		if e.Metrics != nil {
			e.Metrics.Describe(descs)
		}
	}
	close(descs)
	for desc := range descs {
		name := regexp.MustCompile(`roundtable_\w+`).FindString(desc.String()) // a Desc has no accessors
		if !strings.Contains(string(text), "| `"+name+"` |") {
			t.Errorf("docs/reference/metrics.md has no row for %s", desc)
		}
	}
}
