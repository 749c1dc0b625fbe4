package sim_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/jobs/runner"
	jobschedule "roundtable/jobs/schedule"
)

// life is one run of a member's processes: the manager's, and its node's (PR_SET_PDEATHSIG).
type life struct {
	of *member
	*process
}

// start starts a member's manager and node.
func (w *world) start(m *member) error {
	logger := slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{Level: w.level})).With("me", m.id)
	c := m.config
	m.incarnation = fmt.Sprintf("%016x%016x", w.rand.Uint64(), w.rand.Uint64())
	m.frozen, m.icy = &freezer{}, false
	m.exited.Store(false)
	m.process = &process{disk: &m.disk, frozen: m.frozen, dead: make(chan struct{})}
	if c.Canary = m.process.canary; c.Dir == "" { // a member with a folder has real files, which never stall
		c.Stores = m.process.on(c.Stores)
	}
	c.Incarnation = m.incarnation
	c.Founded = func() error { return nil } // a simulated member never loses its log
	c.Now, c.Log = m.clock.Now, logger
	m.gate = newGate(m.id, m.frozen, m.clock.Shift, w.history, w.sched.Bug)
	g, now := m.gate, life{m, m.process}
	c.OnFatal = func(err error) { w.exits(now, g, err) }
	conf := control.Config{
		Record: fsm.Member{ID: m.id, Incarnation: c.Incarnation, Raft: c.RaftBind, API: "http://" + m.id, P2P: m.id + ":9876", EntryVersion: fsm.EntryVersion, Fence: "gate", Started: m.clock.Now().UnixMilli()},
		Node:   m.node, Gate: m.gate, Now: m.clock.Now, Log: logger, Jumped: func() bool { return g.checkClocks() != 0 },
		OnFatal: c.OnFatal, MinSlots: uint64(config.Default().Raft.MinSlots()), ChainMayExist: w.existingChain,
	}
	m.homeNow = newHome(m)
	ops := operations.Config{ID: m.id, Incarnation: c.Incarnation, Node: m.node, Gate: m.gate, Updater: m.homeNow, Now: m.clock.Now, Log: logger}
	if w.store != nil {
		v := newVault(w.store, m.homeNow, m.frozen)
		ops.Backups, conf.Repositories = v, v.Repositories
		if n := m.slow; n != nil {
			conf.Node, ops.Node, ops.Updater, ops.Backups = n, n, slowHome{m.homeNow, n}, slowVault{v, n}
			ops.StepLimit = config.Default().Backup.StepLimit.D()
		}
	}
	if v := w.peers.voting; v != nil && v.switchable {
		conf.Finalizer = v
	}
	if m.witness {
		conf.Record.Witness, conf.Record.Fence, conf.Record.P2P = true, "", ""
		conf.Node, conf.Gate, ops.Node, ops.Gate, ops.Updater = nil, nil, nil, nil, nil
	}
	conf.Hold = func(step string) bool { return w.hold.holds(m.id, step) }
	if m == w.members[0] {
		conf.First = fsm.Cluster{Name: "sim", Producers: w.peers.accounts, FixedLease: w.sched.Fixed}
		conf.First.Slots = cmp.Or(w.sched.Slots, fsm.DefaultSlots)
	}
	if w.relays {
		conf.Record.Relay = true
		conf.Record.Fence = ""
		conf.First = fsm.Cluster{Name: "sim", NoProducer: true, Slots: fsm.DefaultSlots}
		conf.Gate = nil
		ops.Gate = nil
	}
	m.monitor = w.receiver.newMonitor(m, &c, &conf)
	var err error
	if m.manager, err = control.NewManager(conf); err != nil {
		return err
	}
	frozen, admit := m.frozen, m.manager.Admit
	c.Admit = func(before fsm.Command) (fsm.Command, error) {
		frozen.wait()
		after, err := admit(before)
		if err == nil {
			w.history.admits(before, after)
		}
		return after, err
	}
	if !m.witness {
		m.homeNow.boot()
	}
	if m.cluster, err = cluster.Open(context.Background(), c); err != nil {
		return err
	}
	replicated := group{m.cluster, m.process, m.id, w.history}
	m.manager.SetCluster(replicated)
	ops.Cluster, ops.Lease, ops.Hold = replicated, m.manager, conf.Hold
	lease := m.manager
	ops.BeforeStop = func(ctx context.Context) { lease.MoveFinalizerKey(ctx, m.id) }
	if m.operations, err = operations.New(ops); err != nil {
		return err
	}
	monitor := m.monitor
	if err := monitor.open(m); err != nil {
		return err
	}
	m.config.Join = nil // from the second start on it knows the others, as from the file in a real folder
	for _, o := range w.others(m) {
		m.config.Join = append(m.config.Join, o.config.GossipBind)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.end, m.done = cancel, make(chan struct{})
	manager, others, raft, done, id := m.manager, m.operations, m.cluster, m.done, m.id
	runsJobs := w.jobsDir != "" || w.sched.Jobs
	scheduler := jobschedule.New(jobschedule.Config{
		Cluster: replicated, Clock: manager.ClockSkew, FollowedBy: raft.FollowedBy, QuorumSince: raft.QuorumSince,
		Now: c.Now, Log: logger,
	})
	go func() {
		defer close(done)
		var wg sync.WaitGroup
		wg.Go(func() {
			_ = raft.Lead(ctx, func(ctx context.Context, since time.Time) {
				var leader sync.WaitGroup
				leader.Go(func() { manager.Lead(ctx, since) })
				leader.Go(func() { others.Lead(ctx, since) })
				if runsJobs {
					scheduler.Lead(ctx, since)
				}
				leader.Wait()
			})
		})
		wg.Go(func() { manager.Run(ctx) })
		wg.Go(func() { others.Run(ctx) })
		wg.Go(func() { monitor.run(ctx, w.fail) })
		wg.Go(func() { w.read(ctx, id, raft, frozen) })
		wg.Go(func() { watchClock(ctx, frozen, g, c.OnFatal) })
		if runsJobs {
			wg.Go(func() { scheduler.Run(ctx) })
			runner.New(runner.Config{
				Member: id, Incarnation: c.Incarnation, Cluster: replicated, Dir: w.jobsDir, Now: c.Now,
				Started: func(time.Duration) {}, Log: slog.New(slog.DiscardHandler),
				Placeholders: func(string) *strings.Replacer { return strings.NewReplacer() },
				Executors: map[fsm.JobKind]runner.Executor{
					fsm.JobCommand: idleCommand{}, fsm.JobAction: payer{&w.payments, replicated, w.sched.NoBlockLog},
				},
			}).Run(ctx)
		}
		wg.Wait()
	}()
	return nil
}

// idleCommand is a job's program that succeeds after a while.
type idleCommand struct{}

func (idleCommand) Execute(ctx context.Context, _ runner.Attempt) runner.Result {
	pause(ctx, 20*time.Second)
	return runner.Result{End: fsm.EndFinal}
}

// exits handles a manager's report that it and its node must exit: allowed for a stalled disk, a clock jump, and a
// lost history.
func (w *world) exits(l life, g *gate, err error) {
	m := l.of
	if l.killed() {
		return
	}
	w.mu.Lock()
	lately := time.Since(m.thawed) < 5*time.Second // it was frozen itself when its disk's stall ended
	w.mu.Unlock()
	stalled := errors.Is(err, cluster.ErrStalled) && (m.disk.frozen() != nil || lately)
	diverged := errors.Is(err, cluster.ErrDiverged) && w.wentBack.Load()
	if !errors.Is(err, errClockJump) && !stalled && !diverged {
		w.fail(fmt.Errorf("%s: fatal: %w", m.id, err))
		return
	}
	w.note("%s ends: %v", m.id, err)
	m.exited.Store(true)
	g.die()
	m.node.die()
	w.hub.Unplug(m.id)
	if errors.Is(err, errClockJump) || m.disk.frozen() == nil { // after a disk fault it would only exit again: the end of that fault restarts it
		w.gone <- l
	}
}

// reviveTime is how long a service manager waits before it restarts a process.
const reviveTime = 500 * time.Millisecond

// revive restarts a member unless something else did, or will.
func (w *world) revive(l life) error {
	m := l.of
	if m.process != l.process || m.cluster == nil || m.disk.frozen() != nil {
		return nil
	}
	if err := w.kill(m); err != nil {
		return err
	}
	return w.start(m)
}

// kill ends a member's processes like SIGKILL. The manager dies first, or it could notice the loss of its node and release the lease.
func (w *world) kill(m *member) error {
	w.hub.Unplug(m.id)
	close(m.process.dead)
	m.gate.die()
	m.node.die()
	m.frozen.thaw()
	w.hub.Thaw(m.id)
	m.end()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	err := m.cluster.Close(ctx)
	<-m.done
	m.cluster, m.icy = nil, false
	w.hub.Plug(m.id)
	return err
}

// stop ends a member's processes like SIGTERM.
func (w *world) stop(m *member) error {
	if m.exited.Load() {
		return w.kill(m) // only removes its leftovers
	}
	err := m.shutDown()
	m.cluster = nil
	return err
}

// shutDown closes the parts of a member in the order of package manager. It changes no field of the member.
func (m *member) shutDown() error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	err := m.manager.GiveUpLease(ctx)
	m.end()
	<-m.done
	err = errors.Join(err, m.cluster.Close(ctx))
	m.gate.die()
	m.node.die()
	return err
}
