package jobs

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
	"roundtable/cluster"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/jobs/runner"
	"roundtable/jobs/schedule"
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

// longPoll is a claim that waits for work.
type longPoll struct {
	server   *server
	claimant claimant
	wait     time.Duration // how long the worker is willing to wait

	began      time.Time
	leaderSeen time.Time // when there last was a leader, or else began
	renewed    time.Time // when this poll last renewed the worker's record; zero if it has not
}

// poll returns nil if no work arrived in time, or if the server is stopping. Each round needs a leader, then a current
// record of the worker, and only then looks for work.
func (s *server) poll(r *api.Request, c claimant, wait time.Duration) (*wire.Work, error) {
	ctx := r.Context()
	began := time.Now()
	p := &longPoll{server: s, claimant: c, wait: wait, began: began, leaderSeen: began}
	for ctx.Err() == nil {
		s.wakeups.Yield()
		state, changed := s.cluster.View()
		if err := r.Recheck(); err != nil {
			return nil, err
		}
		if work := c.alreadyClaimed(state); work != nil {
			return work, nil
		}

		if leader, _ := s.cluster.Leader(); leader == "" {
			if err := p.pauseForLeader(ctx); err != nil {
				return nil, err
			}
			continue
		}
		p.leaderSeen = time.Now()

		if p.needsRenewal(state) {
			if err := p.renew(ctx); err != nil {
				return nil, err
			}
			continue
		}

		work, retryAfter, err := p.takeWork(ctx, state)
		if work != nil || err != nil {
			return work, err
		}
		pause := p.nextPause(retryAfter)
		if pause <= 0 {
			break
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(pause):
		}
	}
	return nil, nil //nolint:nilnil // having no work is not an error
}

// pauseForLeader gives an election a moment, or fails if it has taken too long. Without a leader, we cannot tell
// whether there is work.
func (p *longPoll) pauseForLeader(ctx context.Context) error {
	if time.Since(p.leaderSeen) >= leaderTimeout || time.Since(p.began) >= p.wait+electionGrace {
		return &cluster.NoLeaderError{}
	}
	_ = clock.Sleep(ctx, electionGrace/10) // poll checks ctx
	return nil
}

// needsRenewal reports whether the worker's record should be written now. Renewals are rate-limited, or two processes
// with the same name would overwrite each other's record forever.
func (p *longPoll) needsRenewal(state *fsm.State) bool {
	if !p.claimant.stale(state, p.server.now()) {
		return false
	}
	return p.renewed.IsZero() || time.Since(p.renewed) >= renewInterval
}

func (p *longPoll) renew(ctx context.Context) error {
	if _, err := p.server.control.Change(ctx, p.claimant.PutWorker, ""); err != nil {
		return err
	}
	p.renewed = time.Now()
	return nil
}

// takeWork starts an attempt for the worker, if one is ready and it is the worker's turn. Otherwise retryAfter is when
// trying again may succeed without a change of the state, or 0.
func (p *longPoll) takeWork(
	ctx context.Context, state *fsm.State,
) (work *wire.Work, retryAfter time.Duration, err error) {
	c := p.claimant
	_, _, busy := state.WorkOf(c.Name)
	if busy || !c.registered(state) {
		return nil, 0, nil
	}
	start, retryAfter := schedule.Claimable(state, c.Name, p.server.now())
	if start == nil {
		return nil, retryAfter, nil
	}
	work, err = p.server.start(ctx, c, *start)
	if work != nil || err != nil {
		return work, 0, err
	}
	_ = clock.Sleep(ctx, raceRetryDelay) // another worker was faster; poll checks ctx
	return nil, raceRetryDelay, nil
}

// nextPause returns the longest wait before the next round. If it is not positive, the poll is over.
func (p *longPoll) nextPause(retryAfter time.Duration) time.Duration {
	elapsed := time.Since(p.began)
	left := p.wait - elapsed
	switch {
	case retryAfter <= 0:
		return min(left, recheckInterval)
	case elapsed+retryAfter < turnTimeout: // even if the worker's own wait is shorter
		return min(retryAfter, recheckInterval)
	default:
		return min(left, retryAfter, recheckInterval)
	}
}

// start proposes an attempt and returns its work, or nil if the proposal lost a race.
func (s *server) start(ctx context.Context, c claimant, start fsm.StartAttempt) (*wire.Work, error) {
	start.On.Incarnation = c.key
	index, err := s.control.Change(ctx, start, "")
	state := s.state()
	_, refused := errors.AsType[*fsm.Refusal](err)
	if refused && state.Index < index {
		return nil, cluster.ErrLagging
	}
	job := state.Jobs[start.ID]
	if piece, running := job.PieceOf(index); running {
		return workOf(job, piece), nil
	}
	if refused && index != 0 {
		return nil, nil //nolint:nilnil // it was rejected when applied, and the state now shows why
	}
	return nil, err
}

// registered reports whether the worker's record in the state matches its claim.
func (c claimant) registered(state *fsm.State) bool {
	w := state.Workers[c.Name]
	return w.Actor == c.actor && slices.Equal(w.Can, c.Can)
}

// stale reports whether the worker's record is missing, different or old.
func (c claimant) stale(state *fsm.State, now time.Time) bool {
	seen := time.UnixMilli(state.Workers[c.Name].Seen)
	return !c.registered(state) || now.Sub(seen).Abs() >= renewInterval
}

// alreadyClaimed returns the work claimed by an earlier request with the same key, unless that work has begun.
func (c claimant) alreadyClaimed(state *fsm.State) *wire.Work {
	j, p, busy := state.WorkOf(c.Name)
	if !busy || !c.registered(state) {
		return nil
	}
	sameKey := c.key != "" && p.Attempt.On.Incarnation == c.key
	begun := p.Attempt.Order != 0
	if !sameKey || begun {
		return nil
	}
	return workOf(j, p)
}

func workOf(j fsm.Job, p fsm.Piece) *wire.Work {
	work := runner.Work(j, p)
	work.Silence = schedule.WorkerSilence.Milliseconds()
	return &work
}
