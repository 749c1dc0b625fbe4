package schedule_test

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/jobs/runner"
	"roundtable/jobs/schedule"
)

// world is three members in virtual time, with the real state, leader's loop and runners. Raft is one log: a member
// that is cut off neither sees it grow nor adds to it. The chain makes a block every 500 ms.
type world struct {
	*testing.T
	seed    uint64
	born    time.Time
	dir     string
	execute func(context.Context, *process, runner.Attempt) runner.Result
	applied func(before, after *fsm.State, e fsm.Entry) // called with mu held, for accepted entries
	skew    map[string]time.Duration                    // by member: how far its clock is ahead
	records map[string]fsm.Member                       // as they were at first
	wg      sync.WaitGroup

	mu        sync.Mutex
	state     *fsm.State
	processes map[string]*process
	depose    context.CancelFunc
	lossy     bool // proposals are lost, repeated and delayed
	clockOff  bool
	diverged  string // a member that reports, but refuses the leader's log
}

// process is one life of a member's manager.
type process struct {
	w               *world
	id, incarnation string
	ctx             context.Context
	stop            context.CancelFunc
	scheduler       *schedule.Scheduler
	cut             bool
	connected       time.Time // when it started, or was last cut off
	view            *fsm.State
	changed         chan struct{}
}

// maxDelay is how late a proposal may arrive.
const maxDelay = 20 * time.Second

var (
	members    = []string{"a", "b", "c"}
	errUnknown = errors.New("the outcome is unknown")
)

func newWorld(t *testing.T, seed uint64, dir string) *world {
	w := &world{T: t, seed: seed, born: time.Now(), dir: dir, processes: map[string]*process{}, depose: func() {}}
	w.state, _ = controltest.World()
	w.skew, w.records = map[string]time.Duration{}, w.state.Members
	w.applied = func(_, _ *fsm.State, _ fsm.Entry) {}
	return w
}

// roll returns a number below n that depends on the seed, the time and what, but not on the order of goroutines.
func (w *world) roll(n int, what ...any) int {
	h := fnv.New64a()
	fmt.Fprint(h, w.seed, time.Now().UnixNano(), what)
	return int(h.Sum64() >> 8 % uint64(n))
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) job(id string) (j fsm.Job) {
	w.locked(func() { j = w.state.Jobs[id] })
	return j
}

func (w *world) lib() uint32 { return 100 + uint32(time.Since(w.born)/(500*time.Millisecond)) }

func (w *world) add(spec fsm.JobSpec) {
	first, _ := schedule.FirstDue(spec, time.Now(), w.lib())
	for _, id := range members {
		put := fsm.PutJob{Spec: spec, Due: first, File: &fsm.JobFile{Digest: "one"}}
		if _, err := w.append(fsm.Entry{At: time.Now().UnixMilli(), By: id, Command: put}); err != nil {
			w.Fatal(err)
		}
	}
}

func (w *world) append(e fsm.Entry) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	e.Index = w.state.Index + 1
	next, r := w.state.Apply(e)
	if r.Err == nil {
		w.applied(w.state, next, e)
	}
	w.state = next
	w.publish()
	return r.Index, r.Err
}

func (w *world) publish() {
	for _, p := range w.processes {
		if !p.cut {
			close(p.changed)
			p.view, p.changed = w.state, make(chan struct{})
		}
	}
}

// start starts a member's next process.
func (w *world) start(id string) {
	p := &process{w: w, id: id, changed: make(chan struct{})}
	p.incarnation = fmt.Sprintf("%s%031x", id, time.Now().UnixNano())
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.connected = p.now()
	w.locked(func() { w.processes[id] = p })
	m := w.records[id]
	m.Incarnation, m.Raft, m.API, m.Fence = p.incarnation, id+":1", "https://"+id, "gate"
	if _, err := w.append(fsm.Entry{At: time.Now().UnixMilli(), By: id, Command: fsm.PutMember{Member: m}}); err != nil {
		w.Fatal(err)
	}
	r := runner.New(runner.Config{Member: id, Incarnation: p.incarnation, Cluster: p, Dir: w.dir, Now: p.now,
		Started: func(time.Duration) {}, Log: slog.New(slog.DiscardHandler),
		Placeholders: func(string) *strings.Replacer { return strings.NewReplacer() },
		Executors:    map[fsm.JobKind]runner.Executor{fsm.JobAction: p, fsm.JobCommand: p}})
	w.wg.Go(func() { r.Run(p.ctx) })
	p.scheduler = schedule.New(schedule.Config{
		Cluster: p, Clock: p.clock, Now: p.now, FollowedBy: p.followedBy, QuorumSince: p.quorumSince,
		Log: slog.New(slog.DiscardHandler),
	})
	w.wg.Go(func() { p.scheduler.Run(p.ctx) })
}

// lead makes a member the only leader. Delayed proposals of the one before may still arrive.
func (w *world) lead(id string) {
	w.depose()
	p := w.processes[id]
	ctx, depose := context.WithCancel(p.ctx)
	w.depose = depose
	w.wg.Go(func() { p.scheduler.Lead(ctx, p.now()) })
}

func (p *process) clock() (off bool, apart time.Duration) {
	p.w.locked(func() { off = p.w.clockOff })
	return off, 0
}

func (p *process) followedBy(id string) (follows bool) {
	p.w.locked(func() {
		other := p.w.processes[id]
		follows = id != p.w.diverged && other != nil && !other.cut && other.ctx.Err() == nil
	})
	return follows
}

func (p *process) quorumSince() (since time.Time) {
	p.w.locked(func() { since = p.connected })
	return since
}

func (w *world) cutOff(id string, cut bool) {
	w.locked(func() {
		w.processes[id].cut = cut
		w.processes[id].connected = w.processes[id].now()
		w.publish()
	})
}

func (w *world) end() {
	for _, p := range w.processes {
		p.stop()
	}
	w.wg.Wait()
}

func (p *process) now() time.Time { return time.Now().Add(p.w.skew[p.id]) }

func (p *process) Execute(ctx context.Context, a runner.Attempt) runner.Result {
	return p.w.execute(ctx, p, a)
}

func (p *process) View() (*fsm.State, <-chan struct{}) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return p.view, p.changed
}

func (p *process) Peers() map[string]health.Peer {
	peers := make(map[string]health.Peer, len(members))
	p.w.locked(func() {
		for id, other := range p.w.processes {
			r := health.Report{Incarnation: other.incarnation, Node: "running", Fit: true, LIB: p.w.lib()}
			r.Head = chain.Block{Num: r.LIB + 2, Slot: chain.SlotAt(time.Now().UnixMilli())}
			peer := health.Peer{Alive: !other.cut && other.ctx.Err() == nil, Report: r}
			if peer.Alive {
				peer.Seen = p.now()
			}
			peers[id] = peer
		}
	})
	return peers
}

func (p *process) Propose(ctx context.Context, c fsm.Command, _ string) (uint64, error) {
	w, e := p.w, fsm.Entry{At: p.now().UnixMilli(), By: p.id, Command: c}
	var cut, lossy bool
	w.locked(func() { cut, lossy = p.cut, w.lossy })
	if cut {
		<-ctx.Done()
		return 0, errUnknown
	}
	time.Sleep(3 * time.Millisecond)
	if !lossy {
		return w.append(e)
	}
	arriveLate := func() {
		delay := time.Duration(w.roll(int(maxDelay.Milliseconds()), p.id, c.Kind(), "delay")) * time.Millisecond
		w.wg.Go(func() {
			time.Sleep(delay)
			_, _ = w.append(e)
		})
	}
	switch w.roll(10, p.id, c.Kind()) {
	case 0: // lost
	case 1: // its answer is lost
		_, _ = w.append(e)
	case 2:
		arriveLate()
	case 3:
		arriveLate()
		return w.append(e)
	default:
		return w.append(e)
	}
	return 0, errUnknown
}
