package api

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

func (v sight) roundAlarms(say sayer) {
	for _, name := range v.state.Cluster.Producers {
		if len(v.state.Round.Schedule) > 0 && !v.producer(name).InSchedule {
			d := say(notScheduled, "producer %s is not in the schedule of the chain", name).about(name)
			if !v.producedLately(name) { // a producer that stands by is not in it for years
				d.severity(Info)
			}
		}
	}
	v.missedAlarm(say)
	v.uncountedAlarm(say)
	for _, id := range v.state.MemberIDs() {
		if v.state.Members[id].Fence == "pause" {
			say(weakFence, "member %s fences by pausing its node, which is weaker than the gate", id).of(id)
		}
	}
	v.operatorAlarms(say)
}

// producedLately reports whether one of ours had a window within a day.
func (v sight) producedLately(producer string) bool {
	return slices.ContainsFunc(v.state.Round.Windows, func(w fsm.Window) bool {
		return w.Producer == producer && v.now.UnixMilli()-w.First.UnixMilli() < day.Milliseconds()
	})
}

const (
	missing   = 15 * time.Minute // after the last missed slot people need not hurry any more
	manySlots = 24               // missed within ten minutes: more than a failover costs
)

// missedAlarm reports slots that were missed within the last hour.
func (v sight) missedAlarm(say sayer) {
	var due, missed, lately int
	var first, last int64
	for _, w := range v.windows() {
		at := w.First.UnixMilli()
		age := v.now.UnixMilli() - at
		if age >= recent.Milliseconds() {
			continue
		}
		due += w.Due
		if w.Missed == 0 {
			continue
		}
		first, last, missed = cmp.Or(first, at), at, missed+w.Missed
		if age < (10 * time.Minute).Milliseconds() {
			lately += w.Missed
		}
	}
	if missed == 0 {
		return
	}
	d := say(slotsMissed, "%d of the last %d slots were missed%s", missed, due, v.refusalNote()).sinceAbout(first)
	switch {
	case lately > manySlots:
		d.severity(Critical)
	case v.now.UnixMilli()-last > missing.Milliseconds():
		d.severity(Info)
	}
}

// A certificate is renewed automatically long before its end: an alarm before, and a critical one when little time is left.
const (
	certificateSoon = 20 * day
	certificateLast = 2 * day
)

// operatorAlarms report settings that an operator may have forgotten.
func (v sight) operatorAlarms(say sayer) {
	v.certificateAlarm(say)
	v.rolloutAlarms(say)
	for id, at := range v.state.Banned {
		if v.peers[id].Alive {
			say(removedRuns, "member %s was removed by an operator and still runs: stop it", id).of(id).since(at)
		}
	}
	for _, id := range v.state.MemberIDs() {
		v.configurationAlarm(say, id)
	}
	v.maintenanceAlarms(say)
}

// until says when something ends automatically, if it does.
func until(ms int64) string { return because(" until ", stamp(ms)) }

func (v sight) certificateAlarm(say sayer) {
	var d *draft
	switch left := v.certificate.Sub(v.now); {
	case v.certificate.IsZero():
		return
	case left <= 0:
		d = say(certificateEnds, "the certificate of member %s ended at %s, the others refuse it: %s", v.self, stamp(v.certificate.UnixMilli()), cmp.Or(v.problem, "see its log"))
		d.since(v.certificate.UnixMilli()).severity(Critical)
	case left < certificateSoon:
		d = say(certificateEnds, "the certificate of member %s ends in %.0f days: %s", v.self, left.Hours()/24, cmp.Or(v.problem, "it was not renewed yet, see its log"))
		if left < certificateLast {
			d.severity(Critical)
		}
	case v.problem != "":
		d = say(certificateEnds, "the certificate of member %s: %s", v.self, v.problem)
	default:
		return
	}
	d.of(v.self)
}

func (v sight) configurationAlarm(say sayer, id string) {
	switch h := v.state.Homes[id]; {
	case h.Runs.Offers == "":
	case h.Runs.Offers == h.Refused:
		say(configFailed, "the new configuration of member %s failed and was rolled back: fix it", id).of(id)
	case !h.Runs.Auto:
		say(configWaits, "member %s waits for a rollout of its configuration", id).of(id)
	case v.now.Before(operations.RolloutAfter(v.state, id)):
		say(configWaits, "member %s waits for a rollout of its configuration until %s, because it changes so often", id, stamp(operations.RolloutAfter(v.state, id).UnixMilli())).of(id)
	}
}

// lasting is since when a setting is in the entries about a subject, as far as the history reaches back; 0: it is not.
func (v sight) lasting(kind, subject, setting string) (at int64) {
	for _, e := range slices.Backward(v.state.History) {
		if e.Kind != kind || e.Subject != subject {
			continue
		}
		if !strings.Contains(e.Text, setting) {
			return at
		}
		at = e.At
	}
	return at
}
