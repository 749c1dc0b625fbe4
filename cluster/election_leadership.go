package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
)

// leaderState is the leadership as last reported by raft.
type leaderState struct {
	leading bool
	term    uint64 // the term in which we lead; 0 while not leading
	leader  string // id, "" if none is known
	address string
}

// leadership tracks raft's state. It is level-triggered: raft may drop notifications (LeaderCh), so they only serve as
// wake-ups, and a timer covers any that are lost.
type leadership struct {
	log         *slog.Logger
	node        *raft.Raft // set before run
	mu          sync.Mutex // serializes set
	logged      string     // the last leader logged; guarded by mu
	now         notify.Value[leaderState]
	elections   atomic.Uint64 // times this member has become the leader
	steppedDown atomic.Bool   // set by a fatal error; this member then never leads, whatever raft reports
	terms       terms
	newest      atomic.Pointer[leaderTerm] // the last leader that was known; nil: none yet
	lostAt      atomic.Pointer[time.Time]  // when we last lost the leader; nil: never
}

type leaderTerm struct {
	id   string
	term uint64
}

func newLeadership(log *slog.Logger) *leadership {
	return &leadership{log: log}
}

// run tracks raft until ctx ends, then publishes that there is no leader.
func (l *leadership) run(ctx context.Context) {
	events := make(chan raft.Observation, 16)
	observer := raft.NewObserver(events, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	})
	l.node.RegisterObserver(observer)
	defer l.node.DeregisterObserver(observer)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		l.refresh()
		timer.Reset(clock.NextTick(tick))
		select {
		case <-ctx.Done():
			l.set(leaderState{})
			return
		case <-events:
		case <-timer.C:
		}
	}
}

func (l *leadership) refresh() {
	term := l.node.CurrentTerm()
	address, id := l.node.LeaderWithID()
	s := leaderState{leader: string(id), address: string(address)}
	l.terms.observe(term, time.Now())
	if state := l.node.State(); id != "" && state != raft.Candidate && l.node.CurrentTerm() == term {
		l.newest.Store(&leaderTerm{s.leader, term})
		if state == raft.Leader {
			s.leading = true
			s.term = term
		}
	}
	l.set(s)
}

func (l *leadership) set(s leaderState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.steppedDown.Load() {
		s.leading = false
		s.term = 0
	}
	old := l.now.Load()
	if s == old {
		return
	}
	if s.leading && s.term != old.term {
		l.elections.Add(1)
	}
	if s.leader == "" && old.leader != "" {
		l.lostAt.Store(new(time.Now()))
	}
	l.logLeader(s.leader)
	l.now.Store(s)
}

// recentLeaderWindow is how long a lost leader still counts as recent. It outlasts a leadership transfer.
const recentLeaderWindow = time.Second

// hadLeaderRecently reports whether a leader is known, or was within recentLeaderWindow.
func (l *leadership) hadLeaderRecently() bool {
	if l.now.Load().leader != "" {
		return true
	}
	lost := l.lostAt.Load()
	return lost != nil && time.Since(*lost) < recentLeaderWindow
}

// logLeader logs changes of the leader. The caller holds l.mu.
func (l *leadership) logLeader(leader string) {
	switch leader {
	case l.logged:
	case "":
		l.log.Info("no leader", logkey.Leader, leader, logkey.Term, l.node.CurrentTerm(), "before", l.logged)
	default:
		l.log.Info("new leader", logkey.Leader, leader, logkey.Term, l.node.CurrentTerm(), "before", l.logged)
	}
	l.logged = leader
}

// responseGracePeriod is how long a request to a leader may continue after another member became the leader.
const responseGracePeriod = 500 * time.Millisecond

// watch calls lost once s.leader has not been the leader for responseGracePeriod. The returned function stops watching.
func (l *leadership) watch(s leaderState, lost func()) (stop func()) {
	done := make(chan struct{})
	go func() {
		grace := time.NewTimer(responseGracePeriod)
		defer grace.Stop()
		known := true
		for {
			now, changed := l.now.Watch()
			if same := now.leader == s.leader; same != known {
				known = same
				grace.Reset(responseGracePeriod)
			}
			var ended <-chan time.Time
			if !known {
				ended = grace.C
			}
			select {
			case <-done:
				return
			case <-ended:
				lost()
				return
			case <-changed:
			}
		}
	}()
	return func() { close(done) }
}

// Lead calls fn each time this member becomes the leader, after a barrier, so that all earlier committed entries are
// applied. since is when that barrier completed. fn's context is canceled when the leadership ends, and Lead waits for
// fn to return before calling it again. If fn returns early, it is not called again in the same term. Lead returns when
// ctx ends or the cluster is closed.
func (c *Cluster) Lead(ctx context.Context, fn func(ctx context.Context, since time.Time)) error {
	done := uint64(0) // the last term in which fn ran
	for {
		s, changed := c.leadership.now.Watch()
		if s.leading && s.term != done {
			if err := c.lead(ctx, s.term, fn); err == nil {
				done = s.term
				continue
			}
			if clock.Sleep(ctx, retryDelay) != nil {
				return ctx.Err()
			}
			select {
			case <-c.ctx.Done():
				return ErrClosed
			default:
			}
			continue
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-c.ctx.Done():
			return ErrClosed
		case <-changed:
		}
	}
}

// lead calls fn for one term as the leader. An error means that the barrier failed.
func (c *Cluster) lead(ctx context.Context, term uint64, fn func(context.Context, time.Time)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watcher := make(chan struct{})
	go func() {
		defer close(watcher)
		defer cancel()
		for {
			s, changed := c.leadership.now.Watch()
			if !s.leading || s.term != term {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}()
	defer func() { cancel(); <-watcher }()
	if err := c.barrier(ctx); err != nil {
		return err
	}
	fn(ctx, c.cfg.Now())
	return nil
}

// wait sends raft a request and waits until it completes or ctx ends. Even sending may block if raft's main loop is
// stuck on the disk; a goroutine then lingers until raft resumes or the process exits.
func (c *Cluster) wait(ctx context.Context, ask func() raft.Future) error {
	answer := make(chan error, 1)
	c.pendingRequests.Add(1)
	go func() {
		defer c.pendingRequests.Add(-1)
		answer <- ask().Error()
	}()
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// barrier commits a raft entry and waits until everything before it is applied here. It notifies the followers, which
// otherwise would not learn that the previous leader's entries are committed until the next entry arrives.
func (c *Cluster) barrier(ctx context.Context) error {
	term := c.raft.CurrentTerm()
	var f raft.Future
	err := c.wait(ctx, func() raft.Future {
		f = c.raft.Barrier(0)
		return f
	})
	if isSafeToResend(err) {
		return notAppended(err)
	}
	if err != nil {
		return err
	}
	if entry, ok := f.(raft.IndexFuture); ok && c.raft.CurrentTerm() == term {
		c.transport.commit(entry.Index(), term)
	}
	return nil
}

// Leader returns the id and raft address of the leader as known here; empty if none.
func (c *Cluster) Leader() (id, addr string) {
	a, i := c.raft.LeaderWithID()
	return string(i), string(a)
}

// IsLeader reports whether this member believes that it is the leader. Only committing an entry would prove it.
func (c *Cluster) IsLeader() bool {
	return c.raft.State() == raft.Leader && !c.leadership.steppedDown.Load()
}

// TransferLeadership transfers raft's leadership to the named member, or to any up-to-date one if to is "". It succeeds
// only once the new leader has committed an entry, because raft itself reports success on any loss of leadership. A
// follower forwards the request to the leader. If another transfer is in progress, it waits for that to finish.
func (c *Cluster) TransferLeadership(ctx context.Context, to string) error {
	ctx, cancel := c.withDefaultDeadline(ctx)
	defer cancel()
	before := ""
	_, err := c.deliver(ctx, true, func(s leaderState) (uint64, error) {
		if to == "" && before != "" && s.leader != before {
			return 0, nil // the leadership has already moved
		}
		before = s.leader
		switch {
		case to == before && s.leading:
			return 0, c.barrier(ctx) // already the leader: just confirm it
		case to == before:
			return c.askLeader(ctx, s, request{Op: opBarrier})
		case s.leading:
			return 0, c.transferHere(ctx, to)
		}
		return c.askLeader(ctx, s, request{Op: opTransfer, Member: to})
	})
	switch {
	case errors.Is(err, ErrUnknownMember), errors.Is(err, ErrTransfer):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", ErrTransfer, err)
	case to == before:
		return nil
	}
	if err := c.confirmLeader(ctx, before, to); err != nil {
		return err
	}
	c.recordTransfer(ctx)
	return nil
}

// recordTransfer records an operator's transfer in the history. A failure here does not undo the transfer.
func (c *Cluster) recordTransfer(ctx context.Context) {
	if Actor(ctx) == "" {
		return
	}
	s := c.leadership.now.Load()
	if _, err := c.Propose(ctx, fsm.NoteLeader{Leader: s.leader, Term: c.raft.CurrentTerm()}, ""); err != nil {
		c.log.Warn("leadership transfer not noted in the history", "leader", s.leader, "err", err)
	}
}

// confirmLeader waits until another leader has committed an entry.
func (c *Cluster) confirmLeader(ctx context.Context, before, to string) error {
	for {
		s, changed := c.leadership.now.Watch()
		if s.leader != "" && s.leader != before && !s.leading {
			if _, err := c.ask(ctx, request{Op: opBarrier}); err == nil {
				if to != "" && s.leader != to {
					return fmt.Errorf("%w: %s became the leader instead of %s", ErrTransfer, s.leader, to)
				}
				return nil
			}
		}
		if s.leading && before != c.cfg.ID { // the leadership moved to this member
			if err := c.barrier(ctx); err == nil {
				if to != "" && to != c.cfg.ID {
					return fmt.Errorf("%w: this member became the leader instead of %s", ErrTransfer, to)
				}
				return nil
			}
		}
		timer := time.NewTimer(retryDelay)
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return errors.Join(ErrTransfer, ctx.Err())
		}
		timer.Stop()
	}
}

func (c *Cluster) server(id string) (raft.Server, bool) {
	for _, s := range c.servers() {
		if string(s.ID) == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// servers returns raft's newest configuration without asking its main loop.
func (c *Cluster) servers() []raft.Server {
	return c.raft.GetConfiguration().Configuration().Servers
}

// HasOtherVoters reports whether raft's configuration has a voter besides this member.
func (c *Cluster) HasOtherVoters() bool { return len(c.otherVoters()) > 0 }
