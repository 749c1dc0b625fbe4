package archive

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/backup/store"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/block"
)

const (
	checkpointName    = "checkpoint.json"
	checkpointVersion = 1
)

// checkpoint is the chain's state at a durable journal position. On startup, the archive replays the journal from there
// up to the first damaged record.
type checkpoint struct {
	Version int        `json:"version"`
	End     position   `json:"end"`
	Tip     *savedTip  `json:"tip,omitempty"`
	Bundled ranges     `json:"bundled"`
	Edges   []savedID  `json:"edges"`
	Entries [][3]int64 `json:"entries"` // segment, offset, marks

	// Explored is set to Archive.origin once the store has been searched for the first block.
	Explored string `json:"explored,omitempty"`
	// Conflicts holds the rejected files of the store named by Explored, by object name.
	Conflicts map[string]savedConflict `json:"conflicts,omitempty"`
}

type savedTip struct {
	ID     savedID   `json:"id"`
	Parent savedID   `json:"parent"`
	LIB    uint32    `json:"lib"`
	Time   time.Time `json:"time"`
}

type savedID block.ID

func (id savedID) MarshalText() ([]byte, error) { return []byte(block.ID(id).String()), nil }

func (id *savedID) UnmarshalText(text []byte) error {
	parsed, err := block.ParseID(string(text))
	*id = savedID(parsed)
	return err
}

// Sync makes all appended blocks survive a power loss, and frees the journal space of bundled blocks.
func (a *Archive) Sync() error {
	a.syncing.Lock()
	defer a.syncing.Unlock()

	a.mu.Lock()
	if err := a.failed; err != nil {
		a.mu.Unlock()
		return err
	}
	a.chain.release(a.config.OneBlocks)
	saved := a.snapshot()
	a.mu.Unlock()

	if err := a.journal.sync(a.syncedSegment); err != nil {
		// The kernel may have dropped the data, and a second fsync would still succeed.
		err = fmt.Errorf("%w: %w", ErrReopen, err)
		a.mu.Lock()
		a.failed = err
		a.mu.Unlock()
		return err
	}
	a.syncedSegment = saved.End.Segment
	data, err := json.Marshal(saved) // durable.Save would give every number of every entry its own line
	if err != nil {
		return err
	}
	if err := durable.Write(filepath.Join(a.config.Dir, checkpointName), data); err != nil {
		return err
	}
	used := map[uint64]bool{}
	for _, e := range saved.Entries {
		used[uint64(e[0])] = true
	}
	return a.journal.prune(func(segment uint64) bool { return segment < saved.End.Segment && !used[segment] })
}

func (a *Archive) snapshot() checkpoint {
	c := &a.chain
	saved := checkpoint{Version: checkpointVersion, End: a.journal.end, Bundled: slices.Clone(c.bundled)}
	if c.startSearched {
		saved.Explored = a.origin()
		saved.Conflicts = map[string]savedConflict{}
		for name, conflict := range a.conflicts {
			saved.Conflicts[name] = savedConflict{conflict.err.Error(), conflict.missingFile}
		}
	}
	if c.tip.Number() != 0 {
		saved.Tip = &savedTip{savedID(c.tip.ID), savedID(c.tip.Parent), c.tip.LIB, c.tip.Time}
	}
	for _, id := range c.edges {
		saved.Edges = append(saved.Edges, savedID(id))
	}
	for e := range c.all() {
		saved.Entries = append(saved.Entries, [3]int64{int64(e.at.Segment), e.at.Offset, int64(e.marks)})
	}
	return saved
}

// origin identifies the settings that determine where the archive's blocks begin.
func (a *Archive) origin() string {
	return fmt.Sprintf("%s from block %d", store.Mask(a.config.Store), a.config.Start)
}

// recover restores the chain from the checkpoint and the journal.
func (a *Archive) recover() error {
	saved, err := a.readCheckpoint()
	if err != nil {
		return err
	}
	if err := a.restore(saved); err != nil {
		return err
	}
	a.syncedSegment = saved.End.Segment
	at := saved.End
	if info, err := os.Stat(a.journal.path(at.Segment)); at.Offset > 0 && (err != nil || info.Size() < at.Offset) {
		at = position{Segment: at.Segment + 1} // do not reuse offsets that the checkpoint refers to
	}
	segments, err := a.journal.segments()
	if err != nil {
		return err
	}
	for {
		e, _, err := a.journal.read(at, true)
		if errors.Is(err, errBadRecord) {
			// With a checkpoint, whatever follows a bad record was never synced, and its source will resend it. If later
			// blocks were kept, forks among the lost blocks would look outdated. Without a checkpoint, the record may just be
			// in a pruned segment.
			next, _ := slices.BinarySearch(segments, at.Segment+1)
			if saved.Version != 0 || next == len(segments) {
				return a.journal.truncateAt(at)
			}
			at = position{Segment: segments[next]}
			continue
		}
		if err != nil {
			return err
		}
		// Any contradiction was reported when the block arrived, and the next block will report it again.
		if wanted, _ := a.admit(e.Header, e.marks); wanted && a.validForStop(e) {
			_ = a.chain.add(e)
		}
		at = a.journal.after(e)
	}
}

// validForStop reports whether an entry is still usable: the stop block may have been raised since it was written.
func (a *Archive) validForStop(e *entry) bool {
	return !e.is(headerOnly) || a.chain.afterStop(e.Number())
}

func (a *Archive) readCheckpoint() (saved checkpoint, err error) {
	path := filepath.Join(a.config.Dir, checkpointName)
	saved, found, err := durable.Load[checkpoint](path)
	if errors.Is(err, durable.ErrDamaged) {
		return saved, fmt.Errorf("%w; remove it, and the reader will rebuild it from its blocks and the store", err)
	}
	if err != nil || !found {
		return saved, err
	}
	if saved.Version != checkpointVersion {
		return saved, fmt.Errorf("%s has version %d, but this release reads version %d: upgrade Roundtable",
			path, saved.Version, checkpointVersion)
	}
	return saved, nil
}

func (a *Archive) restore(saved checkpoint) error {
	c := &a.chain
	c.bundled, c.startSearched = saved.Bundled, saved.Explored == a.origin()
	for name, s := range saved.Conflicts { // kept until the files are rechecked
		a.conflicts[name] = conflict{err: errors.New(s.Error), missingFile: s.Lacks}
	}
	if t := saved.Tip; t != nil {
		c.tip = block.Header{ID: block.ID(t.ID), Parent: block.ID(t.Parent), LIB: t.LIB, Time: t.Time}
	}
	for _, id := range saved.Edges {
		c.edges[block.ID(id).Number()] = block.ID(id)
	}
	var head *entry
	var damaged []error
	for _, s := range saved.Entries {
		e, _, err := a.journal.read(position{uint64(s[0]), s[1]}, false)
		switch {
		case errors.Is(err, errBadRecord):
			damaged = append(damaged, err)
		case err != nil:
			return err
		case a.validForStop(e):
			if marks(s[2])&onBranch != 0 && (head == nil || e.Number() > head.Number()) {
				head = e
			}
			e.marks = marks(s[2]) &^ onBranch
			c.entries[e.Number()] = append(c.entries[e.Number()], e)
		}
	}
	if len(damaged) > 0 {
		a.log.Error("blocks on the reader's disk are damaged and must be fetched again",
			"blocks", len(damaged), logkey.Err, damaged[0])
	}
	c.recount()
	if head != nil {
		c.setHead(head)
	}
	return nil
}
