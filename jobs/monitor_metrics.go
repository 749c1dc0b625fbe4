package jobs

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/fsm"
	"roundtable/internal/metrics"
	"roundtable/jobs/schedule"
)

// StartDelayBuckets are the histogram buckets for the time from a run's due time to its start.
var StartDelayBuckets = []time.Duration{
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond,
	500 * time.Millisecond, time.Second, 2500 * time.Millisecond, 10 * time.Second, time.Minute, 5 * time.Minute,
}

// workerSeenWithin is how recently a worker must have been seen to count. Its record is renewed about once a minute.
const workerSeenWithin = 3 * time.Minute

var metricSet metrics.Set

// The label for a job is "name", because Prometheus sets "job" itself.
var (
	metricFirings = metricSet.Counter("job_firings_total",
		"Finished runs, cluster-wide, by outcome: done, failed (includes unknown outcomes) or skipped "+
			"(includes canceled runs).",
		"name", "outcome")
	metricDropped = metricSet.Counter("job_events_dropped_total",
		"Events that found the job's queue full and never ran, cluster-wide.", "name")
	metricSuccess = metricSet.Gauge("job_last_success_timestamp_seconds",
		"Unix time the last successful run ended; 0 if never.", "name")
	metricEnabled = metricSet.Gauge("job_enabled", "1 unless the job is disabled.", "name", "kind")
	metricRunning = metricSet.Gauge("job_running", "Running attempts.", "name")
	metricFailing = metricSet.Gauge("job_failing",
		"1 if an enabled job has not succeeded since a failed run; see roundtable job show.", "name")
	metricCursor = metricSet.Gauge("job_cursor",
		"Last block up to which the job's range is done; absent if the job has no range, or its first block is "+
			"not known yet.", "name")
	metricLag = metricSet.Gauge("job_lag_blocks",
		"Irreversible blocks in the job's range that are not done yet; absent if unknown.", "name")
	metricItems = metricSet.Gauge("job_items",
		"Items that the job has produced and the cluster still lists. The limit is 1,024 for all jobs together.", "name")
	metricItemBytes = metricSet.Gauge("job_item_bytes", "Total size of the job's listed items.", "name")
	metricWorkers   = metricSet.Gauge("job_workers",
		"Remote workers seen within 3 minutes, for each ability that a worker has or a job needs.", "ability")
	metricRefused = metricSet.Gauge("job_files_refused",
		"Files in jobs.d that a member refused, up to 8; see roundtable job list.", "id")
	metricDelay = metricSet.Histogram("job_start_delay_seconds",
		"Time from a run's due time to the start of its first attempt on this member. Includes the job's jitter.")
)

// Metrics collects job metrics.
type Metrics struct {
	cluster api.Cluster
	now     func() time.Time
	delays  func() metrics.Distribution
}

// NewMetrics returns a collector that uses c's Cluster and Now. delays reads this member's start delays.
func NewMetrics(c api.Config, delays func() metrics.Distribution) *Metrics {
	return &Metrics{cluster: c.Cluster, now: c.Now, delays: delays}
}

// Describe implements prometheus.Collector.
func (*Metrics) Describe(ch chan<- *prometheus.Desc) { metricSet.Describe(ch) }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	state, _ := m.cluster.View()
	out := metrics.Writer(ch)
	now := m.now()
	_, lib := schedule.Head(state, m.cluster.Peers(), now)
	for _, j := range state.Jobs {
		collectJob(out, j, lib)
	}
	for ability, n := range workersByAbility(state, now) {
		out.Value(metricWorkers, float64(n), ability)
	}
	for member, host := range state.JobHosts {
		out.Value(metricRefused, float64(len(host.Faults)), member)
	}
	out.Histogram(metricDelay, m.delays())
}

func workersByAbility(state *fsm.State, now time.Time) map[string]int {
	counts := map[string]int{}
	for _, j := range state.Jobs {
		if j.Spec.Kind == fsm.JobWorker {
			counts[j.Spec.Needs] = 0
		}
	}
	for name, w := range state.Workers {
		_, _, busy := state.WorkOf(name) // its reports do not renew its record
		if busy || now.Sub(time.UnixMilli(w.Seen)) < workerSeenWithin {
			for _, ability := range slices.Compact(slices.Sorted(slices.Values(w.Can))) {
				counts[ability]++
			}
		}
	}
	return counts
}

func collectJob(out metrics.Writer, j fsm.Job, lib uint32) {
	id := j.Spec.ID
	size := 0.0
	out.Value(metricFirings, float64(j.Counts.Done), id, string(fsm.JobDone))
	out.Value(metricFirings, float64(j.Counts.Failed), id, string(fsm.JobFailed))
	out.Value(metricFirings, float64(j.Counts.Skipped), id, string(fsm.JobSkipped))
	out.Value(metricDropped, float64(j.Counts.Dropped), id)
	out.Value(metricSuccess, float64(j.Succeeded)/1000, id)
	out.Flag(metricEnabled, !j.Disabled, id, string(j.Spec.Kind))
	out.Value(metricRunning, float64(j.Firing.Running()), id)
	out.Flag(metricFailing, !j.Disabled && j.Failures > 0, id)
	if j.Spec.HasRange() && (j.Cursor != 0 || j.Spec.Range.From != 0) {
		out.Value(metricCursor, float64(j.Cursor), id)
	}
	if lag, known := lagOf(j, lib); known {
		out.Value(metricLag, float64(lag), id)
	}
	for _, item := range j.Items {
		size += float64(item.Size)
	}
	out.Value(metricItems, float64(len(j.Items)), id)
	out.Value(metricItemBytes, size, id)
}
