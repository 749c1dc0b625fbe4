package manager

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"roundtable/api"
	"roundtable/clock"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/control/operations"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/wiring"
	"roundtable/logkey"
	"roundtable/manager/announce"
	"roundtable/manager/internal/reading"
	"roundtable/manager/internal/support"
	"roundtable/manager/localnode"
	"roundtable/manager/nodeupdate"
	"roundtable/manager/watchdog"
	"roundtable/node"
	"roundtable/publicapi"
	"roundtable/security"
)

// Limits for closing each part. A clean stop of the lease holder is a handoff.
const (
	closeAPI     = 5 * time.Second
	closeLease   = 10 * time.Second
	closeControl = 3 * time.Second
	closeGroup   = 5 * time.Second

	closeNotifications = 2 * time.Second
	afterNodeStop      = node.SidecarStop + 5*time.Second // in addition to the node's own limits
)

// Options are settings that are not part of the configuration.
type Options struct {
	Version string
	Log     *slog.Logger
	Level   *slog.LevelVar // Log's level, which follows manager.log_level; nil: fixed
	Now     func() time.Time
	Ready   func(Live) // called once, when the API is up and the controllers run

	features []feature // added by tests
}

// Run runs a manager until ctx ends, then closes it in order: a lease holder hands production over first. If hurry ends (a second signal),
// closing is shortened. Run returns nil after an orderly stop; it returns an error if a part failed to open, or if the process must exit
// non-zero because it can no longer keep its place in the group.
func Run(ctx, hurry context.Context, c *config.Config, o Options) (err error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	var shifted *clock.Clock // nil: the machine's clock
	if path := os.Getenv(EnvClock); c.Sandbox && path != "" {
		if shifted, err = clock.Open(path); err != nil {
			return fmt.Errorf("manager: %w", err)
		}
	}
	if o.Now == nil {
		o.Now = shifted.Now
	}
	m := &manager{cfg: c, opts: o, log: o.Log, clock: shifted, fatal: make(chan error, 4), stack: &stack{log: o.Log},
		alarms: make(chan fsm.RaiseAlarm, maxAlarms), incarnation: drawIncarnation()}
	m.recent = support.NewLog(m.config)
	o.Log = slog.New(m.recent.Handler(o.Log.Handler()))
	m.log, m.stack.log, m.stopSaving = o.Log, o.Log, func() {}
	m.reload = newConfigReloader(c, m.apply, m.offer, m.raiseAlarm, o.Log)
	defer func() {
		if errors.Is(err, errFatal) {
			m.stopSaving()
			return // this process can no longer be relied on: its exit ends the node and the gate, too
		}
		err = errors.Join(err, m.stack.close(hurry))
	}()
	if err := m.open(ctx); err != nil {
		m.log.Error("cannot start", logkey.Err, err)
		return err
	}
	if o.Ready != nil {
		o.Ready(Live{m})
	}
	select {
	case <-ctx.Done():
		m.log.Info("stopping", "reason", context.Cause(ctx))
		return nil
	case err := <-m.fatal:
		m.log.Error("fatal error; exiting", "err", err)
		return fmt.Errorf("%w: %w", errFatal, err)
	}
}

// problems returns what is wrong with this member's configuration, for its reports.
func (m *manager) problems() health.Problems {
	p := health.ConfigInvalid.If(m.reload.invalid.Load()) | health.BackupFileMissing.If(m.reload.lacking.Load())
	if m.local != nil {
		p |= m.local.update.Problems()
	}
	return p
}

var errFatal = errors.New("manager: fatal")

type manager struct {
	cfg         *config.Config // as at startup; config returns the current one
	reload      *reloader
	opts        Options
	log         *slog.Logger
	recent      *support.Log
	stopSaving  func() // saves the last lines of recent
	stack       *stack
	clock       *clock.Clock // nil except in a sandbox
	incarnation string       // this process's
	founds      bool         // the home is permitted to found the cluster
	fatal       chan error
	local       *local                // nil for a witness
	reading     *reading.Reading      // nil except for a reader
	keeper      *security.CertManager // nil on a plain loopback cluster
	gossipKeys  [][]byte              // the first one encrypts; nil on a plain loopback cluster
	alarms      chan fsm.RaiseAlarm   // waiting to be added to the history
	cluster     *cluster.Cluster
	control     *control.Manager
	operations  *operations.Coordinator
	watchdog    *watchdog.Watchdog // nil for a witness
	announcer   *announce.Announcer
	heartbeat   *announce.Heartbeat
	public      *publicapi.Server // nil: off
	mayDelay    atomic.Bool       // the cluster is open, and the node does not stop with this manager
	leaving     atomic.Bool       // public requests go to other members
}

// fail ends the process.
func (m *manager) fail(err error) {
	select {
	case m.fatal <- err:
	default: // the first reason is enough
	}
}

// onRecordRefused ends the process if the cluster rejects its record. If the reason is a finalizer key, it stops only the node, and an operator can
// remove the key.
func (m *manager) onRecordRefused(err error) {
	if errors.Is(err, fsm.ErrFinalizer) && m.local != nil {
		if s, _ := m.cluster.View(); m.local.update.Clash(s) {
			return
		}
	}
	m.fail(err)
}

// open opens storage, node (paused), cluster, controllers and API, in this order.
func (m *manager) open(ctx context.Context) error {
	c := m.cfg
	m.log.Info("starting", "version", m.opts.Version, "config", c)
	if err := c.OpenVolume(); err != nil {
		m.log.Warn("the home is a volume that other users of this machine can change", logkey.Err, err, "hint",
			"on a host with other users: chmod go-w "+c.Manager.Home)
	}
	if c.Node.Fence == "pause" && c.MaySign() {
		return errors.New("manager: node.fence = \"pause\" is not available in this version " +
			"(hint: use \"gate\", which is also the safer one: the key then stays with the manager)")
	}
	for _, addr := range []string{c.RaftAddr(), c.GossipAddr()} {
		if err := checkAdvertised(addr); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(c.Manager.Home, 0o700); err != nil {
		return fmt.Errorf("manager: home: %w", err)
	}
	unlock, err := lockHome(c.Manager.Home)
	if err != nil {
		return err
	}
	m.stopSaving = m.saveLog()
	m.stack.push("home", closeLog+time.Second, func(context.Context) error {
		m.stopSaving()
		return unlock()
	})
	if m.founds, err = mayFound(c.Manager.Home); err != nil {
		return fmt.Errorf("manager: %w", err)
	}
	if err := cluster.MayStart(c.RaftDir(), m.founds, c.Manager.Join); err != nil { // before the node starts unnecessarily
		return fmt.Errorf("manager: %w", err)
	}
	listener, err := listen(ctx, "manager.api", c.Manager.API)
	if err != nil {
		return err
	}
	m.stack.push("api listener", time.Second, func(context.Context) error {
		listener.Close() // already closed if the API was serving
		return nil
	})
	record := fsm.Member{
		ID: c.Manager.ID, Incarnation: m.incarnation, Raft: c.RaftAddr(), API: c.APIURL(), Priority: c.Manager.Priority, NoFailover: c.Manager.NoFailover,
		Witness: c.Manager.Witness, EntryVersion: fsm.EntryVersion, Version: m.opts.Version, Fence: c.Node.Fence, Started: m.opts.Now().UnixMilli(),
	}
	conf := control.Config{OnFatal: m.onRecordRefused, Now: m.opts.Now, MinSlots: uint64(c.Raft.MinSlots()), Log: m.log.With(logkey.Part, "control")}
	conf.Last = lastSettings(c.Manager.Home, m.log)
	conf.Keep = func(s control.Settings) error { return keepSettings(c.Manager.Home, s) }
	if c.Sandbox {
		conf.Hold = holdFile(os.Getenv(EnvHold))
	}
	m.announcer = m.newAnnouncer()
	conf.Told, conf.ConfigOK, conf.Problems = m.announcer.Told, m.reload.ok.Load, m.problems
	m.heartbeat = announce.NewHeartbeat(m.config, m.log.With(logkey.Part, "notify"))
	conf.Heartbeat = m.heartbeat.Report
	conf.First = fsm.Cluster{
		Name: c.Cluster.Name, Producers: c.Cluster.Producers, Slots: uint64(c.Lease.Slots), FixedLease: c.Lease.Fixed,
	}
	check := (&clocks{jumps: clock.NewJumps(m.clock.Shift)}).check
	if c.Manager.Reader {
		m.reading = m.newReading()
		record.Reader, record.Firehose, conf.Reader = true, c.ReaderAddr(), m.readerSummary
	}
	if c.HasNode() {
		m.local, err = openLocal(context.WithoutCancel(ctx), c, m.clock, m.opts.Now, m.raiseAlarm, m.reading, m.log)
		if err != nil {
			return err
		}
		record.P2P = c.P2PAddr()
		conf.Node, conf.Gate, conf.Repositories = m.local.Node, m.local.ControlGate(), m.local.backup.Repositories
		if conf.Finalizer, err = localnode.OpenFinalizer(c.Finalizer, m.local.Client); err != nil {
			return err
		}
		m.watchdog = m.newWatchdog()
		conf.Watch = m.seen
	}
	if c.MaySign() {
		check = m.local.Gate.CheckClocks // also seals the gate
	} else {
		record.Fence = ""
	}
	conf.Record = record
	conf.Jumped = func() bool { return check() != 0 }
	if m.control, err = wiring.NewControl(conf); err != nil {
		return fmt.Errorf("manager: %w", err)
	}
	m.background("clocks", time.Second, func(ctx context.Context) error { return watchClocks(ctx, check) })
	features := m.features()
	if m.local != nil {
		m.local.Saw, m.local.Mismatch, m.local.Heard = m.control.Saw, m.control.Mismatch, m.control.Heard
		m.local.StopDelay = m.stopDelay
		m.local.BeforeHalt(m.passOwnKey)
		stopLimit := func() time.Duration { return m.config().Node.StopLimit.D() + afterNodeStop }
		m.pushBackground("node", stopLimit, func(ctx context.Context) error { return m.runNode(ctx, features) })
	}
	if err := m.openCluster(ctx); err != nil {
		return err
	}
	if m.operations, err = wiring.NewOperations(m.operationsConfig(conf)); err != nil {
		return fmt.Errorf("manager: %w", err)
	}
	m.background("config.toml", time.Second, m.reload.run)
	if m.local != nil {
		m.background("configuration", time.Second, func(ctx context.Context) error { return m.local.update.Run(ctx, m.cluster) })
		m.background("watchdog", 2*time.Second, m.watchdog.Run)
		m.background("maintenance", time.Second, func(ctx context.Context) error { return m.local.FollowMaintenance(ctx, m.duty) })
	}
	m.background("controllers", closeControl, func(ctx context.Context) error {
		m.runFeatures(ctx, features)
		return nil
	})
	m.seedTokens()
	m.public = m.newPublic()
	drain, err := m.openAPI(listener, features)
	if err != nil {
		return err
	}
	keyBeforeLease, keyAfterLease := m.passKey()
	m.stack.push("finalizer key", control.PassKeyTime, keyAfterLease)
	m.stack.push("lease", closeLease, m.control.StepAside) // the API is still up and shows the progress
	m.stack.push("readiness", time.Second, func(context.Context) error {
		drain()
		return nil
	})
	if err := m.servePublic(ctx); err != nil {
		return err
	}
	m.mayDelay.Store(true)
	m.stack.pushBound("stop delay", func() time.Duration { return closeLease + m.config().Manager.StopDelay.D() + time.Second },
		func(ctx context.Context) error {
			return m.leave(ctx, drain)
		})
	m.stack.push("finalizer key of the last producer", control.PassKeyTime, keyBeforeLease)
	return nil
}

// operationsConfig configures this member's part in operations.
func (m *manager) operationsConfig(c control.Config) operations.Config {
	conf := operations.Config{
		ID: m.cfg.Manager.ID, Incarnation: m.incarnation, Cluster: m.cluster, Lease: m.control, Node: c.Node, Gate: c.Gate,
		StepLimit: m.cfg.Backup.StepLimit.D(), Now: c.Now, Log: c.Log, Hold: c.Hold,
	}
	if m.local != nil {
		conf.Updater, conf.Backups, conf.BeforeStop = m.local.update, m.local.backup, m.passOwnKey
	}
	return conf
}

// passOwnKey moves the active finalizer key away from this member, whose node is about to stop.
func (m *manager) passOwnKey(ctx context.Context) { m.control.PassKey(ctx, m.cfg.Manager.ID) }

// background runs f in a goroutine until the stack closes it; if f ends before that, the process ends.
func (m *manager) background(name string, bound time.Duration, f func(context.Context) error) {
	m.pushBackground(name, func() time.Duration { return bound }, f)
}

// pushBackground is background with a limit that is determined when the part is closed.
func (m *manager) pushBackground(name string, bound func() time.Duration, f func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		err := f(ctx)
		if ctx.Err() == nil {
			ended := fmt.Errorf("%s stopped unexpectedly", name)
			if err != nil {
				ended = fmt.Errorf("%w: %w", ended, err)
			}
			m.fail(ended)
		}
		done <- err
	}()
	m.stack.pushBound(name, bound, func(bounded context.Context) error {
		cancel()
		select {
		case err := <-done:
			return err
		case <-bounded.Done():
			return bounded.Err()
		}
	})
}

func (m *manager) openCluster(ctx context.Context) error {
	c := m.cfg
	if err := m.openSecurity(); err != nil {
		return err
	}
	conf := cluster.Config{
		ID: c.Manager.ID, Incarnation: m.incarnation, Dir: c.RaftDir(), API: c.APIURL(), Name: c.Cluster.Name,
		RaftBind: c.Manager.Raft, RaftAdvertise: c.RaftAddr(), GossipBind: c.Manager.Gossip, GossipAdvertise: c.GossipAddr(), Join: c.Manager.Join,
		Found: m.founds, Founded: func() error { return hasFounded(c.Manager.Home) },
		GossipKeys: m.gossipKeys, Heartbeat: c.Raft.Heartbeat.D(), Election: c.Raft.Election.D(),
		SnapshotThreshold: uint64(c.Raft.SnapshotThreshold), TrailingLogs: uint64(c.Raft.TrailingLogs),
		Admit: m.control.Admit, OnFatal: m.fail, Now: m.opts.Now, Log: m.log,
	}
	if m.keeper != nil {
		conf.TLS = m.keeper
	}
	if c.Sandbox {
		conf.Hold = stallFile(os.Getenv(EnvStall))
	}
	var err error
	if m.cluster, err = wiring.OpenCluster(ctx, conf); err != nil {
		return fmt.Errorf("manager: %w", err)
	}
	m.stack.push("cluster", closeGroup, m.cluster.Close)
	if m.keeper != nil {
		m.keeper.Know(func(member string) int64 {
			state, _ := m.cluster.View()
			return state.Admitted(member)
		})
		m.background("certificates", time.Second, m.keeper.Run)
	}
	m.background("alarms", time.Second, m.ring)
	wiring.SetCluster(m.control, m.cluster)
	m.cluster.Signs(m.control.ReportedBlocks)
	return nil
}

// openAPI serves the API and starts the notifier. drain makes the API report that this manager is no longer ready.
func (m *manager) openAPI(listener net.Listener, features []feature) (drain func(), err error) {
	conf := m.apiConfig()
	for _, f := range features {
		if f.Extension != nil {
			conf.Extensions = append(conf.Extensions, f.Extension(conf))
		}
	}
	if conf.Status, err = api.NewEvaluator(conf); err != nil {
		return nil, fmt.Errorf("manager: %w", err)
	}
	server, err := api.New(conf)
	if err != nil {
		return nil, fmt.Errorf("manager: %w", err)
	}
	socket, err := api.ListenLocal(m.cfg.APISocket())
	if err != nil {
		return nil, fmt.Errorf("manager: %w", err)
	}
	m.background("api", closeAPI, func(ctx context.Context) error {
		return server.Serve(ctx, m.secure(listener, server.Refuse), socket)
	})
	m.background("notifications", closeNotifications, func(ctx context.Context) error {
		return m.announcer.Run(ctx, conf.Status.Alerts)
	})
	m.startHeartbeat(conf.Status.Snapshot)
	return server.Drain, m.serveAgentCheck(server)
}

func (m *manager) apiConfig() api.Config {
	conf := api.Config{
		Self: m.cfg.Manager.ID, Version: m.opts.Version, Now: m.opts.Now, Log: m.log.With(logkey.Part, "api"),
		Cluster: m.cluster, Control: m.control, Operations: m.operations, Client: m.client(), Sandbox: m.cfg.Sandbox,
		Overlay: nodeupdate.OverlayCheck(m.cfg.Finalizer.KeyFile != ""), Notified: m.announcer.Counts, Public: m.publicMetrics,
		MinSlots: func(h time.Duration) int {
			return config.Raft{Heartbeat: config.Duration(h), Election: config.Duration(h)}.MinSlots()
		},
	}
	if m.keeper != nil {
		conf.CAs, conf.Handshakes = m.keeper.CAs, m.keeper.Refused
		conf.Authority, conf.Certificate = authority{m}, m.certificate
	}
	if m.local != nil {
		conf.Local, conf.ResetFinalizer = m.status, m.local.update.ResetFinalizer
		conf.Halt, conf.Command, conf.BeforeRemove = m.local.Halt, m.local.Command, m.control.PassKey
	}
	return conf
}

// drawIncarnation returns 128 random bits that distinguish this process from all others of this member [S2].
func drawIncarnation() string {
	b := make([]byte, 16)
	_, _ = rand.Read(b) // never fails: crypto/rand aborts the program instead
	return hex.EncodeToString(b)
}

var errNoAdvertise = errors.New("manager: the raft address must name a host that the other members can reach")

// checkAdvertised refuses an address to advertise that means "every interface".
func checkAdvertised(addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("manager: %w", err)
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		return fmt.Errorf("%w: %s (hint: set manager.advertise)", errNoAdvertise, addr)
	}
	return nil
}

// listen listens on addr. key is its name in the configuration, for errors.
func listen(ctx context.Context, key, addr string) (net.Listener, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("manager: %s: %w (hint: is another manager running? choose a free port)", key, err)
	}
	return l, nil
}

// homeLock excludes a second manager from the same home.
const homeLock = "manager.lock"

func lockHome(home string) (unlock func() error, err error) {
	f, err := os.OpenFile(filepath.Join(home, homeLock), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("manager: home: %w", err)
	}
	if err := flock(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("manager: %s is in use by another manager (hint: stop that manager first; two cannot share a home): %w", home, err)
	}
	return f.Close, nil
}
