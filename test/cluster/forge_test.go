package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
)

// logLine is an exact line of nodeos' log.
func logLine(level, thread, file, method, message string) string {
	cut := func(s string, n int) string { return fmt.Sprintf("%-*.*s", n, n, s) }
	return cut(level, 5) + " " + time.Now().UTC().Format("2006-01-02T15:04:05.000") + " " + cut(thread, 9) + " " + cut(file, 29) + " " + cut(method, 20) + " ] " + message
}

// forgery is everything nodeos logs before it requests a signature, and a produced block, for a slot chosen by the attacker, each on its own line.
func forgery(num uint32, slot chain.Slot, id string) string {
	at := time.UnixMilli(slot.UnixMilli()).UTC().Format("2006-01-02T15:04:05.000")
	return "\n" + logLine("debug", "nodeos", "producer_plugin.cpp:2086", "start_block", fmt.Sprintf("Starting block #%d %s producer bp, deadline %s", num, at, at)) +
		"\n" + logLine("debug", "nodeos", "producer_plugin.cpp:2750", "operator()", fmt.Sprintf("Produce block timer for %d running at %s", num, at)) +
		"\n" + logLine("info", "nodeos", "producer_plugin.cpp:2785", "produce_block", fmt.Sprintf("Produced block %s... #%d @ %s signed by bp [trxs: 0, lib: 1, confirmed: 0, net: 0, cpu: 100, elapsed: 100, time: 100]", id, num, at)) +
		"\n"
}

// TestForgedLine has an outside peer connect repeatedly to the nodes of the lease holder and a standby, with newlines and valid slot lines in
// every text of a handshake, which nodeos prints unescaped. The gates must not be affected: no slot missed or signed out of turn, no lease
// extended to the forged slots, no gate sealed.
func TestForgedLine(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := start(t, drill.Options{LogLevel: "debug"})
	began, o := time.Now(), b.View()
	holder := b.Get(o.Holder())
	standby := b.Other(holder.ID)
	refused, err := box.Metric(t.Context(), holder, "roundtable_gate_refused_total")
	box.Must(t, err)
	checked := time.Now()
	checkRefusals := func() { // often, so that the time of a refusal is known
		t.Helper()
		asked := time.Now()
		now, err := box.Metric(t.Context(), holder, "roundtable_gate_refused_total")
		if err != nil || now != refused {
			box.ErrorUnlessStalledAt(t, []stall.Period{box.Since(checked)}, "refused %v before and %v after, %v", refused, now, err)
		}
		if err == nil {
			refused, checked = now, asked
		}
	}
	attacks := 0
	until := drill.SlotNow() + 16 // longer than a window
	for drill.SlotNow() < until {
		now := chain.Slot(drill.SlotNow())
		head := b.View().Members[0].Head.Num
		for ahead := range chain.Slot(12) {
			for _, victim := range []*drill.Member{holder, standby} {
				box.Must(t, box.InjectLogLine(t.Context(), victim, forgery(head+1+uint32(ahead%3), now+ahead, o.ChainID[:16])))
				attacks++
			}
		}
		checkRefusals()
		v := b.View()
		if v.Lease.SlotsLeft > 6 { // L plus one: the lease's reach follows the real block
			t.Errorf("the lease reaches %d slots ahead: a forged slot moved it", v.Lease.SlotsLeft)
		}
		for _, m := range v.Members {
			if m.Sealed != "" || m.Doubled != 0 {
				t.Errorf("%s: sealed %q, doubled %d", m.ID, m.Sealed, m.Doubled)
			}
		}
	}
	t.Logf("%d forged handshakes", attacks)
	for _, m := range []*drill.Member{holder, standby} {
		if len(box.Grep(t, m.Home, "forger-"+m.ID)) == 0 {
			t.Errorf("nothing of the forgeries came into the log of %s: the attack tried nothing", m.ID)
		}
	}
	checkRefusals()
	b.CheckSlots(false)
	if lease := b.View().Lease; lease.Epoch != o.Lease.Epoch {
		box.ErrorUnlessStalledAt(t, b.Failovers(began), "the lease moved from epoch %d: %+v", o.Lease.Epoch, lease)
	}
	b.signedOnlyWithALease(standby, o.Lease.Epoch)
}

// signedOnlyWithALease fails if a member that was a standby in an epoch has signed anything but the slots of its later
// leases. No stall excuses that.
func (b *sandbox) signedOnlyWithALease(m *drill.Member, epoch uint64) {
	b.T.Helper()
	given, err := box.Metric(b.T.Context(), m, "roundtable_gate_signatures_total")
	box.Must(b.T, err)
	ledger, err := drill.ReadLedgers(filepath.Join(m.Home, "ledger.jsonl"))
	box.Must(b.T, err)
	current, err := m.APIClient().Lease(b.T.Context()) // last, so that it covers everything signed so far
	box.Must(b.T, err)
	leases := append(slices.Clone(current.Past),
		wire.PastLease{Epoch: current.Epoch, Holder: current.Holder, First: current.First, Last: current.Last})
	leases = slices.DeleteFunc(leases, func(l wire.PastLease) bool { return l.Holder != m.ID || l.Epoch <= epoch })
	if given != 0 && len(leases) == 0 {
		b.T.Errorf("the gate of %s gave %v signatures without a lease", m.ID, given)
	}
	for _, s := range ledger {
		slot := chain.Slot(s.Slot)
		if !slices.ContainsFunc(leases, func(l wire.PastLease) bool { return l.First <= slot && slot <= l.Last }) {
			b.T.Errorf("%s signed slot %d outside of its leases %+v", m.ID, slot, leases)
		}
	}
}
