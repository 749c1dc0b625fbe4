package nodedata

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"roundtable/durable"
)

// DeleteState deletes the stopped node's state, to make room for a new one. The caller has verified a source from which
// it can be rebuilt.
func (tx Tx) DeleteState() error {
	dir := tx.m.paths.Layout().State
	tx.m.log.Warn("deleting the node's state to make room for a new one", "folder", dir)
	err := errors.Join(os.Remove(filepath.Join(dir, stateFile)), tx.m.sync(dir)) // the others are small
	tx.m.step("delete the state")
	return err
}

const stateFile = "shared_memory.bin"

// formerState is an intact state that went aside because a new version could not load it. A rollback puts it back,
// which saves a second rebuild. Any later swap makes it void.
type formerState struct {
	Program string `json:"program"` // that can load it
	Swap    Swap   `json:"swap"`    // that moved it
}

// The files of a formerState in the journal. A state needs the fork database from the same stop (fact 18).
const (
	formerRecord = "former-state.json"
	formerForkDB = "former-fork_db.dat"
)

func (m *Mover) forkDB() string {
	return filepath.Join(m.paths.Layout().Blocks, "reversible", "fork_db.dat")
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return durable.Write(to, content)
}

// KeepStateFor records that a program can load the state that Rescue has just moved aside.
func (tx Tx) KeepStateFor(program string) error {
	m := tx.m
	if err := copyFile(m.forkDB(), m.paths.Journal(formerForkDB)); err != nil {
		return err
	}
	text, _ := json.Marshal(formerState{program, *m.swap}) // cannot fail
	return durable.Write(m.paths.Journal(formerRecord), text)
}

// ReturnStateOf puts back the state that was kept for a program, if it is still aside. The node is stopped.
func (tx Tx) ReturnStateOf(program string) error {
	m := tx.m
	var former formerState
	text, _ := os.ReadFile(m.paths.Journal(formerRecord))
	if usable := json.Unmarshal(text, &former) == nil; !usable || former.Program != program {
		return nil
	}
	aside := filepath.Join(former.Swap.Aside, "state")
	if former.Swap.Fixed["state"] != "" {
		aside = former.Swap.asideOf("state")
	}
	if Exists(filepath.Join(aside, stateFile)) && Exists(m.paths.Journal(formerForkDB)) {
		if err := copyFile(m.paths.Journal(formerForkDB), m.forkDB()); err != nil {
			return err
		}
		former.Swap.State = Reverting
		if err := m.writeSwap(&former.Swap, "begin to put back"); err != nil {
			return err
		}
		if err := m.moveBack(); err != nil {
			return err
		}
		m.log.Info("the state from before the upgrade was put back", "from", aside)
	}
	return m.forgetFormerState()
}

func (m *Mover) forgetFormerState() error {
	for _, name := range []string{formerRecord, formerForkDB} {
		if err := os.Remove(m.paths.Journal(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
