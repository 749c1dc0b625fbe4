// Package metrics declares the Prometheus metrics of a feature and writes their values. The reference of the metrics is
// generated from the declarations: see metricstest.
package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/meter"
)

// Metric is the declaration of a metric.
type Metric struct {
	Name, Kind, Help string
	Labels           []string
	desc             *prometheus.Desc
}

// Set lists the metrics of one collector.
type Set []*Metric

// Declare adds a "gauge", "counter" or "histogram". Its name gets the prefix roundtable_.
func (s *Set) Declare(kind, name, help string, labels ...string) *Metric {
	name = "roundtable_" + name
	m := &Metric{Name: name, Kind: kind, Help: help, Labels: labels, desc: prometheus.NewDesc(name, help, labels, nil)}
	*s = append(*s, m)
	return m
}

// Describe is the method of prometheus.Collector.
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

// Flag writes 1 or 0.
func (out Writer) Flag(m *Metric, set bool, labels ...string) {
	value := 0.0
	if set {
		value = 1
	}
	out.Value(m, value, labels...)
}

// Histogram writes a distribution of durations in seconds.
func (out Writer) Histogram(m *Metric, d meter.Distribution) {
	buckets, sum := map[float64]uint64{}, uint64(0)
	for i, bound := range d.Bounds {
		sum += d.Counts[i]
		buckets[bound.Seconds()] = sum
	}
	out <- prometheus.MustNewConstHistogram(m.desc, d.Count, d.Sum.Seconds(), buckets)
}
