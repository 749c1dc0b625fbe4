package view

import (
	"cmp"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

// printFinality prints which member has the active finalizer key. It prints nothing if no member has a key and none of
// our keys is known to be active.
func printFinality(w *term.Printer, o wire.Overview) {
	f := o.Finality
	if f == nil || (f.State != wire.FinalizerActive && len(o.FinalizerKeys) == 0) {
		return
	}
	line := "unknown: no running node has reported the chain's finalizers"
	switch f.State {
	case wire.FinalityOff:
		line = "none: the chain has no instant finality"
	case wire.FinalizerNone:
		line = "none: none of our keys is in the chain's finalizer policy"
	case wire.FinalizerActive:
		now, err := time.Parse(time.RFC3339, o.At)
		if err != nil {
			now = w.Now()
		}
		line = cmp.Or(f.Member, "no member") + " has the active key; " + lastVote(f.LastVoteAt, now)
	}
	w.Para("", "finalizer ", line)
}

// finalizerState returns a member's cell in the FINALIZER column.
func finalizerState(m wire.Member) string { return cmp.Or(m.Finalizer, wire.FinalizerUnknown) }

func finalizerLine(m wire.Member, now time.Time) string {
	switch m.Finalizer {
	case wire.FinalizerActive:
		return "active; " + lastVote(m.LastVoteAt, now)
	case wire.FinalizerStandby:
		return "standby: its key is not in the chain's finalizer policy"
	}
	return finalizerState(m)
}

func lastVote(at string, now time.Time) string {
	voted, err := time.Parse(time.RFC3339, at)
	if err != nil {
		return "no vote seen yet"
	}
	return "last vote " + Age(max(0, now.Sub(voted))) + " ago" // a block's time may be ahead of the clock
}
