package api

import (
	"strings"
	"sync"
	"time"

	"roundtable/api/status"
	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/metrics"
)

// totals counts finished windows, finished operations and history events, which the state keeps only temporarily.
// It ignores anything from before this manager started, which would otherwise be counted again after a restart.
type totals struct {
	since int64 // Unix ms

	mu           sync.Mutex // serializes scrapes
	newest       *status.Snapshot
	slots        slotCounters
	countedIndex uint64 // log index up to which the history is counted
	changes      map[string]uint64
	alarms       uint64
	ended        map[uint64]bool // operations already counted and still in the state
	outcomes     map[[2]string]uint64
	seconds      map[string]float64 // total duration by kind
}

// The series for these label values are initialized to 0, because rate() misses the event that creates a series.
var (
	operationKinds = []string{
		fsm.KindHandoff, fsm.KindRestart, fsm.KindUpgrade, fsm.KindRollout,
		fsm.KindBackup, fsm.KindRestore, fsm.KindVerify, fsm.KindSweep, fsm.KindScan,
	}
	operationOutcomes = []fsm.Outcome{fsm.Done, fsm.Failed, fsm.Canceled, fsm.Expired}
	leaseChangeKinds  = []string{"grant", "transfer", "release", "failover"}
)

func newTotals(since time.Time) *totals {
	t := &totals{
		since: since.UnixMilli(), slots: slotCounters{after: chain.SlotAt(since.UnixMilli())},
		changes: map[string]uint64{}, outcomes: map[[2]string]uint64{}, seconds: map[string]float64{},
	}
	for _, kind := range leaseChangeKinds {
		t.changes[kind] = 0
	}
	for _, kind := range operationKinds {
		for _, outcome := range operationOutcomes {
			t.outcomes[[2]string{kind, string(outcome)}] = 0
		}
	}
	return t
}

func (t *totals) collect(v *status.Snapshot, out metrics.Writer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.newest != nil && t.newest.State.Index > v.State.Index { // a later scrape got the lock first
		v = t.newest
	}
	t.newest = v
	t.slots.collect(v, out)
	t.countHistory(v.State)
	out.Counts(metricChanges, t.changes)
	out.Count(metricAlarms, t.alarms)
	t.operations(v, out)
	out.Count(metricLegacyBackups, t.outcomes[[2]string{fsm.KindBackup, string(fsm.Done)}])
}

// operations counts finished operations, and reports the progress of the oldest running one of each kind.
func (t *totals) operations(v *status.Snapshot, out metrics.Writer) {
	running := map[string]int{}
	percent := map[string]int{}
	age := map[string]float64{}
	seen := map[uint64]bool{}
	for _, o := range v.State.Operations {
		switch {
		case o.Outcome == fsm.Running:
			running[o.Kind]++
			if running[o.Kind] == 1 {
				percent[o.Kind] = status.Operation(v.State, o, v.Now.UnixMilli()).Percent
			}
			if since := busySince(o); since != 0 {
				age[o.Kind] = max(age[o.Kind], status.FormatSeconds(since, v.Now.UnixMilli()))
			}
		case o.Ended >= t.since:
			seen[o.ID] = true
			if !t.ended[o.ID] {
				t.outcomes[[2]string{o.Kind, string(o.Outcome)}]++
				t.seconds[o.Kind] += status.FormatSeconds(o.Started, o.Ended)
			}
		}
	}
	t.ended = seen
	counts := map[string]uint64{}
	for k, n := range t.outcomes {
		out.Count(metricOperations, n, k[0], k[1])
		counts[k[0]] += n
	}
	for kind, n := range counts {
		out.Value(metricRunning, float64(running[kind]), kind)
		out.Value(metricOpPercent, float64(percent[kind]), kind)
		out.Value(metricOpAge, age[kind], kind)
		out.Summary(metricOpSeconds, n, t.seconds[kind], kind)
	}
}

// busySince returns when a running operation started working, in Unix ms. It returns 0 while the operation waits for
// its turn, a block or a protocol feature, which can take weeks.
func busySince(o fsm.Operation) int64 {
	for i := len(o.Steps) - 1; i >= 0; i-- {
		if !fsm.TraitsOfStep(o.Steps[i].Name).Waits {
			continue
		}
		if i+1 == len(o.Steps) {
			return 0
		}
		return o.Steps[i+1].Since
	}
	return o.Started
}

// leaseChanges maps event kinds to the label of roundtable_lease_changes_total.
var leaseChanges = map[string]string{
	"lease.granted": "grant", "lease.transferred": "transfer", "lease.released": "release",
}

// countHistory counts the events since the last call.
func (t *totals) countHistory(s *fsm.State) {
	for _, e := range s.History {
		switch kind := leaseChanges[e.Kind]; {
		case e.Index <= t.countedIndex || e.At < t.since:
		case kind != "":
			t.changes[kind]++
			if e.Details().Cause == fsm.CauseFailover {
				t.changes["failover"]++
			}
		case strings.HasPrefix(e.Kind, "alarm."):
			t.alarms++
		}
	}
	t.countedIndex = s.Index
}
