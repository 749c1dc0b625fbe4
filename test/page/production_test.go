package page_test

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
)

// TestAreWeProducing: the first line says yes only if nothing speaks against it, and no only if that is known.
func TestAreWeProducing(t *testing.T) {
	alert := func(code, severity string) func(*wire.Overview) {
		return func(o *wire.Overview) {
			o.Alerts = []wire.Alert{newAlert(severity, "m1", "some alert", "")}
			o.Alerts[0].Code = code
		}
	}
	missLastWindow := func(o *wire.Overview) {
		w := &o.Round.Windows[0]
		w.Signed, w.Missed, w.Slots = 0, 12, strings.Repeat("m", 12)
	}
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	b.open(s.URL)
	for _, tc := range []struct { // neighbors differ, so that no case passes with the screen of the one before it
		change                  func(*wire.Overview)
		headline, summary, tone string
	}{
		{func(o *wire.Overview) {
			o.Lease.Holder, o.Members[0].Role, o.Members[1].Role = "m2", wire.RoleStandby, wire.RoleHolder
			o.Alerts = []wire.Alert{lose(&o.Members[0])}
		}, "Still producing, on m2 (m2.example.org).", "Member m1 is not alive.", "warning"},
		{alert(wire.AlertMaintenance, wire.Warning), still, "Some alert.", "warning"},
		{alert(wire.AlertHolderPaused, wire.Info), calm, "", "calm"}, // during a handoff
		{alert(wire.AlertHolderPaused, wire.Critical), stopped, "The node of the holder m1 is paused.", "critical"},
		{alert(wire.AlertHolderSilent, wire.Warning), unknown, "The holder m1 is not responding.", "warning"},
		{alert(wire.AlertProductionWithheld, wire.Info), stopped, "The node of the holder m1 is paused.", "critical"},
		{alert(wire.AlertHolderUnfit, wire.Critical), unknown, "The holder m1 is not fit.", "critical"},
		{alert(wire.AlertChainStands, wire.Warning), unknown, "Our nodes are receiving no blocks.", "warning"},
		{func(o *wire.Overview) { o.Members[0].Node = "backoff" },
			stopped, "The node of the holder m1 is not running.", "critical"},
		{func(o *wire.Overview) { o.Members[0].Sealed = "doubled" },
			stopped, "The signing gate of the holder m1 is closed.", "critical"},
		{missLastWindow, stopped, "The holder m1 missed our last 12 slots.", "critical"},
		{func(o *wire.Overview) { // its predecessor missed them
			missLastWindow(o)
			o.Lease.First = o.Lease.Slot - 2
		}, calm, fine, "calm"},
		{func(o *wire.Overview) { o.Round.Schedule[0] = "other" },
			stopped, "The chain's schedule does not include mybp.", "calm"},
		{func(o *wire.Overview) { o.Lease.Released, o.Lease.Yielded = true, &wire.Yielded{} },
			"Not producing here.", "Production was yielded to a node outside the cluster.", "warning"},
		{func(o *wire.Overview) { *o = *lostQuorum() },
			unknown, "Member m1 cannot reach a majority of the members.", "critical"},
		{func(o *wire.Overview) { // the chain shows that the others do not produce either
			*o = *lostQuorum()
			missLastWindow(o)
			o.Lease.Last = o.Round.Windows[0].First - 1
		}, stopped, "Member m1 cannot reach a majority of the members.", "critical"},
		{func(o *wire.Overview) { o.Lease.SlotsLeft, o.Leader = -20, "" },
			stopped, "The members have not elected a raft leader.", "critical"},
		{func(o *wire.Overview) { o.Lease.SlotsLeft, o.Maintenance = -20, true },
			stopped, "The cluster is in maintenance, so no member takes over.", "critical"},
		{func(o *wire.Overview) {
			o.Lease.SlotsLeft = -20
			for i := range o.Members {
				o.Members[i].Fit = false
			}
		}, stopped, "No member is fit to sign.", "critical"},
	} {
		o := healthy(21, 100)
		tc.change(o)
		s.state.Store(o)
		b.awaitVerdict(tc.headline, tc.summary)
		b.awaitScript("the tone of "+tc.summary,
			`const {tone} = document.documentElement.dataset; return tone === arguments[0] ? '' : tone`, tc.tone)
	}
}

func TestFinalizer(t *testing.T) {
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	b.open(s.URL)
	b.awaitText("finalizer", "Finalizer: m2, last voted ")
	b.expectNone("the badges", `const ids = [...document.querySelectorAll('.member .badge')]
		.filter(e => e.textContent === 'finalizer' && e.checkVisibility()).map(e => e.parentNode.firstChild.textContent)
		return ids.join() === 'm2' ? [] : ['got ' + ids]`)
	for _, tc := range []struct {
		finality *wire.Finality
		want     string
	}{
		{&wire.Finality{State: wire.FinalizerActive, Member: "m3", LastVoteAt: ago(5 * time.Minute)}, "m3, last voted 5 min ago"},
		{&wire.Finality{State: wire.FinalizerActive}, "a key that no member has, no vote seen yet"},
		{&wire.Finality{State: wire.FinalizerUnknown}, "unknown"},
		{&wire.Finality{State: wire.FinalizerNone}, "none of our keys is active"},
		{nil, "unknown"},
	} {
		o := healthy(21, 100)
		o.Finality = tc.finality
		s.state.Store(o)
		b.awaitText("finalizer", "Finalizer: "+tc.want)
	}
}
