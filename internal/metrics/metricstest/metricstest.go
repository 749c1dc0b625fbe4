// Package metricstest checks the metrics of a feature, and writes their section of the reference.
package metricstest

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/internal/metrics"
)

// Scrape returns the samples, keyed by name (without prefix) and label values. A summary yields its count. A histogram
// yields its count, and a sample "NAME le BOUND" for each bucket.
func Scrape(t *testing.T, c prometheus.Collector, prefix string) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	samples := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			key := strings.TrimPrefix(f.GetName(), prefix)
			for _, l := range m.GetLabel() {
				key += " " + l.GetValue()
			}
			observations := m.GetHistogram().GetSampleCount() + m.GetSummary().GetSampleCount()
			samples[key] = m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(observations)
			for _, b := range m.GetHistogram().GetBucket() {
				samples[fmt.Sprint(key, " le ", b.GetUpperBound())] = float64(b.GetCumulativeCount())
			}
		}
	}
	return samples
}

var rewrite = flag.Bool("rewrite", false, "regenerate this package's section of the metrics reference")

// CheckReference compares a section of docs/reference/metrics.md with the declarations, or writes it with -rewrite.
// pkg is the calling test's folder, relative to the module.
func CheckReference(t *testing.T, pkg, title, introduction string, set metrics.Set) {
	t.Helper()
	file := strings.Repeat("../", strings.Count(pkg, "/")+1) + "docs/reference/metrics.md"
	command := "go test ./" + pkg + " -run TestMetricsReference -rewrite"
	have, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	heading := "\n## " + title + "\n"
	before, rest, _ := strings.Cut(string(have), heading)
	var want strings.Builder
	fmt.Fprintf(&want, "%s%s\n<!-- Written by: %s. -->\n\n%s\n\n", before, heading, command, introduction)
	want.WriteString("| name | type | labels | meaning |\n|---|---|---|---|\n")
	for _, m := range set {
		fmt.Fprintf(&want, "| `%s` | %s | %s | %s |\n", m.Name, m.Kind, cmp.Or(strings.Join(m.Labels, ", "), "-"), m.Help)
	}
	if next := strings.Index(rest, "\n## "); next >= 0 {
		want.WriteString(rest[next:])
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := gocmp.Diff(string(have), want.String()); diff != "" {
		t.Errorf("docs/reference/metrics.md is out of date; run: %s\n%s", command, diff)
	}
}
