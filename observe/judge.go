package observe

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api"
	"roundtable/chain"
	"roundtable/node"
)

const (
	headOld      = 10 * time.Second // a chain with 21 producers goes on when one of them is away for its 6 s
	finalStands  = 30 * time.Second // without instant finality blocks become final with each producer's window
	finalizerOff = 15 * time.Second // a restarted node votes again by then
	clockAhead   = time.Second      // a block's time is up to half a second ahead of the clock (fact 28)
	fewFree      = 10               // percent of the state database
)

// judge lists what is wrong, the worst first.
func (w *Watcher) judge(v *node.View, now time.Time) []api.Alert {
	var list []api.Alert
	say := func(severity, code, hint, format string, args ...any) {
		list = append(list, api.Alert{Code: code, Severity: severity, Since: "", Text: fmt.Sprintf(format, args...), Hint: hint})
	}
	if !v.Running {
		say(api.Critical, "node_silent", "is it running, and is this its http-server-address? (journalctl -u nodeos has its last words)", "nodeos does not answer at %s", w.cfg.Node)
		return list
	}
	schedule, lag := v.Schedule.Names(), v.Lag(now)
	inSchedule := slices.DeleteFunc(slices.Clone(w.cfg.Producers), func(p string) bool { return !slices.Contains(schedule, p) })
	paused := v.PausedKnown && v.Paused
	switch {
	case v.Stuck:
		say(api.Critical, "node_stuck", "look at its disk and at its log; a nodeos whose log cannot be written hangs as well", "nodeos answers get_info, and nothing that needs its main thread")
	case lag > headOld:
		say(api.Critical, "head_old", "if the number grows, it is syncing; if not, look at its peers", "its newest block, %d, is %s old", v.Head.Num, lag.Round(time.Second))
	}
	if v.PeersKnown && v.Peers == 0 {
		say(api.Critical, "no_peers", "look at p2p-peer-address in its config.ini, and at the firewall", "no p2p peer is connected")
	}
	if missed := w.missedLately(); missed != "" {
		severity, hint := api.Warning, "its log has the reason: grep -E 'Not producing|Dropped|Block not produced'"
		if paused {
			hint = "its production is paused: curl -X POST http://" + w.cfg.Node + "/v1/producer/resume, unless another node is to produce"
		}
		say(severity, "slots_missed", hint, "%s", missed)
	} else if paused && len(inSchedule) > 0 {
		say(api.Info, "production_paused", "", "its production is paused: another node signs for %s", strings.Join(inSchedule, ", "))
	}
	if v.ScheduleKnown && lag <= headOld && len(inSchedule) < len(w.cfg.Producers) { // an old head has an old schedule
		absent := slices.DeleteFunc(slices.Clone(w.cfg.Producers), func(p string) bool { return slices.Contains(schedule, p) })
		say(api.Warning, "not_scheduled", "has it enough votes, and is it registered with a key?", "%s is not in the schedule", strings.Join(absent, ", "))
	}
	if !w.silent.IsZero() && now.Sub(w.silent) >= finalizerOff {
		say(api.Warning, "finalizer_silent", "which node has the active finalizer key? It must run, with that key in its config.ini", "the finalizer of our producer has not voted for %s, others do", now.Sub(w.silent).Round(time.Second))
	}
	if stands := now.Sub(v.LIBAt); lag <= headOld && !v.LIBAt.IsZero() && v.LIB > 1 && stands >= finalStands {
		say(api.Warning, "finality_stands", "are more than a third of the finalizers or producers away, or is this node cut off from them?", "no block has become final for %s", stands.Round(time.Second))
	}
	if free := v.DB.Free * 100 / max(v.DB.Size, 1); v.DB.Size > 0 && free < fewFree {
		say(api.Warning, "state_full", "raise chain-state-db-size-mb and restart it: it stops when the database is full", "%d %% of its state database are free", free)
	}
	if lag < -clockAhead {
		say(api.Warning, "clock_behind", "timedatectl shows whether the clock is synchronised", "this machine's clock is %s behind the newest block", (-lag).Round(100*time.Millisecond))
	}
	order := []string{api.Critical, api.Warning, api.Info}
	slices.SortStableFunc(list, func(a, b api.Alert) int { return slices.Index(order, a.Severity) - slices.Index(order, b.Severity) })
	return list
}

// missedLately describes the slots that were missed in the last finished window of each of ours.
func (w *Watcher) missedLately() string {
	var list []string
	for _, name := range w.cfg.Producers {
		i := slices.IndexFunc(w.counted.windows, func(x api.Window) bool { return x.Producer == name })
		if i >= 0 && w.counted.windows[i].Missed > 0 {
			x := w.counted.windows[i]
			list = append(list, fmt.Sprintf("%s missed %d of %d slots in its window at %s", name, x.Missed, x.Due, chain.Clock(x.First.UnixMilli())))
		}
	}
	return strings.Join(list, "; ")
}
