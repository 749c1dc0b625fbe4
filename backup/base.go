package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"roundtable/fsm"
)

// base is an earlier backup that a new one may refer to. Only base.canReuse is safe for concurrent use.
type base struct {
	entryReader
	local    bool // it was made on this machine, so its inode numbers are comparable
	byPath   map[string]*file
	byInode  map[uint64]*file
	logs     map[string]*file // by file name, since each member may keep its logs in other folders
	unusable []bool           // by pack: the pack is missing, has the wrong size, or is mostly unused
	broken   bool             // its tables cannot be read
}

// maxBasesTried is how many of Source.Bases are examined, and maxBasesUsed how many of those are used.
const (
	maxBasesTried = 4
	maxBasesUsed  = 2
)

func (r *Repository) newBase(m *manifest, src Source, present map[string]int64) *base {
	b := &base{entryReader: entryReader{r: r, m: m}, local: m.Meta.Member == src.Meta.Member, byPath: map[string]*file{},
		byInode: map[uint64]*file{}, logs: map[string]*file{}, unusable: make([]bool, len(m.Packs))}
	for i := range m.Files {
		f := &m.Files[i]
		if f.Dir {
			continue
		}
		b.byPath[f.Path] = f
		if classOf(f.Path).isLog() {
			b.logs[path.Base(f.Path)] = f
		}
		if f.Inode != 0 && b.local {
			b.byInode[f.Inode] = f
		}
	}
	for i, p := range m.Packs {
		b.unusable[i] = present[numberedName(packsPrefix, p.Of, p.Number)] != p.Size
	}
	return b
}

// canReuse reports whether a segment of the base is in a usable pack. All-zero segments are in no pack.
func (b *base) canReuse(e entry) bool {
	return !e.hole() && int(e.pack) < len(b.unusable) && !b.unusable[e.pack]
}

// visitReusable visits each of the base's segments that is in a usable pack.
func (b *base) visitReusable(ctx context.Context, visit func(entry)) error {
	for from := int64(0); from < b.m.Entries; from += tableEntries {
		entries, err := b.entries(ctx, nil, from, min(tableEntries, b.m.Entries-from))
		if err != nil {
			return err
		}
		for _, e := range entries {
			if b.canReuse(e) {
				visit(e)
			}
		}
	}
	return nil
}

// isSparse reports whether a backup that needs so many bytes of a pack should store them again instead.
func (p packRef) isSparse(needed int64) bool { return needed < p.Size/2 }

// dropSparsePacks excludes packs of which the base uses less than half, so that their segments are stored again. A pack
// is kept while any backup refers to one of its segments, and writes to the state file are scattered. Without this
// step, almost no pack would ever be deleted, and a restore would have to read them all.
func (b *base) dropSparsePacks(ctx context.Context) error {
	needed := make([]int64, len(b.m.Packs)) // bytes
	if err := b.visitReusable(ctx, func(e entry) { needed[e.pack] += int64(e.len) }); err != nil {
		return err
	}
	for i, p := range b.m.Packs {
		b.unusable[i] = b.unusable[i] || p.isSparse(needed[i])
	}
	return nil
}

// limitOrigins keeps a new backup from referring to more backups than a manifest may. A log that only grows has a piece
// in every earlier backup. At the limit, the packs of the half that contribute least are excluded, so that their
// segments are stored again.
func limitOrigins(bases []*base, id string) {
	sizes := map[string]int64{} // by the backup that wrote the packs
	for _, b := range bases {
		for i, p := range b.m.Packs {
			if !b.unusable[i] && p.Of != id {
				sizes[p.Of] += p.Size
			}
		}
	}
	if len(sizes) <= maxOrigins {
		return
	}
	largestFirst := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a, b))
	})
	excluded := map[string]bool{}
	for _, origin := range largestFirst[maxOrigins/2:] {
		excluded[origin] = true
	}
	for _, b := range bases {
		for i, p := range b.m.Packs {
			b.unusable[i] = b.unusable[i] || excluded[p.Of]
		}
	}
}

// bases loads the backups that the new one may refer to: first its own Source.Ahead run, then the best of Source.Bases.
// Damaged backups are skipped.
func (r *Repository) bases(ctx context.Context, id string, src Source, present map[string]int64) ([]*base, error) {
	var own, others []*base
	load := func(prefix, baseID string) (*base, error) {
		m, err := r.unconfirmed().manifest(ctx, prefix, baseID)
		var damage *Damage
		switch {
		case errors.Is(err, ErrNotFound):
			return nil, nil
		case errors.As(err, &damage):
			r.log.Warn("an earlier backup is not used", "backup", baseID, "error", err)
			return nil, nil
		case err != nil:
			return nil, err
		}
		return r.newBase(m, src, present), m.checkChain(src.Meta.ChainID)
	}
	b, err := load(aheadPrefix, id)
	if err != nil {
		return nil, err
	}
	if b != nil {
		own = append(own, b)
	}
	for _, baseID := range src.Bases[:min(len(src.Bases), maxBasesTried)] {
		if err := validID(baseID); err != nil {
			return nil, err
		}
		b, err := load(manifestsPrefix, baseID)
		if err != nil {
			return nil, err
		}
		if b != nil {
			others = append(others, b)
		}
	}
	fsm.SortBackupBases(others, func(b *base) fsm.BackupBase {
		return fsm.BackupBase{SameKind: b.m.Meta.Kind == src.Meta.Kind, Own: b.local, Created: b.m.Meta.Created}
	})
	for _, b := range others[:min(len(others), maxBasesUsed)] {
		err := b.dropSparsePacks(ctx)
		var damage *Damage
		switch {
		case errors.As(err, &damage):
			r.log.Warn("an earlier backup is not used", "backup", b.m.ID, "error", err)
		case err != nil:
			return nil, err
		default:
			own = append(own, b)
		}
	}
	return own, nil
}

// checkSameChain returns ErrChain if the repository holds another chain's backups. All backups in a repository belong
// to the same chain, so checking one that is readable and names its chain is enough.
func (r *Repository) checkSameChain(ctx context.Context, chainID string) error {
	for object, err := range r.store.List(ctx, manifestsPrefix) {
		if err != nil {
			return fmt.Errorf("list the backups: %w", err)
		}
		m, err := r.manifest(ctx, manifestsPrefix, strings.TrimPrefix(object.Name, manifestsPrefix))
		if damage := (*Damage)(nil); errors.Is(err, ErrNotFound) || errors.As(err, &damage) {
			continue
		}
		if err != nil {
			return err
		}
		if m.Meta.ChainID != "" || chainID == "" {
			return m.checkChain(chainID)
		}
	}
	return nil
}

// checkChain returns ErrChain if both chain IDs are known and differ.
func (m *manifest) checkChain(chainID string) error {
	if m.Meta.ChainID != "" && chainID != "" && m.Meta.ChainID != chainID {
		return fmt.Errorf("%w: backup %s has chain id %.16s, but this node has %.16s",
			ErrChain, m.ID, m.Meta.ChainID, chainID)
	}
	return nil
}

// match is a file in a base that may share content with a file of the new backup.
type match struct {
	base  *base
	file  *file
	grown bool // metadata suggests that the new file extends this one
	same  bool // the file is unmodified since the base was made
}

func matches(bases []*base, f *sourceFile) []match {
	var all []match
	for _, b := range bases {
		if b.broken {
			continue
		}
		of := b.byPath[f.Path]
		foundByPath := of != nil && of.Inode == f.Inode
		if i := b.byInode[f.Inode]; i != nil && i != of && f.class == archive && !foundByPath {
			of = i // it was renamed when the log was rotated
		}
		if of == nil && f.class.isLog() {
			of = b.logNamed(path.Base(f.Path))
		}
		if of == nil || of.Shift != f.Shift {
			continue
		}
		sameInode := b.local && of.Inode == f.Inode && f.Inode != 0
		all = append(all, match{
			base: b, file: of,
			grown: sameInode && f.class.isLog() && f.Size >= of.Size && f.MTime >= of.MTime,
			same:  sameInode && f.class != state && !b.m.Ahead && sameMetadata(of, &f.file),
		})
	}
	return all
}

// logNamed returns the base's log with this file name, or with the name that it had before a rotation, or nil.
func (b *base) logNamed(name string) *file {
	if f := b.logs[name]; f != nil {
		return f
	}
	if before, rotated := activeLogName(name); rotated {
		return b.logs[before]
	}
	return nil
}

// entries returns up to n entries of the base's file, starting at segment i. It returns none if the base is damaged.
func (m match) entries(ctx context.Context, i, n int64) ([]entry, error) {
	n = min(n, m.file.count()-i)
	if n <= 0 || m.base.broken {
		return nil, nil
	}
	all, err := m.base.entries(ctx, make([]entry, 0, n), m.file.First+i, n)
	if _, ok := errors.AsType[*Damage](err); ok {
		m.base.r.log.Warn("an earlier backup is not used", "backup", m.base.m.ID, "error", err)
		m.base.broken = true
		return nil, nil
	}
	return all, err
}
