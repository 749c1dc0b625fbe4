package nodebackup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/logkey"
	"roundtable/meter"
	"roundtable/node"
)

// A state that nodeos cannot load after a kill or a power loss is moved aside and rebuilt from a local chain snapshot and the block log (fact 18). If
// the log does not fit either, the snapshot is used alone and the log is kept aside. All of this is a swap, so a crash at any point leaves one of the
// two data sets complete. finalizers/ stays.

// Suffixes of the folders aside.
const (
	suffixDirty  = "dirty"  // a state that no nodeos can load: removed once the node is up without it
	suffixState  = "state"  // a state that another version may load
	suffixBlocks = "blocks" // a block log that did not fit: never removed
	suffixFound  = "found"  // files that were in the way of a start
)

// unloadable are the exit causes that a different state may cure. Port, configuration and memory errors are not among them.
var unloadable = []node.Cause{
	node.CauseDirty, node.CauseCorruptState, node.CauseOtherBuild, node.CauseReplayRequired, node.CauseReplayRefused, node.CauseStartTimeout,
}

// spoiled are the causes of a failed start from a chain snapshot that another snapshot may cure.
var spoiled = append([]node.Cause{node.CauseBadSnapshot, node.CauseCorruptBlocks, node.CauseSIGSEGV}, unloadable...)

// unfinished reports a state left by an incomplete first start, which no later start can load (fact 56).
func unfinished(e node.Exit) bool {
	return slices.ContainsFunc(append([]string{e.Detail}, e.Lines...), func(line string) bool {
		return strings.Contains(line, "state database version pre-dates versioning") ||
			strings.Contains(line, "database_header_object in read only database")
	})
}

// Rescue is called by the supervisor and replaces data that nodeos cannot load.
func (r *Runner) Rescue(exit node.Exit) (again bool, wait string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.blocked != "" || r.swap != nil && !r.swap.Rescue {
		return false, "" // a restore or a bootstrap is in progress
	}
	var err error
	switch {
	case r.swap == nil:
		again, wait, err = r.beginRescue(exit)
	case r.swap.Up:
	case r.swap.Snapshot == "" && unfinished(exit): // the rescue's own start failed, too
		if err = r.settleLocked(); err == nil {
			again, wait, err = r.beginRescue(exit)
		}
	case slices.Contains(spoiled, exit.Cause):
		again, err = r.nextRescue(exit)
	}
	if err != nil {
		r.log.Error("the node's state cannot be replaced", logkey.Err, err)
		return false, ""
	}
	return again, wait
}

// beginRescue replaces a state if there is something to rebuild it from. The caller holds r.mu.
func (r *Runner) beginRescue(exit node.Exit) (again bool, wait string, err error) {
	fresh := unfinished(exit)
	if !fresh && !slices.Contains(unloadable, exit.Cause) || exit.Cause == node.CauseStartTimeout && !exit.Suspect {
		return false, "", nil
	}
	c, err := r.holds()
	if err != nil {
		return false, "", err
	}
	next := swap{Rescue: true, Only: []string{"state"}, Backup: "the blocks that are there"}
	switch shots := r.usable(c); {
	case len(shots) > 0:
		next.Snapshot, next.Backup = shots[0].Path, "the chain snapshot "+shots[0].Path
		if wait = r.stateRoom(); wait != "" {
			return false, wait, nil
		}
	case fresh && c.Unindexed: // nodeos will say what the block log lacks
	case fresh && c.Last <= 1: // a chain without blocks
		next.Only, next.Backup = []string{"state", "blocks"}, "nothing: its first start failed"
	case fresh && c.Replayable():
	default:
		return false, "", nil
	}
	r.log.Warn("nodeos cannot load its state: it is moved aside and made anew", "from", next.Backup, logkey.Reason, exit.String())
	suffix := suffixState
	if exit.Dirty() || fresh {
		suffix = suffixDirty
	}
	return true, "", r.exchange(next, suffix)
}

// nextRescue tries the snapshot before the one that failed, and the newest one without the block log if all fail. The caller holds r.mu.
func (r *Runner) nextRescue(exit node.Exit) (again bool, err error) {
	next := *r.swap
	if next.Snapshot == "" {
		return false, nil
	}
	next.Tried = append(slices.Clone(next.Tried), next.Snapshot)
	c, err := r.holds()
	if err != nil {
		return false, err
	}
	left := slices.DeleteFunc(r.usable(c), func(f node.SnapshotFile) bool { return slices.Contains(next.Tried, f.Path) })
	switch {
	case len(next.Only) == 0: // already without the block log
		if left = nil; exit.Cause == node.CauseBadSnapshot {
			left = slices.DeleteFunc(r.snapshots(), func(f node.SnapshotFile) bool { return slices.Contains(next.Tried, f.Path) })
		}
	case len(left) == 0:
		return r.withoutLog(exit, next.Tried)
	}
	if len(left) == 0 {
		r.log.Error("no chain snapshot restores the node", "tried", next.Tried, logkey.Reason, exit.String())
		r.useless = append(r.useless, next.Tried...)
		return false, r.putBackLocked()
	}
	next.Snapshot = left[0].Path
	r.log.Warn("the node does not start from a chain snapshot: trying the next one", "failed", r.swap.Snapshot,
		"next", next.Snapshot, logkey.Reason, exit.String())
	return true, r.writeSwap(&next, "another snapshot")
}

// withoutLog starts from the newest snapshot alone and keeps the block log aside. The state to be replaced stays aside. The caller holds r.mu.
func (r *Runner) withoutLog(exit node.Exit, tried []string) (again bool, err error) {
	shots := r.snapshots()
	if exit.Cause == node.CauseBadSnapshot {
		shots = slices.DeleteFunc(shots, func(f node.SnapshotFile) bool { return slices.Contains(tried, f.Path) })
	}
	if err := r.putBackLocked(); err != nil {
		return false, err
	}
	if len(shots) == 0 {
		r.useless = append(r.useless, tried...)
		return false, nil
	}
	r.log.Error("the node's block log cannot be used", "from", shots[0].Path, logkey.Reason, exit.String())
	text := fmt.Sprintf("the node's block log cannot be used (%s): the node restarts from %s, "+
		"and its former data is kept in %s", exit.String(), shots[0].Path, r.data(asideFolder))
	r.alarm("blocks", "", text)
	next := swap{Rescue: true, Snapshot: shots[0].Path, Backup: "the chain snapshot " + shots[0].Path}
	return true, r.exchange(next, suffixBlocks)
}

// putBackLocked is putBack for a caller that holds r.mu.
func (r *Runner) putBackLocked() error {
	next := *r.swap
	next.State = swapBack
	if err := r.writeSwap(&next, "begin to put back"); err != nil {
		return err
	}
	return r.moveBack()
}

// remakeState rebuilds a missing state if there are blocks, such as after the reboot of a machine that kept it in memory. nodeos would refuse to
// start or replay all blocks. The caller holds r.mu.
func (r *Runner) remakeState() error {
	if r.swap != nil {
		return nil
	}
	c, err := r.holds()
	if err != nil || c.Memory || c.Last <= 1 {
		return nil //nolint:nilerr // nodeos will say what is wrong
	}
	shots := r.usable(c)
	if len(shots) == 0 {
		return nil
	}
	r.log.Warn("the node has blocks but no state: rebuilding the state", "from", shots[0].Path)
	return r.exchange(swap{Rescue: true, Only: []string{"state"}, Snapshot: shots[0].Path, Backup: "the chain snapshot " + shots[0].Path}, suffixDirty)
}

// nodeLayout is the location of the node's files according to the configuration of its last start.
func (r *Runner) nodeLayout() node.Layout {
	c := r.cfg().Node
	return node.LayoutOf(c.ConfigDir, c.DataDir, c.Args)
}

func (r *Runner) holds() (node.Contents, error) {
	c, err := r.nodeLayout().Holds()
	if err != nil {
		return c, err
	}
	return c, nil
}

// usable are the chain snapshots that fit the block log, newest first: nodeos needs the snapshot's block, or the one after it, in the log.
func (r *Runner) usable(c node.Contents) []node.SnapshotFile {
	return slices.DeleteFunc(r.snapshots(), func(f node.SnapshotFile) bool {
		return f.Num != 0 && c.Last != 0 && (f.Num > c.Last || f.Num+1 < c.First)
	})
}

// Restorable reports whether the node can start from a local chain snapshot.
func (r *Runner) Restorable() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, err := r.holds()
	return err == nil && len(r.usable(c)) > 0
}

// snapshots are all local chain snapshots that have not failed, newest first: Roundtable's, the operator's, and those in the configuration.
func (r *Runner) snapshots() []node.SnapshotFile {
	layout := r.nodeLayout()
	var all []node.SnapshotFile
	for _, dir := range append([]string{r.localFolder(), layout.Snapshots}, r.upgradeFolders()...) {
		layout.Snapshots = dir
		if c, err := layout.Holds(); err == nil {
			all = append(all, c.Snapshots...)
		}
	}
	for _, file := range []string{r.bootSnapshot(), r.cfg().Bootstrap.Snapshot, r.given} {
		if info, err := os.Stat(file); err == nil && filepath.IsAbs(file) && info.Mode().IsRegular() && readable(file) {
			all = append(all, node.SnapshotFile{Path: file, Size: info.Size()})
		}
	}
	slices.SortStableFunc(all, func(a, b node.SnapshotFile) int { return cmp.Compare(b.Num, a.Num) })
	return slices.DeleteFunc(all, func(f node.SnapshotFile) bool { return slices.Contains(r.useless, f.Path) })
}

// stateRoom returns why there is no room for a second state next to the one moved aside; "" if there is room.
func (r *Runner) stateRoom() string {
	dir := r.nodeLayout().State
	info, err := os.Stat(filepath.Join(dir, "shared_memory.bin"))
	if errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	free, ferr := r.free(dir)
	if err != nil || ferr != nil || uint64(allocated(info)) <= free { //nolint:gosec // a file's size
		return ""
	}
	return fmt.Sprintf("nodeos cannot load its state, and there is not enough space for a new one: "+
		"%s of the %s needed are free in %s (hint: free some space, or delete the unusable state)",
		meter.FormatSize(int64(min(free, 1<<62))), meter.FormatSize(allocated(info)), dir) //nolint:gosec // bounded
}
