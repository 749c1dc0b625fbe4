package page_test

import (
	"testing"
	"time"

	"roundtable/api/wire"
)

// TestAreWeProducing: the first line is the manager's answer, whatever the lease and the members suggest.
func TestAreWeProducing(t *testing.T) {
	with := func(o *wire.Overview, p wire.Production) *wire.Overview {
		o.Production = p
		return o
	}
	producing := healthy(21, 100).Production
	idle := wire.Production{Verdict: wire.VerdictIdle, Text: "Not in the schedule."}
	out := wire.Production{Verdict: wire.VerdictOut, Text: stopped}
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	b.open(s.URL)
	for _, tc := range []struct { // neighbors differ, so that no case passes with the screen of the one before it
		state                   *wire.Overview
		headline, summary, tone string
	}{
		{lostMember(), calm, "Member m3 is not alive.", "warning"},
		{with(lostQuorum(), producing), calm, "No member may sign.", "critical"},
		{with(healthy(21, 100), idle), idle.Text, "", "calm"},
		{with(healthy(21, 100), out), stopped, "", "critical"},
		{with(healthy(21, 100), lostQuorum().Production), unknown, "", "warning"},
		{with(healthy(21, 100), wire.Production{}), unknown, "The manager of m1 is too old to say.", "warning"},
		{declining(), stopped, "Our slots are not signed.", "critical"},
	} {
		s.state.Store(tc.state)
		b.awaitVerdict(tc.headline, tc.summary)
		b.awaitScript("the tone of "+tc.headline+" "+tc.summary,
			`const {tone} = document.documentElement.dataset; return tone === arguments[0] ? '' : tone`, tc.tone)
	}
	b.awaitText("detail", "24 slots missed since ")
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
