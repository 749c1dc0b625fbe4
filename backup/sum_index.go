package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// sumIndex lists stored segments that a backup may use at any position, sorted by checksum.
type sumIndex struct {
	entries []entry // their pack field is an index into refs
	refs    []packRef
}

func (s *sumIndex) sort() {
	slices.SortFunc(s.entries, func(a, b entry) int { return bytes.Compare(a.sum[:], b.sum[:]) })
}

func (s *sumIndex) find(of sum) (entry, packRef, bool) {
	i, ok := slices.BinarySearchFunc(s.entries, of, func(e entry, of sum) int { return bytes.Compare(e.sum[:], of[:]) })
	if !ok {
		return entry{}, packRef{}, false
	}
	return s.entries[i], s.refs[s.entries[i].pack], true
}

// loadResumeIndex indexes the packs of earlier runs, and returns the highest pack number in use. An unreadable pack is
// left for the sweep to delete.
func (r *Repository) loadResumeIndex(
	ctx context.Context, id string, present map[string]int64, known map[uint32]record,
) (*sumIndex, uint32, error) {
	s := &sumIndex{}
	highest := uint32(0)
	var unknown []uint32 // packs that are not in the journal
	for name, size := range present {
		prefix, backupID, number, ok := parseNumbered(name)
		if !ok || prefix != packsPrefix || backupID != id {
			continue
		}
		highest = max(highest, number)
		if rec, ok := known[number]; ok && rec.size == size {
			s.add(id, rec)
		} else {
			unknown = append(unknown, number)
		}
	}
	var mu sync.Mutex
	if err := forEach(ctx, r.transfers, unknown, func(ctx context.Context, number uint32) error {
		rec, ok, err := r.readRecord(ctx, id, number)
		if ok {
			mu.Lock()
			defer mu.Unlock()
			s.add(id, rec)
		}
		return err
	}); err != nil {
		return nil, 0, err
	}
	s.sort()
	return s, highest, nil
}

// add appends the segments of a pack, unsorted.
func (s *sumIndex) add(id string, rec record) {
	for _, e := range rec.directory {
		e.pack = uint32(len(s.refs))
		s.entries = append(s.entries, e)
	}
	s.refs = append(s.refs, packRef{Of: id, Number: rec.number, Size: rec.size, Sum: rec.sum})
}

// readRecord rebuilds a journal record from its pack. ok is false if the pack is missing or damaged.
func (r *Repository) readRecord(ctx context.Context, id string, number uint32) (rec record, ok bool, err error) {
	name := numberedName(packsPrefix, id, number)
	object, err := r.store.Get(ctx, name)
	if errors.Is(err, ErrNotFound) {
		return record{}, false, nil
	}
	if err != nil {
		return record{}, false, fmt.Errorf("read %s: %w", name, err)
	}
	rec = record{number: number, size: int64(len(object)), sum: sumOf(object)}
	body, err := r.keys.open(object)
	if err == nil {
		rec.directory, err = parsePack(body)
	}
	if err != nil {
		r.log.Warn("ignoring a pack from an earlier attempt", "object", name, "error", err)
	}
	return rec, err == nil, nil
}
