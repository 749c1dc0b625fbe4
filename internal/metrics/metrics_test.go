package metrics_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/internal/metrics"
	"roundtable/internal/metrics/metricstest"
)

type collector struct {
	*metrics.Set
	write func(metrics.Writer)
}

func (c collector) Collect(ch chan<- prometheus.Metric) { c.write(ch) }

func TestEveryKindIsWrittenAsDeclared(t *testing.T) {
	var set metrics.Set
	up, head := set.Gauge("up", "Up.", "id"), set.UnprefixedGauge("head", "Head.")
	lines, runs := set.Counter("lines_total", "Lines.", "level"), set.Summary("run_seconds", "Runs.", "kind")
	waits := set.Histogram("wait_seconds", "Waits.")
	c := collector{&set, func(out metrics.Writer) {
		out.Flag(up, true, "a")
		out.Flag(up, false, "b")
		out.Value(head, 1.5)
		out.Counts(lines, map[string]uint64{"info": 7, "warn": 2})
		out.Summary(runs, 2, 9, "backup")
		out.Histogram(waits, metrics.Distribution{
			Bounds: []time.Duration{time.Second, 2 * time.Second, 3 * time.Second}, Counts: []uint64{1, 2}, Count: 4,
		})
	}}

	want := map[string]float64{
		"up a": 1, "up b": 0, "head": 1.5, "lines_total info": 7, "lines_total warn": 2, "run_seconds backup": 2,
		"wait_seconds": 4, "wait_seconds le 1": 1, "wait_seconds le 2": 3, "wait_seconds le 3": 3,
	}
	if diff := cmp.Diff(want, metricstest.Scrape(t, c, "roundtable_")); diff != "" {
		t.Error(diff)
	}

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]string{}
	for _, f := range families {
		kinds[f.GetName()] = f.GetType().String()
	}
	wantKinds := map[string]string{
		"head": "GAUGE", "roundtable_up": "GAUGE", "roundtable_lines_total": "COUNTER",
		"roundtable_run_seconds": "SUMMARY", "roundtable_wait_seconds": "HISTOGRAM",
	}
	if diff := cmp.Diff(wantKinds, kinds); diff != "" {
		t.Error(diff)
	}
}
