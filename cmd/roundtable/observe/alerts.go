package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/internal/textutil"
	"roundtable/node"
)

const (
	maxHeadAge     = 10 * time.Second // one absent producer causes a normal gap of 6 s
	maxLIBAge      = 30 * time.Second // without instant finality, the LIB advances only once per window
	finalizerGrace = 15 * time.Second // a restarted node resumes voting within this time
	maxHeadLead    = time.Second      // a block's time can be half a second ahead of the clock
	minFreePercent = 5                // free space in the state database; same limit as for a member
)

// Alert codes that only this package raises.
const (
	alertNodeSilent       = "node_silent"
	alertNodeStuck        = "node_stuck"
	alertHeadOld          = "head_old"
	alertNoPeers          = "no_peers"
	alertProductionPaused = "production_paused"
	alertClockBehind      = "clock_behind"
)

var alertTypes = []status.AlertType{
	critical(alertNodeSilent, "is it running, and is this its http-server-address? (see journalctl -u nodeos)"),
	critical(alertNodeStuck, "check its disk and its log; nodeos also hangs if its log cannot be written"),
	critical(alertHeadOld, "if the block number is rising, it is syncing; if not, check its peers"),
	critical(alertNoPeers, "check p2p-peer-address in its config.ini, and the firewall"),
	warning(wire.AlertSlotsMissed, "its log has the reason: grep -E 'Not producing|Dropped|Block not produced'"),
	critical(wire.AlertSlotsNotCounted, "no other producer builds on its blocks: check its peers"),
	warning(wire.AlertNotScheduled, "does it have enough votes, and is it registered with a key?"),
	warning(wire.AlertFinalizerSilent,
		"which node has the active finalizer key? It must be running, with that key in its config.ini"),
	warning(wire.AlertFinalityStands,
		"are more than a third of the finalizers or producers down, or is this node cut off from them?"),
	warning(wire.AlertStateFull, "raise chain-state-db-size-mb and restart it: it stops when the database is full"),
	warning(alertClockBehind, "timedatectl shows whether the clock is synchronized"),
	{Code: alertProductionPaused, Severity: wire.Info},
}

func critical(code, hint string) status.AlertType {
	return status.AlertType{Code: code, Severity: wire.Critical, Hint: hint}
}

func warning(code, hint string) status.AlertType {
	return status.AlertType{Code: code, Severity: wire.Warning, Hint: hint}
}

// alerts returns the node's problems, the most severe first. The caller holds w.mu.
func (w *Watcher) alerts(v *node.View, now time.Time) []wire.Alert {
	list := w.evaluate(v, now)
	for i, a := range list {
		if a.Hint != "" { // move the advice to Text: Hint is for commands, and none is known for an unmanaged node
			list[i].Text = a.Text + "; " + a.Hint
			list[i].Hint = ""
		}
	}
	return list
}

func (w *Watcher) evaluate(v *node.View, now time.Time) []wire.Alert {
	return w.tracker.Evaluate(now, func(alerts *status.Alerts) {
		if !v.Running {
			alerts.Add(alertNodeSilent, "nodeos does not answer at %s", w.cfg.Node).Detail(": %s", cmp.Or(v.Failure, "no answer yet"))
			return
		}
		checkSync(alerts, v, now)
		w.checkProduction(alerts, v, now)
		w.checkFinality(alerts, v, now)
		checkHost(alerts, v, now)
	})
}

func checkSync(alerts *status.Alerts, v *node.View, now time.Time) {
	switch lag := v.Lag(now); {
	case v.Stuck:
		alerts.Add(alertNodeStuck, "nodeos answers get_info, but not requests that need its main thread")
	case lag > maxHeadAge:
		alerts.Add(alertHeadOld, "its newest block, %d, is %s old", v.Head.Num, textutil.FormatDuration(lag))
	}
	if v.PeersKnown && v.Peers == 0 {
		alerts.Add(alertNoPeers, "no p2p peer is connected")
	}
}

func (w *Watcher) checkProduction(alerts *status.Alerts, v *node.View, now time.Time) {
	var scheduled, unscheduled, missed []string
	ordinary := true
	windows := w.counted.finished(w.counted.marks)
	for _, name := range w.cfg.Producers {
		if slices.Contains(v.Schedule.Names(), name) {
			scheduled = append(scheduled, name)
		} else {
			unscheduled = append(unscheduled, name)
		}
		i := slices.IndexFunc(windows, func(x wire.Window) bool { return x.Producer == name })
		if i >= 0 && windows[i].Missed > 0 {
			last := windows[i]
			ordinary = ordinary && recentLosses(windows, name).Ordinary()
			missed = append(missed, fmt.Sprintf("%s missed %d of %d slots in its window at %s",
				name, last.Missed, last.Due, chain.Clock(last.First.UnixMilli())))
		}
	}
	answer := w.judge(v, now)
	if answer.Verdict == wire.VerdictOut {
		missed = []string{fmt.Sprintf("not producing for %s: %d slots were missed", strings.Join(answer.Out, ", "), answer.Missed)}
		ordinary = false
	}
	if answer.Unseen && w.followsChain(v, now) { // otherwise head_old says why
		alerts.Add(wire.AlertSlotsNotCounted, "it is unknown whether the chain has our blocks")
	}
	switch paused := v.PausedKnown && v.Paused; {
	case len(missed) > 0:
		d := alerts.Add(wire.AlertSlotsMissed, "%s", strings.Join(missed, "; "))
		if answer.Verdict == wire.VerdictOut {
			d.Severity(wire.Critical)
		}
		if paused {
			d.Detail("; its production is paused, which is correct only if another node should be producing").
				Detail("; resume it only once no other node can sign")
		} else if ordinary {
			d.Detail(", which happens to every producer occasionally").Severity(wire.Info)
		}
	case paused && len(scheduled) > 0:
		alerts.Add(alertProductionPaused, "its production is paused").
			Detail(": another node is signing for %s", strings.Join(scheduled, ", "))
	}
	if v.ScheduleKnown && v.Lag(now) <= maxHeadAge && len(unscheduled) > 0 { // a stale head has a stale schedule
		alerts.Add(wire.AlertNotScheduled, "%s is not in the schedule", strings.Join(unscheduled, ", "))
	}
}

func (w *Watcher) checkFinality(alerts *status.Alerts, v *node.View, now time.Time) {
	if silent := now.Sub(w.silentSince); !w.silentSince.IsZero() && silent >= finalizerGrace {
		alerts.Add(wire.AlertFinalizerSilent, "our producer's finalizer has not voted for %s, but others have",
			textutil.FormatDuration(silent)).Since(w.silentSince.UnixMilli())
	}
	if age := now.Sub(v.LIBAt); v.Lag(now) <= maxHeadAge && !v.LIBAt.IsZero() && v.LIB > 1 && age >= maxLIBAge {
		alerts.Add(wire.AlertFinalityStands, "no block has become final for %s", textutil.FormatDuration(age)).
			Since(v.LIBAt.UnixMilli())
	}
}

func checkHost(alerts *status.Alerts, v *node.View, now time.Time) {
	if free := v.DB.Free * 100 / max(v.DB.Size, 1); v.DB.Size > 0 && free < minFreePercent {
		alerts.Add(wire.AlertStateFull, "only %d %% of its state database is free", free)
	}
	if lead := -v.Lag(now); lead > maxHeadLead {
		alerts.Add(alertClockBehind, "this machine's clock is %s behind the newest block", textutil.FormatDuration(lead))
	}
}

// recentLosses sums up the slots that a producer has missed since its last fully signed window.
func recentLosses(windows []wire.Window, producer string) (series health.LossSeries) {
	for _, x := range slices.Backward(windows) {
		if x.Producer == producer {
			series = series.Add(x.Slots, x.Missed)
		}
	}
	return series
}
