package update

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/chain/nodefiles"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// votes tracks each BLS key's last vote, and the folder in which nodeos recorded it. It is stored in the member's home,
// separately from nodeos' data, because nodeos starts without complaint if its record is lost or outdated, and may then
// cast conflicting votes (fact 38). It is safe for concurrent use.
type votes struct {
	path string

	mu   sync.Mutex
	keys map[string]voteRecord // copy-on-write

	unsaved bool // keys has a mark that the file lacks

	atStart map[string]voteRecord // keys as of the node's last start
}

// voteRecord is what is known about a key's votes.
type voteRecord struct {
	Slot     chain.Slot `json:"slot"`             // slot of its last known vote
	Folder   string     `json:"folder"`           // finalizers-dir at the time
	NotFound bool       `json:"unread,omitempty"` // nodeos did not find the record, although it existed
	Allow    bool       `json:"allow,omitempty"`  // an operator allowed a start without the record
}

const votesFile = "votes.json"

// openVotes reads the file. A home without one is new or from an older release, so nodeos' record is trusted.
func openVotes(home string) (*votes, error) {
	path := filepath.Join(home, votesFile)
	keys, _, err := durable.Load[map[string]voteRecord](path)
	if err != nil {
		return nil, hint.With(err,
			"if finalizers/safety.dat in nodeos' data belongs to this node and is up to date, "+
				"remove this file; it will be recreated")
	}
	return &votes{path: path, keys: keys}, nil
}

func (v *votes) write(keys map[string]voteRecord) error {
	if err := durable.Save(v.path, keys); err != nil {
		return fmt.Errorf("votes: %w", err)
	}
	v.keys = keys
	v.unsaved = false
	return nil
}

// voteSaveSlots is how far a key's last vote may advance before it is saved again.
const voteSaveSlots = chain.Slot(time.Minute / time.Millisecond / chain.SlotMillis)

// save syncs and copies the votes that nodeos has recorded: a key's first vote after each start immediately, since
// nodeos truncates the file for it (fact 38), and later ones every `step` slots.
func (v *votes) save(l node.Layout, keys []string, step chain.Slot) error {
	if len(keys) == 0 {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.unsaved {
		if err := v.write(v.keys); err != nil {
			return err
		}
	}
	last, err := l.LastVotes(keys, false)
	if err != nil {
		return err
	}
	due := func(last map[string]chain.Slot) bool {
		for key, slot := range last {
			old, known := v.keys[key]
			firstOfRun := old.Slot == v.atStart[key].Slot && slot > old.Slot
			if !known || firstOfRun || old.Folder != l.Finalizers || slot >= old.Slot+step {
				return true
			}
		}
		return false
	}
	if !due(last) {
		return nil
	}
	if last, err = l.LastVotes(keys, true); err != nil { // save only votes that would survive a power loss
		return err
	}
	next := maps.Clone(v.keys)
	if next == nil {
		next = map[string]voteRecord{}
	}
	for key, slot := range last {
		if old := next[key]; old.Slot <= slot {
			if old.Slot < slot { // nodeos writes this record again, so it has to find it at its next start
				old.Allow = false
			}
			old.Slot = slot
			old.Folder = l.Finalizers
			next[key] = old
		}
	}
	if maps.Equal(next, v.keys) {
		return nil
	}
	return v.write(next)
}

// lostReason returns why a node with these keys must not start ("" if it may), and the affected keys.
func (v *votes) lostReason(l node.Layout, keys []string) (reason string, affected []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	last, err := l.LastVotes(keys, false)
	if errors.Is(err, node.ErrSafetyFile) {
		return "", nil // nodeos refuses to start with it anyway
	}
	for _, key := range keys {
		old, known := v.keys[key]
		if !known || (err == nil && !old.NotFound && last[key] >= old.Slot) {
			continue
		}
		affected = append(affected, key)
		if reason != "" {
			continue
		}
		problem := "has no record of it"
		switch {
		case err != nil:
			problem = "cannot be read: " + err.Error()
		case old.NotFound:
			problem = "was not found by nodeos"
		case last[key] != 0:
			problem = "is out of date: its last vote is from " + slotTime(last[key])
		case old.Folder != l.Finalizers && fsutil.IsPresent(node.Layout{Finalizers: old.Folder}.SafetyFile()):
			problem = "was newly created: finalizers-dir was changed, and the record is in " + old.Folder
		}
		reason = fmt.Sprintf("its finalizer key %.16s... last voted at %s, but %s %s",
			key, slotTime(old.Slot), l.SafetyFile(), problem)
	}
	return reason, affected
}

func slotTime(s chain.Slot) string { return time.UnixMilli(s.UnixMilli()).UTC().Format(time.RFC3339) }

// prepareFirstVote lets a node that has never voted outlast a power loss just after its first vote, which leaves an empty
// safety.dat. A start without that file is recorded as an empty list of keys. While the list stays empty, an empty
// safety.dat is deleted: a power loss a moment earlier would have left none. In any other case an operator must decide.
func (v *votes) prepareFirstVote(l node.Layout, keys []string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(keys) == 0 || len(v.keys) > 0 {
		return nil
	}
	if v.keys == nil {
		if _, err := os.Lstat(l.SafetyFile()); errors.Is(err, fs.ErrNotExist) {
			return v.write(map[string]voteRecord{})
		}
		return nil
	}
	if nodefiles.IsBlank(l.SafetyFile()) {
		return durable.Remove(l.SafetyFile())
	}
	return nil
}

// markStart is called before each start of the node.
func (v *votes) markStart() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.atStart = v.keys
}

// markNotFound records that nodeos did not find the vote record for these keys, although it existed when the node
// started. Keys that first voted since then are ignored, because nodeos' message may be handled late.
func (v *votes) markNotFound(keys []string) (known bool, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	next := maps.Clone(v.keys)
	for _, key := range keys {
		atStart, before := v.atStart[key]
		allowed := atStart.Allow || next[key].Allow
		if old, ok := next[key]; ok && before && !allowed {
			known = true
			old.NotFound = true
			next[key] = old
		}
	}
	if !known {
		return false, nil
	}
	v.keys = next // the node must stop, even if the disk is full
	v.unsaved = true
	return true, v.write(next)
}

// forget discards these keys' votes. If nodeos did not find a key's record, the missing record is tolerated until
// nodeos writes a vote to it.
func (v *votes) forget(keys []string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	next := maps.Clone(v.keys)
	for _, key := range keys {
		if old := next[key]; old.NotFound {
			old.NotFound = false
			old.Allow = true
			next[key] = old
		} else {
			delete(next, key)
		}
	}
	return v.write(next)
}

// voteLayout returns where nodeos records its votes, according to the configuration that Prepare wrote. The caller
// holds u.mu.
func (u *Updater) voteLayout() node.Layout {
	c := u.Config().Node
	return node.LayoutOf(c.ConfigDir, c.DataDir, slices.Concat(u.adopted.Args, u.starting.Args))
}

const lostVotesHint = "put the file back or give the node a new key; read \"Lost record of votes\" in the manual " +
	"before you override this with: roundtable finalizer reset"

// maxReasonSize bounds the reason in an alarm, so that the hint after it is not truncated in the history.
const maxReasonSize = 220

// checkVotes blocks the start of a node that has lost its vote record. The caller holds u.mu.
func (u *Updater) checkVotes(keys []string) error {
	layout := u.voteLayout()
	if err := u.votes.prepareFirstVote(layout, keys); err != nil {
		return err
	}
	reason, _ := u.votes.lostReason(layout, keys)
	if reason == "" {
		u.votesLost = ""
		defer u.votes.markStart()
		if err := u.votes.save(layout, keys, 1); !errors.Is(err, node.ErrSafetyFile) { // nodeos rejects that file, too
			return err
		}
		return nil
	}
	if u.votesLost != reason {
		u.votesLost = reason
		u.alarm("votes", fsm.CauseNodeNotStarted,
			fmt.Sprintf("%s%.*s: %s", notStartedPrefix, maxReasonSize, reason, lostVotesHint))
	}
	return &node.HeldError{Cause: node.CauseVotesLost, Text: reason, Why: func() string {
		reason, _ := u.votes.lostReason(layout, keys)
		return reason
	}}
}

// VoteAtStart returns a key's last vote according to the safety.dat with which this manager last started the node; 0 if
// there is none.
func (u *Updater) VoteAtStart(key string) chain.Slot {
	u.votes.mu.Lock()
	defer u.votes.mu.Unlock()
	return u.votes.atStart[key].Slot
}

// NoteVotes saves the votes that nodeos has recorded. The supervisor calls it when the node has exited.
func (u *Updater) NoteVotes() { u.saveVotes(1) }

func (u *Updater) saveVotes(step chain.Slot) {
	u.mu.Lock()
	layout := u.voteLayout()
	u.mu.Unlock()
	// ErrSafetyFile is expected while nodeos is writing the file.
	if err := u.votes.save(layout, u.Finalizers(), step); err != nil && !errors.Is(err, node.ErrSafetyFile) {
		u.Log.Warn("cannot record the node's votes", logkey.Err, err)
	}
}

// Unrecorded is called when nodeos reports having no vote record, which is expected once per key. It never blocks.
func (u *Updater) Unrecorded() {
	select {
	case u.noVoteRecord <- struct{}{}:
	default:
	}
}

// stopUnrecorded stops a node that does not find its vote record although one exists.
func (u *Updater) stopUnrecorded(ctx context.Context) {
	known, err := u.votes.markNotFound(u.Finalizers())
	if err != nil {
		u.Log.Error("cannot record the node's votes", logkey.Err, err)
	}
	if known {
		u.stopForKey(ctx)
	}
}

// ResetFinalizer lets the node start although its vote record is lost, because the operator asserts that its keys
// cannot cast conflicting votes. It returns those keys, or none if nothing was lost.
func (u *Updater) ResetFinalizer() ([]string, error) {
	u.mu.Lock()
	b, err := u.adopted.build(u.Settings, u.starting)
	layout := u.voteLayout()
	u.mu.Unlock()
	if err != nil {
		return nil, err
	}
	_, keys := u.votes.lostReason(layout, b.BLSKeys)
	if len(keys) == 0 {
		return nil, nil
	}
	if err := u.votes.forget(keys); err != nil {
		return nil, err
	}
	// A record that nodeos did not find may be missing or out of date as well.
	if _, stillLost := u.votes.lostReason(layout, keys); len(stillLost) > 0 {
		if err := u.votes.forget(stillLost); err != nil {
			return nil, err
		}
	}
	const message = "an operator allowed the node to vote without the record of its previous votes"
	u.Log.Warn(message, "keys", keys)
	u.alarm("votes", "", message)
	return keys, nil
}
