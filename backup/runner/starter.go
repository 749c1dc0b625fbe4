package runner

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/internal/panics"
	"roundtable/node"
	"roundtable/node/local"
)

// starter starts the node from the source that package startplan chooses.
type starter struct {
	node                *local.Node
	cfg                 func() *config.Config
	clusterState        func() (*fsm.State, bool)
	nextProgram         func(context.Context) (node.Program, error) // see Updater.Program
	identify            func(node.Program) string                   // see Updater.Identify
	paths               nodedata.Paths
	data                *nodedata.Mover
	space               diskSpace
	repos               *repositories
	unpacker            *unpacker // used only by the bootstrap's goroutine
	alarm               alarmFunc
	now                 func() time.Time
	step                func(op string)
	bootstrapRetryDelay time.Duration // initial delay between bootstrap attempts
	log                 *slog.Logger

	dirty          atomic.Pointer[dirtyState]
	restoreFirst   atomic.Bool          // a restore has been given its chance since the node was last up
	heldForRestore atomic.Bool          // the start is blocked until a backup is restored
	obstacle       notify.Value[string] // see Runner.RecoveryObstacle

	history           atomic.Pointer[nodefiles.HistoryReport]
	historyChanged    chan struct{}             // capacity 1
	rejection         atomic.Pointer[rejection] // read it with currentRejection
	bootstrapMismatch atomic.Bool               // the [bootstrap] source conflicts with the node's history

	recording sync.Mutex // held while bootstrap.json is changed

	mu              sync.Mutex  // acquired before the data lock, never after it
	blockedReason   string      // why the node may not start yet; "" if it may
	failedSnapshots failedFiles // chain snapshots that nodeos could not load
	failedProgram   string      // the current program, to which failedSnapshots applies
	leap5           bool        // failedProgram is Leap 5
	oneOffArgs      oneOffs     // from the program's own arguments
	replayRequest   string      // the replay that those arguments request

	orderedReplay *orderedReplay // guarded by mu
}

// lock takes s.mu and exclusive access to the node's data, so that neither changes between a decision and its
// execution.
func (s *starter) lock() nodedata.Tx {
	s.mu.Lock()
	return s.data.Lock()
}

func (s *starter) unlock(tx nodedata.Tx) {
	tx.Unlock()
	s.mu.Unlock()
}

// survey inspects the node's files, and adds what only its manager knows.
func (s *starter) survey() (survey, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.surveyLocked()
}

func (s *starter) surveyLocked() (survey, error) {
	s.forgetRepairedLog()
	v, err := newSurvey(s.paths, s.now())
	v.oneOffArgs = s.oneOffArgs
	v.failed = maps.Clone(s.failedSnapshots)
	v.restoreTimedOut = s.restoreFirst.Load()
	v.leap5 = s.leap5
	if state, known := s.clusterState(); known {
		v.cluster = state
	}
	return v, err
}

// run performs bootstraps and monitors the node's process until ctx ends.
func (s *starter) run(ctx context.Context) {
	if !s.startBlocked() { // a canceled bootstrap may have left files behind
		s.dropFetched()
	}
	var all sync.WaitGroup
	defer all.Wait()
	defer panics.Recover(ctx)
	all.Go(func() { s.serveBootstraps(ctx) })
	all.Go(func() { s.reportHistory(ctx) })
	s.follow(ctx)
}

// followInterval is the longest time between checks of the node's process.
const followInterval = time.Hour

// busyNodeDelay is how long a replay is put off while an operation is using the node.
const busyNodeDelay = time.Second

// follow handles each change of the node's process, and starts a replay once the wait for a restore is over.
func (s *starter) follow(ctx context.Context) {
	var pause time.Duration // before the next attempt at a replay
	for {
		st, changed := s.node.Supervisor.Watch()
		s.observe(ctx, st)
		timer := time.NewTimer(followInterval)
		if left := s.untilReplay(); left >= 0 {
			timer.Reset(min(max(left, pause), restoreCheckInterval)) // a restore may fail meanwhile
		}
		select {
		case <-changed:
		case <-timer.C:
			pause = 0
			if s.untilReplay() == 0 {
				if busy := s.replay(); busy {
					pause = busyNodeDelay
				}
			}
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil {
			return
		}
	}
}

func (s *starter) observe(ctx context.Context, st node.Status) {
	s.withdrawUnusedReplay(st.LastExit)
	d := s.dirty.Load()
	switch {
	case st.State == node.StateRunning:
		if d.reason != "" {
			s.dirty.Store(new(dirtyState))
		}
		s.restoreFirst.Store(false)
		s.heldForRestore.Store(false)
		s.recordGenesis()
		s.settleBootstrap(ctx)
		s.endNamedSource()
		s.forgetReplays()
	case st.LastExit != nil && st.LastExit.Damaged() && d.reason == "":
		s.dirty.Store(&dirtyState{reason: st.LastExit.String(), since: s.now()})
	}
}

// settleBootstrap records that the node has started on its new data, and commits the data that a bootstrap installed.
func (s *starter) settleBootstrap(ctx context.Context) {
	swap, ok := s.data.Unsettled()
	if !ok || swap.State != nodedata.InPlace {
		return
	}
	if swap.Snapshot != "" && s.cfg().Node.SnapshotEvery > 0 {
		if err := keepSnapshot(ctx, s.node.Client, s.data, swap.Snapshot); err != nil {
			s.log.Warn("cannot keep the chain snapshot that the node started from", "file", swap.Snapshot, logkey.Err, err)
		}
	}
	err := s.data.MarkUp()
	if err == nil && swap.Operation == 0 {
		if !swap.Rescue {
			err = s.markBootstrapApplied(swap.Backup)
		}
		if err == nil {
			err = s.data.Settle()
		}
		if swap.Rescue {
			s.log.Info("the node is up with a new state", "from", swap.Backup)
		} else {
			s.log.Info("the node is up with what it was to begin with", logkey.Text, "the bootstrap is complete",
				"from", swap.Backup)
		}
	}
	if err != nil {
		s.log.Warn("that the node is up with its new data is not noted",
			logkey.Text, "cannot record that the node started with its new data", logkey.Err, err)
	}
}

// startBlocked reports whether the node is waiting for its bootstrap data.
func (s *starter) startBlocked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blockedReason != ""
}

// blockStart sets why the node may not start yet; "" allows the start.
func (s *starter) blockStart(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.blockedReason = ""
	if format != "" {
		s.blockedReason = fmt.Sprintf(format, args...)
	}
}
