package nodedata

import (
	"errors"
	"os"
	"path/filepath"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
)

// DeleteState deletes the stopped node's state to make room for a new one. The caller must have verified a source to
// rebuild it from.
func (tx Tx) DeleteState() error {
	dir := tx.m.paths.Layout().State
	tx.m.log.Warn("deleting the node's state to make room for a new one", "folder", dir)
	err := errors.Join(os.Remove(filepath.Join(dir, stateFile)), tx.m.sync(dir)) // the other files are small
	tx.m.step("delete the state")
	return err
}

const stateFile = "shared_memory.bin"

func (m *Mover) forkDB() string {
	return filepath.Join(m.paths.Layout().Blocks, "reversible", "fork_db.dat")
}

// SetForkDBAside moves the fork database next to the state that the uncommitted Swap set aside, so that a rollback
// restores both. It reports whether it did so. The reversible blocks then come from peers.
func (tx Tx) SetForkDBAside() bool {
	m := tx.m
	if !fsutil.IsPresent(m.forkDB()) || len(m.swap.Only) != 1 {
		return false
	}
	copied, err := fsutil.Exists(m.swap.previousForkDB())
	if err == nil && !copied {
		err = copyFile(m.forkDB(), m.swap.previousForkDB())
	}
	if err == nil {
		err = os.Remove(m.forkDB())
	}
	m.log.Warn("nodeos rejected the fork database: setting it aside", "folder", m.swap.Aside, logkey.Err, err)
	m.step("set the fork database aside")
	return err == nil
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return durable.Write(to, content)
}
