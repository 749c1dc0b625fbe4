package sim_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// finalReport is what one member reports after the faults.
type finalReport struct {
	wire.SlotReport
	countedUntil chain.Slot // the end of the newest window that it shows
	incidents    []wire.Event
	round        fsm.Round // only for the timeline of a failure
}

func (o *monitor) getJSON(path string, into any) error {
	body, err := o.get(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

// readReport waits until the cluster has nothing left to count or to explain, and asks a member.
func (r *outageRun) readReport(w *world, first chain.Slot) error {
	const timeToCount = 6 * time.Minute // finality takes up to three
	isUnexplained := func(o fsm.Outage) bool { return o.Cause == "" }
	for start := time.Now(); time.Since(start) < timeToCount; {
		state := w.newest()
		isFillable := func(g fsm.UncountedSlots) bool { return g.Last > state.SameScheduleSince() }
		if !slices.ContainsFunc(state.Round.Gaps, isFillable) && !slices.ContainsFunc(state.Round.Outages, isUnexplained) {
			break
		}
		if err := w.pass(sampleInterval); err != nil {
			return err
		}
	}
	m := w.someone()
	for {
		before, _ := m.cluster.View()
		err := errors.Join(
			m.monitor.getJSON("/cluster/report?from=2000-01-01", &r.report.SlotReport),
			m.monitor.getJSON("/cluster/history?incidents=true", &r.report.incidents))
		if after, _ := m.cluster.View(); err != nil || after == before { // a count may be committed in the same instant
			r.report.countedUntil = before.Round.Windows[len(before.Round.Windows)-1].First.WindowLast()
			r.report.round = before.Round
			r.ledger = w.readLedger(first)
			return err
		}
	}
}

// countedSlots returns the ledger's slots that the report must include.
func (r *outageRun) countedSlots() []dueSlot {
	return slices.DeleteFunc(slices.Clone(r.ledger.due), func(d dueSlot) bool {
		at := wire.FormatMillis(d.slot.UnixMilli())
		return d.slot > r.report.countedUntil || slices.ContainsFunc(r.report.Uncounted, func(u wire.Uncounted) bool {
			return u.Since <= at && at < u.Until
		})
	})
}

// checkTotals requires the ledger's totals for each day. Only a new schedule excuses slots that were not counted.
func (r *outageRun) checkTotals() error {
	if len(r.report.Uncounted) > 0 && len(r.ledger.newSchedules) == 0 {
		return fmt.Errorf("got the uncounted times %v, want none", r.report.Uncounted)
	}
	counted := r.countedSlots()
	if behind := len(r.ledger.due) - len(counted); len(r.report.Uncounted) == 0 && behind > 2*chain.WindowSlots {
		return fmt.Errorf("the last %d slots are not counted", behind)
	}
	type total struct{ due, signed int }
	want := map[string]total{}
	for _, d := range counted {
		date := slotTime(d.slot).UTC().Format(time.DateOnly)
		day := want[date]
		day.due++
		if d.signed {
			day.signed++
		}
		want[date] = day
	}
	got := map[string]total{}
	for _, d := range r.report.Days {
		if d.Due > 0 {
			got[d.Date] = total{d.Due, d.Signed}
		}
	}
	if !maps.Equal(got, want) && !r.missedANewSchedule() {
		return fmt.Errorf("got the days %+v, want %+v", got, want)
	}
	return nil
}

// missedANewSchedule reports whether the schedule changed while no node of ours saw the chain. The windows of that time
// are counted by the clock, under the old schedule.
func (r *outageRun) missedANewSchedule() bool {
	seesChain := func(m memberSample) bool { return !m.cutOff }
	return r.ledger.hasUnseenSchedule || slices.ContainsFunc(r.samples, func(s sample) bool {
		isNear := func(change time.Time) bool { return change.Sub(s.at).Abs() <= sampleInterval }
		return len(s.members) > 0 && !slices.ContainsFunc(s.members, seesChain) && slices.ContainsFunc(r.ledger.newSchedules, isNear)
	})
}

// checkRecords requires that each missed slot is in exactly one record, or minor.
func (r *outageRun) checkRecords() error {
	var missed []chain.Slot
	for _, d := range r.countedSlots() {
		if !d.signed {
			missed = append(missed, d.slot)
		}
	}
	if r.missedANewSchedule() {
		return nil
	}
	for _, o := range r.report.Outages {
		first, beginsWithMiss := slices.BinarySearch(missed, o.FirstSlot)
		last, endsWithMiss := slices.BinarySearch(missed, o.LastSlot)
		if !beginsWithMiss || !endsWithMiss || last-first+1 != o.Missed || o.Until == "" {
			return fmt.Errorf("the record %+v does not match the missed slots %v", o, missed)
		}
		missed = slices.Delete(missed, first, last+1)
	}
	if len(missed) != r.report.Minor {
		return fmt.Errorf("got %d minor slots, but %v are in no record", r.report.Minor, missed)
	}
	return nil
}

// causesOfFault lists the causes that name each kind of fault. A failover names only a short one.
var causesOfFault = map[string][]fsm.OutageCause{
	"all-skip":    {fsm.OutageDeclined, fsm.OutageFailover},
	"all-decline": {fsm.OutageDeclined, fsm.OutageFailover, fsm.OutageRefused},
	"halt":        {fsm.OutageChainLost, fsm.OutageDeclined, fsm.OutageFailover},
	"all-signers": {fsm.OutageSigner, fsm.OutageFailover},
	"all-nodes":   {fsm.OutageNoMember, fsm.OutageFailover},
	"hosts-off":   {fsm.OutageMembersDown, fsm.OutageFailover},
	"yield":       {fsm.OutageYielded},
	"kill":        {fsm.OutageFailover},
	"kill-node":   {fsm.OutageFailover},
	"signer-dead": {fsm.OutageFailover, fsm.OutageSigner},
	"partition":   {fsm.OutageFailover, fsm.OutageNoLeader, fsm.OutageRefused},
	"link":        {fsm.OutageFailover, fsm.OutageNoLeader, fsm.OutageRefused},
	"chain-lost":  {fsm.OutageChainLost, fsm.OutageDropped},
	"microforks":  {fsm.OutageDropped, fsm.OutageUnknown},
}

// silentFaults can cost a few slots without leaving a trace, so those may be minor or of unknown cause.
var silentFaults = []string{"microforks", "chain-lost", "halt", "all-skip"}

// checkCause requires that a single fault has one record at most, which names it.
func (r *outageRun) checkCause() error {
	if len(r.faults) != 1 {
		return nil
	}
	fault := r.faults[0]
	allowed := causesOfFault[fault.Kind]
	if time.Duration(fault.For) > timeToTell && stopsProduction(fault.step) {
		allowed = slices.DeleteFunc(slices.Clone(allowed), func(c fsm.OutageCause) bool { return c == fsm.OutageFailover })
	}
	isSilent := slices.Contains(silentFaults, fault.Kind)
	if isSilent && r.report.Missed <= health.ToleratedLoss {
		allowed = append(slices.Clip(allowed), fsm.OutageUnknown)
	}
	if r.report.Minor > 0 && !isSilent {
		return fmt.Errorf("got %d minor slots, want none", r.report.Minor)
	}
	records := r.report.Outages
	if fault.Kind == "yield" { // it has two switches, and at the first the outside node may start without our last block
		records = slices.DeleteFunc(slices.Clone(records), func(o wire.Outage) bool {
			isLastBlock := o.Missed == 1 && o.FirstSlot+1 == r.yieldedFrom
			return isLastBlock && fsm.OutageCause(o.Cause) == fsm.OutageDropped
		})
	}
	if len(records) > 1 {
		return fmt.Errorf("got the records %+v, want at most one", records)
	}
	for _, o := range records {
		if !slices.Contains(allowed, fsm.OutageCause(o.Cause)) {
			return fmt.Errorf("got the record %+v, want one of the causes %v", o, allowed)
		}
	}
	isOutage := func(e wire.Event) bool { return e.Outage == nil }
	if listed := len(slices.DeleteFunc(slices.Clone(r.report.incidents), isOutage)); listed != len(r.report.Outages) {
		return fmt.Errorf("got the incidents %+v, want %d with an outage", r.report.incidents, len(r.report.Outages))
	}
	return nil
}

// The outage is longer than the hours that the state keeps, and spans the end of a month. No manager remembers a block,
// so all are counted in the block logs.
func TestFortyDaysOffAreOneRecord(t *testing.T) {
	if raced || testing.Short() {
		t.Skip("millions of slots")
	}
	const off = 40 * 24 * time.Hour
	for _, producers := range []int{1, 3} {
		t.Run(fmt.Sprint(producers, " producers"), func(t *testing.T) {
			receiver := newReceiver(t, 4*time.Hour)
			run := &outageRun{faults: []injection{{step: step{Kind: "hosts-off", For: span(off)}}}}
			preparedScenario(t, producers, func(w *world) { w.receiver = receiver }, func(w *world) error {
				first := w.firstLeased()
				if err := errors.Join(w.pass(time.Minute), w.killAll(w.members...)); err != nil {
					return err
				}
				w.peers.standStill(off)
				w.peers.forgotten.Store(uint64(currentSlot()))
				if err := errors.Join(w.startAll(w.members...), w.settle(), w.pass(time.Minute)); err != nil {
					return err
				}
				if gaps := w.newest().Round.Gaps; len(gaps) > 0 {
					return fmt.Errorf("got the gaps %v after a minute, want none", gaps)
				}
				return run.readReport(w, first)
			})
			if err := errors.Join(run.checkTotals(), run.checkRecords(), run.checkCause()); err != nil {
				t.Errorf("%.2000s", err)
			}
			if want := 40 * 172_800 / producers; len(run.report.Outages) != 1 || run.report.Missed < want {
				t.Errorf("got %d missed slots in %+v, want one record with at least %d", run.report.Missed, run.report.Outages, want)
			}
		})
	}
}

// firstLeased returns the first slot of the cluster's first lease.
func (w *world) firstLeased() chain.Slot {
	state := w.newest()
	return append(slices.Clip(state.Past), state.Lease)[0].First
}

// standStill lets time pass while no node of the chain runs.
func (p *peers) standStill(d time.Duration) {
	if !p.gaps() {
		time.Sleep(d)
		return
	}
	others := p.named(rivals)
	others.die()
	time.Sleep(d)
	others.boot(others.gate, others.saw)
	_ = others.Resume(context.Background()) // it fails only for a node that does not run
}
