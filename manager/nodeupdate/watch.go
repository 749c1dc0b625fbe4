package nodeupdate

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/clock"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
	"roundtable/internal/feature/finalizerkey"
	"roundtable/logkey"
	"roundtable/watch"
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
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() { u.watchStability(ctx) })
	watching.Go(func() { u.checkReplacements(ctx) })
	watching.Go(func() { u.guardKeys(ctx) })
	watched := u.files()
	changed, stop := u.watch(ctx, watched)
	defer func() { stop() }()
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
			return nil
		case <-changed:
			debounce.Reset(debounceDelay)
		case <-u.wake:
			if files := u.files(); !slices.Equal(files, watched) {
				stop()
				watched = files
				changed, stop = u.watch(ctx, watched)
			}
			debounce.Reset(debounceDelay)
		case <-stateTimer.C:
			stateTimer.Reset(clock.NextTick(stateInterval))
			u.saveVotes(voteSaveSlots)
			s, _ := cluster.View()
			u.startWithFallback(ctx, s)
			caughtUp = caughtUp || cluster.Barrier(ctx) == nil
			if !caughtUp {
				continue
			}
			u.cluster.Store(&cluster)
			s, _ = cluster.View()
			if u.follow(s) || u.hasNewKeys() {
				debounce.Reset(debounceDelay)
			}
			u.restartForKeys(ctx, s)
			u.followSuppliedKeys(ctx, s)
			u.cleanUp(s)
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

// watch watches files until stop is called. stop returns once all goroutines have exited.
func (u *Updater) watch(ctx context.Context, files []string) (changed <-chan []string, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	changed = watch.Files(ctx, u.Log, files...)
	return changed, func() {
		cancel()
		for range changed { // until it is closed
		}
	}
}

func (u *Updater) files() []string {
	c := u.Config()
	list := []string{loggingFile(c), filepath.Join(c.Manager.Home, finalizerkey.File)}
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
	if s, ok := u.State(); ok && u.follow(s) {
		u.poke()
	}
}

// follow persists what the cluster's state says about this member, for the manager's next start. It reports whether the
// configuration, or its validity, may have changed.
func (u *Updater) follow(s *fsm.State) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	before, me := u.configs.configIndex, u.Config().Manager.ID
	err := u.configs.update(func(k *configIndex) {
		k.Overlay, k.Overlaid, k.Unproven, k.Refused, k.Others = s.Cluster.Overlay, s.Cluster.Overlaid, s.Cluster.Proven != nil, s.Homes[me].Refused, othersKeys(s, me)
		if k.Linked == "" || k.Linked != s.Homes[me].Tag { // otherwise it is what a switch by hand replaces
			k.Linked = u.View().Tag
		}
	})
	if err != nil {
		u.Log.Warn("cannot save the cluster's record of this node's configuration", logkey.Err, err)
		return false
	}
	if !before.same(u.configs.configIndex) {
		u.publishView(func(*operations.UpdaterView) {})
	}
	return before.Overlaid != u.configs.Overlaid || before.Overlay != u.configs.Overlay || !maps.Equal(before.Others, u.configs.Others)
}

// checkDisk reports the configuration on disk as pending if it is valid and differs from the node's.
func (u *Updater) checkDisk() {
	u.mu.Lock()
	defer u.mu.Unlock()
	defer u.publishView(func(*operations.UpdaterView) {})
	u.applyOverlayWhileWaiting()
	u.rescueGeneratedKey()
	previous := u.onDisk
	accepted := u.overlaid
	u.overlaid = u.configs.Overlaid
	v, _ := u.version("") // a broken version is not the configuration's fault
	local, b, err := u.read(u.configs.Overlay, u.adopted, v)
	if u.configs.Adopted == "" { // adoptFirstConfig will adopt it
		u.report("", "")
		if err != nil {
			u.reportNotStarted(err)
		}
		return
	}
	prefix := rejectedPrefix
	cause := fsm.Cause("")
	if err == nil {
		if err = u.configs.checkKeys(b.BLSKeys); err != nil && local.hash() == u.configs.Adopted {
			prefix = notStartedPrefix
			cause = fsm.CauseNodeNotStarted
		}
	}
	if err == nil {
		err = u.checkRemovedKeys(local)
	}
	if err == nil {
		err = u.checkFolders(local, u.currentVersion())
	}
	if err == nil {
		u.supplied.offered = b.BLSKeys
		u.onDisk, err = u.configs.put(local)
		err = errors.Join(err, u.saveConfigMap())
	}
	if err != nil {
		u.onDisk = ""
		if u.adopted.Overlay != u.configs.Overlay { // do not report the overlay as applied
			u.overlaid = accepted
		}
		u.report(cause, prefix+reason(err))
		return
	}
	u.report("", u.supplied.problem)
	switch u.onDisk {
	case previous, u.configs.Adopted:
	case u.configs.Refused:
		u.Log.Warn("new configuration failed before", "config", u.onDisk)
	default:
		u.needsCleanup.Store(true)
		if u.Node.Supervisor != nil && failsToStart(u.Node.Supervisor.Status()) {
			u.writtenWhileDown = u.onDisk
		}
		u.Log.Info("new configuration found", "config", u.onDisk, "runs", u.configs.Adopted)
	}
}

// cleanUp removes unused downloaded versions and configurations, but only after new ones were added, and only while no
// operation may need them.
func (u *Updater) cleanUp(s *fsm.State) {
	if slices.ContainsFunc(s.RunningOperations(), fsm.Operation.Rolling) || !u.needsCleanup.Swap(false) {
		return
	}
	u.mu.Lock()
	before := u.configs.Version
	me := s.Homes[u.Config().Manager.ID]
	err := u.configs.prune(u.onDisk, me.Config, me.Runs.Config, me.Runs.Offers)
	u.mu.Unlock()
	removed, retainErr := u.versions.Retain(u.Config().Upgrade.Keep, before, me.Tag, me.Runs.Tag)
	if len(removed) > 0 {
		u.Log.Info("old versions removed", "versions", strings.Join(removed, " "))
	}
	if err = errors.Join(err, retainErr); err != nil {
		u.Log.Warn("cannot remove old versions or configurations", logkey.Err, err)
	}
}
