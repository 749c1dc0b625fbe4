package update

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/watch"
	"roundtable/node/finalizer"
)

const (
	debounceDelay = time.Second // delay between a file's last change and reading it
	stateInterval = time.Second // interval for checking the cluster's state

	recheckInterval = 10 * time.Second // interval for rechecking a rejected configuration
)

// stateView is the part of the cluster that an Updater needs.
type stateView interface {
	View() (*fsm.State, <-chan struct{})
	Barrier(ctx context.Context) error
}

// Run watches the files and the cluster's state until ctx ends, and reports a pending rollout when the configuration on
// disk differs from the node's.
func (u *Updater) Run(ctx context.Context, cluster stateView) error {
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	background.Go(func() { u.watchStability(ctx) })
	background.Go(func() { u.checkReplacements(ctx) })
	background.Go(func() { u.guardKeys(ctx) })
	u.watchChanges(ctx, cluster)
	return nil
}

// watchChanges checks the configuration whenever it may have changed, until ctx ends. Most causes only restart the
// debounce timer, so that a burst of changes is checked once.
func (u *Updater) watchChanges(ctx context.Context, cluster stateView) {
	files := fileWatch{log: u.Log}
	files.start(ctx, u.configFiles())
	defer files.stop()
	stateTimer := time.NewTimer(clock.NextTick(stateInterval))
	defer stateTimer.Stop()
	debounce := time.NewTimer(debounceDelay)
	defer debounce.Stop()
	recheck := time.NewTicker(recheckInterval)
	defer recheck.Stop()

	caughtUp := false // whether View is current; false while the log is replayed after a restart
	for {
		select {
		case <-ctx.Done():
			return

		case <-files.changed:
			debounce.Reset(debounceDelay)

		case <-u.wake:
			files.switchTo(ctx, u.configFiles())
			debounce.Reset(debounceDelay)

		case <-stateTimer.C:
			stateTimer.Reset(clock.NextTick(stateInterval))
			u.actOnAnyState(ctx, cluster)
			if !caughtUp {
				caughtUp = cluster.Barrier(ctx) == nil
			}
			if caughtUp {
				u.actOnCurrentState(ctx, cluster, debounce)
			}

		case <-debounce.C:
			u.checkDiskAndChain(ctx)

		case <-recheck.C:
			if u.invalid.Load() || u.removesKeys() { // a disk, mount or registration may change while the files do not
				u.checkDiskAndChain(ctx)
			}

		case <-u.configMapChanged:
			u.checkDiskAndChain(ctx)
		}
	}
}

// actOnAnyState does the periodic work that must go on even if the cluster's state is out of date.
func (u *Updater) actOnAnyState(ctx context.Context, cluster stateView) {
	u.saveVotes(voteSaveSlots)
	s, _ := cluster.View()
	u.startWithFallback(ctx, s)
}

// actOnCurrentState does the periodic work that needs the cluster's current state, and makes that available to State.
// If the configuration may have changed, it schedules a check with debounce.
func (u *Updater) actOnCurrentState(ctx context.Context, cluster stateView, debounce *time.Timer) {
	u.cluster.Store(&cluster)
	s, _ := cluster.View()
	changed := u.follow(s)
	if !changed {
		changed = u.noteSignerKeys()
	}
	if changed {
		debounce.Reset(debounceDelay)
	}
	u.restartForKeys(ctx, s)
	u.followSuppliedKeys(ctx, s)
	u.cleanUp(s)
}

// fileWatch watches a list of files, which can be replaced. Only one goroutine may use it.
type fileWatch struct {
	log     *slog.Logger
	paths   []string
	changed <-chan []string // replaced along with paths
	cancel  context.CancelFunc
}

func (w *fileWatch) start(ctx context.Context, paths []string) {
	ctx, w.cancel = context.WithCancel(ctx)
	w.paths = paths
	w.changed = watch.Files(ctx, w.log, paths...)
}

// stop returns once all goroutines of the watch have exited.
func (w *fileWatch) stop() {
	w.cancel()
	for range w.changed { // until it is closed
	}
}

// switchTo watches other files from now on, unless they are the same.
func (w *fileWatch) switchTo(ctx context.Context, paths []string) {
	if slices.Equal(paths, w.paths) {
		return
	}
	w.stop()
	w.start(ctx, paths)
}

// configFiles returns the files that the node's configuration is read from.
func (u *Updater) configFiles() []string {
	c := u.Config()
	list := []string{loggingFile(c), filepath.Join(c.Manager.Home, finalizer.File)}
	if file, _ := c.Template(); file != "" {
		list = append(list, file)
	}
	return list
}

// State returns the cluster's state once it is known to be current.
func (u *Updater) State() (*fsm.State, bool) {
	c := u.cluster.Load()
	if c == nil {
		return nil, false
	}
	s, _ := (*c).View()
	return s, true
}

// refresh applies the current cluster state, if it is known.
func (u *Updater) refresh() {
	s, known := u.State()
	if !known {
		return
	}
	changed := u.follow(s)
	if changed {
		u.poke()
	}
}

// follow persists what the cluster's state says about this member, for the manager's next start. It reports whether the
// configuration, or its validity, may have changed.
func (u *Updater) follow(s *fsm.State) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	before := u.configs.configIndex
	me := u.Config().Manager.ID
	home := s.Homes[me]
	err := u.configs.update(func(k *configIndex) {
		k.Overlay = s.Cluster.Overlay
		k.OverlayRevision = s.Cluster.OverlayRevision
		k.OverlayUnconfirmed = s.Cluster.PreviousOverlay != nil
		k.Refused = home.RefusedConfig
		k.Others = othersKeys(s, me)
		if k.Linked == "" || k.Linked != home.Tag { // otherwise it is what a switch by hand replaces
			k.Linked = u.View().Tag
		}
	})
	if err != nil {
		u.Log.Warn("cannot save the cluster's record of this node's configuration", logkey.Err, err)
		return false
	}
	after := u.configs.configIndex
	if !before.same(after) {
		u.publishView(func(*operations.UpdaterView) {})
	}
	overlayChanged := before.OverlayRevision != after.OverlayRevision || before.Overlay != after.Overlay
	return overlayChanged || !maps.Equal(before.Others, after.Others)
}

// cleanUp removes unused downloaded versions and configurations, but only after new ones were added, and only while no
// operation may need them.
func (u *Updater) cleanUp(s *fsm.State) {
	if slices.ContainsFunc(s.RunningOperations(), fsm.Operation.Rolling) {
		return
	}
	needed := u.needsCleanup.Swap(false)
	if !needed {
		return
	}
	u.mu.Lock()
	before := u.configs.Version
	me := s.Homes[u.Config().Manager.ID]
	err := u.configs.prune(u.onDisk, me.Config, me.Reported.Config, me.Reported.OfferedConfig)
	u.mu.Unlock()
	removed, retainErr := u.versions.Retain(u.Config().Upgrade.Keep, before, me.Tag, me.Reported.Tag, u.Config().Node.Path)
	if len(removed) > 0 {
		u.Log.Info("old versions removed", "versions", strings.Join(removed, " "))
	}
	err = errors.Join(err, retainErr)
	if err != nil {
		u.Log.Warn("cannot remove old versions or configurations", logkey.Err, err)
	}
}
