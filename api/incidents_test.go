package api

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/chain"
	"roundtable/fsm"
)

// TestIncidents: one line for each trouble, however many lines of the history tell of it.
func TestIncidents(t *testing.T) {
	type entry struct {
		at time.Duration
		c  fsm.Command
	}
	at := func(d time.Duration) int64 { return now.Add(d).UnixMilli() }
	grant := func(epoch uint64, to, reason string) fsm.Command {
		first := slotNow + 1000*chain.Slot(epoch)
		return fsm.Grant{Epoch: epoch, Holder: to, Incarnation: strings.Repeat(to, 32), First: first, Last: first + 3, Reason: reason}
	}
	window := func(from time.Duration, missed int) fsm.Command {
		first := (slotNow + chain.Slot(uint64(from/(500*time.Millisecond)))).WindowFirst()
		return fsm.PutWindow{Window: fsm.Window{Producer: "alice", First: first, Due: 12, Signed: 12 - missed, Missed: missed}}
	}
	lost := fsm.NoteIncident{Name: fsm.MemberLost, Subject: "a", Text: "not heard since 12:00:58 UTC", Since: at(58 * time.Second)}
	back := fsm.NoteIncident{Name: fsm.MemberBack, Subject: "a", Text: "heard again, after 5m0s", Since: lost.Since, Until: at(358 * time.Second)}
	for _, tc := range []struct {
		name    string
		entries []entry
		want    []string // newest first
	}{
		{"a failover, and what it cost", []entry{
			{60 * time.Second, grant(2, "b", fsm.Failover("a", "not heard since 12:00:58 UTC"))},
			{62 * time.Second, window(54*time.Second, 3)},
			{63 * time.Second, window(54*time.Second, 4)}, // counted again
			{68 * time.Second, lost},
		}, []string{"failover from a to b: not heard since 12:00:58 UTC; 4 slots missed"}},
		{"the lost holder is back", []entry{
			{60 * time.Second, grant(2, "b", fsm.Failover("a", "not heard since 12:00:58 UTC"))},
			{68 * time.Second, lost}, {358 * time.Second, back},
		}, []string{"failover from a to b: not heard since 12:00:58 UTC; a was heard again, after 5m0s"}},
		{"a standby that was away", []entry{{68 * time.Second, lost}, {358 * time.Second, back}}, []string{"a: not heard since 12:00:58 UTC; heard again, after 5m0s"}},
		{"a lost majority", []entry{
			{60 * time.Second, fsm.NoteIncident{Name: fsm.QuorumLost, Text: "nobody could sign", Since: at(30 * time.Second), Until: at(50 * time.Second)}},
			{60 * time.Second, grant(2, "a", "the holder's range was used up")},
			{61 * time.Second, window(30*time.Second, 12)}, {62 * time.Second, window(36*time.Second, 12)},
		}, []string{"nobody could sign; 24 slots missed"}},
		{"nodeos refused", []entry{
			{60 * time.Second, fsm.NoteIncident{Name: fsm.ProductionWithheld, Subject: "a", Text: "nodeos does not produce: no votes", Since: at(50 * time.Second)}},
			{62 * time.Second, window(54*time.Second, 1)},
		}, []string{"a: nodeos does not produce: no votes; 1 slot missed"}},
		{"the holder was restarted", []entry{{60 * time.Second, grant(2, "a", "the holder was restarted")}, {62 * time.Second, window(54*time.Second, 2)}}, []string{"a got the lease: the holder was restarted; 2 slots missed"}},
		{"missed for no reason that is known", []entry{
			{300 * time.Second, window(290*time.Second, 2)}, {500 * time.Second, window(490*time.Second, 3)}, {2000 * time.Second, window(1990*time.Second, 1)},
		}, []string{"1 slot missed", "5 slots missed in 2 windows"}},
		{"moves that cost nothing, and other news", []entry{
			{60 * time.Second, grant(2, "a", "the holder was restarted")},
			{70 * time.Second, fsm.NoteLeader{Leader: "b", Term: 4}},
		}, nil},
		{"alarms", []entry{{60 * time.Second, fsm.RaiseAlarm{Name: "config", Subject: "b", Text: "refused"}}}, []string{"b: refused"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := newWorld(t)
			for _, e := range tc.entries {
				next, r := w.state.Apply(fsm.Entry{Index: w.state.Index + 1, At: at(e.at), By: "b", Command: e.c})
				if r.Err != nil {
					t.Fatal(r.Err)
				}
				w.state = next
			}
			s := w.server(t)
			s.cfg.Now = func() time.Time { return now.Add(time.Hour) }
			var list []Event
			ask(t, listen(t, s), "GET", "/cluster/history?incidents=true", "", &list)
			var got []string
			for _, e := range list {
				got = append(got, e.Text)
			}
			if d := cmp.Diff(tc.want, got); d != "" {
				t.Error(d)
			}
		})
	}
}

func TestRecoveryIsAnIncident(t *testing.T) {
	s := newWorld(t).state.Recovered(fsm.Recovery{By: "c", Lost: []string{"b", "a"}, At: now.UnixMilli()})
	const want = "c recovered the cluster without a, b"
	if list := incidents(s.History, now.UnixMilli()); len(list) != 1 || list[0].Text != want {
		t.Errorf("got %+v, want %q", list, want)
	}
}
