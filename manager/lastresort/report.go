package lastresort

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/chain"
	"roundtable/internal/logkey"
	"roundtable/internal/metrics"
)

// Alert codes. These alerts do not depend on the raft log, since there may be no quorum.
const (
	alertSent    = "last_resort_sent"
	alertUnready = "last_resort_unready"
)

// report is a Switch's published state.
type report struct {
	problem      string // why the switch is not ready, or ""
	problemSince time.Time
	missed       int // the highest missed-round count among the usable APIs; -1 if none is usable

	sent        int       // transactions that an API accepted
	sentAt      time.Time // time of the last one; zero once the producer is registered again
	transaction string
}

// publish completes the report after a step, and logs what has changed.
func (s *Switch) publish(problem error) {
	r := &s.report
	before := s.report
	r.missed = -1
	r.problem = ""
	for _, w := range s.watchers {
		if !w.failing {
			r.missed = max(r.missed, len(w.missed))
		}
	}
	if r.missed > max(before.missed, 0) {
		s.cfg.Log.Warn("the producer has missed a round", "in_a_row", r.missed, "limit", s.cfg.MissedRounds)
	}
	unregistered := func(w *watcher) bool { return !w.failing && !w.registered }
	if r.missed >= 0 && s.pending == nil && !slices.ContainsFunc(s.watchers, unregistered) {
		r.sentAt = time.Time{}
	}
	if problem != nil {
		r.problem = fmt.Sprintf("%.400s", strings.Join(strings.Fields(problem.Error()), " "))
	}
	switch {
	case problem != nil && before.problem == "":
		r.problemSince = s.cfg.Now()
		s.cfg.Log.Warn("the last resort is not ready", logkey.Err, r.problem)
	case problem == nil && before.problem != "":
		s.cfg.Log.Info("the last resort is ready again")
	}
	s.published.Store(new(*r))
}

// Extension returns the switch's alerts and metrics.
func (s *Switch) Extension() api.Extension {
	return api.Extension{Name: "last resort", Metrics: collector{&metricSet, s},
		Alerts: status.Rule{Check: s.addAlerts}}
}

func (s *Switch) addAlerts(snapshot *status.Snapshot, alerts *status.Alerts) {
	r := s.published.Load()
	if r == nil {
		return
	}
	if !r.sentAt.IsZero() {
		alerts.Add(alertSent, "%s sent unregprod for %s", snapshot.Self, s.producer).
			Detail(" at %s, after %d missed rounds (transaction %s); register it again when it can produce",
				chain.UTC(r.sentAt.UnixMilli()), s.cfg.MissedRounds, r.transaction).
			Member(snapshot.Self).Subject(s.producer).Since(r.sentAt.UnixMilli()).Shared()
	}
	if r.problem != "" {
		alerts.Add(alertUnready, "the last resort on %s is not ready", snapshot.Self).Detail(": %s", r.problem).
			Member(snapshot.Self).Since(r.problemSince.UnixMilli()).Shared()
	}
}

var (
	metricSet metrics.Set

	metricReady = metricSet.Gauge("last_resort_ready",
		"1 if this member sees the chain through an outside API and has a usable key for unregprod.")
	metricMissed = metricSet.Gauge("last_resort_missed_rounds",
		"Rounds in a row that the producer has missed according to outside APIs. Absent if none is usable.")
	metricSent = metricSet.Counter("last_resort_sent_total",
		"Transactions with unregprod that an outside API accepted from this member.")
)

// collector collects nothing while the switch is off.
type collector struct {
	*metrics.Set
	s *Switch
}

func (c collector) Collect(ch chan<- prometheus.Metric) {
	r := c.s.published.Load()
	out := metrics.Writer(ch)
	if r == nil {
		return
	}
	out.Flag(metricReady, r.problem == "")
	out.Value(metricSent, float64(r.sent))
	if r.missed >= 0 {
		out.Value(metricMissed, float64(r.missed))
	}
}
