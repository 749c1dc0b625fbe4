package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// manifest defines a backup: its files, and the objects that hold their segments. It is stored as manifestMagic, the
// checksum of the rest, and its zstd-compressed JSON.
type manifest struct {
	Version    int       `json:"version"`
	Repository string    `json:"repository"`
	ID         string    `json:"id"`
	Ahead      bool      `json:"ahead,omitempty"` // written for Source.Ahead: files may be missing or incomplete
	Meta       Meta      `json:"meta"`
	Size       int64     `json:"size"`
	Data       int64     `json:"data"`
	Entries    int64     `json:"entries"` // number of segments in all files
	Files      []file    `json:"files"`   // sorted by path; includes folders
	Packs      []packRef `json:"packs"`
	Tables     []packRef `json:"tables"`

	name      string // name of the object that it was read from
	objectSum sum    // that object's checksum
	bytes     int64  // that object's size
}

// file is a file or a folder in a manifest.
type file struct {
	Path  string       `json:"path"` // slash-separated
	Dir   bool         `json:"dir,omitempty"`
	Mode  uint32       `json:"mode"`            // permissions
	MTime int64        `json:"mtime"`           // Unix ns
	CTime int64        `json:"ctime,omitempty"` // Unix ns; 0 if too recent to reveal a later write
	Inode uint64       `json:"inode,omitempty"`
	Size  int64        `json:"size,omitempty"`
	Shift segmentShift `json:"shift,omitempty"` // determines the segment size
	First int64        `json:"first,omitempty"` // index of its first table entry; the others follow

	Segments int64 `json:"segments,omitempty"` // their number, if the file is cut by content; Shift is then 0
}

func (f *file) isCutByContent() bool { return f.Segments != 0 }

// count returns the number of segments.
func (f *file) count() int64 {
	if f.isCutByContent() {
		return f.Segments
	}
	return f.Shift.count(f.Size)
}

// sizeOf returns the length of segment i, whose entry is e.
func (f *file) sizeOf(i int64, e entry) int64 {
	if f.isCutByContent() {
		return int64(e.size)
	}
	_, n := f.Shift.span(i, f.Size)
	return n
}

// hasValidSegments reports whether the file's segments are described in a way that a manifest of this version allows.
func (f *file) hasValidSegments(version int) bool {
	if f.isCutByContent() {
		return version == cutVersion && f.Shift == 0 && f.Segments > 0 && f.Segments <= f.Size
	}
	return f.Shift >= minShift && f.Shift <= maxShift
}

// packRef identifies a pack or a table, with its size and checksum.
type packRef struct {
	Of     string `json:"of"` // the backup that wrote it
	Number uint32 `json:"number"`
	Size   int64  `json:"size"`
	Sum    sum    `json:"blake3"`
}

const (
	manifestMagic = "RTMANI1\n"
	maxPath       = 4096
)

func (m *manifest) encode() ([]byte, error) { return encodeJSON(manifestMagic, m) }

// check rejects an inconsistent manifest, since anyone with access to the store may have written it.
func (m *manifest) check() error {
	validVersion := m.Version == formatVersion || m.Version == cutVersion
	if !validVersion || m.Entries < 0 || m.Size < 0 || m.Data < 0 {
		return errors.New("the manifest has an invalid version, size or segment count")
	}
	if err := validID(m.ID); err != nil {
		return err
	}
	for p := range m.refs() {
		if err := validID(p.Of); err != nil {
			return err
		}
		if p.Size <= 0 || p.Size > maxObject {
			return fmt.Errorf("the manifest lists a pack with an invalid size of %d bytes", p.Size)
		}
	}
	if int64(len(m.Tables)) != (m.Entries+tableEntries-1)/tableEntries {
		return fmt.Errorf("the manifest has %d tables for %d segments", len(m.Tables), m.Entries)
	}
	folders := map[string]bool{".": true}
	next := int64(0)
	size := int64(0)
	for i := range m.Files {
		f := &m.Files[i]
		if err := validPath(f.Path); err != nil {
			return err
		}
		if i > 0 && m.Files[i-1].Path >= f.Path {
			return fmt.Errorf("the manifest lists %.200q twice or out of order", f.Path)
		}
		if !folders[path.Dir(f.Path)] {
			return fmt.Errorf("the manifest lists %.200q, but not its folder", f.Path)
		}
		if fs.FileMode(f.Mode)&^fs.ModePerm != 0 {
			return fmt.Errorf("the manifest lists %.200q with the invalid mode %o", f.Path, f.Mode)
		}
		if f.Dir {
			folders[f.Path] = true
			if f.Size != 0 || f.First != 0 || f.Shift != 0 || f.Segments != 0 {
				return fmt.Errorf("the manifest lists segments for the folder %.200q", f.Path)
			}
			continue
		}
		validSize := f.Size >= 0 && f.Size <= maxSize
		if !validSize || !f.hasValidSegments(m.Version) || f.First != next {
			return fmt.Errorf("the manifest has an invalid size or segment layout for %.200q", f.Path)
		}
		next += f.count()
		if next > m.Entries {
			return fmt.Errorf("the manifest declares %d segments, but its files have more", m.Entries)
		}
		size += f.Size
		if size > maxSize {
			return errors.New("the manifest's files are too large")
		}
	}
	switch {
	case next != m.Entries:
		return fmt.Errorf("the manifest declares %d segments, but its files have %d", m.Entries, next)
	case size != m.Size || m.Data > size:
		return fmt.Errorf("the manifest declares %d bytes (%d of data), but its files have %d", m.Size, m.Data, size)
	}
	return nil
}

// refs yields the packs and tables that the manifest refers to.
func (m *manifest) refs() iter.Seq[*packRef] {
	return func(yield func(*packRef) bool) {
		for _, all := range [][]packRef{m.Packs, m.Tables} {
			for i := range all {
				if !yield(&all[i]) {
					return
				}
			}
		}
	}
}

// validPath checks that a path may appear in a backup: it stays inside the folder and has no forbidden name.
func validPath(p string) error {
	inside := fs.ValidPath(p) && p != "."
	portable := len(p) <= maxPath && utf8.ValidString(p) && !strings.ContainsAny(p, "\x00\\")
	if !inside || !portable {
		return fmt.Errorf("%.200q is not a valid path in a backup", p)
	}
	for name := range strings.SplitSeq(p, "/") {
		if isVoteRecord(name) {
			return fmt.Errorf("%.200q is not allowed in a backup", p)
		}
	}
	return nil
}

// isVoteRecord reports whether name is a finalizer's vote record, which backups and restores never touch. A finalizer
// with an outdated record would vote twice.
func isVoteRecord(name string) bool { return name == "finalizers" || name == "safety.dat" }

func (m *manifest) info() Info {
	i := Info{ID: m.ID, Meta: m.Meta, Size: m.Size, Data: m.Data}
	if !m.Ahead {
		i.Manifest = m.objectSum.String()
	}
	i.Stored = m.bytes
	for _, f := range m.Files {
		if !f.Dir {
			i.Files++
		}
	}
	i.Disk = m.Data + page*int64(len(m.Files))
	others := map[string]bool{}
	shared := int64(0)
	for p := range m.refs() {
		if p.Of == m.ID {
			i.Stored += p.Size
			continue
		}
		shared += p.Size
		if !others[p.Of] {
			others[p.Of] = true
			i.Bases = append(i.Bases, p.Of)
		}
	}
	if m.Version == cutVersion {
		i.Needs = i.Stored + shared
	}
	slices.Sort(i.Bases)
	return i
}

// manifest reads a manifest under manifestsPrefix, pendingPrefix or aheadPrefix. Errors: ErrNotFound, *Damage.
func (r *Repository) manifest(ctx context.Context, prefix, id string) (*manifest, error) {
	object, err := r.manifestObject(ctx, prefix, id)
	if err != nil {
		return nil, err
	}
	return r.parse(prefix, id, object)
}

// manifestThrottled is like manifest, for concurrent callers. Downloads are limited by their total size, so many small
// ones can overlap; size is 0 if unknown. It acquires weight units of the r.reading semaphore before parsing; on
// success, the caller must release them.
func (r *Repository) manifestThrottled(ctx context.Context, prefix, id string, size, weight int64) (*manifest, error) {
	if size <= 0 {
		size = weight
	}
	size = min(size, manifestBytes)
	if err := r.fetching.Acquire(ctx, size); err != nil {
		return nil, context.Cause(ctx)
	}
	defer r.fetching.Release(size)
	object, err := r.manifestObject(ctx, prefix, id)
	if err != nil {
		return nil, err
	}
	if err := r.reading.Acquire(ctx, weight); err != nil {
		return nil, context.Cause(ctx)
	}
	m, err := r.parse(prefix, id, object)
	if err != nil {
		r.reading.Release(weight)
	}
	return m, err
}

func (r *Repository) manifestObject(ctx context.Context, prefix, id string) ([]byte, error) {
	object, err := r.store.Get(ctx, prefix+id)
	if errors.Is(err, ErrUnreadable) {
		return nil, &Damage{Backup: id, Objects: []string{prefix + id}, Err: err}
	}
	if err != nil {
		return nil, fmt.Errorf("read the manifest of backup %s: %w", id, err)
	}
	return object, nil
}

// parse is like manifest, for an object that was already read. It may overwrite object.
func (r *Repository) parse(prefix, id string, object []byte) (*manifest, error) {
	s := sumOf(object)
	size := int64(len(object))
	damaged := func(err error) (*manifest, error) {
		if errors.Is(err, ErrNewer) || errors.Is(err, ErrKey) {
			return nil, fmt.Errorf("read the manifest of backup %s: %w", id, err)
		}
		return nil, &Damage{Backup: id, Objects: []string{prefix + id}, Err: err}
	}
	body, err := r.keys.open(object)
	if err != nil {
		return damaged(err)
	}
	m, err := parseManifest(body)
	if err != nil {
		return damaged(err)
	}
	if m.ID != id || m.Repository != r.format.id || m.Ahead != (prefix == aheadPrefix) {
		return damaged(fmt.Errorf("the manifest belongs to backup %s in repository %s", m.ID, m.Repository))
	}
	if known := r.manifests[id]; known != "" && !m.Ahead && known != s.String() {
		return damaged(fmt.Errorf("%w: its checksum is %s instead of %.64s", ErrExchanged, s, known))
	}
	m.name = prefix + id
	m.objectSum = s
	m.bytes = size
	return m, nil
}
