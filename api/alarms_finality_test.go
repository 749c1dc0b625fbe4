package api

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestFinalizerAlerts(t *testing.T) {
	key := func(id string) string { return "PUB_BLS_" + strings.Repeat(id, 134) }
	refused := func(ids ...string) (set health.KeySet) {
		for _, id := range ids {
			set = set.With(key(id))
		}
		return set
	}
	silent := health.Finality{Key: health.KeyStart(key("c")), Silent: 40}
	reason := strings.Repeat("r", 119) + "!"
	for _, c := range []struct {
		name   string
		report func(id string, f *health.Finality)
		want   []string // a part of each alert, as "code member: text; hint"
		never  string
	}{
		{name: "passed", report: func(_ string, f *health.Finality) { f.Check = health.CheckPassed }},
		{name: "failed everywhere", report: func(_ string, f *health.Finality) {
			f.Check, f.Problem = health.CheckFailed, "no CPU"
		}, want: []string{"finalizer_setup : the cluster cannot switch the finalizer key: no CPU (seen by a, b, c)"}},
		{name: "unknown", report: func(id string, f *health.Finality) {
			if id == "b" {
				f.Check, f.Problem = health.CheckUnknown, "timeout"
			}
		}, want: []string{"finalizer_unchecked b: it is unknown whether member b can switch the finalizer key: timeout"}},
		{name: "a refused key is not suggested", report: func(id string, f *health.Finality) {
			if *f = silent; id == "a" {
				f.Unregistered = refused("a")
			}
		}, want: []string{`actfinkey '["alice", "` + key("b"), "finalizer_setup a: member a has no registered finalizer key"}},
		{name: "no key is left to suggest", report: func(_ string, f *health.Finality) {
			*f = silent
			f.Unregistered = refused("a", "b")
		}, want: []string{"finalizer_silent c", "finalizer_setup a", "finalizer_setup b"}, never: "actfinkey"},
		{name: "the reason fits into a notification", report: func(_ string, f *health.Finality) {
			*f = silent
			f.Trouble = reason
		}, want: []string{reason}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				for _, id := range []string{"a", "b", "c"} {
					m := w.state.Members[id]
					m.Finalizers = []string{key(id)}
					w.apply(t, fsm.PutMember{Member: m})
					w.peer(id, func(p *health.Peer) { c.report(id, &p.Report.Finality) })
				}
				alerts := w.server(t).look().alerts()
				if len(alerts) != len(c.want) {
					t.Fatalf("%+v, want %q", alerts, c.want)
				}
				for i, a := range alerts {
					got := fmt.Sprintf("%s %s: %.299s; %s", a.Code, a.Member, a.Text, a.Hint) // notifications cut the text there
					if !strings.Contains(got, c.want[i]) || c.never != "" && strings.Contains(got, c.never) {
						t.Errorf("%q, want %q", got, c.want[i])
					}
				}
			})
		})
	}
}

func TestOnlyNodeosOwnWordsAreAttributedToIt(t *testing.T) {
	for reason, own := range map[string]bool{
		"no recent votes received from others":              true,
		"it is paused, and its chain shows no recent votes": false,
		"no finalizer but ours votes":                       false, // an older member's guess
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.peer("a", func(p *health.Peer) { p.Report.Paused, p.Report.Withheld = true, reason })
			alerts := w.server(t).look().alerts()
			if len(alerts) != 1 || strings.Contains(alerts[0].Text, "nodeos reports") != own {
				t.Errorf("%q: %+v", reason, alerts)
			}
		})
	}
}
