package api

import (
	"context"
	"net/http"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// yieldRequest is the body of POST /cluster/yield.
type yieldRequest struct {
	Reason string `json:"reason"` // for the history
}

// postYield gives production to a node outside of the cluster, and answers when no member signs any more.
func (s *Server) postYield(r *http.Request) (answer, error) {
	var body yieldRequest
	if err := decode(r, &body); err != nil {
		return answer{}, err
	}
	_, err := s.change(r, body, func(ctx context.Context, key string) (uint64, error) {
		return s.cfg.Control.Yield(ctx, body.Reason, key)
	})
	if err != nil {
		return answer{}, err
	}
	y, err := s.awaitYield(r.Context())
	if err != nil {
		return answer{}, err
	}
	v := YieldedTo{Index: y.Index, From: y.From, FromAt: slotAt(y.From)}
	state, _ := s.cfg.Cluster.View()
	if next, ok := y.From.Next(state.Round.Schedule, state.Cluster.Ours); ok {
		v.NextAt = slotAt(next)
	}
	return answer{body: v}, nil
}

// releaseTime is how long after its last slot a holder may take to release the lease. After that it is lost, and signs nothing either.
const releaseTime = 2 * time.Second

// awaitYield waits until no member may sign any more.
func (s *Server) awaitYield(ctx context.Context) (fsm.Yielded, error) {
	for {
		state, changed := s.cfg.Cluster.View()
		y := state.Yielded
		if y == nil {
			return fsm.Yielded{}, control.Refuse(fsm.ErrReclaimed, "while this request waited for the end of the window", fsm.ErrReclaimed.Hint)
		}
		left := time.UnixMilli(y.From.UnixMilli()).Add(releaseTime).Sub(s.cfg.Now())
		if !state.Lease.Open() || left <= 0 {
			return *y, nil
		}
		over := time.NewTimer(left)
		select {
		case <-changed:
		case <-over.C:
		case <-ctx.Done():
			over.Stop()
			return fsm.Yielded{}, ctx.Err()
		}
		over.Stop()
	}
}

// yielded is production that is with a node outside of the cluster; nil if it is ours.
func (v sight) yielded() *Yielded {
	y := v.state.Yielded
	if y == nil {
		return nil
	}
	return &Yielded{y.From, slotAt(y.From), y.Reason, y.Actor}
}

// yieldAlarm says that production is with a node outside of the cluster, and whether that one misses our windows.
func (v sight) yieldAlarm(say sayer) {
	y := v.state.Yielded
	since := y.From.UnixMilli()
	if v.slot() < y.From {
		say(producedOutside, "production goes to a node outside of this cluster at %s%s; stop that node before you take production back", stamp(since), because(": ", y.Reason)).since(y.At)
		return
	}
	if first, ok := control.Neglected(v.state, v.peers, v.slot()); ok {
		say(producedOutside, "production is with a node outside of this cluster since %s, and it signed nothing in our window of %s: start it, or stop it and take production back", stamp(since), slotAt(first)).
			since(since).severity(Warning)
		return
	}
	say(producedOutside, "production is with a node outside of this cluster since %s%s; stop that node before you take production back", stamp(since), because(": ", y.Reason)).since(since)
}
