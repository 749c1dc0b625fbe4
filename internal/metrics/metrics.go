// Package metrics declares Prometheus metrics and writes their values. The metrics reference is generated from the
// declarations: see metricstest. Start with metrics.go; counters.go has the histograms and tallies that hold values
// between scrapes.
package metrics

import "github.com/prometheus/client_golang/prometheus"

const prefix = "roundtable_"

// Metric is the declaration of a metric.
type Metric struct {
	Name, Kind, Help string
	Labels           []string
	desc             *prometheus.Desc
}

// Set lists the metrics of one collector. Their names get the prefix roundtable_.
type Set []*Metric

func (s *Set) add(kind, name, help string, labels []string) *Metric {
	m := &Metric{Name: name, Kind: kind, Help: help, Labels: labels, desc: prometheus.NewDesc(name, help, labels, nil)}
	*s = append(*s, m)
	return m
}

// Gauge declares a gauge.
func (s *Set) Gauge(name, help string, labels ...string) *Metric {
	return s.add("gauge", prefix+name, help, labels)
}

// UnprefixedGauge declares a gauge under a name that existing dashboards use.
func (s *Set) UnprefixedGauge(name, help string, labels ...string) *Metric {
	return s.add("gauge", name, help, labels)
}

// Counter declares a counter.
func (s *Set) Counter(name, help string, labels ...string) *Metric {
	return s.add("counter", prefix+name, help, labels)
}

// Histogram declares a histogram.
func (s *Set) Histogram(name, help string, labels ...string) *Metric {
	return s.add("histogram", prefix+name, help, labels)
}

// Summary declares a summary without quantiles.
func (s *Set) Summary(name, help string, labels ...string) *Metric {
	return s.add("summary", prefix+name, help, labels)
}

// Describe implements prometheus.Collector.Describe.
func (s *Set) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range *s {
		ch <- m.desc
	}
}

// Writer writes the values of one scrape.
type Writer chan<- prometheus.Metric

// Value writes a gauge or a counter.
func (out Writer) Value(m *Metric, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if m.Kind == "counter" {
		kind = prometheus.CounterValue
	}
	out <- prometheus.MustNewConstMetric(m.desc, kind, value, labels...)
}

// Count is like Value, for an integer.
func (out Writer) Count(m *Metric, n uint64, labels ...string) { out.Value(m, float64(n), labels...) }

// Counts writes a metric that has one label.
func (out Writer) Counts(m *Metric, byLabel map[string]uint64) {
	for label, n := range byLabel {
		out.Count(m, n, label)
	}
}

// Flag writes 1 or 0.
func (out Writer) Flag(m *Metric, set bool, labels ...string) {
	value := 0.0
	if set {
		value = 1
	}
	out.Value(m, value, labels...)
}

// Histogram writes a distribution of durations in seconds. Buckets missing from d.Counts are empty.
func (out Writer) Histogram(m *Metric, d Distribution) {
	buckets := map[float64]uint64{}
	sum := uint64(0)
	for i, bound := range d.Bounds {
		if i < len(d.Counts) {
			sum += d.Counts[i]
		}
		buckets[bound.Seconds()] = sum
	}
	out <- prometheus.MustNewConstHistogram(m.desc, d.Count, d.Sum.Seconds(), buckets)
}

// Summary writes the number of observations and their sum.
func (out Writer) Summary(m *Metric, count uint64, sum float64, labels ...string) {
	out <- prometheus.MustNewConstSummary(m.desc, count, sum, nil, labels...)
}
