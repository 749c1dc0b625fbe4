package schedule

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/internal/panics"
)

// Cluster is the part of control.Cluster that the leader's loop uses.
type Cluster interface {
	View() (*fsm.State, <-chan struct{})
	Propose(ctx context.Context, c fsm.Command, key string) (uint64, error)
	Peers() map[string]health.Peer
}

// Config configures a Scheduler. All fields are required.
type Config struct {
	Cluster Cluster
	Clock   func() (wrong bool, skew time.Duration) // as control.Manager.Clock
	Now     func() time.Time                        // with a monotonic reading
	Log     *slog.Logger

	FollowedBy  func(member string) bool // as cluster.Cluster.FollowedBy
	QuorumSince func() time.Time         // as cluster.Cluster.QuorumSince
}

// Scheduler is one member's part in scheduling jobs. Call Run on every member, and Lead while it leads.
type Scheduler struct {
	cfg   Config
	mu    sync.Mutex
	watch watch // guarded by mu
}

// New returns a Scheduler; it starts nothing.
func New(c Config) *Scheduler { return &Scheduler{cfg: c, watch: watch{}} }

const (
	// maxClockSkew is how far two clocks may differ if there is no third one to compare with.
	maxClockSkew = time.Minute

	maxSleep       = time.Second            // the longest sleep, since the wall clock may jump
	pollInterval   = 100 * time.Millisecond // while a job waits for the members' reports
	proposeTimeout = 2 * time.Second
	// After a failed proposal, the job backs off exponentially.
	firstRetry, maxRetry = 50 * time.Millisecond, 5 * time.Second
)

// Lead fires jobs and replaces lost attempts until ctx is canceled. It runs only on the leader; "since" is when this
// member finished applying earlier leaders' entries. Without jobs, it only checks for cluster outages and records them
// (outage.go).
func (sch *Scheduler) Lead(ctx context.Context, since time.Time) {
	c := sch.cfg
	l := &leader{Config: c, since: since, scheduler: sch, proposed: map[string]decision{}, retries: map[string]retry{},
		results: make(chan proposalResult)}
	defer l.proposals.Wait()
	defer panics.Recover(ctx)
	timer := time.NewTimer(maxSleep)
	defer timer.Stop()
	for ctx.Err() == nil {
		s, changed := c.Cluster.View()
		// read once, so that no clock jump can fall between the check and the plan
		now := c.Now()
		clockWrong := l.clockIsOff()
		ready, wait := l.confirmLog(ctx, s, now, clockWrong)
		if ready && len(s.Jobs) > 0 {
			wait = l.reconcile(ctx, s, now, clockWrong)
		}
		timer.Reset(wait)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-timer.C:
		case a := <-l.results:
			l.handleResult(a)
		}
	}
}

// leader has at most one proposal in flight for each job, and proposals for different jobs never wait for each other.
type leader struct {
	Config
	since     time.Time // when its barrier completed
	scheduler *Scheduler
	proposed  map[string]decision // in-flight proposals, by job
	retries   map[string]retry    // by job
	results   chan proposalResult
	proposals sync.WaitGroup

	outageHandled bool      // no outage preceded this term, or the outage has been recorded in the job state
	confirmAfter  time.Time // when to retry a failed ConfirmLog proposal
}

func (l *leader) clockIsOff() bool {
	wrong, skew := l.Clock()
	return wrong || skew > maxClockSkew
}

// retry is a job's backoff after failed proposals. Even a refusal changes the state's index, which wakes the loop
// immediately.
type retry struct {
	until time.Time
	pause time.Duration
}

type proposalResult struct {
	job string
	err error
}

// reconcile proposes every job's next step, and returns how long to sleep if the state does not change. Nothing starts
// while the clock is wrong.
func (l *leader) reconcile(ctx context.Context, s *fsm.State, now time.Time, clockWrong bool) time.Duration {
	if s.JobsWait() != "" || health.MayBeSuperseded(s, l.Cluster.Peers()) {
		return maxSleep
	}
	attempts := l.scheduler.observe(s, now)
	maps.DeleteFunc(l.retries, func(id string, _ retry) bool { return s.Jobs[id].Revision == 0 })
	jobPlanner := newPlanner(s, l.Cluster.Peers(), now)
	jobPlanner.since = l.since
	for id, d := range l.proposed {
		jobPlanner.reserve(s.Jobs[id], d)
	}
	wait := maxSleep
	for _, j := range jobsInFairOrder(s) {
		id := j.Spec.ID
		if _, busy := l.proposed[id]; busy {
			continue
		}
		if left := l.retries[id].until.Sub(now); left > 0 {
			wait = min(wait, left)
			continue
		}
		d := decision{command: attempts.abandon(s, j, now)}
		if d.command == nil && !clockWrong {
			d = jobPlanner.plan(j)
		}
		if d.command != nil {
			jobPlanner.reserve(j, d)
			l.propose(ctx, id, d)
			continue
		}
		if d.poll {
			wait = min(wait, pollInterval)
		}
		if d.at > jobPlanner.millis() {
			wait = min(wait, time.UnixMilli(d.at).Sub(now))
		}
	}
	return wait
}

// reserve counts a proposed attempt against the limits.
func (l *planner) reserve(j fsm.Job, d decision) {
	l.reserveFiring(j, d)
	if d.starts {
		l.attempts++
		if j.Spec.Kind == fsm.JobAction {
			l.actions++
		}
	}
}

func (l *leader) propose(ctx context.Context, job string, d decision) {
	l.proposed[job] = d
	l.proposals.Go(func() {
		defer panics.Recover(ctx)
		bounded, cancel := context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
		_, err := l.Cluster.Propose(bounded, d.command, "")
		select {
		case l.results <- proposalResult{job, err}:
		case <-ctx.Done():
		}
	})
}

// handleResult processes a proposal's result. An unknown outcome needs no special handling: the job is replanned from
// the state.
func (l *leader) handleResult(a proposalResult) {
	command := l.proposed[a.job].command
	delete(l.proposed, a.job)
	if a.err == nil {
		delete(l.retries, a.job)
		if abandon, ok := command.(fsm.AbandonAttempt); ok {
			l.Log.Warn("a job's attempt is lost", "job", a.job, "attempt", abandon.Attempt, logkey.Reason, abandon.Reason)
		}
		return
	}
	before := l.retries[a.job].pause
	pause := min(max(2*before, firstRetry), maxRetry)
	l.retries[a.job] = retry{until: l.Now().Add(pause), pause: pause}
	if pause == maxRetry && before != maxRetry { // one line per problem; a few failures are normal
		l.Log.Warn("a job cannot proceed", "job", a.job, "entry", command.Kind(), "refused", control.OnlyRefusals(a.err),
			logkey.Err, a.err)
	}
}
