package nodedata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
)

// Swap is a replacement of the node's data that is in progress, or not yet committed ("settled"). There is at most one.
// It is stored in HOME/backup/swap.json, which is written before anything is moved.
//
//   - Moving: part of the data was moved. The next process moves it all back: the previous data is complete, and the
//     new data returns to its own folder.
//   - InPlace: the new data is in place, and the node may run on it. The previous data is set aside.
//   - Reverting: the previous data is being restored, and the new data is discarded. The next process finishes the
//     rollback.
//
// Without the file, no replacement is in progress, and the retention policy decides how long set-aside folders are
// kept.
type Swap struct {
	Operation uint64    `json:"operation"` // 0 for a bootstrap or if Rescue is set
	Backup    string    `json:"backup"`    // backup id, or a readable description of other data
	State     SwapState `json:"state"`
	Staging   string    `json:"side"`  // source folder of the new data
	Aside     string    `json:"aside"` // destination folder of the previous data
	Old       []string  `json:"old"`   // names of the folders with previous data
	New       []string  `json:"new"`   // names of the folders with new data
	Snapshot  string    `json:"snapshot,omitempty"`
	Genesis   string    `json:"genesis,omitempty"`
	Up        bool      `json:"up,omitempty"` // the node has started on the new data

	Only    []string          `json:"only,omitempty"`    // the folders to replace, if not all
	Fixed   map[string]string `json:"fixed,omitempty"`   // name to path, for folders that cannot be renamed
	Emptied []string          `json:"emptied,omitempty"` // Fixed folders emptied of their previous data
	Rescue  bool              `json:"rescue,omitempty"`  // the swap replaces data that nodeos cannot load
	Tried   []string          `json:"tried,omitempty"`   // chain snapshots that a rescue failed to load
	Spared  []string          `json:"spared,omitempty"`  // paths that never move, even in a replaced folder
	Shared  bool              `json:"shared,omitempty"`  // the state's folder may be shared, like /dev/shm

	HadData bool `json:"had_data,omitempty"` // for a bootstrap: the Old folders held chain data
}

// names returns the entries of the data folder that the swap replaces.
func (s *Swap) names() []string {
	if len(s.Only) > 0 {
		return s.Only
	}
	names := slices.Clone(replacedFolders)
	for _, name := range optionalFolders {
		if s.Fixed[name] != "" {
			names = append(names, name)
		}
	}
	return names
}

// previousForkDB returns the path of the fork database copy that belongs to a set-aside state. The original stays in
// the blocks folder, where nodeos consumes it, but a restored state needs the fork database that was written with it at
// shutdown (fact 18).
func (s *Swap) previousForkDB() string { return filepath.Join(s.Aside, "fork_db.dat") }

// SwapState is the progress of a Swap.
type SwapState string

// The states of a Swap. See Swap for their meaning.
const (
	Moving    SwapState = "moving"
	InPlace   SwapState = "in"
	Reverting SwapState = "back"
)

// replacedFolders lists the entries of the data folder that a restore replaces. A restore touches nothing else,
// including finalizers/ (facts 38 and 39) and snapshots/. The state history is replaced with the state, because it must
// not have gaps.
var replacedFolders = []string{"blocks", "state", "state-history"}

// The names that backups and swaps use for folders that only some nodes have.
const (
	retainedFolder        = "retained"         // strides (segments) of the block log, apart from blocks.log
	retainedHistoryFolder = "retained-history" // strides of the state history, outside its folder
	tracesFolder          = "traces"           // replaced only by new data that has traces
)

// optionalFolders are replaced along with replacedFolders if Swap.Fixed lists them.
var optionalFolders = []string{retainedFolder, retainedHistoryFolder, tracesFolder}

// Folders in the data folder.
const (
	StagingFolder = "restore" // new data, until it is moved in
	AsideFolder   = "aside"   // replaced data
	ImageFolder   = "image"   // local copy that a backup uploads after the node has restarted
)

// discardedFolder, inside a swap's set-aside folder, receives the new data on rollback.
const discardedFolder = "discarded"

const asideTimeLayout = "20060102T150405Z"

func (m *Mover) swapPath() string { return m.paths.Journal("swap.json") }

func (m *Mover) readSwap() error {
	s, found, err := durable.Load[Swap](m.swapPath())
	if err != nil {
		return hint.With(err, "do not remove this file; it records which data the node has")
	}
	if found {
		m.relocate(&s)
		m.swap = &s
	}
	return nil
}

// writeSwap stores the swap on disk, or removes the file if s is nil. The caller holds m.mu.
func (m *Mover) writeSwap(s *Swap, op string) error {
	var err error
	if s == nil {
		if err = os.Remove(m.swapPath()); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		if err == nil {
			err = durable.Sync(m.paths.Journal())
		}
	} else {
		err = durable.Save(m.swapPath(), s)
	}
	if err != nil {
		return fmt.Errorf("record the replacement of the node's data: %w", err)
	}
	m.swap = s
	m.step(op)
	return nil
}

// Replace moves the node's data aside, and either moves the new data in from staging or lets nodeos build it from a
// chain snapshot or a genesis. The node must be stopped. On failure, nothing has changed.
func (m *Mover) Replace(operation uint64, id, staging, snapshot, genesis string) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := Swap{Operation: operation, Backup: id, Staging: staging, Snapshot: snapshot, Genesis: genesis}
	return m.startSwap(next, strconv.FormatUint(operation, 10))
}

// startSwap starts a swap and performs all its moves. The set-aside folder's name ends in suffix. The
// caller holds m.mu.
func (m *Mover) startSwap(next Swap, suffix string) (err error) {
	if m.swap != nil {
		return fmt.Errorf("an earlier replacement of the node's data, by %s, is not finished yet", m.swap.Backup)
	}
	if err := m.checkMounted(); err != nil {
		return err
	}
	for _, name := range []string{"former-state.json", "former-fork_db.dat"} {
		_ = os.Remove(m.paths.Journal(name)) // or an older release would restore the state they describe
	}
	s := &next
	s.State, s.Aside = Moving, m.paths.Data(AsideFolder, m.asideName(suffix))
	if s.HasStagedData() {
		if err := m.ArrangeStrides(s.Staging); err != nil {
			return err
		}
	}
	m.recordFixedFolders(s)
	if s.Operation == 0 && !s.Rescue {
		previous, err := m.paths.Contents()
		s.HadData = err == nil && !previous.Empty()
	}
	for _, name := range s.names() {
		if s.Fixed[name] != "" || !fsutil.IsMissing(m.paths.Data(name)) {
			s.Old = append(s.Old, name)
		}
		if s.isStaged(name) {
			s.New = append(s.New, name)
		}
	}
	m.warnOfUnusedData(s)
	if err := m.MakeFolder(s.Aside); err != nil {
		return err
	}
	if len(s.Only) == 1 && suffix != SuffixDirty && !fsutil.IsMissing(m.forkDB()) {
		err := copyFile(m.forkDB(), s.previousForkDB())
		if err != nil && !s.Rescue { // a rescue must go on, or the node would stay down
			return err
		}
	}
	if err := m.writeSwap(s, "begin to move"); err != nil {
		return err
	}
	err = func() error {
		for _, name := range s.Old {
			if err := m.moveOut(name); err != nil {
				return err
			}
		}
		for _, name := range s.New {
			if err := m.moveIn(name); err != nil {
				return err
			}
		}
		in := *m.swap
		in.State = InPlace
		return m.writeSwap(&in, "all is moved")
	}()
	if err != nil {
		return errors.Join(err, m.moveBack())
	}
	return nil
}

func (m *Mover) moveOut(name string) error {
	if m.swap.Fixed[name] != "" {
		return m.emptyFixed(name)
	}
	return m.move(m.paths.Data(name), filepath.Join(m.swap.Aside, name))
}

func (m *Mover) moveIn(name string) error {
	if m.swap.Fixed[name] != "" {
		return m.fillFixed(name)
	}
	return m.move(filepath.Join(m.swap.Staging, name), m.paths.Data(name))
}

// moveBack undoes startSwap. On a rollback it discards the new data, which the node has used. It is idempotent. The
// caller holds m.mu.
func (m *Mover) moveBack() error {
	s := m.swap
	if s == nil || s.State == InPlace {
		return nil
	}
	if err := m.checkMounted(); err != nil {
		return err
	}
	discard := filepath.Join(s.Aside, discardedFolder)
	for _, name := range s.names() {
		if s.Fixed[name] != "" {
			if err := m.restoreFixed(name); err != nil {
				return err
			}
			continue
		}
		at := m.paths.Data(name)
		old := filepath.Join(s.Aside, name)
		wasOld := slices.Contains(s.Old, name)
		isNew := slices.Contains(s.New, name)
		isAside, asideErr := fsutil.Exists(old)
		isInPlace, err := fsutil.Exists(at)
		if err := errors.Join(asideErr, err); err != nil {
			return err
		}
		nothingMovedIn := !isInPlace || (s.State == Moving && !isNew)
		if (wasOld && !isAside) || (!wasOld && nothingMovedIn) {
			continue // never moved, or already back
		}
		if isInPlace {
			to := filepath.Join(s.Staging, name)
			if s.State == Reverting || !isNew || fsutil.IsPresent(to) {
				to = filepath.Join(discard, name)
				for fsutil.IsPresent(to) { // left by an earlier attempt
					to += "+"
				}
				if err := os.MkdirAll(discard, 0o755); err != nil {
					return err
				}
			}
			if err := m.move(at, to); err != nil {
				return err
			}
		}
		if wasOld {
			if err := m.move(old, at); err != nil {
				return err
			}
		}
	}
	if !fsutil.IsMissing(s.previousForkDB()) {
		if err := copyFile(s.previousForkDB(), m.forkDB()); err != nil {
			return err
		}
	}
	if err := m.writeSwap(nil, "all is back"); err != nil {
		return err
	}
	_ = os.Remove(s.previousForkDB()) // otherwise it expires later
	for _, name := range Subfolders(discard) {
		if err := m.prune(filepath.Join(discard, name), s.reproducible(name)); err != nil {
			m.log.Warn("what was thrown away is still there", logkey.Text, "cannot delete the data that was rolled back",
				"folder", s.Aside, logkey.Err, err)
		}
	}
	_, _ = os.Remove(discard), os.Remove(s.Aside) // only if empty
	m.wakePruner()
	return nil
}

// UndoInterrupted undoes a replacement that an earlier process left unfinished. The node must not start until this
// succeeds.
func (m *Mover) UndoInterrupted() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.undoInterrupted()
}

// undoInterrupted is UndoInterrupted for a caller that holds m.mu.
func (m *Mover) undoInterrupted() error {
	if m.swap == nil || m.swap.State == InPlace {
		return nil
	}
	s := *m.swap
	if err := m.moveBack(); err != nil {
		return hint.Withf(fmt.Errorf("cannot restore all of the node's previous data: %w", err),
			"the data is in %s; the node stays stopped until it is back", s.Aside)
	}
	m.log.Warn("the node's former data was put back: its replacement was not finished", "backup", s.Backup)
	return nil
}

// MarkUp records that the node has started on its new data.
func (m *Mover) MarkUp() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.swap == nil || m.swap.Up || m.swap.State != InPlace {
		return nil
	}
	next := *m.swap
	next.Up = true
	return m.writeSwap(&next, "the node was up")
}

// Unsettled returns the swap that has been neither committed nor rolled back, if any.
func (m *Mover) Unsettled() (Swap, bool) {
	tx := m.Lock()
	defer tx.Unlock()
	return tx.Unsettled()
}

// Settle commits the swap if all the new data is in place, or completes a rollback that has started. The previous data
// stays set aside as long as the retention policy requires.
func (m *Mover) Settle() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.settle()
}

// settle is Settle for a caller that holds m.mu.
func (m *Mover) settle() error {
	if err := m.undoInterrupted(); err != nil {
		return err
	}
	s := m.swap
	if s == nil {
		return nil
	}
	if err := m.writeSwap(nil, "settled"); err != nil {
		return err
	}
	// Keep an operation's staging folder: the next operation may have fetched the same backup into it.
	if s.Operation == 0 && s.Staging != "" && isBelow(m.paths.Data(StagingFolder), s.Staging) {
		if err := os.RemoveAll(m.fetchedFolder(s)); err != nil {
			m.log.Warn("what a backup was fetched to is still there", logkey.Text, "cannot delete the downloaded data",
				"folder", s.Staging, logkey.Err, err)
		}
	}
	m.wakePruner()
	return nil
}

// fetchedFolder returns the subfolder of StagingFolder that holds a swap's new data, perhaps several levels down.
func (m *Mover) fetchedFolder(s *Swap) string {
	dir := s.Staging
	for isBelow(m.paths.Data(StagingFolder), filepath.Dir(dir)) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// PutBack restores the previous data. The node must be stopped.
func (m *Mover) PutBack() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.swap == nil {
		return nil
	}
	next := *m.swap
	if next.State == InPlace {
		next.State = Reverting
		if err := m.writeSwap(&next, "begin to put back"); err != nil {
			return err
		}
	}
	s := *m.swap
	if err := m.moveBack(); err != nil {
		return hint.Withf(err, "the node's previous data is in %s", s.Aside)
	}
	m.log.Warn("the node's former data was put back", "backup", s.Backup)
	return nil
}

// ReplaceState is Replace for a chain snapshot that replaces only the state.
func (m *Mover) ReplaceState(operation uint64, id, staging, snapshot string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := Swap{Operation: operation, Backup: id, Staging: staging, Snapshot: snapshot, Only: []string{"state"}}
	return m.startSwap(next, strconv.FormatUint(operation, 10))
}

// startOver clears the swap's new data. The caller holds m.mu.
func (m *Mover) startOver() error {
	s, l := *m.swap, m.paths.Layout()
	stateElsewhere := l.State != m.paths.Data("state") && s.Fixed["state"] == ""
	blocksElsewhere := l.Blocks != m.paths.Data("blocks") && s.Fixed["blocks"] == "" && len(s.Only) == 0
	if stateElsewhere || blocksElsewhere {
		// The swap started before config.ini specified the data's location.
		if err := m.revert(); err != nil {
			return err
		}
		s.Old = nil
		s.New = nil
		s.Fixed = nil
		s.Emptied = nil
		s.Spared = nil
		return m.startSwap(s, suffixFound)
	}
	for _, name := range s.names() {
		if err := m.clearNewData(name); err != nil {
			return err
		}
	}
	return nil
}

// revert records a rollback and restores the previous data. The caller holds m.mu.
func (m *Mover) revert() error {
	next := *m.swap
	next.State = Reverting
	if err := m.writeSwap(&next, "begin to put back"); err != nil {
		return err
	}
	return m.moveBack()
}
