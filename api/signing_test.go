package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestSigningKeysAndTheirAlerts(t *testing.T) {
	old := health.SigningKey{Public: "EOSold", ID: "old", State: health.KeyReady, Wanted: health.StageActive}
	next := func(state health.KeyState, wanted health.Stages) health.SigningKey {
		return health.SigningKey{ID: "new", State: state, Wanted: wanted}
	}
	has := func(unmet health.Stages, keys ...health.SigningKey) health.Signing {
		return health.Signing{Known: true, Unmet: unmet, Keys: keys}
	}
	const pending = health.StagePending
	ready, lacking := has(0, next(health.KeyReady, pending), old), has(pending, old, next(health.KeyMissing, pending))
	retained := old
	retained.State = health.KeyRetained
	for _, c := range []struct {
		name    string
		a, b, c health.Signing
		last    string // the last key
		alerts  []string
	}{
		{"all ready", ready, ready, ready, "{EOSnew... [pending] true map[a:ready b:ready c:ready]}", nil},
		{"an older member", ready, ready, health.Signing{}, "{EOSnew... [pending] false map[a:ready b:ready c:unknown]}", nil},
		{"a list cut short", ready, has(0, old), health.Signing{Keys: []health.SigningKey{old}, More: true},
			"{EOSnew... [pending] false map[a:ready b:missing c:unknown]}", nil},
		{"one waits for a restart", ready, ready, has(pending, old, next(health.KeyLoaded, pending)),
			"{EOSnew... [pending] false map[a:ready b:ready c:needs_restart]}", []string{"warning signing_key_missing c"}},
		{"none has it", lacking, lacking, lacking, "{EOSnew... [pending] false map[a:missing b:missing c:missing]}",
			[]string{"critical signing_key_missing a", "critical signing_key_missing b", "critical signing_key_missing c"}},
		{"trouble with the files", has(0, old), has(0, retained), health.Signing{Keys: []health.SigningKey{old}, Problem: "line 2"},
			"{EOSold [active] true map[a:ready b:retained c:ready]}", []string{"warning signing_key_retained b", "warning key_file_problem c"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			for id, r := range map[string]health.Signing{"a": c.a, "b": c.b, "c": c.c} {
				w.peer(id, func(p *health.Peer) { p.Report.Signing = r })
			}
			o := w.server(t).look().overview()
			var alerts []string
			for _, a := range o.Alerts {
				alerts = append(alerts, a.Severity+" "+a.Code+" "+a.Member)
			}
			if last := fmt.Sprint(o.Signing.Keys[len(o.Signing.Keys)-1]); last != c.last || !slices.Equal(alerts, c.alerts) {
				t.Errorf("%s: %s, %q; want %s, %q", c.name, last, alerts, c.last, c.alerts)
			}
		})
	}
}

func TestTheLastRefusalIsBesideMissedSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.apply(t, fsm.PutWindow{Window: fsm.Window{Producer: "alice", First: slotNow.WindowFirst(), Due: 12, Signed: 10, Missed: 2}})
		for id, age := range map[string]time.Duration{"a": time.Minute, "b": time.Second, "c": 2 * time.Hour} {
			w.peer(id, func(p *health.Peer) {
				p.Report.Signing.Refusal = health.Refusal{Reason: "signer_error", Detail: "locked on " + id, At: now.Add(-age).UnixMilli()}
			})
		}
		alerts := w.server(t).look().alerts()
		if len(alerts) != 1 || alerts[0].Code != string(slotsMissed) || !strings.HasSuffix(alerts[0].Text, "locked on b") {
			t.Errorf("%+v", alerts)
		}
	})
}
