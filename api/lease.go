package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// Limits of a queued or scheduled handoff.
const (
	maxHandoffQueue = time.Hour
	maxHandoffAhead = 366 * day
)

func (s *Server) postHandoff(r *Request) (Response, error) {
	var body wire.HandoffRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	body.When = cmp.Or(body.When, "safe")
	if body.When != "safe" && body.When != "now" {
		return Response{}, badInput(`"safe" waits for the gap after our window, "now" does not`,
			`"when" must be "safe" or "now", not %q`, body.When)
	}
	if err := checkOptionalMember(s.state(), body.To); err != nil {
		return Response{}, err
	}
	queue, err := durationField("queue", body.Queue, time.Second, maxHandoffQueue)
	switch {
	case err != nil:
		return Response{}, err
	case body.GiveUpBlock != 0 && (body.To == "" || body.At != "" || queue != 0):
		return Response{}, badInput("a refused handoff names the member and the block",
			`"give_up_block" needs "to", and cannot be combined with "at" or "queue"`)
	case body.At != "" && (queue != 0 || r.URL.Query().Has("wait")):
		return Response{}, badInput(
			"a scheduled handoff waits a few minutes for other operations; follow it with: roundtable events --follow",
			`"at" cannot be combined with "queue" or ?wait=`)
	case body.At != "":
		return s.scheduleHandoff(r, body)
	}
	return r.Start(body, func(ctx context.Context, key string) (uint64, error) {
		if body.GiveUpBlock != 0 {
			return s.cfg.Control.HandoffGivingUp(ctx, body.To, body.GiveUpBlock, key)
		}
		if queue == 0 {
			return s.cfg.Control.Handoff(ctx, body.To, body.When, key)
		}
		ctx, cancel := context.WithTimeout(r.Context(), queue+proposeTimeout) // the given ctx expires too soon
		defer cancel()
		return s.queueHandoff(ctx, queue, body, key)
	})
}

// queueHandoff starts a handoff once no other operation blocks it. If the client disconnects first, nothing is started.
func (s *Server) queueHandoff(
	ctx context.Context, queue time.Duration, body wire.HandoffRequest, key string,
) (uint64, error) {
	timeout := time.After(queue)
	for {
		state, changed := s.cfg.Cluster.View()
		blocker := control.HandoffBlocker(state, body.To)
		if blocker == "" {
			id, err := s.cfg.Control.Handoff(ctx, body.To, body.When, key)
			if !errors.Is(err, fsm.ErrBusy) {
				return id, err
			}
			blocker = "another handoff" // it started after the check above
			if key != "" {
				key += "+" // the same key would get the cached refusal again
			}
		}
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-timeout:
			reason := fmt.Sprintf("%s has not ended within %s", blocker, queue)
			return 0, control.Refuse(fsm.ErrBusy, reason, fsm.ErrBusy.Hint)
		case <-changed:
		}
	}
}

func (s *Server) scheduleHandoff(r *Request, body wire.HandoffRequest) (Response, error) {
	at, err := time.Parse(time.RFC3339, body.At)
	now := s.cfg.Now().UTC()
	text := at.UTC().Format(time.RFC3339)
	switch {
	case err != nil:
		return Response{}, badInput("such as "+now.Add(time.Hour).Format(time.RFC3339),
			`"at" must be an RFC 3339 time with a zone, not %.40q`, body.At)
	case !at.After(now):
		return Response{}, badInput("it is now "+now.Format(time.RFC3339)+"; omit the field to start immediately",
			`"at" is in the past: %s`, text)
	case at.Sub(now) > maxHandoffAhead:
		return Response{}, badInput("the limit is one year", `"at" is too far in the future: %s`, text)
	}
	handoff := fsm.PlannedHandoff{To: body.To, When: body.When, At: at.UnixMilli()}
	index, err := r.propose(body, fsm.PlanHandoff{Handoff: handoff})
	id := fsm.HandoffID(index)
	return Response{Status: http.StatusAccepted, Location: "/cluster/plans/" + id, Body: wire.Started{Plan: id}}, err
}

// postTakeover grants the lease even though our producer recently signed blocks elsewhere.
func (s *Server) postTakeover(r *Request) (Response, error) {
	var body wire.TakeoverRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	index, err := r.Change(body, func(ctx context.Context, key string) (uint64, error) {
		return s.cfg.Control.TakeOverGivingUp(ctx, body.GiveUpBlock, key)
	})
	return Response{Body: wire.TakenOver{Index: index, Lease: s.source.quickSnapshot().Lease()}}, err
}

// maxReason is the size of a reason, in bytes, that an event has room for beside its own words.
const maxReason = 300

// postYield hands production to a node outside the cluster, and responds once no member can sign.
func (s *Server) postYield(r *Request) (Response, error) {
	var body wire.YieldRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	if len(body.Reason) > maxReason {
		return Response{}, badInput("shorten it", `"reason" has %d bytes; the limit is %d`, len(body.Reason), maxReason)
	}
	_, err := r.Change(body, func(ctx context.Context, key string) (uint64, error) {
		return s.cfg.Control.Yield(ctx, body.Reason, key)
	})
	if err != nil {
		return Response{}, err
	}
	y, err := s.awaitYield(r.Context())
	if err != nil {
		return Response{}, err
	}
	v := wire.YieldedTo{Index: y.Index, From: y.From, FromAt: status.FormatSlot(y.From)}
	state := s.state()
	if next, ok := y.From.Next(state.Round.Schedule, state.Cluster.Ours); ok {
		v.NextAt = status.FormatSlot(next)
	}
	return Response{Body: v}, nil
}

// releaseTimeout is how long a holder may take after its last slot to release the lease. After that, the holder is
// considered unreachable; it can no longer sign in any case.
const releaseTimeout = 2 * time.Second

// awaitYield waits until no member can sign.
func (s *Server) awaitYield(ctx context.Context) (*fsm.Yielded, error) {
	for {
		state, changed := s.cfg.Cluster.View()
		y := state.Yielded
		if y == nil {
			const when = "while this request waited for the end of the window"
			return nil, control.Refuse(fsm.ErrReclaimed, when, fsm.ErrReclaimed.Hint)
		}
		left := time.UnixMilli(y.From.UnixMilli()).Add(releaseTimeout).Sub(s.cfg.Now())
		if !state.Lease.Open() || left <= 0 {
			return y, nil
		}
		select {
		case <-changed:
		case <-time.After(left):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
