package api

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"

	"roundtable/cluster"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestARefusedRemovalMovesNoFinalizerKey(t *testing.T) {
	withoutC := func(w *world, _ *Server) { w.peer("c", func(p *health.Peer) { p.Alive = false }) }
	for name, c := range map[string]struct {
		member  string
		change  func(*world, *Server)
		removed bool
	}{
		"a standby":          {member: "b", removed: true},
		"a dead standby":     {member: "c", change: withoutC, removed: true},
		"the holder":         {member: "a"},
		"a stopping manager": {member: "b", change: func(_ *world, s *Server) { s.Drain() }},
		"no leader":          {member: "b", change: func(w *world, _ *Server) { w.leader = "" }},
		"a handoff's target": {member: "b", change: func(w *world, _ *Server) { w.start(t) }},
		"the majority needs it": {member: "b", change: func(w *world, s *Server) {
			withoutC(w, s)
			w.calls.failing = cluster.ErrQuorum
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var moved atomic.Bool
			w := newWorld(t)
			s := w.server(t, func(cfg *Config) { cfg.BeforeRemove = func(context.Context, string) { moved.Store(true) } })
			if c.change != nil {
				c.change(w, s)
			}
			resp := call(t, listen(t, s), http.MethodDelete, "/cluster/members/"+c.member, "", nil)
			if (resp.StatusCode == http.StatusOK) != c.removed || moved.Load() != c.removed {
				t.Errorf("got %s and a moved key: %t; want removed and moved: %t", resp.Status, moved.Load(), c.removed)
			}
		})
	}
}

func TestAFormerMemberCanBeRemovedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.State)
		want   int
	}{
		"never a member":          {func(*fsm.State) {}, http.StatusNotFound},
		"removed":                 {func(s *fsm.State) { s.Banned = map[string]int64{"x": 1} }, http.StatusOK},
		"lost in a recovery":      {func(s *fsm.State) { s.Lost = map[string]string{"x": "x:9876"} }, http.StatusOK},
		"admitted, never started": {func(s *fsm.State) { s.Invites = map[string]fsm.Invite{"i": {Member: "x", Used: 1}} }, http.StatusOK},
	} {
		w := newWorld(t)
		state, _ := w.View()
		c.change(state)
		resp := call(t, listen(t, w.server(t, func(*Config) {})), http.MethodDelete, "/cluster/members/x", "", nil)
		if resp.StatusCode != c.want {
			t.Errorf("%s: got %s, want %d", name, resp.Status, c.want)
		}
	}
}
