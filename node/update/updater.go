package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/cluster/health"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/internal/clock"
	"roundtable/internal/kube"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/versions"
)

// Updater implements operations.NodeUpdater: it selects what the local nodeos runs, and changes that at the
// controllers' request. The supervisor calls it before each start (Program, Prepare), even after a crash, so the node
// always runs the `current` version with the last adopted configuration, whatever an operation's outcome.
type Updater struct {
	conf        atomic.Pointer[config.Config] // read through Config
	wake        chan struct{}                 // wakes Run
	keyConflict chan struct{}                 // makes Run stop a node that must not vote with its key
	versions    *versions.Home
	opened      time.Time

	votes        *votes
	noVoteRecord chan struct{} // tells Run that nodeos found no record of its votes
	Options
	step func(op string) // called after each disk change; tests kill the process there

	view       notify.Value[operations.UpdaterView]
	finalizers atomic.Pointer[[]string]  // public BLS keys at the node's last start
	layers     atomic.Pointer[ownLayers] // from the node's last start
	peers      atomic.Pointer[[]string]  // p2p-peer-address entries at that start

	nextSetup     atomic.Pointer[node.Setup]      // read through Next
	templateLists atomic.Pointer[func() []string] // of the template as last read, which is what a rollout applies

	uncheckedPeers []string // configs.UncheckedPeers, which does not change after Open

	cluster atomic.Pointer[stateView] // nil until the cluster's state is current

	lastFormatTest   atomic.Pointer[formatTestResult]   // latest state compatibility test, or nil
	lastProgramCheck atomic.Pointer[programCheckResult] // latest check of a new binary, or nil
	finalityTimeout  time.Duration

	invalid    atomic.Bool // whether u.problem is set
	unreadable atomic.Bool // the unreadable-ConfigMap alarm is raised

	stability   stability
	checksums   child.Checksums
	restartedAt notify.Value[time.Time] // when Become last stopped the node, or when this manager started

	needsCleanup atomic.Bool // there may be unused versions and configurations

	mu               sync.Mutex
	configs          *configs
	adopted          configuration
	onDisk           string   // hash of the configuration on disk; "" if it is invalid
	writtenWhileDown string   // hash of the configuration written while the node could not start
	outdated         bool     // the node, inherited from an earlier manager, runs with outdated settings
	keyTaken         bool     // the last start was refused because of another member's key
	starting         version  // chosen by Program for Prepare
	overlaid         uint64   // configs.Overlaid at the last check
	lastSignerKeys   []string // result of signerKeys at the last check
	problem          string   // the last problem reported
	fallbackProblem  string   // the last failure of a fallback since the node was running

	written *configuration // the files as last read, even if they were rejected; nil before that

	votesLost string // the reason given in the last lost-votes alarm

	supplied suppliedKeys
	removed  removedKeys

	pod               kube.Pod // connects to the API server
	configMapState    configMapState
	configMapChanged  chan struct{} // makes Run check the ConfigMap's text
	templateMoved     chan struct{} // makes FollowMap recheck config.toml
	configMapAnswered chan struct{} // closed at the API server's first response or failure
}

// version is the part of a nodeos version that is needed to start it.
type version struct {
	Tag      string
	Binary   string // "" means node.path
	Args     []string
	Overlay  string // lines of config.ini
	Sidecars []node.Sidecar
}

// Options are the dependencies of an Updater.
type Options struct {
	Node       *local.Node
	Settings   node.Settings                    // roundtable's own settings in config.ini
	Restorable func() bool                      // reports whether the node can start from a local chain snapshot
	Alarm      func(name, subject, text string) // adds an alarm to the history without blocking
	Raise      func(fsm.RaiseAlarm)             // like Alarm, with details; replaces Alarm if set
	Now        func() time.Time
	Log        *slog.Logger

	Successor bool // this manager started after a crash or reload, so changed files wait for a rollout

	// KeepSnapshot makes the chain snapshot before a version change. If nil, the snapshot stays in nodeos' own folder.
	KeepSnapshot func(context.Context, operations.UpgradeSnapshot) (node.SnapshotFile, error)
	// FindSnapshot is like Restorable, but also accepts a snapshot after which the node needs blocks from its peers.
	FindSnapshot func() bool
}

// Open creates an Updater and adopts the configuration on disk, that is, selects it for the node's next start. It omits
// a cluster overlay that has not been rolled out, because after a power failure that overlay would take effect on all
// members at once. If the configuration failed here before, does not produce a valid config.ini, or has another
// member's finalizer key, Open uses the last adopted one, or returns an error if there is none. With Options.Successor
// set, it always keeps the adopted configuration. Otherwise it fails if the node would not find its data.
func Open(c *config.Config, o Options) (*Updater, error) {
	u := &Updater{wake: make(chan struct{}, 1), keyConflict: make(chan struct{}, 1), noVoteRecord: make(chan struct{}, 1), Options: o, step: func(string) {}}
	u.conf.Store(c)
	u.finalityTimeout = finalityTimeout
	u.opened = time.Now()
	u.configMapChanged = make(chan struct{}, 1)
	u.templateMoved = make(chan struct{}, 1)
	u.configMapAnswered = make(chan struct{})
	u.pod, _ = kube.Here()                                             // config.toml is rejected if it needs a pod and there is none
	u.finalizers.Store(new([]string))                                  // a nil slice, as in the state, not an empty one
	_, linkErr := os.Lstat(filepath.Join(c.Manager.Home, currentLink)) // before layOut recreates it
	var err error
	env := func() []string { return u.formatProgram(version{}).Env }
	home := versions.Config{Dir: c.Manager.Home, Reserved: u.reserved, Log: u.Log}
	if u.versions, err = layOut(home, env); err != nil {
		return nil, err
	}
	if u.configs, err = openConfigs(filepath.Join(c.Manager.Home, configsFolder)); err != nil {
		return nil, err
	}
	if linkErr != nil {
		u.forgetLink()
	}
	if u.votes, err = openVotes(c.Manager.Home); err != nil {
		return nil, err
	}
	u.restartedAt.Store(u.Now())
	u.loadStability()
	u.inheritKeys()
	if err := u.open(); err != nil {
		return nil, err
	}
	// Holding the node back would not be enough: a bootstrap would fill the empty folders. But a successor's node may be
	// running, and is held back at its next start.
	if err := u.checkFoldersAtOpen(); err != nil && !u.Successor {
		return nil, err
	}
	u.uncheckedPeers = u.configs.UncheckedPeers
	u.publishView(func(*operations.UpdaterView) {})
	u.peers.Store(new(nodeargs.Peers(u.Next().Settings())))
	return u, nil
}

// reserved returns the free space that the running node needs on a folder's disk, so that a download cannot stop it.
func (u *Updater) reserved(dir string) uint64 {
	if u.Node.Supervisor == nil {
		return 0
	}
	return u.Node.Supervisor.Reserved(dir)
}

// Config returns the current configuration; it must not be modified.
func (u *Updater) Config() *config.Config { return u.conf.Load() }

// Configure applies a new config.toml: settings for versions and rollouts take effect immediately, and node settings
// wait for a rollout. Other settings must not have changed. It is safe for concurrent use.
func (u *Updater) Configure(c *config.Config) {
	u.conf.Store(c)
	u.mu.Lock()
	u.publishView(func(*operations.UpdaterView) {})
	u.mu.Unlock()
	u.poke()
	select {
	case u.templateMoved <- struct{}{}:
	default:
	}
}

func (u *Updater) poke() {
	select {
	case u.wake <- struct{}{}:
	default:
	}
}

func (u *Updater) open() error {
	previous, previousErr := u.configs.get(u.configs.Adopted)
	u.adopted = previous
	if err := u.recordEarlierStart(previous); err != nil {
		u.Log.Warn("cannot record the folders of the node's data", logkey.Err, err)
	}
	if u.Successor && previousErr == nil {
		u.checkDisk()
		return nil
	}
	overlay := u.configs.Overlay
	current := u.currentVersion()
	withOverlay := previous
	withOverlay.Overlay = overlay
	if u.configs.OverlayUnconfirmed && previousErr == nil && len(u.movedAhead(withOverlay, current)) == 0 {
		overlay = previous.Overlay // a rollout will apply the new overlay
	}
	u.rescueGeneratedKey()
	local, b, err := u.read(overlay, previous, version{}) // a version's overlay is checked when the node starts
	// If there is no previous configuration to fall back on, a key conflict instead keeps the node from starting.
	if err == nil && previousErr == nil && local.hash() != u.configs.Adopted {
		err = cmp.Or(u.configs.checkKeys(b.BLSKeys), u.checkRemovedKeys(local), u.checkFolders(local, current))
	}
	failedBefore := previousErr == nil && local.hash() == u.configs.Refused && u.configs.Refused != u.configs.Adopted
	previousUnknown := previousErr != nil && !errors.Is(previousErr, errNoConfig)
	var unread *unreadError
	switch {
	case previousErr != nil && errors.As(err, &unread):
		u.adopted = local // adoptFirstConfig completes it
	case err != nil && previousErr != nil:
		return err // a bad template must fail the manager's start, not just nodeos'
	case previousUnknown && local.hash() != u.configs.Adopted:
		return previousErr // the change cannot be checked for removed keys or moved folders
	case err != nil:
		u.report("", rejectedPrefix+reason(err))
	case failedBefore && len(u.movedAhead(local, current)) == 0:
		u.onDisk = u.configs.Refused
		u.Log.Warn("new configuration failed before, the node keeps the previous one", "config", u.onDisk)
	default:
		if u.onDisk, err = u.configs.put(local); err != nil {
			return err
		}
		if err := errors.Join(u.saveConfigMap(), u.configs.adopt(u.onDisk)); err != nil {
			return err
		}
		u.adopted = local
	}
	if overlay != u.configs.Overlay {
		u.checkDisk()
	}
	return nil
}

// Message prefixes for an invalid new configuration, and for a problem with the adopted one.
const (
	rejectedPrefix   = "new configuration rejected, the node keeps the previous one: "
	notStartedPrefix = "the node is not started: "
)

// report notifies the operator of a problem once; "" clears it. The caller holds u.mu, unless nothing is running yet.
func (u *Updater) report(cause fsm.Cause, text string) {
	if u.problem == text {
		return
	}
	u.invalid.Store(text != "")
	u.problem = text
	if text != "" {
		u.Log.Error("configuration", logkey.Reason, text)
		u.alarm("config", cause, text)
	}
}

func (u *Updater) reportNotStarted(err error) {
	u.report(fsm.CauseNodeNotStarted, notStartedPrefix+reason(err))
}

func (u *Updater) alarm(name string, cause fsm.Cause, text string) {
	id := u.Config().Manager.ID
	if u.Raise == nil {
		u.Alarm(name, id, text)
		return
	}
	u.Raise(fsm.RaiseAlarm{Name: name, Subject: id, Text: text, Details: fsm.Details{Cause: cause}})
}

// Problems returns what is wrong with the node's configuration at the moment. It does not block.
func (u *Updater) Problems() health.Problems {
	return health.NodeConfigInvalid.If(u.invalid.Load()) | health.ConfigMapUnreadable.If(u.unreadable.Load())
}

// Finalizers returns the public BLS keys at the node's last start.
func (u *Updater) Finalizers() []string { return *u.finalizers.Load() }

// Peers returns the p2p-peer-address entries at the node's last start, wherever they were configured.
func (u *Updater) Peers() []string { return *u.peers.Load() }

// UncheckedPeers returns the peers that the node had under a release which knew only those in node.peers.
func (u *Updater) UncheckedPeers() []string { return u.uncheckedPeers }

// View returns the node's version and configuration, as reported to the controllers. It never blocks.
func (u *Updater) View() operations.UpdaterView { return u.view.Load() }

// Changed returns a channel that is closed at the next change of the view.
func (u *Updater) Changed() <-chan struct{} {
	_, changed := u.view.Watch()
	return changed
}

// publishView updates the results of View and Next. The caller holds u.mu, unless nothing is running yet.
func (u *Updater) publishView(change func(*operations.UpdaterView)) {
	u.publishNext()
	old := u.view.Load()
	next := old
	change(&next)
	v, _ := u.versions.Current() // returns the tag even if the version is broken
	up := u.Config().Upgrade
	next.Tag = v.Tag
	next.Limit = up.StepTimeout.D()
	next.Auto = up.Rollout == config.RolloutAuto
	next.Replaces = u.replacedByHand(v.Tag)
	if next.Config == "" {
		next.Config = u.configs.Adopted
	}
	next.OfferedConfig = ""
	next.OverlayRevision = u.overlaid
	// Report the on-disk configuration as pending even if it failed here, so that an operator sees that it is still
	// there and can retry it.
	if u.onDisk != u.configs.Adopted {
		next.OfferedConfig = u.onDisk
	}
	if next != old {
		u.view.Store(next)
	}
}

// configOf reads a stored configuration. An empty hash means the adopted one.
func (u *Updater) configOf(hash string) (configuration, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.configs.Adopted == "" {
		return configuration{}, errors.New("the node is waiting for its first configuration")
	}
	if hash == "" || hash == u.configs.Adopted {
		return u.adopted, nil
	}
	return u.configs.get(hash)
}

// Become restarts the node with the given version and configuration, while holding Node.Changing.
func (u *Updater) Become(ctx context.Context, tag, config string, progress func(percent int, text string)) error {
	u.Node.Changing.Lock() // automatic restarts do not hold this lock
	defer u.Node.Changing.Unlock()
	return u.become(ctx, tag, config, progress)
}

// hostFaultTimeout is how long a node change waits for a host fault to clear.
const hostFaultTimeout = time.Minute

// become stops the node, switches its version and configuration, and starts it. The files on disk always determine the
// next start, so a process that dies midway comes back with either the old or the new version, and either the old or
// the new configuration.
func (u *Updater) become(ctx context.Context, tag, config string, progress func(percent int, text string)) error {
	v, conf, err := u.next(tag, config)
	if err != nil {
		return err
	}
	progress(0, "stopping the node")
	if err := u.Node.Supervisor.Stop(ctx); err != nil {
		return errors.Join(fmt.Errorf("the node was not stopped: %w", err), u.Node.StartNode(ctx))
	}
	u.restartedAt.Store(u.Now())
	err = u.switchTo(v, conf)
	until := u.Now().Add(hostFaultTimeout)
	for ; errors.Is(err, syscall.ENOSPC) && u.Now().Before(until); err = u.switchTo(v, conf) {
		progress(0, "waiting for free space in its home")
		if clock.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	if err != nil {
		return errors.Join(err, u.Node.StartNode(ctx))
	}
	progress(50, strings.TrimSpace("starting the node "+v.Tag))
	if err := u.Node.Outlast(ctx, u.Node.StartNode(ctx), hostFaultTimeout); err != nil {
		return u.blameCrash(err)
	}
	progress(100, "the node answers")
	u.needsCleanup.Store(true)
	u.poke()
	return nil
}

// next loads a version and a configuration ("" means the current one) and checks that a node can start with them.
func (u *Updater) next(tag, config string) (version, configuration, error) {
	v, err := u.version(tag)
	if err != nil {
		return v, configuration{}, err
	}
	conf, err := u.configOf(config)
	if err != nil {
		return v, conf, err
	}
	b, err := conf.build(u.Settings, v)
	if err != nil {
		return v, conf, err
	}
	u.refresh()
	u.mu.Lock()
	defer u.mu.Unlock()
	return v, conf, cmp.Or(u.configs.checkKeys(b.BLSKeys), u.checkFolders(conf, v))
}

// switchTo selects a version and a configuration for the next start, each atomically, and records the previous ones.
func (u *Updater) switchTo(v version, conf configuration) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	defer u.publishView(func(*operations.UpdaterView) {})
	hash, err := u.configs.put(conf)
	if err != nil {
		return err
	}
	u.step("keep the configuration")
	if now, err := u.versions.Current(); err != nil || now.Tag != v.Tag {
		err := u.configs.update(func(k *configIndex) {
			k.Version = cmp.Or(now.Tag, k.Version)
			k.Linked = ""
		})
		if err != nil {
			return err
		}
		u.step("note the version before")
		if err := u.versions.Switch(v.Tag); err != nil {
			return withHint(err)
		}
		u.step("switch")
		u.Log.Info("nodeos version changed", "from", now.Tag, "to", v.Tag)
	}
	if hash != u.configs.Adopted {
		u.Log.Info("node configuration changed", "from", u.configs.Adopted, "to", hash)
	}
	if err := u.configs.adopt(hash); err != nil {
		return err
	}
	u.step("adopt the configuration")
	u.adopted = conf
	u.outdated = false
	return nil
}
