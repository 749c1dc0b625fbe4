package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/meter"
)

// metric is the declaration of a metric.
type metric struct {
	name, kind, help string
	labels           []string
	desc             *prometheus.Desc
}

// metricSet lists the metrics of one collector.
type metricSet []*metric

const metricPrefix = "roundtable_"

func (s *metricSet) add(kind, name, help string, labels ...string) *metric {
	m := &metric{name: name, kind: kind, help: help, labels: labels, desc: prometheus.NewDesc(name, help, labels, nil)}
	*s = append(*s, m)
	return m
}

func (s *metricSet) gauge(name, help string, labels ...string) *metric {
	return s.add("gauge", metricPrefix+name, help, labels...)
}

func (s *metricSet) counter(name, help string, labels ...string) *metric {
	return s.add("counter", metricPrefix+name, help, labels...)
}

func (s *metricSet) histogram(name, help string, labels ...string) *metric {
	return s.add("histogram", metricPrefix+name, help, labels...)
}

func (s *metricSet) describe(ch chan<- *prometheus.Desc) {
	for _, m := range *s {
		ch <- m.desc
	}
}

// metricWriter writes the values of one scrape.
type metricWriter chan<- prometheus.Metric

// value writes a gauge or a counter.
func (out metricWriter) value(m *metric, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if m.kind == "counter" {
		kind = prometheus.CounterValue
	}
	out <- prometheus.MustNewConstMetric(m.desc, kind, value, labels...)
}

func (out metricWriter) count(m *metric, n uint64, labels ...string) {
	out.value(m, float64(n), labels...)
}

// counts writes a counter with one label.
func (out metricWriter) counts(m *metric, byLabel map[string]uint64) {
	for label, n := range byLabel {
		out.count(m, n, label)
	}
}

// flag writes 1 or 0.
func (out metricWriter) flag(m *metric, set bool, labels ...string) {
	out.value(m, float64(countTrue(set)), labels...)
}

func (out metricWriter) histogram(m *metric, d meter.Distribution) {
	buckets, sum := map[float64]uint64{}, uint64(0)
	for i, bound := range d.Bounds {
		if i < len(d.Counts) {
			sum += d.Counts[i]
		}
		buckets[bound.Seconds()] = sum
	}
	out <- prometheus.MustNewConstHistogram(m.desc, d.Count, d.Sum.Seconds(), buckets)
}
