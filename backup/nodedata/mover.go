package nodedata

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/internal/fsutil"
)

// Options are the dependencies of a Mover. All but MissingMount are required.
type Options struct {
	Paths  Paths
	Log    *slog.Logger
	Now    func() time.Time
	Rename func(from, to string) error
	Sync   func(path string) error // fsyncs a file or a folder's entries
	Step   func(op string)         // called after each change on disk; tests kill the process there

	// MissingMount describes a file system that held the node's data and is not mounted, or returns "".
	MissingMount func() string
}

// Mover moves, replaces and deletes the data of one node. It is safe for concurrent use.
type Mover struct {
	paths  Paths
	log    *slog.Logger
	now    func() time.Time
	rename func(from, to string) error
	sync   func(path string) error
	step   func(op string)

	missingMount func() string

	mu   sync.Mutex
	swap *Swap // as stored on disk

	readerNeeds func() ([]uint32, bool) // see KeepSnapshotsFor; nil without a reader
	kept        atomic.Pointer[Kept]
	wake        chan struct{} // wakes Run
}

// Open reads the journal that an earlier process left. It changes nothing; see UndoInterrupted.
func Open(o Options) (*Mover, error) {
	m := &Mover{
		paths: o.Paths, log: o.Log, now: o.Now, rename: o.Rename, sync: o.Sync, step: o.Step,
		missingMount: o.MissingMount, wake: make(chan struct{}, 1),
	}
	m.kept.Store(new(Kept))
	if err := m.readSwap(); err != nil {
		return nil, err
	}
	if m.swapIsObsolete() && m.checkMounted() == nil {
		return m, m.Settle()
	}
	return m, nil
}

// checkMounted fails while a file system of the node's data is missing. A missing file then proves nothing: data that
// was set aside would seem to be back already, and new data would end up under the mount point.
func (m *Mover) checkMounted() error {
	if m.missingMount == nil {
		return nil
	}
	if reason := m.missingMount(); reason != "" {
		return errors.New(reason)
	}
	return nil
}

// swapIsObsolete reports whether the node's data was deleted between a successful restore and its commit. Both the
// chain snapshot and the previous data are then gone, and the node would wait for that snapshot forever.
func (m *Mover) swapIsObsolete() bool {
	s := m.swap
	restored := s != nil && s.Operation != 0 && s.Up && s.State == InPlace
	return restored && s.Snapshot != "" && fsutil.IsMissing(s.Snapshot) && fsutil.IsMissing(s.Aside)
}

// move renames a path and fsyncs both parent folders.
func (m *Mover) move(from, to string) error {
	if err := m.rename(from, to); err != nil {
		return err
	}
	if err := errors.Join(m.sync(filepath.Dir(from)), m.sync(filepath.Dir(to))); err != nil {
		return err
	}
	m.step("move " + filepath.Base(from))
	return nil
}

// MakeFolder creates a folder in the node's data folder and fsyncs its directory entry before anything is moved there.
func (m *Mover) MakeFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil { // the mode nodeos gives its own folders
		return err
	}
	for at := dir; isBelow(m.paths.Data(), at); {
		at = filepath.Dir(at)
		if err := m.sync(at); err != nil {
			return err
		}
	}
	return nil
}

// SyncTree fsyncs everything that another process wrote below a folder.
func (m *Mover) SyncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || (!e.IsDir() && !e.Type().IsRegular()) {
			return err
		}
		return m.sync(path)
	})
}
