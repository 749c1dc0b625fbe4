package cluster

import (
	"context"
	"math"
	"net"
	"testing"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
)

// TestWhoMaySendAMotion puts a motion that every follower supports, and changes what else a member must consider.
func TestWhoMaySendAMotion(t *testing.T) {
	g := newGroup(t, 3)
	g.equal()
	c := g.follower()
	state, _ := c.View()
	agrees := func(from string) bool {
		m := motion{Term: c.raft.CurrentTerm(), HungAt: math.MaxUint64}
		s := c.handleRequest(t.Context(), from, request{Op: opMotion, Motion: &m, LimitMs: 1000}).Stance
		return s != nil && s.Agrees
	}
	eventually(t, "a follower agrees", func() bool { return agrees("holder") })

	c.filling.Store(true)
	if agrees("holder") {
		t.Error("a filling member agrees")
	}
	c.filling.Store(false)

	banned, result := state.Apply(fsm.Entry{Index: state.Index + 1, At: 1, By: c.cfg.ID, Command: fsm.RemoveMember{ID: "holder", Ban: true}})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	c.machine.view.Store(banned)
	if agrees("holder") {
		t.Error("a banned member is heard")
	}
}

func TestAnswerProbe(t *testing.T) {
	for _, c := range []struct {
		command any
		want    bool
	}{{&raft.AppendEntriesRequest{}, true}, {&raft.AppendEntriesRequest{Term: 1}, false}, {&raft.RequestVoteRequest{}, false}} {
		answer := make(chan raft.RPCResponse, 1)
		if got := new(transport).answerProbe(raft.RPC{Command: c.command, RespChan: answer}); got != c.want || got != (len(answer) == 1) {
			t.Errorf("%+v: %v, with %d answers", c.command, got, len(answer))
		}
	}
}

// TestAnOvertakenRequestLeavesItsStreamOpen: other requests may still get their answers from the former leader.
func TestAnOvertakenRequestLeavesItsStreamOpen(t *testing.T) {
	here, there := net.Pipe()
	defer here.Close()
	ctx, cancel := context.WithCancelCause(t.Context())
	go func() {
		_ = readFrame(there, &request{})
		cancel(errNoLongerNeeded)
	}()
	p := &forwardPeer{conn: here, waiting: map[uint64]chan response{}}
	if _, err := p.do(ctx, request{}); err == nil || p.dead != nil {
		t.Errorf("the request: %v; the stream: %v", err, p.dead)
	}
}
