package nodedata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// Chain data is deleted file by file, and only if it is known to be expendable. Everything else stays in a set-aside
// folder, and Kept reports it until an operator removes it.

var (
	blockFile   = regexp.MustCompile(`^(blocks(-\d+-\d+)?)\.(log|index)$`)
	historyFile = regexp.MustCompile(`_history(-\d+-\d+)?\.(log|index)$`)
)

// expendable reports whether a file can be deleted without loss, now or soon. reproducible means that the folder's data
// was just fetched from a backup or peers, and can be fetched again.
func (m *Mover) expendable(f file, reproducible bool) (now, soon bool) {
	folder, name := filepath.Split(f.rel)
	for _, top := range []string{discardedFolder + "/", "blocks/", "state/"} {
		folder = strings.TrimPrefix(folder, top)
	}
	block := blockFile.FindStringSubmatch(name)
	switch {
	case f.info == nil:
		return false, false
	case node.IsStateFile(name):
		return folder == "" || folder == "reversible/", false
	case !f.info.Mode().IsRegular() || (block == nil && !historyFile.MatchString(name)):
		return false, false
	case reproducible:
		return true, false
	case block == nil:
		return f.info.Size() == 0, false
	case folder != "": // archived blocks belong to the operator
		return false, false
	}
	log := filepath.Join(filepath.Dir(f.path), block[1]+".log")
	if fsutil.IsMissing(log) { // an index alone is useless
		return true, false
	}
	if dir := filepath.Dir(log); m.isShortLog(dir) {
		passed := m.nodeIsPastLog(dir)
		return passed, !passed
	}
	return m.paths.Layout().Supersedes(log)
}

// prune deletes the expendable files below a folder, and then the empty folders.
func (m *Mover) prune(dir string, reproducible bool) (err error) {
	// Classify all files first, since classifying a log requires its index. For the same reason, delete a log before
	// its index.
	unneeded := slices.DeleteFunc(filesIn(dir), func(f file) bool {
		now, _ := m.expendable(f, reproducible)
		return !now
	})
	for _, f := range slices.Backward(unneeded) {
		err = errors.Join(err, os.Remove(f.path))
	}
	removeEmpty(dir)
	return err
}

// removeEmpty removes the folders of a tree that contain no file.
func removeEmpty(dir string) {
	if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
		return
	}
	for _, name := range Subfolders(dir) {
		removeEmpty(filepath.Join(dir, name))
	}
	_ = os.Remove(dir)
}

// reproducible reports whether the new data in the named folder can be fetched again, from its source or from peers.
// That is uncertain until the node has started, because an operator may have copied data in to fix a failing start.
func (s *Swap) reproducible(name string) bool {
	return s.Up || (slices.Contains(s.New, name) && (s.Operation != 0 || s.State == Moving))
}

// clearNewData removes the new data from the named folder. It deletes what is expendable and sets the rest aside. The
// caller holds m.mu.
func (m *Mover) clearNewData(name string) error {
	s := m.swap
	dir := m.paths.Data()
	entries := []string{name}
	aside := m.paths.Data(AsideFolder)
	var err error
	if fixed := s.Fixed[name]; fixed != "" {
		dir = fixed
		aside = filepath.Join(fixed, innerAsideFolder)
		entries, err = s.contents(name, dir)
	}
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(entry string) bool { return fsutil.IsMissing(filepath.Join(dir, entry)) })
	if len(entries) == 0 {
		return nil
	}
	to := filepath.Join(aside, m.asideName(suffixFound))
	if err := m.setAside(dir, entries, to); err != nil {
		return err
	}
	if err := m.prune(to, s.reproducible(name)); err != nil {
		return fmt.Errorf("delete the leftovers of an unfinished start: %w", err)
	}
	_ = os.Remove(aside) // only if empty
	return nil
}

// setAside moves entries of a folder to a new set-aside folder.
func (m *Mover) setAside(dir string, entries []string, to string) error {
	if len(entries) == 0 {
		return nil
	}
	if err := errors.Join(os.MkdirAll(to, 0o755), m.sync(filepath.Dir(to))); err != nil {
		return err
	}
	for _, entry := range entries {
		if err := m.move(filepath.Join(dir, entry), filepath.Join(to, entry)); err != nil {
			return err
		}
	}
	m.wakePruner()
	return nil
}

// asideName returns an unused name for a set-aside folder: the time and a suffix.
func (m *Mover) asideName(suffix string) string {
	stamp := m.now().UTC().Format(asideTimeLayout)
	folders := m.asideFolders()
	for n, name := 2, stamp+"-"+suffix; ; n, name = n+1, fmt.Sprintf("%s.%d-%s", stamp, n, suffix) {
		isTaken := func(folder string) bool { return fsutil.IsPresent(filepath.Join(folder, name)) }
		if !slices.ContainsFunc(folders, isTaken) {
			return name
		}
	}
}

// asideFolders returns all folders that may hold set-aside data.
func (m *Mover) asideFolders() []string {
	d := m.paths.Dirs()
	all := []string{m.paths.Data(AsideFolder)}
	for _, dir := range []string{
		d.State, d.Blocks, d.RetainedBlocks, d.StateHistory, cmp.Or(d.RetainedHistory, d.StateHistory), d.Traces,
		m.paths.Data("state"), m.paths.Data("blocks"), m.paths.Data("state-history"), m.paths.LocalFolder(),
	} {
		dir = filepath.Join(nodefiles.Resolve(dir), innerAsideFolder)
		if !slices.Contains(all, dir) {
			all = append(all, dir)
		}
	}
	return all
}

// setAsideAt returns when a folder was set aside. ok is false if Roundtable did not create it, or if a Swap may still
// restore it.
func (m *Mover) setAsideAt(name string) (at time.Time, ok bool) {
	at, err := time.Parse(asideTimeLayout, name[:min(len(asideTimeLayout), len(name))])
	s, unsettled := m.Unsettled()
	return at, err == nil && (!unsettled || filepath.Base(s.Aside) != name)
}

// droppable is like setAsideAt, but ok also means that the folder's expendable files may be deleted. They are kept
// while another Swap is uncommitted, because the blocks that supersede them could still be discarded.
func (m *Mover) droppable(dir string) (at time.Time, ok bool) {
	name := filepath.Base(dir)
	at, ok = m.setAsideAt(name)
	s, unsettled := m.Unsettled()
	safe := !unsettled || len(s.Only) == 1 || strings.HasSuffix(name, SuffixDirty)
	return at, ok && safe && !m.hasUnusableLog(dir)
}

// Kept describes set-aside data that only an operator may remove.
type Kept struct {
	Folders int
	Bytes   int64
	Dir     string // the oldest folder
	What    string // the most valuable kind of data kept
}

// Kept returns the result of the last check of the set-aside folders. It never blocks.
func (m *Mover) Kept() Kept { return *m.kept.Load() }

// keptCheckInterval is how often Run checks whether an operator has removed kept data.
const keptCheckInterval = 5 * time.Second

// PruneExpired prunes expired set-aside folders, updates Kept, and returns the time until the next folder expires, or 0
// if none will.
func (m *Mover) PruneExpired(ctx context.Context) (next time.Duration) {
	var kept Kept
	for _, folder := range m.asideFolders() {
		for _, name := range Subfolders(folder) {
			at, settled := m.setAsideAt(name)
			if !settled || ctx.Err() != nil {
				continue
			}
			path := filepath.Join(folder, name)
			left := m.paths.Config().Backup.KeepOld.D() - m.now().Sub(at)
			if strings.HasSuffix(name, SuffixDirty) {
				left = 0 // nodeos cannot load it
			}
			if _, ok := m.droppable(path); ok && left <= 0 {
				m.drop(path)
			} else if ok && (next == 0 || left < next) {
				next = left
			}
			kept.add(path, m.irreplaceable(path, left > 0))
		}
	}
	m.kept.Store(&kept)
	return next
}

func (m *Mover) drop(dir string) {
	before := len(filesIn(dir))
	if err := m.prune(dir, false); err != nil {
		m.log.Warn("the node's former data is still there", logkey.Text, "cannot delete the expired data",
			"folder", dir, logkey.Err, err)
	} else if left := len(filesIn(dir)); left < before {
		m.log.Info("the node's former data is dropped", "folder", dir, "files_kept", left)
	}
}

// irreplaceable lists the files in a set-aside folder that will not be deleted. If the folder has not expired yet, it
// omits blocks that the node is about to receive again.
func (m *Mover) irreplaceable(dir string, unexpired bool) []file {
	if m.hasUnusableLog(dir) {
		return filesIn(dir)
	}
	return slices.DeleteFunc(filesIn(dir), func(f file) bool {
		now, soon := m.expendable(f, false)
		return now || (soon && unexpired)
	})
}

// keptFileKinds classifies kept files by path, most valuable first.
var keptFileKinds = []struct {
	path  *regexp.Regexp
	label string
}{
	{regexp.MustCompile(`^state-history/|` + historyFile.String()), "state history"},
	{regexp.MustCompile(`trace_.*\.c?log$`), "traces"},
	{regexp.MustCompile(`blocks(-\d+-\d+)?\.log$`), "blocks"},
	{regexp.MustCompile(`snapshot-.*\.bin$`), "chain snapshots"},
	{regexp.MustCompile(``), "unknown files"},
}

func (k *Kept) add(dir string, files []file) {
	if len(files) == 0 {
		return
	}
	k.Folders++
	for _, f := range files {
		if f.info != nil {
			k.Bytes += Allocated(f.info)
		}
	}
	if k.Dir == "" || filepath.Base(dir) < filepath.Base(k.Dir) {
		k.Dir = dir
	}
	for _, v := range keptFileKinds {
		if v.label == k.What || slices.ContainsFunc(files, func(f file) bool { return v.path.MatchString(f.rel) }) {
			k.What = v.label
			return
		}
	}
}

// wakePruner makes Run check the set-aside folders now.
func (m *Mover) wakePruner() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// pruneInterval is the interval between checks while nothing is set aside.
const pruneInterval = time.Hour

// Run prunes set-aside folders and pre-upgrade snapshots, and keeps Kept up to date, until ctx ends.
func (m *Mover) Run(ctx context.Context) {
	var snapshotsChecked time.Time
	for {
		if time.Since(snapshotsChecked) >= pruneInterval {
			snapshotsChecked = time.Now()
			m.ExpireUpgradeSnapshots()
		}
		next := m.PruneExpired(ctx)
		switch {
		case next > 0: // backup.keep_old may be lowered meanwhile
			next = min(next, keptCheckInterval)
		case m.Kept().Folders > 0:
			next = keptCheckInterval
		default:
			next = pruneInterval
		}
		timer := time.NewTimer(next)
		select {
		case <-timer.C:
		case <-m.wake:
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil {
			return
		}
	}
}

// Suffixes of set-aside folders.
const (
	SuffixDirty  = "dirty"  // a state that no nodeos can load; removed once the node has started without it
	SuffixState  = "state"  // a state that another version may load
	SuffixBlocks = "blocks" // a block log that nodeos could not use
	suffixFound  = "found"  // files that were preventing a start
)
