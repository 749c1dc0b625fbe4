package jobapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/clock"
	"roundtable/cluster"
	"roundtable/fsm"
	"roundtable/internal/feature/jobs/runner"
	"roundtable/internal/feature/jobs/schedule"
)

const (
	maxPolls        = 4 * fsm.MaxWorkers     // per member; reconnecting workers may leave stale long polls
	renewInterval   = time.Minute            // how often a waiting worker's record is renewed
	recheckInterval = time.Second            // how often the leader and token are rechecked if the state is idle
	leaderTimeout   = 2 * time.Second        // time without a leader before the worker must try another member
	electionGrace   = 500 * time.Millisecond // extra wait for a leader; leader transfers are routine
	raceRetryDelay  = 20 * time.Millisecond  // pause after a rejected proposal, so claims cannot flood the log
	// Workers take turns. If work is ready, a claim without ?wait= waits up to turnTimeout for its turn. Otherwise it
	// would get nothing whenever it is the turn of a worker that is not polling.
	turnTimeout = time.Second
)

// claimant is a worker that is asking for work.
type claimant struct {
	fsm.PutWorker
	actor string
	// key is the digest of the request's Idempotency-Key, or "". The attempt stores it, so that a claim whose response
	// was lost can be repeated at any member, while a second process under the same name never gets the same work.
	key string
}

// claim assigns a worker its next task, long-polling if ?wait= is set.
func (s *server) claim(r *api.Request) (api.Response, error) {
	c, err := parseClaim(r)
	if err != nil {
		return api.Response{}, err
	}
	wait, err := r.Wait()
	if err != nil {
		return api.Response{}, err
	}
	select {
	case s.polls <- struct{}{}:
		defer func() { <-s.polls }()
	default:
		return api.Response{}, &wire.Error{
			Status: http.StatusTooManyRequests, Code: wire.CodeRateLimited,
			Message: fmt.Sprintf("%d claims are waiting at this member", maxPolls),
			Hint:    "send one claim per worker at a time",
		}
	}
	work, err := s.poll(r, c, wait)
	if work == nil {
		return api.Response{Status: http.StatusNoContent}, err
	}
	return api.Response{Body: work}, nil
}

func parseClaim(r *api.Request) (claimant, error) {
	var body wire.ClaimRequest
	if err := r.Decode(&body); err != nil {
		return claimant{}, err
	}
	if err := checkName("worker", body.Worker); err != nil {
		return claimant{}, err
	}
	can := slices.Compact(slices.Sorted(slices.Values(body.Can)))
	if len(can) == 0 || len(can) > fsm.MaxAbilities {
		return claimant{}, badInput(`for example: "can":["index"], for jobs with needs = "index"`,
			`"can" must list 1 to %d abilities`, fsm.MaxAbilities)
	}
	for _, ability := range can {
		if err := checkName("can", ability); err != nil {
			return claimant{}, err
		}
	}
	c := claimant{PutWorker: fsm.PutWorker{Name: body.Worker, Can: can}, actor: cluster.Actor(r.Context())}
	if key := r.Header.Get("Idempotency-Key"); key != "" {
		sum := sha256.Sum256([]byte(key))
		c.key = hex.EncodeToString(sum[:12])
	}
	return c, nil
}

// poll returns nil if no work arrived in time, or if the server is stopping.
func (s *server) poll(r *api.Request, c claimant, wait time.Duration) (*wire.Work, error) {
	ctx := r.Context()
	began := time.Now()
	leaderSeen := began
	renewed := time.Time{}
	for ctx.Err() == nil {
		state, changed := s.cluster.View()
		if err := r.Recheck(); err != nil {
			return nil, err
		}
		if work := c.alreadyClaimed(state); work != nil {
			return work, nil
		}
		leader, _ := s.cluster.Leader()
		if leader != "" {
			leaderSeen = time.Now()
		}
		var retryAfter time.Duration
		switch _, _, busy := state.WorkOf(c.Name); {
		case leader == "" && (time.Since(leaderSeen) >= leaderTimeout || time.Since(began) >= wait+electionGrace):
			return nil, &cluster.NoLeaderError{} // without a leader, we cannot tell whether there is work
		case leader == "":
			_ = clock.Sleep(ctx, electionGrace/10) // the loop checks ctx
			continue
		case c.stale(state, s.now()) && (renewed.IsZero() || time.Since(renewed) >= renewInterval):
			// Renewals are rate-limited, or two processes with the same name would overwrite each other's record
			// forever.
			if _, err := s.control.Change(ctx, c.PutWorker, ""); err != nil {
				return nil, err
			}
			renewed = time.Now()
			continue
		case !busy && c.registered(state):
			var start *fsm.StartAttempt
			start, retryAfter = schedule.Claimable(state, c.Name, s.now())
			if start == nil {
				break
			}
			if work, err := s.start(ctx, c, *start); work != nil || err != nil {
				return work, err
			}
			_ = clock.Sleep(ctx, raceRetryDelay) // another worker was faster; the loop checks ctx
			retryAfter = raceRetryDelay
		}
		left := wait - time.Since(began)
		if retryAfter > 0 && time.Since(began)+retryAfter < turnTimeout {
			left = max(left, retryAfter)
		}
		if left <= 0 {
			break
		}
		if retryAfter > 0 {
			left = min(left, retryAfter)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(min(left, recheckInterval)):
		}
	}
	return nil, nil //nolint:nilnil // having no work is not an error
}

// start proposes an attempt and returns its work, or nil if the proposal lost a race.
func (s *server) start(ctx context.Context, c claimant, start fsm.StartAttempt) (*wire.Work, error) {
	start.On.Incarnation = c.key
	index, err := s.control.Change(ctx, start, "")
	state := s.state()
	if _, refused := errors.AsType[*fsm.Refusal](err); refused {
		if state.Index < index {
			return nil, cluster.ErrLagging
		}
		if index != 0 { // it was rejected when applied; the state now shows why
			err = nil
		}
	}
	if p, running := state.Jobs[start.ID].PieceOf(index); running {
		return workOf(state.Jobs[start.ID], p), nil
	}
	return nil, err
}

// registered reports whether the worker's record in the state matches its claim.
func (c claimant) registered(state *fsm.State) bool {
	w := state.Workers[c.Name]
	return w.Actor == c.actor && slices.Equal(w.Can, c.Can)
}

func (c claimant) stale(state *fsm.State, now time.Time) bool {
	return !c.registered(state) || now.Sub(time.UnixMilli(state.Workers[c.Name].Seen)).Abs() >= renewInterval
}

// alreadyClaimed returns the work claimed by an earlier request with the same key, unless that work has begun.
func (c claimant) alreadyClaimed(state *fsm.State) *wire.Work {
	j, p, busy := state.WorkOf(c.Name)
	if !busy || c.key == "" || p.Attempt.On.Incarnation != c.key || p.Attempt.Order != 0 || !c.registered(state) {
		return nil
	}
	return workOf(j, p)
}

func workOf(j fsm.Job, p fsm.Piece) *wire.Work {
	work := runner.Work(j, p)
	work.Silence = schedule.WorkerSilence.Milliseconds()
	return &work
}
