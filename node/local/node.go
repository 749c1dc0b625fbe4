package local

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/keeper"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
)

// Node is this member's nodeos with its gate. Supervisor and Monitor are nil until Supervise.
type Node struct {
	Gate       *gate.Gate // nil on a reader
	Client     *nodeapi.Client
	Pipeline   *nodelog.Pipeline
	Supervisor *node.Supervisor
	Monitor    *node.Monitor

	Changing sync.Mutex // held while the node's binary or data is being changed, but not during automatic restarts
	Shooting sync.Mutex // held while nodeos writes a snapshot; it creates only one at a time

	// Callbacks, set before Run. Saw is called for each applied block, Heard for each block that nodeos logs, and
	// Mismatch, instead of Saw, for an applied block that differs from what the gate signed.
	Saw, Heard func(b chain.Block, producer string)
	Mismatch   func(b chain.Block, producer, problem string)
	StopDelay  func() time.Duration // see node.Config; set before Run
	CaughtUp   atomic.Bool          // see node.MonitorConfig; only a relay's manager sets it

	cfg          *config.Config // as of startup
	keys         []string       // the signer's public keys at startup; keySet has the current ones
	remote       remoteSigner
	now          func() time.Time
	log          *slog.Logger
	start        Start
	unapplied    chan nodelog.Event // the newest head that the node received but did not apply
	listeningRun atomic.Int64       // number of the latest nodeos run that has begun listening for peers

	arrivals         health.Arrivals
	signing          signingKeys
	halt             halt
	blockSync        blockSync
	pauses           pauseWatch
	work             notify.Value[work]
	rebuild          notify.Value[work]           // nodeos' last logged progress in rebuilding its state
	program          atomic.Pointer[node.Program] // from the last start
	untrustedReason  notify.Value[string]         // why the adopted process must not sign
	stdoutDuplicated atomic.Bool                  // stdout duplicates stderr, as on Leap 5

	mu             sync.Mutex
	slots          []chain.Slot // of the newest blocks of the node's chain, ascending without gaps
	firstCached    uint32       // the number of the first of them
	requestedPause bool         // the last pause state requested from nodeos
	requestedAt    time.Time

	forkedAt  time.Time // when nodeos last logged a forked peer
	admission admissionReading
}

// Start configures how the node is started.
type Start struct {
	Program    func(context.Context) (node.Program, error)      // called before each start
	Prepare    func(context.Context, node.Program) error        // writes nodeos' files; called after Program
	Adopt      func(context.Context, node.Kept) (reason string) // see node.Config; returns why the node must not sign
	Rescue     func(node.Exit) (again bool, wait string)        // see node.Config
	Recover    node.Recover                                     // see node.Config
	Down       bool                                             // stay stopped until a start is requested
	Peers      func() []string                                  // the node's p2p-peer-address entries
	Finalizers func() []string                                  // the node's public BLS keys
	Ended      func()                                           // see node.Config
	Admit      func(context.Context) error                      // optional last check, after Prepare
	Unrecorded func()                                           // called if nodeos has no vote record; may be nil
	Keeper     *keeper.Link                                     // see node.Config
}

const (
	// leaseWaitTimeout is how long a request waits in the gate for a lease extension [L4]. It is long enough for an
	// election.
	leaseWaitTimeout = 1200 * time.Millisecond
	// signerTimeoutMillis is nodeos' keosd-provider-timeout: the gate's wait for a lease extension, plus 400 ms for the
	// signer (docs/design/nodeos.md, fact 44).
	signerTimeoutMillis = int(leaseWaitTimeout/time.Millisecond) + 400
)

// lookbackBlocks is how many blocks before the head a starting manager reads: a round of 21 producers plus a window.
// They reveal whether the account is producing elsewhere, and how the last windows went.
const lookbackBlocks = 22 * chain.WindowSlots

// Open opens the signer and the gate without starting anything.
func Open(
	ctx context.Context, c *config.Config, sandboxClock *clock.Clock, now func() time.Time, log *slog.Logger,
) (n *Node, err error) {
	n = &Node{cfg: c, now: now, log: log, unapplied: make(chan nodelog.Event, 1), halt: halt{wake: make(chan struct{}, 1)}}
	n.blockSync = n.newBlockSync()
	defer func() {
		if err != nil {
			n.Close()
		}
	}()
	if n.Client, err = nodeapi.New(nodeapi.Config{Addr: c.Node.HTTP}); err != nil {
		return n, err
	}
	n.Pipeline = nodelog.NewPipeline(nodelog.PipelineConfig{
		Log: log.With(logkey.Part, "nodeos"), Sidecar: log, OnEvent: n.onEvent, Brief: true,
	})
	if !c.MaySign() {
		return n, nil
	}
	return n, n.openGate(ctx, sandboxClock)
}

func (n *Node) openGate(ctx context.Context, sandboxClock *clock.Clock) error {
	c := n.cfg
	signer, err := n.openSigner(ctx)
	if err != nil {
		return err
	}
	n.keys = signer.Keys()
	sigLedger, err := openLedger(signer, c.Manager.ID)
	if err != nil {
		return err
	}
	if sigLedger != nil {
		signer = sigLedger
	}
	n.Gate, err = gate.New(gate.Config{
		Socket: c.Socket(), Producers: c.Node.Producers, Signer: signer, SignTimeout: c.Signer.Timeout.D(),
		Patience: leaseWaitTimeout,
		Now:      n.now, WallShift: sandboxClock.Shift, Log: n.log.With(logkey.Part, "gate"),
		Savanna:   func() bool { v, _ := n.Monitor.View(); return v.Savanna },
		OnLine:    n.stdoutLine,
		OnRefused: func(r gate.Refusal) { n.onRefused(ctx, r) },
	})
	if err == nil && sigLedger != nil {
		sigLedger.last = func() gate.Signed { return n.Gate.Brief().Last }
	}
	return err
}

// IgnoreStdout sets whether the next nodeos process's stdout is ignored because it duplicates stderr. The gate reads
// stdout either way.
func (n *Node) IgnoreStdout(ignore bool) { n.stdoutDuplicated.Store(ignore) }

func (n *Node) stdoutLine(line []byte) {
	if !n.stdoutDuplicated.Load() {
		n.Pipeline.Line("stdout", line)
	}
}

// Settings returns the parts of the node's config.ini that roundtable controls.
func (n *Node) Settings() node.Settings {
	c := n.cfg
	return node.Settings{
		HTTP: c.Node.HTTP, P2P: c.Node.P2P, AgentName: c.Manager.ID, Producers: c.Node.Producers,
		Keys: n.providedKeys(), Socket: c.Socket(), SignerMillis: signerTimeoutMillis,
		SendsTransactions: c.Finalizer.KeyFile != "",
	}
}

// Supervise prepares the process and the monitor and opens the gate's socket, without starting anything.
func (n *Node) Supervise(s Start) (err error) {
	c, log := n.cfg, n.log.With(logkey.Part, "node")
	n.start = s
	halted := n.continueHalt()
	disk := ""
	if c.Sandbox {
		disk = os.Getenv(EnvDisk)
	}
	var stdout func() (*os.File, error)
	var adoptStdout func(int)
	var waitCount func() uint64
	var expectHead func() func(chain.Block)
	if n.Gate != nil {
		stdout = n.Gate.Open
		expectHead = n.Gate.ExpectHead
		adoptStdout = func(fd int) {
			n.listeningRun.Store(int64(n.Supervisor.Status().Starts)) // peers may have been connected for a while
			n.Gate.Adopt(fd, n.stdoutDuplicated.Load())
		}
		waitCount = func() uint64 { return n.Gate.Metrics().WaitSeconds.Count }
	}
	n.Supervisor, err = node.New(node.Config{
		ConfigDir: c.Node.ConfigDir, DataDir: c.Node.DataDir, Program: s.Program, Pipeline: n.Pipeline, Client: n.Client, Prepare: n.prepare,
		Ended: n.onExit, Stdout: stdout, Recover: s.Recover, Rescue: s.Rescue, StartDown: s.Down || halted,
		Log: log, Now: n.now, Statfs: statfs(disk), Keeper: s.Keeper, Adopt: n.adopt, AdoptStdout: adoptStdout,
		StopDelay: func() time.Duration {
			if n.StopDelay == nil {
				return 0
			}
			return n.StopDelay()
		},
	})
	if err != nil {
		return err
	}
	n.Tune(c)
	n.Monitor = node.NewMonitor(node.MonitorConfig{
		Client: n.Client, Watch: n.Supervisor.Watch, Producers: c.Node.Producers, Log: log, Now: n.now,
		Back: lookbackBlocks, MaxGap: lookbackBlocks,
		Finalizer: c.Finalizer.Account, OnBlock: n.onApplied, Waits: waitCount, ExpectHead: expectHead,
		CaughtUp: n.CaughtUp.Load,
	})
	if n.Gate == nil {
		return nil
	}
	return n.Gate.Listen()
}

func (n *Node) onApplied(info nodeapi.BlockInfo) {
	b := info.Block()
	n.recordBlock(b)
	n.noteApplied(info)
	n.watchPauses()
	if n.Gate != nil {
		n.Gate.Applied(b.Slot)
		if err := n.Gate.Confirm(b, info.Signature); err != nil {
			n.Mismatch(b, info.Producer, err.Error())
			return
		}
	}
	n.Saw(b, info.Producer)
}

// GateProblem returns why the gate cannot read the node's log; "" if it can, or if there is no gate.
func (n *Node) GateProblem() string {
	if n.Gate == nil {
		return ""
	}
	return n.Gate.LogProblem()
}

// Tune applies the supervisor settings that may change while it runs.
func (n *Node) Tune(c *config.Config) {
	s := c.Node
	n.Supervisor.Tune(node.Tuning{
		StartTimeout: s.StartTimeout.D(), StartLimit: s.StartLimit.D(), StopTimeout: s.StopTimeout.D(), StopLimit: s.StopLimit.D(),
		Budget: node.Budget{Exits: s.CrashBudget, Window: s.CrashWindow.D()},
	})
}

// onEvent handles events from nodeos' log. It never blocks.
func (n *Node) onEvent(e nodelog.Event) {
	if e.Kind == nodelog.EventProduced || e.Kind == nodelog.EventReceived {
		n.Heard(e.Block, e.Producer)
	}
	if e.Kind == nodelog.EventReceived {
		n.recordArrival(e.Block, e.Producer, e.Latency)
	}
	if e.Kind == nodelog.EventStaleHead {
		select {
		case n.unapplied <- e:
		default: // one per slot is enough
		}
	}
	if e.Kind == nodelog.EventForked {
		n.mu.Lock()
		n.forkedAt = n.now()
		n.mu.Unlock()
	}
	if text := rebuildProgress(e); text != "" {
		n.rebuild.Store(work{n.now(), text})
	}
	n.checkVoteRecord(e)
	if e.Kind == nodelog.EventProduced && n.Gate != nil {
		// A mismatch proves nothing here, because a peer can forge a line on stderr. Package control decides by
		// comparing with the chain.
		_ = n.Gate.Produced(e.Block.Num, e.Block.ID, e.Block.Slot)
	}
	n.Monitor.Event(e)
}

// checkVoteRecord detects that nodeos has no record of its votes. nodeos logs this before it listens for peers. Later
// occurrences are ignored, because a peer could forge the line.
func (n *Node) checkVoteRecord(e nodelog.Event) {
	if n.Supervisor == nil || n.start.Unrecorded == nil {
		return
	}
	switch run := int64(n.Supervisor.Status().Starts); {
	case e.Kind == nodelog.EventP2PUp:
		n.listeningRun.Store(run)
	case e.Kind == nodelog.EventSafetyFileNew && n.listeningRun.Load() != run:
		n.start.Unrecorded()
	}
}

// identifyUnapplied looks up who produced the blocks that the node receives, but does not apply, while it is producing.
// They may be our own account's blocks, signed elsewhere. If their fork is abandoned, they never appear on the chain or
// in the log again.
func (n *Node) identifyUnapplied(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-n.unapplied:
			b := e.Block
			if h, err := n.Client.BlockHeader(ctx, b.ID); err == nil { // a forged line matches no block
				b.Slot = chain.SlotAt(h.Time.UnixMilli())
				n.recordArrival(b, h.Producer, e.Time.Sub(h.Time.Time))
				n.Heard(b, h.Producer)
			}
		}
	}
}

// onRefused pauses the node immediately if it requests a signature without a lease. If the gate refuses to sign, an
// unpaused node delays incoming blocks and orphans two or three of its own [L1].
func (n *Node) onRefused(ctx context.Context, r gate.Refusal) {
	switch r.Reason {
	case gate.ReasonNoLease, gate.ReasonOutOfRange, gate.ReasonClosed, gate.ReasonSealed:
		n.pauses.sawProduction()
		_ = n.Pause(ctx) // the production controller retries
	}
}

// Run runs the gate, the monitor, the process and the given extra loops until ctx ends.
func (n *Node) Run(ctx context.Context, extraLoops ...func(context.Context)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	serving := make(chan error, 1)
	serve, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	loops := append([]func(context.Context){n.Monitor.Run, n.identifyUnapplied, n.followWork}, extraLoops...)
	if n.Gate == nil {
		serving <- nil
	} else {
		go func() { serving <- n.Gate.Serve(serve) }()
		loops = append(loops, n.followSigner, n.followAdmission, n.blockSync.followFinalBlocks)
	}
	var following sync.WaitGroup
	for _, f := range loops {
		following.Go(func() { f(ctx) })
	}
	err := n.Supervisor.Run(ctx)
	stopServing() // the gate must outlive its node
	cancel()
	following.Wait()
	return errors.Join(err, <-serving)
}

// Close releases Open's resources. Call it once nothing is running.
func (n *Node) Close() {
	if n.Pipeline != nil {
		n.Pipeline.Close()
	}
	if n.Client != nil {
		n.Client.Close()
	}
}
