package api

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/textutil"
)

// Request is a request that has passed the access checks. Its context carries the client's name, which the history
// records with each change.
type Request struct {
	*http.Request
	server *Server
	client Identity

	leave   func() // see leaveLane; nil unless the request has entered a lane
	hasLeft atomic.Bool
}

// ChangeFunc makes a change, waits until this member has applied it, and returns its log index, which is also an
// operation's id. key is the proposal's idempotency key, or "" if the client sent none.
type ChangeFunc func(ctx context.Context, key string) (uint64, error)

// Require returns an error unless the client has the role. Use it for fields that need a higher role than the route.
func (r *Request) Require(role wire.Role) error { return authorize(r.client, role) }

// Recheck returns an error if the client's credentials have expired or were revoked since the request arrived.
func (r *Request) Recheck() error {
	_, err := r.server.identify(r.Request)
	return err
}

// Change calls do with a timeout, once a leader is known. If the log already contains a request with the same client,
// method, path, Idempotency-Key and body, Change returns that request's result instead. body is the decoded request,
// including any parameters that identify it, or nil.
func (r *Request) Change(body any, do ChangeFunc) (uint64, error) {
	s := r.server
	if s.stopping.Load() {
		return 0, unavailable(wire.CodeClosing, "this manager is stopping", "nothing was changed; try another member")
	}
	key, err := r.idempotencyKey(body)
	if err != nil {
		return 0, err
	}
	if first, ok := control.Repeated(s.state(), key); ok {
		return first.Index, first.Err
	}
	ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
	defer cancel()
	if err := s.awaitLeader(ctx); err != nil {
		return 0, err
	}
	index, err := do(ctx, key)
	if err != nil {
		return 0, err
	}
	s.cfg.Log.Info("changed by a request",
		"route", r.Pattern, "actor", r.client.Actor, "index", index, "client", r.RemoteAddr)
	return index, nil
}

// Start is like Change, but starts an operation: it responds with 202 and the operation's id. If the route
// declares the parameter "wait" and the client sets it, Start waits up to that long for the outcome.
func (r *Request) Start(body any, do ChangeFunc) (Response, error) {
	wait, err := r.Wait()
	if err != nil {
		return Response{}, err
	}
	return r.startAndWait(body, wait, do)
}

// Wait returns the parameter "wait", or 0 if the client did not set it.
func (r *Request) Wait() (time.Duration, error) {
	text := r.URL.Query().Get("wait")
	if text == "" {
		return 0, nil
	}
	wait, err := textutil.ParseDuration(text)
	if err != nil || wait <= 0 || wait > maxWait {
		return 0, badInput("such as ?wait=30s", "wait must be a duration up to %s, not %.32q", maxWait, text)
	}
	return wait, nil
}

func (r *Request) startAndWait(body any, wait time.Duration, do ChangeFunc) (Response, error) {
	id, err := r.Change(body, do)
	if err != nil {
		return Response{}, err
	}
	started := wire.Started{Operation: strconv.FormatUint(id, 10)}
	if wait > 0 {
		switch o, ended := r.server.awaitOperation(r.Context(), id, wait); {
		case ended && o.Outcome == fsm.Done:
			started.Details = new(r.server.operationView(r.server.state(), o))
			return Response{Location: operationPath(id), Body: started}, nil
		case ended:
			return Response{}, operationError(o)
		}
	}
	return Response{Status: http.StatusAccepted, Location: operationPath(id), Body: started}, nil
}

func (r *Request) propose(body any, c fsm.Command) (uint64, error) {
	return r.Change(body, func(ctx context.Context, key string) (uint64, error) {
		return r.server.cfg.Control.Change(ctx, c, key)
	})
}

// isRepeated reports whether Change would return the result of an earlier request. A handler must then skip its side
// effects, and the checks that the first request may have made fail.
func (r *Request) isRepeated(body any) bool {
	key, err := r.idempotencyKey(body)
	_, repeated := control.Repeated(r.server.state(), key)
	return err == nil && repeated
}

// awaitLeader waits long enough for an election, so it fails only if the cluster has no majority.
func (s *Server) awaitLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for {
		if leader, _ := s.cfg.Cluster.Leader(); leader != "" {
			return nil
		}
		if clock.Sleep(ctx, leaderTimeout/20) != nil {
			return &cluster.NoLeaderError{}
		}
	}
}

// awaitOperation waits for an operation to finish. It returns false if this member does not see it finish in time.
func (s *Server) awaitOperation(ctx context.Context, id uint64, wait time.Duration) (fsm.Operation, bool) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		state, changed := s.cfg.Cluster.View()
		if o, ok := state.Operation(id); ok && o.Outcome != fsm.Running {
			return o, true
		}
		select {
		case <-ctx.Done():
			return fsm.Operation{}, false
		case <-changed:
		}
	}
}

func operationPath(id uint64) string { return "/cluster/operations/" + strconv.FormatUint(id, 10) }

// operationError is the response to a request that waited for an operation that did not succeed.
func operationError(o fsm.Operation) *wire.Error {
	id := strconv.FormatUint(o.ID, 10)
	step := ""
	if n := len(o.Steps); n > 0 {
		step = fmt.Sprintf(" at step %q", o.Steps[n-1].Name)
	}
	e := newError(http.StatusConflict, "operation."+string(o.Outcome),
		fmt.Sprintf("%s %s %s%s: %s", o.Kind, id, o.Outcome, step, o.Reason),
		"see: roundtable status and roundtable operations "+id)
	e.Operation = id
	return e
}
