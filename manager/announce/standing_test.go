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
				report := health.Report{Node: "running", Head: chain.Block{Num: 1}, Fit: true}
				s.Peers = map[string]health.Peer{"a": {Alive: true, Seen: s.Now, Report: report}}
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
