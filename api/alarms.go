package api

import (
	"slices"
	"time"

	"roundtable/fsm"
)

// absence is how long a member may be away that stopped in order, as for a reboot, before it is missed.
const absence = 10 * time.Minute

func (v sight) promiseAlarms(say sayer) {
	ids := v.state.MemberIDs()
	for _, id := range ids {
		doubled := v.peers[id].Report.Doubled
		if id == v.self {
			doubled = max(doubled, v.doubled)
		}
		if doubled > 0 {
			say(doubleSigned, "DOUBLED: member %s saw %d blocks of ours that this cluster did not sign, or signed differently", id, doubled).of(id)
		}
	}
	v.pastAlarms(say)
	for _, id := range ids {
		if reason := v.peers[id].Report.Sealed; reason != "" {
			say(gateSealed, "the gate of member %s is closed until it is restarted: %s", id, reason).of(id)
		}
	}
}

func (v sight) productionAlarms(say sayer) {
	held := v.held()
	switch {
	case v.state.Yielded != nil:
		v.yieldAlarm(say)
	case !held:
		v.noHolderAlarm(say)
	}
	if !v.electionAlarm(say) && v.leader == "" {
		say(noLeader, "no raft leader is known here: nothing can be changed until a majority of the members reach each other")
	}
	if held {
		v.holderAlarms(say)
	}
}

// holderAlarms report what keeps the holder from signing, or soon will.
func (v sight) holderAlarms(say sayer) {
	l := v.state.Lease
	p := v.peers[l.Holder]
	if silence := v.silence(); silence != "" {
		say(holderSilent, "%s", silence).of(l.Holder).since(milli(p.Seen))
		return
	}
	for _, c := range v.candidates {
		if c.ID == l.Holder && !c.Fit && p.Alive {
			say(holderUnfit, "the holder %s is not fit: %s", c.ID, c.Reason).of(c.ID).planned(v.standby() && !v.state.Cluster.Maintenance)
		}
	}
	switch {
	case p.Alive && p.Report.Withheld != "":
		v.withheldAlarm(say, l.Holder, p.Report.Withheld)
	case p.Report.Node != "running": // whether it is paused is unknown
	case p.Alive && p.Report.Paused && v.slot() >= l.First: // a node stays paused until its lease begins
		d := say(holderPaused, "production is paused on the node of the holder %s", l.Holder).of(l.Holder)
		if _, moving := v.state.HandoffOf(l.Holder); moving {
			d.severity(Info)
		}
	}
}

// noHolderAlarm says that no member may sign, and why.
func (v sight) noHolderAlarm(say sayer) {
	switch l := v.state.Lease; {
	case l.Epoch == 0:
		say(noHolder, "no member may sign: there was no lease yet: %s", v.reason())
	case l.Fenced(): // after a recovery it has no holder
		say(noHolder, "no member may sign: %s", v.reason())
	case l.Released: // a holder that stops in order gives it up, and the leader grants it within a slot or two
		say(noHolder, "no member may sign: %s released the lease at slot %d: %s", l.Holder, l.Last, v.reason()).
			since((l.Last + 1).UnixMilli()).planned(v.slot() < l.Last+moment && v.standby())
	default:
		say(noHolder, "no member may sign: the lease of %s ended with slot %d (%s): %s", l.Holder, l.Last, slotAt(l.Last), v.reason()).
			since((l.Last + 1).UnixMilli())
	}
}

// moment is how many slots the leader may take to grant a lease that was released.
const moment = 4

// standby reports whether a member is there that could take over.
func (v sight) standby() bool {
	for _, c := range v.candidates {
		if c.Fit && (c.ID != v.state.Lease.Holder || !v.held()) {
			return true
		}
	}
	return false
}

// planned reports whether an operator asked for what keeps a member from being fit: an operation that is at work there,
// maintenance, or an ordered stop that was not too long ago.
func (v sight) planned(id string) bool {
	p := v.peers[id]
	if v.state.Members[id].Maintenance || p.Report.Leaving && v.now.Sub(p.Seen) < absence {
		return true
	}
	return slices.ContainsFunc(v.state.RunningOperations(), func(o fsm.Operation) bool {
		at := func(part fsm.Part) bool { return part.Member == id }
		return o.Disruptive() && o.Handoff == nil && (o.Current().Assignee == id || slices.ContainsFunc(o.Current().Parts, at))
	})
}

// milli is a time in Unix ms; 0 for none.
func milli(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
