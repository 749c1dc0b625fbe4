package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/internal/notify"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
)

// MonitorConfig configures a Monitor.
type MonitorConfig struct {
	Client    *nodeapi.Client
	Watch     func() (Status, <-chan struct{}) // Supervisor.Watch; nil = the process is not watched
	Producers []string                         // this member's producers, for View.Stalled

	// Finalizer is the producer whose votes View.Votes follows; "" = the first of Producers that is a finalizer.
	Finalizer string

	// Poll is the get_info polling interval; 0 = 250 ms. While Monitor.Event receives blocks from the log, each block
	// triggers a request instead, and the interval triples.
	Poll       time.Duration
	Slow       time.Duration // poll interval for pause state, peers, votes and stuck-thread detection; 0 = 2 s
	Rare       time.Duration // interval for schedule, finality and state size; 0 = 10 s
	StallSlots int           // missed slots before View.Stalled is set; 0 = 6
	MaxGap     uint32        // longest gap to backfill for OnBlock; 0 = 240 blocks (two minutes)
	Back       uint32        // number of blocks before the first head that OnBlock also receives

	// OnBlock receives every block of the best chain from the node's API, in order, and repeats a block number if a
	// fork switch replaced that block. It is called from one goroutine; a slow callback delays the next poll.
	OnBlock func(nodeapi.BlockInfo)

	// ExpectHead is called before each get_info, and the function it returns receives the reported head. It may be nil.
	ExpectHead func() func(chain.Block)

	// Waits returns the number of completed signature requests that the gate delayed. Such a delay blocks nodeos' main
	// thread. One delay is shorter than Slow, but several in a row can exceed it. nil = none.
	Waits func() uint64

	// CaughtUp reports whether the node is known to have caught up since it started. If so, late blocks do not mark it
	// as syncing. If nil, only the head block's age decides.
	CaughtUp func() bool

	Log *slog.Logger     // nil = discard
	Now func() time.Time // nil = time.Now
}

// Monitor observes one node through its API and publishes the result as a View. Run uses two goroutines, so that a
// stuck main thread does not hide the fact that get_info still responds.
type Monitor struct {
	cfg      MonitorConfig
	wakeSlow chan struct{}
	wakeFast chan struct{}

	view         notify.Value[*View]
	stateChanged notify.Value[struct{}] // signals view changes other than a new head

	mu      sync.Mutex // serializes publishing
	process State

	// Used only by runFast.
	recheckedHead chain.Block // the head that last triggered an early schedule request
	starts        int         // Status.Starts at the last check
	restarted     bool        // View.Head is from an earlier process
	headPolledAt  time.Time   // when the last get_info ended
}

// NewMonitor creates a Monitor; it sends no requests before Run.
func NewMonitor(cfg MonitorConfig) *Monitor {
	setDefault(&cfg.Poll, 250*time.Millisecond)
	setDefault(&cfg.Slow, 2*time.Second)
	setDefault(&cfg.Rare, 10*time.Second)
	if cfg.StallSlots == 0 {
		cfg.StallSlots = 6
	}
	if cfg.MaxGap == 0 {
		cfg.MaxGap = 240
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.ExpectHead == nil {
		cfg.ExpectHead = func() func(chain.Block) { return func(chain.Block) {} }
	}
	if cfg.Waits == nil {
		cfg.Waits = func() uint64 { return 0 }
	}
	if cfg.CaughtUp == nil {
		cfg.CaughtUp = func() bool { return false }
	}
	m := &Monitor{cfg: cfg, wakeSlow: make(chan struct{}, 1), wakeFast: make(chan struct{}, 1)}
	m.view.Store(&View{Reason: "not polled yet"})
	return m
}

// View returns the current view and a channel that is closed at the next change.
func (m *Monitor) View() (*View, <-chan struct{}) { return m.view.Watch() }

// Turned returns a channel that is closed the next time the view changes, ignoring changes that come with every block.
func (m *Monitor) Turned() <-chan struct{} {
	_, stateChanged := m.stateChanged.Watch()
	return stateChanged
}

// Poke refreshes the pause state, connections and schedule immediately, for example after a Pause, Resume or Connect.
// It does not block.
func (m *Monitor) Poke() {
	select {
	case m.wakeSlow <- struct{}{}:
	default:
	}
}

// Event receives the pipeline's events (PipelineConfig.OnEvent) without blocking. Events are only informational:
// production and the lease rely on the API.
func (m *Monitor) Event(e nodelog.Event) {
	switch e.Kind {
	case nodelog.EventProduced:
		m.update(func(v *View) {
			v.LastProduced = e.Block
			v.LastProducedAt = e.Time
		})
		m.pollHeadSoon()
	case nodelog.EventReceived:
		m.update(func(v *View) {
			v.LastReceived = e.Block
			v.LastReceivedAt = e.Time
		})
		m.pollHeadSoon()
	case nodelog.EventNotProducing:
		m.update(func(v *View) {
			v.LastNotProducing = e.Reason
			v.LastNotProducingAt = m.cfg.Now()
		})
		if pauseOf(e.Reason) != NoVotePause { // less than a slot remains to resume the node
			m.Poke()
		}
	case nodelog.EventPaused, nodelog.EventResumed:
		m.Poke()
	}
}

func (m *Monitor) pollHeadSoon() {
	select {
	case m.wakeFast <- struct{}{}:
	default:
	}
}

func (m *Monitor) update(change func(*View)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.view.Load()
	next := *old
	change(&next)
	next.Syncing = next.Running && next.syncing(m.cfg.Producers, m.cfg.Now()) && !m.cfg.CaughtUp()
	next.setHealth(m.process)
	if next.Healthy != old.Healthy || next.Reason != old.Reason {
		m.cfg.Log.Info("node health", "healthy", next.Healthy, "reason", next.Reason, "head", next.Head.Num)
	}
	if equalViews(&next, old) {
		return
	}
	m.view.Store(&next)
	if !equalViews(next.withoutBlockFields(), old.withoutBlockFields()) {
		m.stateChanged.Store(struct{}{})
	}
}

func equalViews(a, b *View) bool {
	x := *a
	y := *b
	same := slices.Equal(x.PeerAddresses, y.PeerAddresses) && equalSchedules(x.Schedule, y.Schedule) && equalSchedules(x.Pending, y.Pending)
	if !same || !maps.Equal(x.Voters, y.Voters) || (x.Voters == nil) != (y.Voters == nil) {
		return false
	}
	sameNode := x.Running == y.Running && x.ChainID == y.ChainID && x.Version == y.Version && x.DB == y.DB
	sameHealth := x.Healthy == y.Healthy && x.Reason == y.Reason && x.Failure == y.Failure
	sameProgress := x.Stalled == y.Stalled && x.Stuck == y.Stuck && x.Syncing == y.Syncing
	sameHead := x.Head == y.Head && x.HeadProducer == y.HeadProducer && x.HeadAt.Equal(y.HeadAt)
	sameLIB := x.LIB == y.LIB && x.LIBID == y.LIBID && x.LIBAt.Equal(y.LIBAt)
	sameRange := x.Earliest == y.Earliest && x.Irreversible == y.Irreversible
	samePause := x.PausedKnown == y.PausedKnown && x.Paused == y.Paused && x.PausedSince.Equal(y.PausedSince)
	samePeers := x.PeersKnown == y.PeersKnown && x.Peers == y.Peers && x.PeerHead == y.PeerHead
	sameConsensus := x.ScheduleKnown == y.ScheduleKnown && x.Savanna == y.Savanna && x.Votes == y.Votes
	sameBlocks := x.LastProduced == y.LastProduced && x.LastReceived == y.LastReceived && x.Skipped == y.Skipped
	sameRefusal := x.LastNotProducing == y.LastNotProducing && x.LastNotProducingAt.Equal(y.LastNotProducingAt)

	sameCondition := sameNode && sameHealth && sameProgress && samePeers
	sameChain := sameHead && sameLIB && sameRange && sameConsensus
	sameProduction := samePause && sameBlocks && sameRefusal
	return sameCondition && sameChain && sameProduction
}

func equalSchedules(a, b nodeapi.Schedule) bool {
	return a.Version == b.Version && slices.EqualFunc(a.Producers, b.Producers, func(p, q nodeapi.Producer) bool {
		return p.Name == q.Name && p.Threshold == q.Threshold && slices.Equal(p.Keys, q.Keys) && slices.Equal(p.Weights, q.Weights)
	})
}

// Run polls the node until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { m.runSlow(ctx) })
	m.runFast(ctx)
	wg.Wait()
}

// runFast polls get_info and follows the chain.
func (m *Monitor) runFast(ctx context.Context) {
	f := &follower{get: m.blockInfo, report: func(nodeapi.BlockInfo) {}, maxGap: m.cfg.MaxGap, back: m.cfg.Back}
	if m.cfg.OnBlock != nil {
		f.report = m.cfg.OnBlock
	}
	timer := time.NewTimer(m.cfg.Poll)
	defer timer.Stop()
	for wokenByLog := false; ; {
		up, changed := m.checkProcess()
		before, _ := m.View()
		if up {
			m.pollChain(ctx, f)
		}
		wait := m.cfg.Poll
		if after, _ := m.View(); wokenByLog && after.Head != before.Head {
			wait = 3 * m.cfg.Poll
		} else if wokenByLog { // the log line arrived before the API's cache was updated
			wait = m.cfg.Poll / 5
		}
		timer.Reset(wait)
		last := time.Now()
		for due := false; !due; {
			due = true
			wokenByLog = false
			select {
			case <-timer.C:
			case <-changed:
			case <-m.wakeFast:
				wokenByLog = true
				due = time.Since(last) >= m.cfg.Poll/5 // a syncing node logs thousands of blocks per second
			case <-ctx.Done():
				return
			}
		}
	}
}

// checkProcess checks the supervised process. If it is not up, the node is marked down, even if another process answers
// on its port.
func (m *Monitor) checkProcess() (up bool, changed <-chan struct{}) {
	if m.cfg.Watch == nil {
		return true, nil
	}
	st, changed := m.cfg.Watch()
	m.mu.Lock()
	m.process = st.State
	m.mu.Unlock()
	up = st.State == StateRunning
	m.restarted = m.restarted || !up || st.Starts != m.starts
	m.starts = st.Starts
	if !up {
		m.markDown(nil)
	}
	return up, changed
}

// markDown clears everything that only a running node can report. err is the error of get_info, or nil if the
// process is not up.
func (m *Monitor) markDown(err error) {
	m.update(func(v *View) {
		v.Running = false
		v.Stuck = errors.Is(err, context.DeadlineExceeded) // before Spring 1.1, get_info needs the main thread
		v.Failure = ""
		if err != nil {
			v.Failure = err.Error()
		}
		v.Stalled = false
		v.PausedKnown = false
		v.Paused = false
		v.PausedSince = time.Time{}
		v.PeersKnown = false
		v.Peers = 0
		v.PeerAddresses = nil
		v.PeerHead = 0
		v.Voters = nil
	})
}

// pollChain updates the head, and passes the blocks up to it to OnBlock.
func (m *Monitor) pollChain(ctx context.Context, f *follower) {
	info, ok := m.pollHead(ctx)
	if !ok || m.cfg.OnBlock == nil {
		return
	}
	if err := f.follow(ctx, info); err != nil && ctx.Err() == nil {
		m.cfg.Log.Debug("following the chain", "err", err)
	}
	m.update(func(v *View) { v.Skipped = f.skipped })
}

// blockInfo requests a block for the follower, and first updates the head if that is due. On a busy host, the look back
// after a start takes seconds. A holder whose head stood still that long would seem cut off, and give up its lease.
func (m *Monitor) blockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error) {
	if time.Since(m.headPolledAt) >= m.cfg.Poll {
		if up, _ := m.checkProcess(); up {
			m.pollHead(ctx)
		}
	}
	return m.cfg.Client.BlockInfo(ctx, num)
}

// pollHead updates the view from get_info. If the node does not answer, it is marked down, and ok is false.
func (m *Monitor) pollHead(ctx context.Context) (info nodeapi.Info, ok bool) {
	reportHead := m.cfg.ExpectHead()
	info, err := m.cfg.Client.Info(ctx)
	m.headPolledAt = time.Now()
	if ctx.Err() != nil {
		return nodeapi.Info{}, false
	}
	if err != nil {
		m.markDown(err)
		return nodeapi.Info{}, false
	}
	reportHead(info.Head())
	before, _ := m.View()
	justStarted := !before.Running
	head := info.Head()
	irreversible := len(m.cfg.Producers) == 0 && holdsBlocksBack(info)
	if irreversible {
		if before.Irreversible && !justStarted {
			head = before.Head
		}
		head = m.newestBlock(ctx, info, head)
	}
	now := m.cfg.Now()
	restarted := m.restarted
	m.restarted = false
	m.update(func(v *View) {
		v.Failure = ""
		if v.Head != head || restarted { // a new process has yet to ask its peers for newer blocks
			v.Head = head
			v.HeadAt = now
		}
		v.Irreversible = irreversible
		v.Earliest = info.Earliest
		if v.LIB != info.LIBNum || v.LIBAt.IsZero() {
			v.LIBAt = now
		}
		v.Stuck = v.Stuck && v.Running
		v.Running = true
		v.HeadProducer = info.HeadProducer
		v.LIB = info.LIBNum
		v.LIBID = info.LIBID
		v.ChainID = info.ChainID
		v.Version = info.Version
		v.LIBSlot = chain.SlotAt(info.LIBTime.UnixMilli())
		v.Stalled = v.PausedKnown && !v.Paused && stalled(v.Schedule.Names(), m.cfg.Producers, v.Head.Slot, v.PausedSince, now, m.cfg.StallSlots)
	})
	if after, _ := m.View(); justStarted || (!irreversible && after.Head != m.recheckedHead && after.scheduleOutdated(now)) {
		m.recheckedHead = after.Head
		m.Poke()
	}
	return info, true
}

// runSlow sends the requests that need nodeos' main thread.
func (m *Monitor) runSlow(ctx context.Context) {
	tick := time.NewTicker(m.cfg.Slow)
	defer tick.Stop()
	var lastRarePoll time.Time
	for {
		select {
		case <-tick.C:
		case <-m.wakeSlow:
			lastRarePoll = time.Time{}
		case <-ctx.Done():
			return
		}
		v, _ := m.View()
		if !v.Running {
			continue
		}
		if !m.pollSlow(ctx) {
			continue
		}
		if now := time.Now(); now.Sub(lastRarePoll) >= m.cfg.Rare || !v.ScheduleKnown {
			m.pollRare(ctx)
			lastRarePoll = now
		} else if v.Savanna {
			m.pollVotes(ctx)
		}
	}
}

// queryMainThread sends a request that needs the main thread. ok is false after an error; stuck means that the request
// timed out, so further ones are pointless. A timeout while the gate was blocking the main thread does not count
// against the node.
func (m *Monitor) queryMainThread(ctx context.Context, call func(context.Context) error) (ok, stuck bool) {
	callCtx, cancel := context.WithTimeout(ctx, max(m.cfg.Slow, time.Second))
	defer cancel()
	waits := m.cfg.Waits()
	err := call(callCtx)
	stuck = errors.Is(err, context.DeadlineExceeded)
	if held := stuck && m.cfg.Waits() != waits; !held && ctx.Err() == nil {
		m.update(func(v *View) { v.Stuck = stuck && (v.Running || v.Stuck) })
	}
	return err == nil, stuck
}

// pollSlow requests the pause state and connections; it returns false if a request timed out. On error the view keeps
// what it knew, and the next poll asks again.
func (m *Monitor) pollSlow(ctx context.Context) bool {
	var paused bool
	ok, stuck := m.queryMainThread(ctx, func(ctx context.Context) (err error) {
		paused, err = m.cfg.Client.Paused(ctx)
		return err
	})
	if stuck {
		return false
	}
	if now := m.cfg.Now(); ok {
		m.update(func(v *View) {
			if v.Running && (!v.PausedKnown || v.Paused != paused) {
				v.PausedKnown = true
				v.Paused = paused
				v.PausedSince = now
			}
		})
	}
	var all []nodeapi.Connection
	ok, stuck = m.queryMainThread(ctx, func(ctx context.Context) (err error) {
		all, err = m.cfg.Client.Connections(ctx)
		return err
	})
	if !ok {
		return !stuck
	}
	var addrs []string
	head := uint32(0)
	for _, c := range all {
		if c.Connected() {
			addrs = append(addrs, c.Address())
			head = max(head, c.Handshake.HeadNum)
		}
	}
	slices.Sort(addrs)
	m.update(func(v *View) {
		if v.Running {
			v.PeersKnown = true
			v.Peers = len(addrs)
			v.PeerAddresses = addrs
			v.PeerHead = head
		}
	})
	return true
}

// pollRare requests schedule, finality and state size.
func (m *Monitor) pollRare(ctx context.Context) {
	var s nodeapi.Schedules
	ok, stuck := m.queryMainThread(ctx, func(ctx context.Context) (err error) {
		s, err = m.cfg.Client.Schedule(ctx)
		return err
	})
	if ok {
		m.update(func(v *View) {
			v.ScheduleKnown = true
			v.Schedule = s.Active
			v.Pending = s.Pending
		})
	}
	if stuck {
		return
	}
	if m.pollVotes(ctx) {
		return
	}
	var d nodeapi.DBSize
	ok, _ = m.queryMainThread(ctx, func(ctx context.Context) (err error) {
		d, err = m.cfg.Client.DBSize(ctx)
		return err
	})
	if ok {
		m.update(func(v *View) { v.DB = d })
	}
}
