package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/internal/hint"
)

// defaultGrace is the default for Keep.Grace.
const defaultGrace = 30 * 24 * time.Hour

// clockTimeout limits the write that asks for the store's time. Some stores report a full quota as a temporary error.
const clockTimeout = time.Minute

type sweep struct {
	r        *Repository
	keep     map[string]bool
	drop     map[string]bool
	grace    time.Duration
	progress *progress
	now      time.Time // by the store's clock; zero if the store accepts no writes

	items     []item               // sorted
	roots     map[string][]string  // ID -> which of manifests/, pending/ and ahead/ hold a manifest for it
	newest    map[string]time.Time // ID -> when its newest object was written
	sizes     map[string]int64     // sizes of the manifests and summaries, by object name
	summaries map[string]bool      // IDs that have a summary

	mu        sync.Mutex // guards the fields below, and item.needed
	swept     Swept
	undeleted map[string]bool // IDs with objects that could not be deleted
}

// item is a pack or a table in the store.
type item struct {
	prefix string
	id     string
	number uint32
	size   int64
	needed bool // a manifest refers to it
}

func (p item) compare(o item) int {
	return cmp.Or(cmp.Compare(p.prefix, o.prefix), cmp.Compare(p.id, o.id), cmp.Compare(p.number, o.number))
}

// Sweep deletes the backups in Keep.Drop, then the packs and tables that no manifest refers to. It spares the objects
// of a backup in Keep.Keep that has no manifest yet. A backup in neither list is spared if it is committed or is
// younger than Keep.Grace.
//
// If a manifest that must be kept is unreadable, its references are unknown, so Sweep fails after deleting only
// Keep.Drop. If Sweep is killed, the next call resumes the work.
//
// Sweep needs no free space. If the store accepts no writes, its time is unknown, and Keep.Grace never expires.
//
// Keep.Keep must list every finished or running backup, and the backups that the running ones build on.
func (r *Repository) Sweep(ctx context.Context, keep Keep, report func(Progress)) (Swept, error) {
	s := &sweep{
		r: r, keep: map[string]bool{}, drop: map[string]bool{}, grace: keep.Grace, progress: newProgress(report, "sweeping", 0),
		roots: map[string][]string{}, newest: map[string]time.Time{}, sizes: map[string]int64{}, summaries: map[string]bool{}, undeleted: map[string]bool{},
	}
	if s.grace <= 0 {
		s.grace = defaultGrace
	}
	for _, id := range keep.Keep {
		s.keep[id] = true
	}
	for _, id := range keep.Drop {
		s.drop[id] = !s.keep[id]
	}
	if err := s.run(ctx); err != nil {
		return s.swept, fmt.Errorf("sweep: %w", err)
	}
	for id, drop := range s.drop {
		if drop && !s.undeleted[id] {
			s.swept.Gone = append(s.swept.Gone, id)
		}
	}
	slices.Sort(s.swept.Gone)
	s.progress.end("swept")
	return s.swept, nil
}

func (s *sweep) run(ctx context.Context) error {
	if err := s.readStoreTime(ctx); err != nil {
		return err
	}
	s.dropTestObjects(ctx)
	// List the packs before the manifests, so that every manifest that refers to a listed pack is seen.
	if err := s.list(ctx); err != nil {
		return err
	}
	for _, p := range s.items {
		s.swept.Remaining += p.size
	}
	for _, size := range s.sizes {
		s.swept.Remaining += size
	}
	s.progress.total(int64(len(s.items) + len(s.sizes)))
	if err := s.dropRoots(ctx); err != nil {
		return err
	}
	if err := s.mark(ctx); err != nil {
		return err
	}
	garbage := s.items[:0]
	for _, p := range s.items {
		if !p.needed && s.mayCollect(p.id) {
			garbage = append(garbage, p)
		}
	}
	s.progress.add(int64(len(s.items)-len(garbage)), 0)
	return forEach(ctx, maxRequests, garbage, func(ctx context.Context, p item) error {
		s.delete(ctx, numberedName(p.prefix, p.id, p.number), p.id, p.size, &s.swept.Packs)
		s.progress.add(1, 0)
		return nil
	})
}

// readStoreTime gets the store's time, which may differ from ours, by writing and deleting an object. If the write
// fails, the time stays unknown: a full store is the one that needs a sweep most.
func (s *sweep) readStoreTime(ctx context.Context) error {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	own := clockPrefix + hex.EncodeToString(b[:])
	writing, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	if err := s.r.store.Put(writing, own, []byte("what time is it\n")); err != nil {
		s.r.log.Warn("cannot write to the repository, so this sweep keeps the leftovers of unknown backups", "error", err)
		return context.Cause(ctx)
	}
	var names []string
	for o, err := range s.r.store.List(ctx, clockPrefix) {
		if err != nil {
			return fmt.Errorf("ask the store for its time: %w", err)
		}
		names = append(names, o.Name)
		if o.Name == own {
			s.now = o.Modified
		}
	}
	for _, name := range names { // including leftovers of killed sweeps
		if err := s.r.store.Delete(ctx, name); err != nil {
			return fmt.Errorf("delete %s: %w", name, err)
		}
	}
	if s.now.IsZero() {
		return errors.New("the store does not list an object that was just written")
	}
	return nil
}

// dropTestObjects deletes what interrupted tests of the store have left. On error they stay for the next sweep.
func (s *sweep) dropTestObjects(ctx context.Context) {
	var names []string
	for o, err := range s.r.store.List(ctx, CheckObjectPrefix) {
		if err != nil {
			return
		}
		old := s.now.Sub(o.Modified) > CheckObjectAbandonedAfter // never true if the store's time is unknown
		if old && IsCheckObject(o.Name) {
			names = append(names, o.Name)
		}
	}
	for _, name := range names {
		_ = s.r.store.Delete(ctx, name)
	}
}

func (s *sweep) list(ctx context.Context) error {
	trackNewest := func(id string, o Object) {
		if o.Modified.After(s.newest[id]) {
			s.newest[id] = o.Modified
		}
	}
	folders := []string{packsPrefix, tablesPrefix}
	if err := forEach(ctx, maxRequests, folders, func(ctx context.Context, at string) error {
		for o, err := range s.r.store.List(ctx, at) {
			if err != nil {
				return fmt.Errorf("list %s: %w", at, err)
			}
			if at, id, number, ok := parseNumbered(o.Name); ok {
				s.mu.Lock()
				s.items = append(s.items, item{prefix: at, id: id, number: number, size: o.Size})
				trackNewest(id, o)
				s.mu.Unlock()
			}
		}
		return nil
	}); err != nil {
		return err
	}
	slices.SortFunc(s.items, item.compare)
	// A manifest moves from ahead/ to pending/ to manifests/, so listing in that order misses none. A summary is
	// written after its manifest, so a summary listed without a manifest is a leftover.
	for _, prefix := range []string{summariesPrefix, aheadPrefix, pendingPrefix, manifestsPrefix} {
		for o, err := range s.r.store.List(ctx, prefix) {
			if err != nil {
				return fmt.Errorf("list %s: %w", prefix, err)
			}
			id := strings.TrimPrefix(o.Name, prefix)
			switch {
			case validID(id) != nil:
				continue
			case prefix == summariesPrefix:
				s.summaries[id] = true
			default:
				s.roots[id] = append(s.roots[id], prefix)
				trackNewest(id, o)
			}
			s.sizes[o.Name] = o.Size
		}
	}
	return nil
}

// mayCollect reports whether a backup's unreferenced objects may be deleted.
func (s *sweep) mayCollect(id string) bool {
	switch {
	case s.drop[id] || slices.Contains(s.roots[id], manifestsPrefix):
		return true // it is dropped or committed
	case s.keep[id]:
		return false // it is running
	case s.now.IsZero():
		return false // its age is unknown
	}
	return s.now.Sub(s.newest[id]) > s.grace
}

// root locates one manifest of a backup.
type root struct{ prefix, id string }

// dropRoots deletes the manifests of dropped backups, the leftovers of unfinished backups, and summaries without a
// manifest.
func (s *sweep) dropRoots(ctx context.Context) error {
	var toDelete []root
	for id, prefixes := range s.roots {
		committed := slices.Contains(prefixes, manifestsPrefix)
		var stay []string
		for _, prefix := range prefixes {
			if !s.drop[id] && (prefix == manifestsPrefix || (!committed && !s.mayCollect(id))) {
				stay = append(stay, prefix)
			} else {
				toDelete = append(toDelete, root{prefix, id})
			}
		}
		s.roots[id] = stay
	}
	for id := range s.summaries {
		if _, ok := s.sizes[manifestsPrefix+id]; !ok {
			toDelete = append(toDelete, root{summariesPrefix, id})
		}
	}
	s.progress.add(int64(len(s.sizes)-len(toDelete)), 0)
	return forEach(ctx, maxRequests, toDelete, func(ctx context.Context, g root) error {
		s.progress.add(1, 0)
		count := &s.swept.Pending
		switch g.prefix {
		case summariesPrefix:
			s.dropSummary(ctx, g.id)
			return nil
		case manifestsPrefix:
			count = &s.swept.Manifests
		}
		switch {
		case !s.delete(ctx, g.prefix+g.id, g.id, s.sizes[g.prefix+g.id], count):
			s.mu.Lock()
			s.roots[g.id] = append(s.roots[g.id], g.prefix)
			s.mu.Unlock()
		case g.prefix == manifestsPrefix && s.summaries[g.id]:
			s.dropSummary(ctx, g.id)
		}
		return nil
	})
}

func (s *sweep) dropSummary(ctx context.Context, id string) {
	s.delete(ctx, summariesPrefix+id, id, s.sizes[summariesPrefix+id], new(int))
}

// mark finds the packs and tables that are still in use.
func (s *sweep) mark(ctx context.Context) error {
	var all []root
	for id, prefixes := range s.roots {
		for _, prefix := range prefixes {
			all = append(all, root{prefix, id})
		}
	}
	for id := range s.keep {
		if len(s.roots[id]) == 0 && validID(id) == nil { // still running, or the listing was incomplete
			all = append(all, root{manifestsPrefix, id})
		}
	}
	return forEach(ctx, maxRequests, all, func(ctx context.Context, m root) error {
		err := s.markRoot(ctx, m)
		if errors.Is(err, ErrNotFound) && m.prefix != manifestsPrefix { // the backup committed or failed meanwhile
			err = s.markRoot(ctx, root{manifestsPrefix, m.id})
		}
		var damage *Damage
		switch {
		case errors.Is(err, ErrNotFound): // no manifest, so nothing to mark
		case errors.As(err, &damage) && m.prefix == aheadPrefix: // treat a damaged ahead/ manifest as abandoned
		case err != nil:
			err = fmt.Errorf("cannot determine which packs are still in use: %w", err)
			if damage != nil { // after any other error, the backup may well be intact
				return hint.Withf(err, "remove backup %s only if its manifest cannot be recovered", m.id)
			}
			return err
		}
		return nil
	})
}

// markRoot marks the objects that a manifest refers to.
func (s *sweep) markRoot(ctx context.Context, m root) error {
	refs, err := s.r.summarize(ctx, Object{Name: m.prefix + m.id, Size: s.sizes[m.prefix+m.id]},
		m.prefix == manifestsPrefix && s.summaries[m.id] && s.sizes[summariesPrefix+m.id] <= maxSummary)
	if err != nil {
		return err
	}
	writable := !s.now.IsZero()
	if refs.computed && m.prefix == manifestsPrefix && writable {
		if s.summaries[m.id] { // the stored summary is unusable; failing to delete it is harmless
			_ = s.r.store.Delete(ctx, summariesPrefix+m.id)
		}
		s.r.writeSummary(ctx, refs)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for prefix, runs := range map[string][]packRange{packsPrefix: refs.Packs, tablesPrefix: refs.Tables} {
		for _, p := range runs {
			from, _ := slices.BinarySearchFunc(s.items, item{prefix: prefix, id: p.Of, number: p.First}, item.compare)
			to, found := slices.BinarySearchFunc(s.items, item{prefix: prefix, id: p.Of, number: p.Last}, item.compare)
			if found {
				to++
			}
			for i := from; i < to; i++ {
				s.items[i].needed = true
			}
		}
	}
	return nil
}

// delete removes an object of a backup and counts it, or records the error. On error the object stays for the next
// sweep.
func (s *sweep) delete(ctx context.Context, name, id string, size int64, count *int) bool {
	err := s.r.store.Delete(ctx, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.undeleted[id] = true
		s.swept.Failed++
		if s.swept.Problem == "" {
			s.swept.Problem = fmt.Sprintf("delete %s: %v", name, err)
		}
		return false
	}
	s.swept.Bytes += size
	s.swept.Remaining -= size
	*count++
	return true
}
