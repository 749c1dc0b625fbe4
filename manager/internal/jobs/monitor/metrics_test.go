package monitor

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/meter"
)

type fakeCluster struct {
	api.Cluster
	s *status.Snapshot
}

func (c fakeCluster) View() (*fsm.State, <-chan struct{}) { return c.s.State, nil }

func (c fakeCluster) Peers() map[string]health.Peer { return c.s.Peers }

// scrape returns the samples by their names, without the prefix, and their labels' values.
func scrape(t *testing.T, s *status.Snapshot) map[string]float64 {
	t.Helper()
	delays, registry := meter.NewHistogram(Delays), prometheus.NewPedanticRegistry()
	delays.Observe(20 * time.Millisecond)
	delays.Observe(200 * time.Millisecond)
	delays.Observe(time.Hour)
	cfg := api.Config{Cluster: fakeCluster{s: s}, Now: func() time.Time { return now }}
	registry.MustRegister(NewMetrics(cfg, delays.Read))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	samples := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			key := strings.TrimPrefix(f.GetName(), "roundtable_job_")
			for _, l := range m.GetLabel() {
				key += " " + l.GetValue()
			}
			samples[key] = m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
			for _, b := range m.GetHistogram().GetBucket() {
				if b.GetUpperBound() == 0.25 {
					samples[key+" within 250 ms"] = float64(b.GetCumulativeCount())
				}
			}
		}
	}
	return samples
}

func TestMetrics(t *testing.T) {
	s, j := world()
	follow(j, 40)
	addItems(j, 3, 4)
	j.Spec.Kind, j.Spec.Needs, j.Failures = fsm.JobWorker, "index", 1
	j.Counts = fsm.JobCounts{Done: 7, Failed: 5, Skipped: 3, Dropped: 2}
	s.State.Jobs["feed"] = *j
	s.State.JobHosts = map[string]fsm.JobHost{"m2": {Faults: make([]fsm.FileFault, 2)}}
	s.State.Workers = map[string]fsm.Worker{
		"gone": {Can: []string{"index"}, Seen: ago(time.Hour)}, "here": {Can: []string{"mail", "mail"}, Seen: ago(0)},
	}
	want := map[string]float64{
		"firings_total feed done": 7, "firings_total feed failed": 5, "firings_total feed skipped": 3,
		"events_dropped_total feed": 2, "last_success_timestamp_seconds feed": float64(now.Unix() - 29),
		"enabled worker feed": 1, "running feed": 1, "failing feed": 1, "cursor feed": testLIB - 40, "lag_blocks feed": 40,
		"items feed": 3, "item_bytes feed": 30, "workers index": 0, "workers mail": 1, "files_refused m2": 2,
		"start_delay_seconds": 3, "start_delay_seconds within 250 ms": 2,
	}
	if diff := gocmp.Diff(want, scrape(t, s)); diff != "" {
		t.Error(diff)
	}
	stopNodes(s)
	if lag, ok := scrape(t, s)["lag_blocks feed"]; ok {
		t.Errorf("no node knows the irreversible block, but the lag is %v", lag)
	}
}

var rewrite = flag.Bool("rewrite", false, "write the section on jobs in the reference of the metrics anew")

// TestMetricsReference compares the last section of the reference with the declarations.
func TestMetricsReference(t *testing.T) {
	const (
		reference = "../../../../docs/reference/metrics.md"
		heading   = "\n## Jobs\n"
		command   = "go test ./manager/internal/jobs/monitor -run TestMetricsReference -rewrite"
	)
	have, err := os.ReadFile(reference)
	if err != nil {
		t.Fatal(err)
	}
	before, _, _ := strings.Cut(string(have), heading)
	var want strings.Builder
	want.WriteString(before + heading + "\n<!-- Written by: " + command + ". -->\n\n" +
		"The label `name` is the job's name, because Prometheus sets `job` itself.\n\n" +
		"| name | type | labels | meaning |\n|---|---|---|---|\n")
	for _, m := range declared {
		fmt.Fprintf(&want, "| `%s` | %s | %s | %s |\n", m.name, m.kind, cmp.Or(strings.Join(m.labels, ", "), "-"), m.help)
	}
	if *rewrite {
		if err := os.WriteFile(reference, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := gocmp.Diff(string(have), want.String()); diff != "" {
		t.Errorf("docs/reference/metrics.md is out of date; run: %s\n%s", command, diff)
	}
}
