package announce

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
)

// loneStandby returns the view of a member without a quorum, whose node has the given count of our last window.
func loneStandby(signed int) *status.Snapshot {
	s := &status.Snapshot{Self: "a", Now: time.Now(), Uptime: time.Hour, State: fsm.New()}
	slot := chain.SlotAt(s.Now.UnixMilli())
	s.State.Cluster.Producers = []string{"alice"}
	s.State.Round.Schedule = []string{"alice", "bob", "carol"}
	s.OwnCount.Windows = []fsm.Window{
		{Producer: "alice", First: slot.WindowFirst() - 24, Due: 12, Signed: signed, Missed: 12 - signed},
	}
	s.Peers = map[string]health.Peer{"a": {Alive: true, Report: health.Report{Node: "running", Head: chain.Block{Slot: slot}}}}
	return s
}

func TestTheHeadlineOfAMemberWithoutAQuorum(t *testing.T) {
	blind := loneStandby(12)
	blind.Peers["a"] = health.Peer{Alive: true}
	rejoining := loneStandby(0)
	rejoining.Leader, rejoining.Rejoining = "b", true
	for name, c := range map[string]struct {
		view *status.Snapshot
		want string
	}{
		"signed":    {loneStandby(12), "Still producing: our last window was signed."},
		"missed":    {loneStandby(0), notProducing},
		"no chain":  {blind, productionUnknown},
		"rejoining": {rejoining, productionUnknown},
	} {
		if got := headline(c.view, nil, true); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestARemovedMemberSendsNothing(t *testing.T) {
	for _, removed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := config.Default()
			c.Notify.WebhookFile = filepath.Join(t.TempDir(), "url")
			c.Notify.HeartbeatFile = "heartbeat"
			if err := os.WriteFile(c.Notify.WebhookFile, []byte("https://chat.example/hook\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			settings := func() *config.Config { return c }
			view := func() *status.Snapshot { // a fit holder, so that the heartbeat is due
				s := &status.Snapshot{Self: "a", Leader: "a", Now: time.Now(), State: fsm.New(), Removed: removed}
				s.State.Members["a"] = fsm.Member{ID: "a"}
				s.State.Lease = fsm.Lease{Epoch: 1, Holder: "a", Last: chain.SlotAt(s.Now.UnixMilli()) + 4}
				s.State.Round.Schedule = []string{"other"}
				s.Peers = map[string]health.Peer{"a": {Alive: true, Seen: s.Now, Report: health.Report{Fit: true}}}
				return s
			}
			var messages, heartbeats atomic.Int32
			a := New(Config{
				Self: "a", Settings: settings, File: filepath.Join(t.TempDir(), "sent"), Now: time.Now,
				State: func() *fsm.State { return view().State }, Peers: func() map[string]health.Peer { return view().Peers },
				Leader: func() string { return "a" }, Removed: func() bool { return removed },
				Log: slog.New(slog.DiscardHandler),
			})
			a.poster.client.Transport = transport(func(r *http.Request) (*http.Response, error) {
				messages.Add(1)
				return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody, Request: r}, nil
			})
			h := NewHeartbeat(settings, slog.New(slog.DiscardHandler))
			h.call = func(context.Context, config.Notify) (reply, error) {
				heartbeats.Add(1)
				return reply{status: "200 OK"}, nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			go h.Run(ctx, view)
			alerts := []wire.Alert{{Code: wire.AlertNoLeader, Severity: wire.Critical, Text: "quorum lost"}}
			if err := a.Run(ctx, func() []wire.Alert { return alerts }); err != nil {
				t.Fatal(err)
			}
			if (messages.Load() == 0) != removed || (heartbeats.Load() == 0) != removed {
				t.Errorf("removed: %v: got %d messages and %d heartbeats, want none exactly if it is removed",
					removed, messages.Load(), heartbeats.Load())
			}
		})
	}
}
