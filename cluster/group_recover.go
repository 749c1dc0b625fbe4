package cluster

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
	"roundtable/internal/durable"
)

var quiet = slog.New(slog.DiscardHandler)

// Recovery opens a stopped member's raft folder, so that the member can continue alone after the group has permanently
// lost its majority. Not safe for concurrent use.
//
// Raft has no safe way to do this: all entries in the log count as committed, whether they were or not, and the
// configuration is reduced to this member. Two things prevent double signing: fsm.State.Recovered, which blocks every
// slot that the lost members may have signed, and the shutdown of the lost members' nodes, which only the operator can
// confirm.
type Recovery struct {
	dir, id string
	stores  Stores
	found   Found

	// step is called before each step; an error stops the recovery there, like a crash. For tests.
	step func(name string) error
}

// Found describes the contents of a raft folder.
type Found struct {
	Group      string
	State      *fsm.State    // after applying the whole log
	Servers    []raft.Server // raft's newest configuration
	Snapshot   Snapshot      // the snapshot that State is built on, known to be committed; zero: none
	LastIndex  uint64
	LastTerm   uint64
	Newest     int64      // Unix ms, the latest timestamp of an entry; 0: none
	Unsure     []LogEntry // entries after the snapshot: each may or may not have been committed
	Unfinished bool       // an earlier recovery of this folder was not finished
	Filling    bool       // the member was still refilling a lost log: committed entries may be missing
}

// LogEntry is a raft log entry for display.
type LogEntry struct {
	Index, Term uint64
	At          int64 // Unix ms; 0 for raft's own entries
	Kind, By    string
}

// Members returns the ids of all members in the state or raft's configuration, including this one.
func (f Found) Members() []string {
	ids := f.State.MemberIDs()
	for _, s := range f.Servers {
		if id := string(s.ID); !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Address returns a member's address in raft's configuration; "" if it has none.
func (f Found) Address(id string) string {
	for _, s := range f.Servers {
		if string(s.ID) == id {
			return string(s.Address)
		}
	}
	return ""
}

// OpenRecovery opens a raft folder and reads all of it without changing anything. The caller makes sure that no manager
// uses the home. A ConfigError has a hint for the operator.
func OpenRecovery(dir, id string) (*Recovery, error) {
	if _, err := os.Stat(filepath.Join(dir, raftFile)); err != nil {
		return nil, &ConfigError{fmt.Sprintf("there is no raft log in %s: %v", dir, err),
			"use the home of a member that has joined the cluster and run in it"}
	}
	stores, err := fileStores(dir, raftLogger(quiet), false)
	if err != nil {
		return nil, err
	}
	r := &Recovery{dir: dir, id: id, stores: stores, step: func(string) error { return nil }}
	if err := r.read(); err != nil {
		return nil, errors.Join(fmt.Errorf("cluster: %w", err), r.Close())
	}
	if !slices.Contains(r.found.Members(), id) {
		return nil, errors.Join(&ConfigError{fmt.Sprintf("%s is not a member according to the raft log in %s, which lists: %s",
			id, dir, strings.Join(r.found.Members(), ", ")),
			"this member was removed or never joined: run the recovery on another survivor"}, r.Close())
	}
	return r, nil
}

// Close closes the folder.
func (r *Recovery) Close() error { return r.stores.Close() }

// Found returns the folder's contents.
func (r *Recovery) Found() Found { return r.found }

func (r *Recovery) read() error {
	var broken error
	m := newMachine(1<<62, func(err error) { broken = err })
	f := Found{}
	var err error
	if f.Group, err = storedString(r.stores.Stable, groupKey); err != nil {
		return err
	}
	recovering, err := storedString(r.stores.Stable, recoveringKey)
	if err != nil {
		return err
	}
	filling, err := storedString(r.stores.Stable, fillingKey)
	if err != nil {
		return err
	}
	f.Unfinished = recovering != ""
	f.Filling = filling != ""
	meta, err := restoreNewest(m, r.stores.Snapshots)
	if err != nil {
		return err
	}
	f.Snapshot = Snapshot{ID: meta.ID, Index: meta.Index, Term: meta.Term, Bytes: meta.Size}
	f.Servers = meta.Configuration.Servers
	f.LastIndex = meta.Index
	f.LastTerm = meta.Term
	last, err := r.stores.Log.LastIndex()
	if err != nil {
		return err
	}
	for index := f.LastIndex + 1; index <= last; index++ {
		var l raft.Log
		if err := r.stores.Log.GetLog(index, &l); err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		e := LogEntry{Index: l.Index, Term: l.Term, Kind: "raft: " + l.Type.String()}
		switch l.Type {
		case raft.LogCommand:
			m.Apply(&l)
			if broken != nil {
				return broken
			}
			entry, err := fsm.Decode(l.Data)
			if err != nil {
				return err
			}
			e.At = entry.At
			e.By = entry.By
			e.Kind = entry.Command.Kind()
			f.Newest = max(f.Newest, entry.At)
		case raft.LogConfiguration:
			f.Servers = raft.DecodeConfiguration(l.Data).Servers
		}
		f.Unsure = append(f.Unsure, e)
		f.LastIndex = l.Index
		f.LastTerm = l.Term
	}
	f.State = m.view.Load()
	if h := f.State.History; len(h) > 0 {
		f.Newest = max(f.Newest, h[len(h)-1].At)
	}
	r.found = f
	return nil
}

// Done reports whether a recovery that excluded these members has already finished, even if the group has run since.
func (r *Recovery) Done(lost []string) bool {
	_, n, _ := lineage(r.found.Group)
	known := r.found.Members()
	return n > 0 && !r.found.Unfinished && !slices.ContainsFunc(lost, func(id string) bool { return slices.Contains(known, id) })
}

// The steps, in order. An interrupted recovery can be repeated from the beginning.
const (
	stepCopy     = "copy"     // copy the original folder
	stepGroup    = "group"    // set a new id; from here on, old members are locked out and no manager starts on this home
	stepSnapshot = "snapshot" // write the recovered state, with only this member in the configuration
	stepFinish   = "finish"   // allow managers to start
)

// Run makes this member the only one in the group, at the given raft address. saved is the path of a copy of the
// original folder; it is set as soon as the copy exists.
func (r *Recovery) Run(how fsm.Recovery, address string, now time.Time) (saved string, err error) {
	if err := r.step(stepCopy); err != nil {
		return "", err
	}
	saved = fmt.Sprintf("%s.before-recover-%s", r.dir, now.UTC().Format(copyTimeFormat))
	if err := copyFolder(r.dir, saved); err != nil {
		return "", fmt.Errorf("cluster: save a copy of the raft folder: %w", err)
	}
	if err := r.step(stepGroup); err != nil {
		return saved, err
	}
	if err := r.stores.Stable.Set(recoveringKey, []byte(now.UTC().Format(time.RFC3339))); err != nil {
		return saved, fmt.Errorf("cluster: mark the recovery as started: %w", err)
	}
	if err := r.stores.Stable.Set(groupKey, []byte(recoveredGroup(r.found.Group, r.id))); err != nil {
		return saved, fmt.Errorf("cluster: save the raft group's id: %w", err)
	}
	if err := r.step(stepSnapshot); err != nil {
		return saved, err
	}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger = raft.ServerID(r.id), raftLogger(quiet)
	alone := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: conf.LocalID, Address: raft.ServerAddress(address)}}}
	_, transport := raft.NewInmemTransport(raft.ServerAddress(address))
	var broken error
	m := recoveredMachine{newMachine(1<<62, func(err error) { broken = err }), how}
	if err := raft.RecoverCluster(conf, m, r.stores.Log, r.stores.Stable, r.stores.Snapshots, transport, alone); err != nil || broken != nil {
		return saved, fmt.Errorf("cluster: recover: %w", errors.Join(err, broken))
	}
	if err := r.step(stepFinish); err != nil {
		return saved, err
	}
	// This member must be able to vote, whether or not it has all committed entries.
	if err := r.stores.Stable.Set(fillingKey, nil); err != nil {
		return saved, fmt.Errorf("cluster: let the survivor vote: %w", err)
	}
	if err := r.stores.Stable.Set(divergedKey, nil); err != nil { // the operator has chosen this history
		return saved, fmt.Errorf("cluster: keep the survivor's history: %w", err)
	}
	if err := r.stores.Stable.Set(recoveringKey, nil); err != nil {
		return saved, fmt.Errorf("cluster: mark the recovery as finished: %w", err)
	}
	return saved, r.read()
}

// recoveredMachine replays the log and then returns the recovered state for raft's snapshot.
type recoveredMachine struct {
	*machine
	how fsm.Recovery
}

// Snapshot implements raft.FSM.
func (m recoveredMachine) Snapshot() (raft.FSMSnapshot, error) {
	if m.broken.Load() {
		return nil, errBroken
	}
	return stateSnapshot{m.view.Load().RaisedToFloor().Recovered(m.how)}, nil
}

// copyTimeFormat formats the timestamp in the names of raft folder copies.
const copyTimeFormat = "20060102T150405.000Z"

// copyFolder copies a folder's files durably. The copy gets its final name once it is complete.
func copyFolder(from, to string) error {
	part := to + ".part"
	err := copyTree(from, part)
	if err == nil {
		err = os.Rename(part, to)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(part))
	}
	return durable.Sync(filepath.Dir(to))
}

// copyTree follows symbolic links, because an operator may have moved the folder, or a part of it, to another disk. It
// leaves out that disk's lost+found, which only root can read.
func copyTree(from, to string) error {
	info, err := os.Stat(from)
	switch {
	case err != nil:
		return err
	case info.Mode().IsRegular():
		return copyFile(from, to)
	case !info.IsDir():
		return nil
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, entry := range entries {
		path := filepath.Join(from, entry.Name())
		_, err := os.Stat(path)
		leadsNowhere := errors.Is(err, fs.ErrNotExist)
		if leadsNowhere || entry.Name() == "lost+found" {
			continue
		}
		if err := copyTree(path, filepath.Join(to, entry.Name())); err != nil {
			return err
		}
	}
	return durable.Sync(to)
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}
