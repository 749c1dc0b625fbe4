package operations

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/notify"
)

// Lease is the operations' interface to the lease controllers; *control.Manager implements it.
type Lease interface {
	// Loop runs a controller until ctx is canceled, with the same delays and heartbeats as the lease controllers.
	Loop(ctx context.Context, c control.Controller, wakes ...func() <-chan struct{})
	// Holds reports whether this process has the lease.
	Holds(l fsm.Lease) bool
	// Release closes the gate for the lease's epoch and releases the lease.
	Release(ctx context.Context, l fsm.Lease, cause fsm.ReleaseCause, reason string) error
	// SetNodeBusy records whether an operation has stopped the node or is starting it. A busy member cannot get the
	// lease.
	SetNodeBusy(busy bool)
	// ResumeCount counts how often the node was resumed. Each resume cancels a scheduled pause at a block.
	ResumeCount() uint64
	// ClockSkew reports whether this member's clock is too far off to act on schedules or deadlines. If there are only two
	// clocks, apart is their difference.
	ClockSkew() (off bool, apart time.Duration)
}

// Config configures a Coordinator.
type Config struct {
	ID, Incarnation string // this member and its process
	Cluster         control.Cluster
	Lease           Lease
	Node            control.Node // nil for a witness
	Gate            control.Gate // nil for a witness and for a reader
	Updater         NodeUpdater  // nil for a witness
	Backups         BackupRunner // nil for a witness, and if there are no backups
	// BeforeStop is called before the node is stopped, or halted for a chain snapshot. It is nil for a witness.
	BeforeStop func(context.Context)
	// StepLimit is the default time limit for a step of a backup operation. Zero means two hours.
	StepLimit time.Duration
	// CurrentStepLimit, if set, replaces StepLimit with a value that may change.
	CurrentStepLimit func() time.Duration
	Now              func() time.Time
	Log              *slog.Logger
	// Hold lets tests pause a process at an exact point in an operation, as in control.Config. step_runner.go and
	// leader.go list the points.
	Hold func(step string) bool
}

// Coordinator starts operations for operators, performs this member's steps, and plans all operations while this member
// leads.
type Coordinator struct {
	id, incarnation string
	cluster         control.Cluster
	lease           Lease
	node            control.Node
	gate            control.Gate
	updater         NodeUpdater
	backups         BackupRunner
	beforeStop      func(context.Context)
	stepLimit       func() time.Duration
	now             func() time.Time
	log             *slog.Logger
	hold            func(step string) bool

	backupIDs atomic.Uint64       // number of backup ids created
	stopMu    sync.Mutex          // held while an operation has the node stopped
	turnLock  chan struct{}       // held while it is this member's turn to take a snapshot
	waiting   waitReasons[uint64] // why operations are waiting
	plans     waitReasons[string] // why due plans have not fired

	leading      notify.Value[bool]   // Lead is planning
	snapshotWait notify.Value[string] // see SnapshotReason
	restores     *snapshotRestores
}

// New returns a Coordinator; it starts nothing.
func New(c Config) (*Coordinator, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	if c.Hold == nil {
		c.Hold = func(string) bool { return false }
	}
	m := &Coordinator{
		id: c.ID, incarnation: c.Incarnation, cluster: c.Cluster, lease: c.Lease, node: c.Node, gate: c.Gate, updater: c.Updater, backups: c.Backups,
		stepLimit: c.stepLimit, now: c.Now, log: c.Log, hold: c.Hold, beforeStop: c.BeforeStop,
	}
	m.turnLock = make(chan struct{}, 1)
	m.restores = newSnapshotRestores(m)
	return m, nil
}

// validate requires the options whose zero value would turn a rule off, or hide missing wiring.
func (c Config) validate() error {
	switch {
	case c.Now == nil:
		return errors.New("operations: Config.Now is required")
	case c.Log == nil:
		return errors.New("operations: Config.Log is required")
	case c.Node != nil && c.Updater == nil:
		return errors.New("operations: Config.Updater is required with a node")
	case c.Node != nil && c.BeforeStop == nil:
		return errors.New("operations: Config.BeforeStop is required with a node, or a stop could halt our finalizer")
	}
	return nil
}

// Run performs this member's part of operations until ctx is canceled, then waits for running work.
func (m *Coordinator) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.lease.Loop(ctx, &rolloutController{Coordinator: m}, m.leadingChanged) })
	wg.Go(func() { m.lease.Loop(ctx, &wrongVersionController{Coordinator: m}, m.leadingChanged) })
	if m.node == nil {
		return
	}
	rolling := newRollingMember(m)
	wg.Go(func() {
		m.lease.Loop(ctx, rolling, m.node.Changed, rolling.changed)
		rolling.end()
	})
	tasks := newTaskMember(m)
	wg.Go(func() {
		m.lease.Loop(ctx, tasks, m.node.Changed, tasks.changed)
		tasks.end()
	})
	if m.backups != nil {
		wg.Go(func() { m.lease.Loop(ctx, &retentionController{Coordinator: m}) })
		wg.Go(func() { m.lease.Loop(ctx, &dirtyController{Coordinator: m}) })
		wg.Go(func() { m.restores.run(ctx) })
		wg.Go(func() { m.takeSnapshots(ctx) })
	}
	wg.Go(func() { m.lease.Loop(ctx, &updaterReporter{m}, m.updater.Changed) })
}

// Lead plans the cluster's operations until ctx is canceled; it runs only while this member leads. since is when the
// leader's barrier completed.
func (m *Coordinator) Lead(ctx context.Context, since time.Time) {
	if !m.awaitReports(ctx, since) {
		return
	}
	m.leading.Store(true)
	defer m.leading.Store(false)
	var wg sync.WaitGroup
	for _, c := range []control.Controller{
		&operationLeader{Coordinator: m, refused: map[uint64]uint64{}, logged: map[uint64]string{}},
		&planLeader{Coordinator: m},
		&timeCorrector{Coordinator: m},
		&sweepController{Coordinator: m},
		&forkFollower{Coordinator: m},
	} {
		wg.Go(func() { m.lease.Loop(ctx, c) })
	}
	wg.Wait()
}

// reportPollInterval is how often awaitReports looks for new reports.
const reportPollInterval = 20 * time.Millisecond

// awaitReports waits for a report from after the barrier from every member that was heard lately. Whatever caused the
// election may have killed a member that still looks alive, or silenced one that is. The wait ends when the older
// reports are no longer fresh. It returns false if ctx has ended.
func (m *Coordinator) awaitReports(ctx context.Context, barrier time.Time) bool {
	isAwaited := func(p health.Peer) bool { return !p.Seen.After(barrier) && barrier.Sub(p.Seen) < quorumGrace }
	for m.now().Sub(barrier) <= control.Fresh {
		if !slices.ContainsFunc(slices.Collect(maps.Values(m.cluster.Peers())), isAwaited) {
			break
		}
		if !control.Sleep(ctx, reportPollInterval) {
			return false
		}
	}
	return true
}

func (m *Coordinator) leadingChanged() <-chan struct{} {
	_, changed := m.leading.Watch()
	return changed
}

// maxClockDifference is how far two clocks may differ if there is no third one to compare with.
const maxClockDifference = time.Minute

func (m *Coordinator) clockOff() bool {
	off, _ := m.lease.ClockSkew()
	return off
}

// clockProblem returns why this member's clock cannot be used for timed work, or "".
func (m *Coordinator) clockProblem() string {
	switch off, apart := m.lease.ClockSkew(); {
	case off:
		return leaderClockOff
	case apart > maxClockDifference:
		return fmt.Sprintf("the two clocks that are left differ by %s, and it is unknown which is right", apart.Round(time.Second))
	}
	return ""
}

func (c Config) stepLimit() time.Duration {
	if c.CurrentStepLimit != nil {
		return c.CurrentStepLimit()
	}
	return c.StepLimit
}
