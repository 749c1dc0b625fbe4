package announce

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
)

// fitHolder returns the view of a member that has been producing for ten slots.
func fitHolder() *status.Snapshot {
	s := &status.Snapshot{Self: "a", Leader: "a", Now: time.Unix(1.7e9, 0), Uptime: time.Hour, State: fsm.New()}
	slot := chain.SlotAt(s.Now.UnixMilli())
	s.State.Cluster.Producers = []string{"alice"}
	s.State.Round.Schedule = []string{"alice"}
	s.State.Members["a"] = fsm.Member{ID: "a"}
	s.State.Past = []fsm.Lease{{Epoch: 1, Holder: "b", Last: slot - 12}}
	s.State.Lease = fsm.Lease{Epoch: 2, Holder: "a", First: slot - 10, Last: slot + 4}
	s.Peers = map[string]health.Peer{"a": {Alive: true, Seen: s.Now, Report: health.Report{Node: "running", Fit: true}}}
	return s
}

// headlineOf returns the first line of the message that a member with the view s sends for some events.
func headlineOf(t *testing.T, s *status.Snapshot, events ...Event) string {
	t.Helper()
	a := New(Config{
		Self: s.Self, State: func() *fsm.State { return s.State }, Snapshot: func() *status.Snapshot { return s },
		File: t.TempDir() + "/sent", Removed: func() bool { return false }, Log: slog.New(slog.DiscardHandler),
		Leader: func() string { return s.Leader },
	})
	l := &loop{Announcer: a, config: config.Default(), results: make(chan result, 1)}
	l.alerts = func() []wire.Alert { return nil }
	var sent Message
	r := &receiver{tracker: newTracker(), send: func(_ context.Context, m Message) (reply, error) {
		sent = m
		return reply{}, nil
	}}
	var due []notification
	for _, e := range events {
		due = append(due, notification{event: e})
	}
	l.start(t.Context(), r, due, l.readInput(s.Peers, s.Now))
	l.sending.Wait()
	return sent.Production
}

func TestTheHeadlineIsTheVerdict(t *testing.T) {
	unscheduled := fitHolder()
	unscheduled.State.Round.Schedule = []string{"bob"}
	relays := fitHolder()
	relays.State.Cluster.NoProducer = true
	page := Event{State: Begins, Code: wire.AlertNoHolder, Severity: wire.Critical}
	for _, s := range []*status.Snapshot{fitHolder(), unscheduled, relays} {
		if got, want := headlineOf(t, s, page), s.Production().Text; got != want || got == "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAFailoverDoesNotCoverTheSlotsOfALostQuorum(t *testing.T) {
	simulate(t, 3, func(_ *testing.T, w *world) {
		w.change(func() {
			w.failover("m3", "m2")
			now := time.Now().UnixMilli()
			w.record(fsm.Event{Kind: fsm.QuorumLost, Since: now - 34_000, Until: now})
			w.raise(wire.AlertSlotsMissed, wire.Warning, "")
		}, time.Minute)
		w.want("m1, happened failover m3", "m1, begins slots_missed")
	})
}

func TestTheAllClearOfRelaysMentionsNoProduction(t *testing.T) {
	for noProducer, want := range map[bool]string{false: "production is running", true: "the cluster is serving"} {
		tr, start := newTracker(), time.Unix(1e9, 0)
		tr.log.put(productionKey, entry{Production: stopped}, start)
		var got []string
		for second := range 300 {
			in := input{now: start.Add(time.Duration(second) * time.Second), production: producing, noProducer: noProducer}
			if due := tr.update(in); len(due) > 0 {
				got = append(got, due[0].event.Text)
				break
			}
		}
		if len(got) != 1 || got[0] != want {
			t.Errorf("no producer: %v: got %q, want %q", noProducer, got, want)
		}
	}
}
