package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/production"
	"roundtable/fsm"
)

func windowOf(first chain.Slot, missed int) fsm.Window {
	return fsm.Window{
		Producer: "alice", First: first, Due: 12, Signed: 12 - missed, Missed: missed,
		Slots: strings.Repeat("s", 12-missed) + strings.Repeat("m", missed),
	}
}

// serverAfter returns a server whose clock is ahead of the world's.
func (w *world) serverAfter(t *testing.T, d time.Duration) *Server {
	t.Helper()
	s := w.server(t)
	s.cfg.Now = func() time.Time { return now.Add(d) }
	return s
}

func hasAlert(s *Server, code string) bool {
	return slices.ContainsFunc(s.Alerts(), func(a wire.Alert) bool { return a.Code == code })
}

func TestRecountCorrectsTotalsAlertsAndMetrics(t *testing.T) {
	for name, tc := range map[string]struct {
		first, final int // missed slots
		metrics      []string
		incident     string
	}{
		"orphaned": {0, 12, []string{"signed_total 0", "missed_total 12", "recovered_total 0"}, "the cause is not known; 12 slots missed"},
		"late":     {5, 0, []string{"signed_total 12", "missed_total 5", "recovered_total 5"}, ""},
		"partly":   {5, 2, []string{"signed_total 10", "missed_total 5", "recovered_total 3"}, "the cause is not known; 2 slots missed"},
	} {
		t.Run(name, func(t *testing.T) {
			w, first := newWorld(t), slotNow.WindowFirst()+12
			s := w.serverAfter(t, 15*time.Second)
			srv := listen(t, s)
			w.apply(t, fsm.PutWindow{Window: windowOf(first, tc.first)})
			expectMetrics(t, srv, "roundtable_slots_signed_total 0")
			if !s.status.Snapshot().Round().Windows[0].Provisional {
				t.Error("the first count is shown as final")
			}
			w.apply(t, fsm.SettleWindow{Window: windowOf(first, tc.final)})
			for _, m := range append(tc.metrics, "due_total 12") {
				expectMetrics(t, srv, "roundtable_slots_"+m)
			}
			if r := s.status.Snapshot().Round(); r.Day.Missed != tc.final || r.Windows[0].Missed != tc.final || r.Windows[0].Provisional {
				t.Errorf("%+v", r)
			}
			if hasAlert(s, wire.AlertSlotsMissed) != (tc.final > 0) {
				t.Errorf("alerts: %v", s.Alerts())
			}
			got := ""
			for _, e := range status.Incidents(w.State, now.UnixMilli()) {
				got += e.Text
			}
			if got != tc.incident {
				t.Errorf("incidents: %q", got)
			}
		})
	}
}

func TestCountersWithoutAQuorum(t *testing.T) {
	w, first := newWorld(t), slotNow.WindowFirst()
	w.leader, w.leading = "", false
	w.State.History = nil
	w.State.Lease.First = first
	w.State.Lease.Last = first + 100 // so that the lease proves nothing
	s := w.serverAfter(t, 21*time.Second)
	srv := listen(t, s)
	if r := s.status.Snapshot().Round(); !slices.Equal(r.Uncounted, []wire.Uncounted{{Since: status.FormatSlot(first)}}) ||
		!hasAlert(s, wire.AlertSlotsNotCounted) {
		t.Errorf("without an own count: %+v, %v", r.Uncounted, s.Alerts())
	}
	expectMetrics(t, srv, "roundtable_slots_uncounted_seconds 21")

	own := []fsm.Window{windowOf(first, 0), windowOf(first+12, 12), windowOf(first+24, 12)}
	node := w.Reports["a"]
	node.Report.Head.Slot = first + 42
	for _, window := range own {
		node.Report.Marks.Put(production.Window{Account: "alice", First: window.First, Slots: window.Slots})
	}
	w.Reports["a"] = node
	r := s.status.Snapshot().Round()
	if len(r.Uncounted) > 0 || r.Day.Missed != 24 || r.Windows[0].CountedBy != "a" ||
		hasAlert(s, wire.AlertSlotsNotCounted) || !hasAlert(s, wire.AlertSlotsMissed) {
		t.Errorf("with an own count: %+v, %v", r, s.Alerts())
	}
	expectMetrics(t, srv, "roundtable_slots_uncounted_seconds 0", "roundtable_slots_missed_total 24",
		"roundtable_producing 0")

	for _, window := range own {
		w.apply(t, fsm.PutWindow{Window: window})
	}
	if r := s.status.Snapshot().Round(); r.Day.Missed != 24 || r.Windows[0].CountedBy != "" {
		t.Errorf("after the quorum is back: %+v", r)
	}
	expectMetrics(t, srv, "roundtable_slots_missed_total 24")
}

func TestOnlyAKnownVerdictHasASample(t *testing.T) {
	for verdict, want := range map[string][]float64{
		wire.VerdictProducing: {1}, wire.VerdictOut: {0}, wire.VerdictUnknown: nil, wire.VerdictIdle: nil, "": nil,
	} {
		registry := prometheus.NewRegistry()
		registry.MustRegister(ObservedMetrics(func() status.ObservedNode { return status.ObservedNode{Verdict: verdict} }))
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		var got []float64
		for _, f := range families {
			if f.GetName() == "roundtable_producing" {
				got = append(got, f.GetMetric()[0].GetGauge().GetValue())
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("verdict %q: got %v, want %v", verdict, got, want)
		}
	}
}
