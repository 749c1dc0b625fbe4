package manager

import (
	"context"
	"slices"
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/internal/clock"
	"roundtable/internal/notify"
	"roundtable/internal/textutil"
	"roundtable/node/keeper"
)

const (
	crashLoopThreshold  = 3
	crashLoopWindow     = 15 * time.Minute
	crashLoopClearDelay = 5 * time.Minute // the alert clears this long after the last crash
	recentUpgradeAge    = 24 * time.Hour  // an upgrade this recent is the likely cause
)

// crashLoopFeature reports a manager or node that keeps crashing but restarts too quickly to trigger other alerts.
func (m *manager) crashLoopFeature() feature {
	var managerCrashes, nodeCrashes notify.Value[[]time.Time]
	run := func(ctx context.Context) {
		if m.opts.Keeper != nil {
			if kept, err := keeper.Inspect(m.cfg.Manager.Home); err == nil {
				managerCrashes.Store(kept.Crashed)
			}
		}
		for seen, tag := 0, ""; m.local != nil && clock.Sleep(ctx, clock.NextTick(time.Second)) == nil; {
			st := m.local.Supervisor.Status()
			for ; seen < st.Crashes; seen++ {
				nodeCrashes.Store(append(recentCrashes(nodeCrashes.Load(), time.Now()), time.Now()))
			}
			if st.Tag != tag && tag != "" { // the earlier crashes were on another version
				nodeCrashes.Store(nil)
			}
			tag = st.Tag
		}
	}
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		report := func(process string, crashes []time.Time) {
			recent := recentCrashes(crashes, time.Now())
			if len(recent) >= crashLoopThreshold && time.Since(recent[len(recent)-1]) < crashLoopClearDelay {
				d := alerts.Add("crash_loop", "the %s of %s keeps crashing", process, s.Self).
					Detail(": %d times in %s", len(recent), textutil.FormatDuration(time.Since(recent[0]))).
					Member(s.Self).Subject(process).SinceAbout(recent[0].UnixMilli()).Shared()
				if process == "node" {
					blameRecentUpgrade(s, d)
				}
			}
		}
		report("manager", managerCrashes.Load())
		report("node", nodeCrashes.Load())
	}
	return feature{Name: "crash loops", Run: run, Extension: func(api.Config) api.Extension {
		return api.Extension{Name: "crash loops", Alerts: status.Rule{Check: check}}
	}}
}

// blameRecentUpgrade adds a rollback hint to the crash-loop alert of a recently upgraded node.
func blameRecentUpgrade(s *status.Snapshot, d *status.Draft) {
	tag := s.State.Homes[s.Self].Reported.Tag
	o, previous, _ := s.State.LastUpgrade(s.Self, tag)
	_, beforePrevious, _ := s.State.LastUpgrade(s.Self, previous)
	if previous == "" || beforePrevious == tag || o.Roll.Upgrade.HardFork { // rollback is done or impossible
		return
	}
	if o.Crashed() || s.Now.Sub(time.UnixMilli(o.Ended)) < recentUpgradeAge {
		d.Detail("; it has run %s since upgrade %d", tag, o.ID).
			Hint("roundtable upgrade %s --members %s --yes --wait", previous, s.Self)
	}
}

func recentCrashes(crashes []time.Time, now time.Time) []time.Time {
	return slices.DeleteFunc(slices.Clone(crashes), func(at time.Time) bool { return now.Sub(at) > crashLoopWindow })
}
