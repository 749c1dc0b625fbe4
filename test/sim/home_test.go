package sim_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// The available versions of nodeos.
const (
	oldVersion    = "v1"
	newVersion    = "v2"
	brokenVersion = "v3-exits"  // exits at once
	deafVersion   = "v4-deaf"   // runs, but never receives a block
	noVersion     = "v5-absent" // cannot be staged
	unevenVersion = "v6-not-m1" // exits at once on one of the members
	otherFormat   = "v7-format" // cannot read the others' state, nor they its
	otherUneven   = "v8-format-not-m1"
)

// badConfig is a configuration with which no version starts.
const badConfig = "bad"

// homeDisk is the content of a member's home folder; it outlives the processes.
type homeDisk struct {
	mu      sync.Mutex
	current string
	config  string // the node's configuration
	offers  string // the configuration on disk
	staged  map[string]bool
	limit   time.Duration // upgrade.step_timeout

	hookRan  bool // upgrade.hook
	switched versionSwitch

	// Formats of the state (rolling_snapshot_test.go).

	formatted bool     // the state has otherFormat's format
	snapshots []uint32 // blocks of the snapshots taken for upgrades
	diskFull  bool     // no snapshot can be taken

	// Left by operations on backups (vault_test.go).

	fetched map[string]bool
	data    string // the backup the node runs with; "": its own data
	aside   string // the previous data, until the restore is settled
	swapped bool   // aside exists
	of      uint64 // the operation that replaced the data
	dirty   bool   // the node cannot start with the current data

	localRestore fsm.Operation // the last restore without a majority
}

// versionSwitch describes the first change of a node's version.
type versionSwitch struct {
	slot   chain.Slot
	hooked bool // the hook had run
}

func (d *homeDisk) firstSwitch() versionSwitch {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.switched
}

func newHomeDisk() *homeDisk {
	return &homeDisk{current: oldVersion, config: "c1", limit: 20 * time.Second, staged: map[string]bool{oldVersion: true}, fetched: map[string]bool{}}
}

// How long a node takes to stop, and to answer after its start.
const (
	stopTime  = 300 * time.Millisecond
	startTime = 700 * time.Millisecond
)

// home is operations.NodeUpdater for one run of a manager.
type home struct {
	disk *homeDisk
	node *node
	gate *gate
	saw  func(chain.Block, string)
	dead chan struct{}
	now  func() time.Time

	mu      sync.Mutex
	runs    string
	config  string
	changed chan struct{}
	armed   uint32
	calls   int // calls in progress
}

var _ operations.NodeUpdater = (*home)(nil)

// newHome is called before this run's manager is created; the node starts as configured on disk.
func newHome(m *member) *home {
	d := m.home
	d.mu.Lock()
	defer d.mu.Unlock()
	h := &home{disk: d, node: m.node, gate: m.gate, dead: m.process.dead, now: m.clock.Now, runs: d.current, config: d.config, changed: make(chan struct{})}
	h.saw = func(b chain.Block, producer string) { m.manager.NoteChainBlock(b, producer) }
	return h
}

func (h *home) beat() { close(h.changed); h.changed = make(chan struct{}) }

func (h *home) View() operations.UpdaterView {
	h.disk.mu.Lock()
	defer h.disk.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	v := operations.UpdaterView{Tag: h.disk.current, StartedTag: h.runs, Config: h.config, Auto: true, Limit: h.disk.limit}
	if h.disk.offers != h.config {
		v.OfferedConfig = h.disk.offers
	}
	return v
}

func (h *home) Changed() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changed
}

// offer writes a configuration to disk.
func (h *home) offer(config string) {
	h.disk.mu.Lock()
	h.disk.offers = config
	h.disk.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.beat()
}

// alone enforces the contract: one call at a time, except Prove and Resolve.
func (h *home) alone() func() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.calls++; h.calls > 1 {
		panic("two calls of a home at once")
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.calls--
	}
}

func (h *home) Stage(ctx context.Context, u fsm.Upgrade, say func(int, string)) (string, error) {
	defer h.alone()()
	say(10, "fetching")
	pause(ctx, time.Second)
	if u.Tag == noVersion {
		return "", errors.New("no such asset")
	}
	h.disk.mu.Lock()
	defer h.disk.mu.Unlock()
	h.disk.staged[u.Tag] = true
	return "sha256 00", ctx.Err()
}

func (h *home) Ready(context.Context, fsm.Upgrade) error {
	h.disk.mu.Lock()
	defer h.disk.mu.Unlock()
	h.disk.hookRan = true
	return nil
}

// CheckNextProgram passes: a restart runs the binary that has loaded before, since no simulated operator replaces one.
func (*home) CheckNextProgram(context.Context, uint64, string) (warning string, err error) {
	return "", nil
}

// NewProgramAt is zero for the same reason.
func (*home) NewProgramAt() time.Time { return time.Time{} }

func (h *home) isDead() bool {
	select {
	case <-h.dead:
		return true
	default:
		return false
	}
}

func (h *home) Become(ctx context.Context, tag, config string, say func(int, string)) error {
	defer h.alone()()
	h.disk.mu.Lock()
	known := tag == "" || h.disk.staged[tag]
	h.disk.mu.Unlock()
	if !known {
		return fmt.Errorf("version %s is not here", tag)
	}
	if h.isDead() {
		return context.Canceled
	}
	if reason := h.node.stop(); reason != "" {
		h.node.peers.complain(h.node.id + " " + reason)
	}
	say(10, "stopping")
	pause(ctx, stopTime)
	if h.isDead() || ctx.Err() != nil {
		return h.interrupted(ctx)
	}
	h.disk.mu.Lock()
	if tag != "" && tag != h.disk.current && h.disk.switched.slot == 0 {
		h.disk.switched = versionSwitch{slot: chain.SlotAt(time.Now().UnixMilli()), hooked: h.disk.hookRan}
	}
	if tag != "" {
		h.disk.current = tag
	}
	if config != "" {
		h.disk.config = config
	}
	h.disk.mu.Unlock()
	say(50, "starting")
	pause(ctx, startTime)
	if h.isDead() || ctx.Err() != nil {
		return h.interrupted(ctx)
	}
	return h.startFromDisk()
}

// interrupted ends Become early. The supervisor starts the node anyway if only the step is over.
func (h *home) interrupted(ctx context.Context) error {
	if !h.isDead() && errors.Is(context.Cause(ctx), operations.ErrOver) {
		return errors.Join(context.Canceled, h.startFromDisk())
	}
	return context.Canceled
}

// exitError is a failed start; true if nodeos has rejected its configuration.
type exitError bool

func (exitError) Error() string    { return "nodeos ended at once: exit code 1" }
func (e exitError) Rejected() bool { return bool(e) }

func (h *home) startFromDisk() error {
	h.disk.mu.Lock()
	runs, conf := h.disk.current, h.disk.config
	h.disk.mu.Unlock()
	h.mu.Lock()
	h.runs, h.config, h.armed = runs, conf, 0
	h.beat()
	h.mu.Unlock()
	if !h.boot() {
		return exitError(conf == badConfig)
	}
	return nil
}

// boot starts the node in its current setup; false if it exits at once.
func (h *home) boot() bool {
	h.mu.Lock()
	runs, conf := h.runs, h.config
	h.mu.Unlock()
	h.disk.mu.Lock()
	dirty := h.disk.dirty || !h.disk.load(runs)
	h.disk.mu.Unlock()
	if dirty || runs == brokenVersion || conf == badConfig || strings.HasSuffix(runs, "-not-"+h.node.id) {
		return false
	}
	h.node.deaf(runs == deafVersion)
	h.node.boot(h.gate, h.saw)
	return true
}

func (h *home) Prove(ctx context.Context, best func() chain.Slot, peers func() bool, say func(int, string)) error {
	from := uint32(0)
	for {
		v := h.node.View()
		switch {
		case v.State != "running":
			say(0, "not running")
			from = 0
		case v.Head.Slot+2 < best() || v.Head.Slot+3 < chain.SlotAt(h.now().UnixMilli()):
			say(0, "catching up")
			from = 0
		case from == 0:
			from = v.Head.Num
		case v.Head.Num >= from+5 && peers():
			return nil
		}
		if pause(ctx, 100*time.Millisecond); ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

func (h *home) Snapshot(ctx context.Context) (string, error) {
	defer h.alone()()
	pause(ctx, time.Second)
	return "snapshot-1.bin", ctx.Err()
}

func (h *home) Arm(_ context.Context, num uint32) error {
	defer h.alone()()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.armed = num
	h.node.stopAt(num)
	return nil
}

func (h *home) Disarm(context.Context) error {
	defer h.alone()()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.armed = 0
	h.node.stopAt(0)
	return nil
}

func (h *home) Resolve(_ context.Context, u fsm.Upgrade) (string, error) { return u.SHA256, nil }

func (h *home) Triggered(context.Context, fsm.Upgrade) (bool, string, error) {
	defer h.alone()()
	return h.node.View().Head.Slot%40 < 8, "a row says so", nil
}
