package status

import (
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// alarm has a text that no rule could recognize.
func alarm(name, subject string, cause fsm.Cause) fsm.RaiseAlarm {
	return fsm.RaiseAlarm{Name: name, Subject: subject, Text: "oops", Details: fsm.Details{Cause: cause}}
}

func TestAlarmAlerts(t *testing.T) {
	run(t, map[string]func(*fixture){
		"critical": func(f *fixture) {
			f.apply(alarm("doubled", "alice", ""), alarm("new", "b", ""))
			f.apply(fsm.RaiseAlarm{Name: "newer", Subject: "b", Details: fsm.Details{Critical: true}})
			f.want("critical alarm.newer", "critical alarm.doubled: DOUBLED at 2026-11-21 12:00:00Z: alice oops",
				"warning alarm.new: NEW at")
		},
		"a fixed config.toml clears only its own alarms": func(f *fixture) {
			f.apply(alarm("backup", "b", ""), alarm("backup", "b", fsm.CauseBackupFileMissing),
				alarm("config", "b", fsm.CauseConfigInvalid), alarm("config", "removed", fsm.CauseConfigInvalid))
			f.want("warning alarm.config: CONFIG at*b oops", "warning alarm.backup*config check", "warning alarm.backup")
			f.report(func(r *health.Report) { r.ConfigOK = true }, "b")
			f.want("warning alarm.backup: BACKUP at 2026-11-21 12:00:00Z: b oops")
		},
		"a cured alarm does not return on a reloaded member without gossip": func(f *fixture) {
			f.apply(alarm("config", "b", fsm.CauseConfigInvalid), alarm("dirty", "b", fsm.CauseNodeNotStarted))
			f.Now, f.Peers["b"] = now.Add(time.Minute), health.Peer{}
			for uptime, want := range map[time.Duration]bool{30 * time.Second: false, time.Hour: true} {
				if f.Uptime = uptime; f.hasAlert("alarm.config") != want || f.hasAlert("alarm.dirty") != want {
					f.Errorf("up for %s: got %v, want the alarms: %t", uptime, f.alerts(), want)
				}
			}
		},
		"a bootstrap alarm ends with its manager": func(f *fixture) {
			f.apply(alarm("bootstrap", "b", fsm.CauseNodeNotStarted))
			f.report(func(r *health.Report) { r.Node, r.Head.Slot = "failed", 0 }, "b")
			for later, want := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
				f.member("b", func(m *fsm.Member) { m.Started = now.Add(later).UnixMilli() })
				if f.hasAlert("alarm.bootstrap") != want {
					f.Errorf("a start %s after the alarm: got %v, want the alarm: %t", later, f.alerts(), want)
				}
			}
		},
		"an old alarm does not return when the node replays older blocks": func(f *fixture) {
			f.apply(alarm("dirty", "b", fsm.CauseNodeNotStarted))
			f.report(func(r *health.Report) { r.Head.Slot += 2 }, "b")
			f.want()
			f.report(func(r *health.Report) { r.Head.Slot -= 1000 }, "b")
			f.want()
		},
		"an old alarm does not return when the node restarts": func(f *fixture) {
			f.apply(alarm("dirty", "b", fsm.CauseNodeNotStarted))
			f.report(func(r *health.Report) { r.Head.Slot += 2 }, "b")
			f.want()
			f.report(func(r *health.Report) { r.Node, r.Head.Slot = "starting", 0 }, "b")
			f.want()
		},
	})
}

func TestAlarmLastsAsLongAsItsCause(t *testing.T) {
	invalid, rejected := alarm("config", "b", fsm.CauseConfigInvalid), alarm("config", "b", "")
	legacy := fsm.RaiseAlarm{Name: "config", Subject: "b", Text: "refused, the former one stays in force: line 3"}
	dirty := alarm("dirty", "b", fsm.CauseNodeNotStarted)
	problem := func(p health.Problems) func(*health.Peer) { return func(b *health.Peer) { b.Report.Problems = p } }
	dead := func(p *health.Peer) { p.Alive, p.Report.Problems = false, health.ConfigInvalid }
	for name, tc := range map[string]struct {
		alarm      fsm.RaiseAlarm // not in the history if it has no text
		peer       func(*health.Peer)
		soon, late bool // whether it is shown after a minute, and after a day
	}{
		"invalid config.toml":       {invalid, problem(health.ConfigInvalid), true, true},
		"not in the history":        {fsm.RaiseAlarm{Name: "config"}, problem(health.ConfigInvalid), true, true},
		"member dead":               {invalid, dead, true, true},
		"fixed":                     {invalid, func(p *health.Peer) { p.Report.ConfigOK = true }, false, false},
		"only another problem":      {invalid, problem(health.BackupFileMissing), false, false},
		"stored without a cause":    {legacy, problem(0), true, true},
		"invalid node config":       {rejected, problem(health.NodeConfigInvalid), true, true},
		"node config fixed":         {rejected, problem(0), false, false},
		"node still down":           {dirty, func(p *health.Peer) { p.Report.Node = "failed" }, true, true},
		"node has a head after all": {dirty, func(p *health.Peer) { p.Report.Head.Slot += 10 }, false, false},
	} {
		f := newFixture(t)
		if tc.alarm.Text != "" {
			f.apply(tc.alarm)
		}
		f.report(func(r *health.Report) { r.At++ }, "b")
		f.peer("b", tc.peer)
		for after, want := range map[time.Duration]bool{time.Minute: tc.soon, day: tc.late} {
			if f.Now = now.Add(after); f.hasAlert("alarm."+tc.alarm.Name) != want {
				t.Errorf("%s, after %s: %v", name, after, f.alerts())
			}
		}
	}
}
