package nodebackup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"roundtable/durable"
	"roundtable/logkey"
)

// swap is a replacement of the node's data that is in progress or not settled. There is at most one. It is stored in HOME/backup/swap.json, which is
// written before anything is moved.
//
//   - moving: part of the data was moved. The next process moves it all back: the former data is complete, and the new data returns to
//     its own folder.
//   - in: the new data is in place, and the node may run on it. The former data is aside.
//   - back: the former data is being put back, and the data in its place is discarded. The next process continues.
//
// Without the file no replacement is in progress, and the policy decides how long folders aside are kept.
type swap struct {
	Operation uint64    `json:"operation"` // 0: a bootstrap
	Backup    string    `json:"backup"`    // backup id, or a description of other data, for people
	State     swapState `json:"state"`
	Side      string    `json:"side"`  // folder the new data came from, with its names
	Aside     string    `json:"aside"` // folder of the former data, with its names
	Old       []string  `json:"old"`   // names of the former data
	New       []string  `json:"new"`   // names of the new data
	Snapshot  string    `json:"snapshot,omitempty"`
	Genesis   string    `json:"genesis,omitempty"`
	Up        bool      `json:"up,omitempty"` // the node has been up with it

	Only    []string          `json:"only,omitempty"`    // the names to replace, if not all
	Fixed   map[string]string `json:"fixed,omitempty"`   // by name: folders that stay in place while their contents are moved (swapfixed.go)
	Emptied []string          `json:"emptied,omitempty"` // those in Fixed that hold no former data
	Rescue  bool              `json:"rescue,omitempty"`  // replaces data that nodeos cannot load (rescue.go)
	Tried   []string          `json:"tried,omitempty"`   // chain snapshots with which a rescue failed
	Spared  []string          `json:"spared,omitempty"`  // paths that stay in place even if they are in a replaced folder
}

// names are the entries of the data folder that the swap replaces.
func (s *swap) names() []string {
	if len(s.Only) > 0 {
		return s.Only
	}
	return replaced
}

type swapState string

const (
	swapMoving swapState = "moving"
	swapIn     swapState = "in"
	swapBack   swapState = "back"
)

// replaced are the entries of the data folder that a restore replaces. It touches nothing else: not finalizers/ (facts 38 and 39), not snapshots/.
// The state history goes with the state, because it must not have gaps.
var replaced = []string{"blocks", "state", "state-history"}

// Folders in the data folder.
const (
	sideFolder  = "restore" // fetched backups
	asideFolder = "aside"   // replaced data
	imageFolder = "image"   // the image from which a backup is stored while the node runs again
)

// discardedFolder, in a swap's folder aside, takes the new data when the former data returns.
const discardedFolder = "discarded"

const asideTime = "20060102T150405Z"

func (r *Runner) swapPath() string { return r.dir("swap.json") }

// readSwap must be called before anything runs.
func (r *Runner) readSwap() error {
	text, err := os.ReadFile(r.swapPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	s := new(swap)
	if err == nil {
		err = json.Unmarshal(text, s)
	}
	if err != nil {
		return fmt.Errorf("%s: %w (hint: do not remove this file; it records which data the node has)", r.swapPath(), err)
	}
	r.swap = s
	return nil
}

// writeSwap stores the swap on disk, or removes it. The caller holds r.mu.
func (r *Runner) writeSwap(s *swap, op string) error {
	var err error
	if s == nil {
		if err = os.Remove(r.swapPath()); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		if err == nil {
			err = durable.Sync(r.dir())
		}
	} else {
		text, _ := json.MarshalIndent(s, "", "  ") // cannot fail
		err = durable.Write(r.swapPath(), append(text, '\n'))
	}
	if err != nil {
		return fmt.Errorf("record the replacement of the node's data: %w", err)
	}
	r.swap = s
	r.step(op)
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// move renames a path and syncs both folders.
func (r *Runner) move(from, to string) error {
	if err := r.rename(from, to); err != nil {
		return err
	}
	if err := errors.Join(r.sync(filepath.Dir(from)), r.sync(filepath.Dir(to))); err != nil {
		return err
	}
	r.step("move " + filepath.Base(from))
	return nil
}

// folder creates a folder in the node's data folder and syncs its name before anything is moved there.
func (r *Runner) folder(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil { // the mode nodeos gives its own folders
		return err
	}
	for at := dir; within(at, r.data()); {
		at = filepath.Dir(at)
		if err := r.sync(at); err != nil {
			return err
		}
	}
	return nil
}

// syncAll makes everything that another process wrote below a folder survive a crash of the machine.
func (r *Runner) syncAll(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() && !e.Type().IsRegular() {
			return err
		}
		return r.sync(path)
	})
}

// swapData moves the node's data aside and the new data in. The node is stopped. If it fails, everything is as before.
func (r *Runner) swapData(operation uint64, id, side, snapshot, genesis string) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.exchange(swap{Operation: operation, Backup: id, Side: side, Snapshot: snapshot, Genesis: genesis}, strconv.FormatUint(operation, 10))
}

// exchange begins a swap and moves all of it. The folder aside is named after the time and a suffix. The caller holds r.mu.
func (r *Runner) exchange(next swap, suffix string) (err error) {
	if r.swap != nil {
		return fmt.Errorf("an earlier replacement of the node's data, by %s, is not finished yet", r.swap.Backup)
	}
	s := &next
	s.State, s.Aside = swapMoving, r.data(asideFolder, r.asideName(suffix))
	r.locate(s)
	for _, name := range s.names() {
		if s.Fixed[name] != "" || exists(r.data(name)) {
			s.Old = append(s.Old, name)
		}
		if s.bringsData() && exists(filepath.Join(s.Side, name)) {
			s.New = append(s.New, name)
		}
	}
	if err := r.folder(s.Aside); err != nil {
		return err
	}
	if err := r.writeSwap(s, "begin to move"); err != nil {
		return err
	}
	err = func() error {
		for _, name := range s.Old {
			if err := r.moveOut(name); err != nil {
				return err
			}
		}
		for _, name := range s.New {
			if err := r.moveIn(name); err != nil {
				return err
			}
		}
		in := *r.swap
		in.State = swapIn
		return r.writeSwap(&in, "all is moved")
	}()
	if err != nil {
		return errors.Join(err, r.moveBack())
	}
	return nil
}

// moveOut moves the former data of a name aside.
func (r *Runner) moveOut(name string) error {
	if r.swap.Fixed[name] != "" {
		return r.empty(name)
	}
	return r.move(r.data(name), filepath.Join(r.swap.Aside, name))
}

// moveIn moves the new data of a name in.
func (r *Runner) moveIn(name string) error {
	if r.swap.Fixed[name] != "" {
		return r.refill(name)
	}
	return r.move(filepath.Join(r.swap.Side, name), r.data(name))
}

// moveBack undoes swapData and discards data that the node used until a rollback. It may be repeated. The caller holds r.mu.
func (r *Runner) moveBack() error {
	s := r.swap
	if s == nil || s.State == swapIn {
		return nil
	}
	discard := filepath.Join(s.Aside, discardedFolder)
	for _, name := range s.names() {
		if s.Fixed[name] != "" {
			if err := r.restock(name); err != nil {
				return err
			}
			continue
		}
		at, old := r.data(name), filepath.Join(s.Aside, name)
		was, came := slices.Contains(s.Old, name), slices.Contains(s.New, name)
		if was && !exists(old) || !was && !exists(at) || !was && s.State == swapMoving && !came {
			continue // never moved, or already back
		}
		if exists(at) {
			to := filepath.Join(s.Side, name)
			if s.State == swapBack || !came || exists(to) {
				to = filepath.Join(discard, name)
				for exists(to) { // of an earlier attempt
					to += "+"
				}
				if err := os.MkdirAll(discard, 0o755); err != nil {
					return err
				}
			}
			if err := r.move(at, to); err != nil {
				return err
			}
		}
		if was {
			if err := r.move(old, at); err != nil {
				return err
			}
		}
	}
	if err := r.writeSwap(nil, "all is back"); err != nil {
		return err
	}
	for _, name := range names(discard) {
		if err := r.prune(filepath.Join(discard, name), s.reproducible(name)); err != nil {
			r.log.Warn("what was thrown away is still there", "folder", s.Aside, logkey.Err, err)
		}
	}
	_, _ = os.Remove(discard), os.Remove(s.Aside) // only if empty
	r.poke()
	return nil
}

// finishSwap undoes a replacement that an earlier process left unfinished. No node starts before that.
func (r *Runner) finishSwap() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.finishSwapLocked()
}

// finishSwapLocked is finishSwap for a caller that holds r.mu.
func (r *Runner) finishSwapLocked() error {
	if r.swap == nil || r.swap.State == swapIn {
		return nil
	}
	s := *r.swap
	if err := r.moveBack(); err != nil {
		return fmt.Errorf("cannot put all of the node's former data back: %w "+
			"(hint: the data is in %s; the node stays stopped until it is back)", err, s.Aside)
	}
	r.log.Warn("the node's former data was put back: its replacement was not finished", "backup", s.Backup)
	return nil
}

// wasUp records that the node is up with its new data.
func (r *Runner) wasUp() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.swap == nil || r.swap.Up || r.swap.State != swapIn {
		return nil
	}
	next := *r.swap
	next.Up = true
	return r.writeSwap(&next, "the node was up")
}

// unsettled returns the swap that is not settled, if any.
func (r *Runner) unsettled() (swap, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.swap == nil {
		return swap{}, false
	}
	return *r.swap, true
}

// settle keeps the new data if all of it is in place; if a rollback has begun, it completes that instead. The former data stays aside for as long as
// the policy requires.
func (r *Runner) settle() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.settleLocked()
}

// settleLocked is settle for a caller that holds r.mu.
func (r *Runner) settleLocked() error {
	if err := r.finishSwapLocked(); err != nil {
		return err
	}
	s := r.swap
	if s == nil {
		return nil
	}
	if err := r.writeSwap(nil, "settled"); err != nil {
		return err
	}
	if s.Operation == 0 && s.Side != "" && within(s.Side, r.data(sideFolder)) { // Forget removes an operation's folder: the next operation may have fetched the same backup into it
		if err := os.RemoveAll(s.Side); err != nil {
			r.log.Warn("what a backup was fetched to is still there", "folder", s.Side, logkey.Err, err)
		}
	}
	r.poke()
	return nil
}

// putBack restores the former data. The node is stopped.
func (r *Runner) putBack() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.swap == nil {
		return nil
	}
	next := *r.swap
	if next.State == swapIn {
		next.State = swapBack
		if err := r.writeSwap(&next, "begin to put back"); err != nil {
			return err
		}
	}
	s := *r.swap
	if err := r.moveBack(); err != nil {
		return fmt.Errorf("%w (hint: the node's former data is in %s)", err, s.Aside)
	}
	r.log.Warn("the node's former data was put back", "backup", s.Backup)
	return nil
}

// within reports whether a path is below a folder.
func within(path, folder string) bool {
	rel, err := filepath.Rel(folder, path)
	return err == nil && rel != "." && filepath.IsLocal(rel)
}
