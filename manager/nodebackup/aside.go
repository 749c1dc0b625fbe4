package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/logkey"
	"roundtable/node"
)

// Chain data is deleted file by file, and only if it is known to be expendable. Everything else stays in a folder aside
// and is reported by Kept until an operator removes it.

var (
	blockFile   = regexp.MustCompile(`^(blocks(-\d+-\d+)?)\.(log|index)$`)
	historyFile = regexp.MustCompile(`_history(-\d+-\d+)?\.(log|index)$`)
)

// file is anything but a folder. Links are not followed.
type file struct {
	path string
	rel  string      // below the folder that was searched
	info fs.FileInfo // nil if it cannot be read
}

// filesIn lists the files below a folder, and the folders that cannot be read.
func filesIn(dir string) (all []file) {
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || err == nil && e.IsDir() {
			return nil
		}
		f := file{path: path}
		f.rel, _ = filepath.Rel(dir, path)
		if err == nil {
			f.info, _ = e.Info()
		}
		all = append(all, f)
		return nil
	})
	return all
}

// expendable reports whether nothing is lost with a file, or soon will be. reproducible means that what nodeos wrote in
// its folder came from a backup and from peers just now.
func (r *Runner) expendable(f file, reproducible bool) (now, soon bool) {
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
	case !f.info.Mode().IsRegular() || block == nil && !historyFile.MatchString(name):
		return false, false
	case reproducible:
		return true, false
	case block == nil:
		return f.info.Size() == 0, false
	case folder != "": // an archive belongs to the operator
		return false, false
	}
	log := filepath.Join(filepath.Dir(f.path), block[1]+".log")
	if !exists(log) {
		return true, false // an index alone
	}
	return r.nodeLayout().Supersedes(log)
}

// prune deletes the expendable files below a folder, and then the empty folders.
func (r *Runner) prune(dir string, reproducible bool) (err error) {
	// All are judged first, since a log is judged with its index. The log goes before its index for the same reason.
	doomed := slices.DeleteFunc(filesIn(dir), func(f file) bool {
		now, _ := r.expendable(f, reproducible)
		return !now
	})
	for _, f := range slices.Backward(doomed) {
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
	for _, name := range names(dir) {
		removeEmpty(filepath.Join(dir, name))
	}
	_ = os.Remove(dir)
}

// reproducible reports whether the new data of a name came from a source that still has it, or from peers since then.
// Before the node was up that is not certain: an operator may have copied data in to help a start that keeps failing.
func (s *swap) reproducible(name string) bool {
	return s.Up || slices.Contains(s.New, name) && (s.Operation != 0 || s.State == swapMoving)
}

// clearAway empties the place of a name's new data: it deletes what is expendable and sets the rest aside. The caller
// holds r.mu.
func (r *Runner) clearAway(name string) error {
	s := r.swap
	dir, entries, aside := r.data(), []string{name}, r.data(asideFolder)
	var err error
	if fixed := s.Fixed[name]; fixed != "" {
		dir, aside = fixed, filepath.Join(fixed, asideWithin)
		entries, err = s.contents(name, dir)
	}
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(entry string) bool { return !exists(filepath.Join(dir, entry)) })
	if len(entries) == 0 {
		return nil
	}
	to := filepath.Join(aside, r.asideName(suffixFound))
	if err := r.setAside(dir, entries, to); err != nil {
		return err
	}
	if err := r.prune(to, s.reproducible(name)); err != nil {
		return fmt.Errorf("delete the leftovers of an unfinished start: %w", err)
	}
	_ = os.Remove(aside) // only if empty
	return nil
}

// setAside moves entries of a folder to a new folder aside.
func (r *Runner) setAside(dir string, entries []string, to string) error {
	if len(entries) == 0 {
		return nil
	}
	if err := errors.Join(os.MkdirAll(to, 0o755), r.sync(filepath.Dir(to))); err != nil {
		return err
	}
	for _, entry := range entries {
		if err := r.move(filepath.Join(dir, entry), filepath.Join(to, entry)); err != nil {
			return err
		}
	}
	r.poke()
	return nil
}

// asideName returns an unused name for a folder aside: the time and a suffix.
func (r *Runner) asideName(suffix string) string {
	stamp, folders := r.now().UTC().Format(asideTime), r.asides()
	for n, name := 2, stamp+"-"+suffix; ; n, name = n+1, fmt.Sprintf("%s.%d-%s", stamp, n, suffix) {
		if !slices.ContainsFunc(folders, func(folder string) bool { return exists(filepath.Join(folder, name)) }) {
			return name
		}
	}
}

// asides are all folders that may hold data moved aside.
func (r *Runner) asides() []string {
	l, all := r.nodeLayout(), []string{r.data(asideFolder)}
	for _, dir := range []string{l.State, l.Blocks, r.data("state"), r.data("blocks"), r.data("state-history"), r.localFolder()} {
		if dir = filepath.Join(resolved(dir), asideWithin); !slices.Contains(all, dir) {
			all = append(all, dir)
		}
	}
	return all
}

// settledAside returns since when a folder aside has been there; false if it is not Roundtable's, or if a swap may
// still put it back.
func (r *Runner) settledAside(name string) (at time.Time, ok bool) {
	at, err := time.Parse(asideTime, name[:min(len(asideTime), len(name))])
	s, unsettled := r.unsettled()
	return at, err == nil && (!unsettled || filepath.Base(s.Aside) != name)
}

// droppable is settledAside for folders whose expendable files may be deleted. While another swap is unsettled none may:
// the blocks that supersede theirs could be discarded again.
func (r *Runner) droppable(name string) (at time.Time, ok bool) {
	at, ok = r.settledAside(name)
	s, unsettled := r.unsettled()
	safe := !unsettled || len(s.Only) == 1 || strings.HasSuffix(name, suffixDirty)
	return at, ok && safe && !strings.HasSuffix(name, suffixBlocks)
}

// Kept describes the former data that only an operator removes.
type Kept struct {
	Folders int
	Bytes   int64
	Dir     string // the oldest folder
	What    string // the most valuable thing in it
}

// Kept returns the result of the last look at the folders aside. It never blocks.
func (r *Runner) Kept() Kept { return *r.kept.Load() }

// keptLook is how soon the removal of kept data is noticed.
const keptLook = 5 * time.Second

// dropAside prunes the expired folders aside, updates Kept, and returns the time until the next one expires; 0 means
// never.
func (r *Runner) dropAside(ctx context.Context) (next time.Duration) {
	var kept Kept
	for _, folder := range r.asides() {
		for _, name := range names(folder) {
			at, settled := r.settledAside(name)
			if !settled || ctx.Err() != nil {
				continue
			}
			path, left := filepath.Join(folder, name), r.cfg().Backup.KeepOld.D()-r.now().Sub(at)
			if strings.HasSuffix(name, suffixDirty) {
				left = 0 // nodeos cannot load it
			}
			if _, ok := r.droppable(name); ok && left <= 0 {
				r.drop(path)
			} else if ok && (next == 0 || left < next) {
				next = left
			}
			kept.add(path, r.irreplaceable(path, left > 0))
		}
	}
	r.kept.Store(&kept)
	return next
}

// drop prunes a folder aside and logs the result.
func (r *Runner) drop(dir string) {
	before := len(filesIn(dir))
	if err := r.prune(dir, false); err != nil {
		r.log.Warn("the node's former data is still there", "folder", dir, logkey.Err, err)
	} else if left := len(filesIn(dir)); left < before {
		r.log.Info("the node's former data is dropped", "folder", dir, "files_kept", left)
	}
}

// irreplaceable lists the files of a folder aside that will not be deleted. While it is young, blocks that the node is
// about to get again do not count.
func (r *Runner) irreplaceable(dir string, young bool) []file {
	if strings.HasSuffix(dir, suffixBlocks) {
		return filesIn(dir)
	}
	return slices.DeleteFunc(filesIn(dir), func(f file) bool {
		now, soon := r.expendable(f, false)
		return now || soon && young
	})
}

// valuables describes kept files by their paths, the most valuable first.
var valuables = []struct {
	path *regexp.Regexp
	what string
}{
	{regexp.MustCompile(`^state-history/|` + historyFile.String()), "state history"},
	{regexp.MustCompile(`trace_.*\.c?log$`), "traces"},
	{regexp.MustCompile(`blocks(-\d+-\d+)?\.log$`), "blocks"},
	{regexp.MustCompile(`snapshot-.*\.bin$`), "chain snapshots"},
	{regexp.MustCompile(``), "unknown files"},
}

// add counts a folder if it has files.
func (k *Kept) add(dir string, files []file) {
	if len(files) == 0 {
		return
	}
	k.Folders++
	for _, f := range files {
		if f.info != nil {
			k.Bytes += allocated(f.info)
		}
	}
	if k.Dir != "" && filepath.Base(k.Dir) <= filepath.Base(dir) {
		return
	}
	for _, v := range valuables {
		if slices.ContainsFunc(files, func(f file) bool { return v.path.MatchString(f.rel) }) {
			k.Dir, k.What = dir, v.what
			return
		}
	}
}
