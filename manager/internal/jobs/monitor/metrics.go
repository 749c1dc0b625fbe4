package monitor

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/fsm"
	"roundtable/manager/internal/jobs/schedule"
	"roundtable/meter"
)

// Delays are the bounds for the time from a firing's due time to the start of its work.
var Delays = []time.Duration{
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond,
	500 * time.Millisecond, time.Second, 2500 * time.Millisecond, 10 * time.Second, time.Minute, 5 * time.Minute,
}

// workerSeenWithin is how recently a worker must have been seen to count. Its record is renewed about once a minute.
const workerSeenWithin = 3 * time.Minute

// metric is the declaration of a metric.
type metric struct {
	name, kind, help string
	labels           []string
	desc             *prometheus.Desc
}

var declared []*metric

func declare(kind, name, help string, labels ...string) *metric {
	name = "roundtable_" + name
	m := &metric{name: name, kind: kind, help: help, labels: labels, desc: prometheus.NewDesc(name, help, labels, nil)}
	declared = append(declared, m)
	return m
}

// A job's label is "name", because Prometheus sets "job" itself.
var (
	metricFirings = declare("counter", "job_firings_total",
		"Ended firings, cluster-wide: done, failed (or with an unknown outcome), skipped (or canceled).",
		"name", "outcome")
	metricDropped = declare("counter", "job_events_dropped_total",
		"Events that found the job's queue full and never fired, cluster-wide.", "name")
	metricSuccess = declare("gauge", "job_last_success_timestamp_seconds",
		"Unix time the last successful firing ended; 0 if never.", "name")
	metricEnabled = declare("gauge", "job_enabled", "1 unless the job is disabled.", "name", "kind")
	metricRunning = declare("gauge", "job_running", "Running attempts.", "name")
	metricFailing = declare("gauge", "job_failing",
		"1 if an enabled job has not succeeded since a failed firing; see roundtable job show.", "name")
	metricCursor = declare("gauge", "job_cursor",
		"Block up to which the range is done; absent without a range, or until its start is known.", "name")
	metricLag = declare("gauge", "job_lag_blocks",
		"Irreversible blocks of the range that are not done; absent if unknown.", "name")
	metricItems     = declare("gauge", "job_items", "Listed items. All jobs together may have 1,024.", "name")
	metricItemBytes = declare("gauge", "job_item_bytes", "Total size of the listed items.", "name")
	metricWorkers   = declare("gauge", "job_workers",
		"Remote workers seen within 3 minutes, for each ability that a worker has or a job needs.", "ability")
	metricRefused = declare("gauge", "job_files_refused",
		"Files in jobs.d that a member refused, up to 8; see roundtable job list.", "id")
	metricDelay = declare("histogram", "job_start_delay_seconds",
		"Time from a firing's due time to the start of its first attempt on this member. Includes the job's jitter.")
)

// Metrics collects the metrics of jobs.
type Metrics struct {
	cluster api.Cluster
	now     func() time.Time
	delays  func() meter.Distribution
}

// NewMetrics returns a collector that uses c's Cluster and Now. delays reads this member's start delays.
func NewMetrics(c api.Config, delays func() meter.Distribution) *Metrics {
	m := &Metrics{cluster: c.Cluster, now: c.Now, delays: delays}
	if m.now == nil {
		m.now = time.Now
	}
	return m
}

// Describe implements prometheus.Collector.
func (*Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range declared {
		ch <- m.desc
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	state, _ := m.cluster.View()
	out, now := writer(ch), m.now()
	_, lib := schedule.Head(state, m.cluster.Peers(), now)
	for _, j := range state.Jobs {
		out.job(j, lib)
	}
	for ability, n := range workersByAbility(state, now) {
		out.value(metricWorkers, float64(n), ability)
	}
	for member, host := range state.JobHosts {
		out.value(metricRefused, float64(len(host.Faults)), member)
	}
	out.histogram(metricDelay, m.delays())
}

func workersByAbility(state *fsm.State, now time.Time) map[string]int {
	counts := map[string]int{}
	for _, j := range state.Jobs {
		if j.Spec.Kind == fsm.JobWorker {
			counts[j.Spec.Needs] = 0
		}
	}
	for _, w := range state.Workers {
		if now.Sub(time.UnixMilli(w.Seen)) < workerSeenWithin {
			for _, ability := range slices.Compact(slices.Sorted(slices.Values(w.Can))) {
				counts[ability]++
			}
		}
	}
	return counts
}

// writer writes the values of one scrape.
type writer chan<- prometheus.Metric

func (out writer) job(j fsm.Job, lib uint32) {
	id, size := j.Spec.ID, 0.0
	out.value(metricFirings, float64(j.Counts.Done), id, string(fsm.JobDone))
	out.value(metricFirings, float64(j.Counts.Failed), id, string(fsm.JobFailed))
	out.value(metricFirings, float64(j.Counts.Skipped), id, string(fsm.JobSkipped))
	out.value(metricDropped, float64(j.Counts.Dropped), id)
	out.value(metricSuccess, float64(j.Succeeded)/1000, id)
	out.flag(metricEnabled, !j.Disabled, id, string(j.Spec.Kind))
	out.value(metricRunning, float64(j.Firing.Running()), id)
	out.flag(metricFailing, !j.Disabled && j.Failures > 0, id)
	if j.Spec.HasRange() && (j.Cursor != 0 || j.Spec.Range.From != 0) {
		out.value(metricCursor, float64(j.Cursor), id)
	}
	if lag, known := lagOf(j, lib); known {
		out.value(metricLag, float64(lag), id)
	}
	for _, item := range j.Items {
		size += float64(item.Size)
	}
	out.value(metricItems, float64(len(j.Items)), id)
	out.value(metricItemBytes, size, id)
}

func (out writer) value(m *metric, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if m.kind == "counter" {
		kind = prometheus.CounterValue
	}
	out <- prometheus.MustNewConstMetric(m.desc, kind, value, labels...)
}

func (out writer) flag(m *metric, set bool, labels ...string) {
	value := 0.0
	if set {
		value = 1
	}
	out.value(m, value, labels...)
}

func (out writer) histogram(m *metric, d meter.Distribution) {
	buckets, sum := map[float64]uint64{}, uint64(0)
	for i, bound := range d.Bounds {
		sum += d.Counts[i]
		buckets[bound.Seconds()] = sum
	}
	out <- prometheus.MustNewConstHistogram(m.desc, d.Count, d.Sum.Seconds(), buckets)
}
