package replay

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"roundtable/fsm"
)

type raftLog struct {
	dir       string
	entries   map[uint64]raft.Log
	first     uint64 // 0: the log is empty
	last      uint64
	snapshots []baseState // oldest first
}

// baseState is a starting point for replay: a snapshot, or the empty state at index 0.
type baseState struct {
	index uint64
	state *fsm.State
	bytes []byte // as stored on disk; nil for the empty state
}

// readRaftLog reads a raft folder. It opens a copy of the database, because a running manager locks the original, and
// reading must not change it. A copy made during a write may be torn, so the manager must have stopped.
func readRaftLog(dir string) (raftLog, error) {
	l := raftLog{dir: dir, entries: map[uint64]raft.Log{}}
	copied, err := copyToTemp(filepath.Join(dir, "raft.db"))
	if err != nil {
		return l, fmt.Errorf("replay: raft log of %s: %w", dir, err)
	}
	defer os.Remove(copied) //nolint:errcheck // a temporary file
	db, err := raftboltdb.New(raftboltdb.Options{
		Path: copied, BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: time.Second},
	})
	if err != nil {
		return l, fmt.Errorf("replay: raft log of %s: %w", dir, err)
	}
	defer db.Close() //nolint:errcheck // nothing was written
	if l.first, err = db.FirstIndex(); err == nil {
		l.last, err = db.LastIndex()
	}
	for i := l.first; err == nil && i > 0 && i <= l.last; i++ {
		var e raft.Log
		if err = db.GetLog(i, &e); errors.Is(err, raft.ErrLogNotFound) {
			err = nil // a gap; replay decides whether it matters
			continue
		}
		l.entries[i] = e
	}
	if err != nil {
		return l, fmt.Errorf("replay: raft log of %s: %w", dir, err)
	}
	l.snapshots, err = readSnapshots(filepath.Join(dir, "snapshots"))
	return l, err
}

func copyToTemp(name string) (string, error) {
	in, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer in.Close()
	out, err := os.CreateTemp("", "raft-*.db")
	if err != nil {
		return "", err
	}
	_, err = io.Copy(out, in)
	if err = errors.Join(err, out.Close()); err != nil {
		return "", errors.Join(err, os.Remove(out.Name()))
	}
	return out.Name(), nil
}

// readSnapshots reads raft's file snapshots, each a folder with meta.json and state.bin. Like raft, it skips unfinished
// ones (.tmp).
func readSnapshots(dir string) ([]baseState, error) {
	folders, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("replay: raft snapshots: %w", err)
	}
	var list []baseState
	for _, f := range folders {
		if !f.IsDir() || filepath.Ext(f.Name()) == ".tmp" {
			continue
		}
		var meta struct{ Index uint64 }
		b, err := os.ReadFile(filepath.Join(dir, f.Name(), "meta.json"))
		if err == nil {
			err = json.Unmarshal(b, &meta)
		}
		if err == nil {
			b, err = os.ReadFile(filepath.Join(dir, f.Name(), "state.bin"))
		}
		var state *fsm.State
		if err == nil {
			state, err = fsm.Unmarshal(b)
		}
		if err != nil {
			return nil, fmt.Errorf("replay: raft snapshot %s: %w", filepath.Join(dir, f.Name()), err)
		}
		list = append(list, baseState{meta.Index, state, b})
	}
	slices.SortFunc(list, func(a, b baseState) int { return cmp.Compare(a.index, b.index) })
	return list, nil
}

// checkLogMatching verifies raft's log matching property: if two logs hold an entry with the same index and term, the
// entries are equal, and so are all earlier ones that both hold. Logs may differ at the end, where one side's entries
// were never committed.
func checkLogMatching(a, b raftLog) error {
	agreed := false
	for i := min(a.last, b.last); i > 0 && i >= max(a.first, b.first); i-- {
		x, okX := a.entries[i]
		y, okY := b.entries[i]
		switch {
		case !okX || !okY:
		case x.Term == y.Term && (x.Type != y.Type || !bytes.Equal(x.Data, y.Data)):
			return fmt.Errorf("replay: entry %d of term %d is not the same in %s and %s", i, x.Term, a.dir, b.dir)
		case x.Term == y.Term:
			agreed = true
		case agreed:
			return fmt.Errorf("replay: entry %d has term %d in %s but term %d in %s, although later entries agree",
				i, x.Term, a.dir, y.Term, b.dir)
		}
	}
	return nil
}

// committed returns the entries that more than half of the logs hold, which include every entry that any member
// applied. A log that has compacted an entry into its snapshot counts as holding it. If that gives two terms a
// majority, the higher term wins: had the older entry been committed, the later leader would have held it.
func committed(logs []raftLog) (entries map[uint64]raft.Log, last uint64) {
	entries = map[uint64]raft.Log{}
	var highest uint64
	for _, l := range logs {
		highest = max(highest, l.last)
	}
	for i := uint64(1); i <= highest; i++ {
		votes := map[uint64]int{} // by term
		compacted := 0
		held := map[uint64]raft.Log{}
		for _, l := range logs {
			if e, ok := l.entries[i]; ok {
				votes[e.Term]++
				held[e.Term] = e
			} else if n := len(l.snapshots); n > 0 && i <= l.snapshots[n-1].index {
				compacted++
			}
		}
		var best uint64
		for term, n := range votes {
			if 2*(n+compacted) > len(logs) && term >= best {
				entries[i] = held[term]
				last = i
				best = term
			}
		}
	}
	return entries, last
}
