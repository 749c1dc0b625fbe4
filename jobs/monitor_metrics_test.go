package jobs

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/metrics"
	"roundtable/internal/metrics/metricstest"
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
	delays := metrics.NewHistogram(StartDelayBuckets)
	delays.Observe(20 * time.Millisecond)
	delays.Observe(200 * time.Millisecond)
	delays.Observe(time.Hour)
	cfg := api.Config{Cluster: fakeCluster{s: s}, Now: func() time.Time { return now }}
	samples := metricstest.Scrape(t, NewMetrics(cfg, delays.Read), "roundtable_job_")
	maps.DeleteFunc(samples, func(key string, _ float64) bool { // one bucket is enough
		return strings.Contains(key, " le ") && !strings.HasSuffix(key, " le 0.25")
	})
	return samples
}

func TestMetrics(t *testing.T) {
	s, j := healthyCluster()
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
		"start_delay_seconds": 3, "start_delay_seconds le 0.25": 2,
	}
	if diff := cmp.Diff(want, scrape(t, s)); diff != "" {
		t.Error(diff)
	}
	stopNodes(s)
	if lag, ok := scrape(t, s)["lag_blocks feed"]; ok {
		t.Errorf("no node knows the irreversible block, but the lag is %v", lag)
	}
}

func TestAWorkerCountsDuringALongAttempt(t *testing.T) {
	s, j := healthyCluster()
	j.Spec.Kind = fsm.JobWorker
	j.Spec.Needs = "index"
	runFor(j, 10*time.Minute)
	j.Firing.Pieces[0].Attempt.On = fsm.Runner{Worker: "w1"}
	s.State.Jobs["feed"] = *j
	s.State.Workers = map[string]fsm.Worker{"w1": {Can: []string{"index"}, Seen: ago(10 * time.Minute)}}
	if got := scrape(t, s)["workers index"]; got != 1 {
		t.Errorf("got %v workers, want 1", got)
	}
}

func TestMetricsReference(t *testing.T) {
	metricstest.CheckReference(t, "jobs", "Jobs",
		"The label `name` is the job's name, because Prometheus sets `job` itself.", metricSet)
}
