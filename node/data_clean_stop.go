package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
)

// ErrNotClean means that the node did not shut down cleanly, so a copy of its data would not start.
var ErrNotClean = errors.New("the node did not shut down cleanly")

// Layout locates the node's chain data from the current config.ini and the arguments of the last start.
func (s *Supervisor) Layout() Layout {
	s.mu.Lock()
	defer s.mu.Unlock()
	return LayoutOf(s.cfg.ConfigDir, s.cfg.DataDir, s.lastArgs)
}

// StoppedCleanly returns nil if the node is down and its data may be copied as a whole: it was not killed, no other
// process has the data open, and its clean-shutdown files exist (nodeos deletes them at startup, fact 16). This also
// works for a node that an earlier manager stopped. The result is valid until the next start, which the caller prevents
// with Stop. The error is ErrInUse if another process has the data open, and ErrNotClean if another condition fails.
func (s *Supervisor) StoppedCleanly() error {
	st := s.Status()
	if (st.State != StateStopped && st.State != StateFailed) || st.PID != 0 {
		return fmt.Errorf("node: %w: it is %s", ErrNotClean, st.State)
	}
	layout := s.Layout()
	if err := layout.checkUnused(); err != nil {
		return err
	}
	if e := st.LastExit; e != nil && e.Suspect {
		return fmt.Errorf("node: %w: %s", ErrNotClean, e)
	}
	c, err := layout.Holds()
	switch {
	case err != nil:
		return err
	case !c.Memory:
		return fmt.Errorf("node: %w: there is no state in %s", ErrNotClean, layout.State)
	case !c.Clean():
		return fmt.Errorf("node: %w: fork_db.dat or chain_head.dat is missing, which nodeos writes on clean shutdown",
			ErrNotClean)
	}
	return nil
}

// syncStoppedData makes a clean stop survive a power loss. nodeos syncs only its state, which it cannot load without the
// other files that it wrote last (fact 18).
func (s *Supervisor) syncStoppedData() {
	s.mu.Lock()
	args := s.lastArgs
	s.mu.Unlock()
	dirs, _ := nodefiles.LoadDirs(s.cfg.ConfigDir, s.cfg.DataDir, args) // as in LayoutOf
	l := layoutOf(dirs)
	_, blocksErr := l.SyncBlocks(0)
	paths := []string{l.chainHead(), l.forkDB(), filepath.Dir(l.forkDB()), l.State}
	history, listErr := list(dirs.StateHistory)
	for _, name := range history {
		if strings.HasSuffix(name, "_history.log") || strings.HasSuffix(name, "_history.index") {
			paths = append(paths, filepath.Join(dirs.StateHistory, name))
		}
	}
	if err := errors.Join(blocksErr, listErr, syncExisting(paths...)); err != nil {
		s.log.Warn("cannot sync the stopped node's data: a power loss may force a rebuild", logkey.Err, err)
	}
}

// checkUnused returns ErrInUse if another process is using the chain's files.
func (l Layout) checkUnused() error {
	pid, used := l.usingProcess()
	if !used {
		return nil
	}
	who := fmt.Sprintf("pid %d", pid)
	if pid <= 0 {
		who = "a process outside this container"
	}
	return fmt.Errorf("%w: %s has files open in %s; stop it first", ErrInUse, who, l.Data)
}

// lockHolderPID returns the process that holds a POSIX lock on a file; pid <= 0 means outside this container.
func lockHolderPID(path string) (pid int, held bool) {
	pid, held, _ = fsutil.RecordLockHolder(path)
	return pid, held
}
