package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"filippo.io/age"

	"roundtable/internal/textutil"
)

// Errors of operations on a repository. They are wrapped, so use errors.Is.
var (
	ErrNoRepository = errors.New("there is no repository")
	ErrNotEmpty     = errors.New("the store is not empty")
	ErrKey          = errors.New("the encryption key does not match the repository")
	ErrNewer        = errors.New("the repository was written by a newer version of Roundtable")
	ErrNoBackup     = errors.New("there is no such backup")
	ErrChanged      = errors.New("a file changed while it was being read")
	ErrChain        = errors.New("the backup is from another chain")
	ErrFolder       = errors.New("the folder is not empty")
	ErrSource       = errors.New("there is nothing to back up")
	ErrExchanged    = errors.New("the manifest is not the one that was stored") // always in a *Damage
)

// Damage lists the missing or corrupt objects of a repository, and the backup's files that need them. Each list has at
// most maxDamage entries.
type Damage struct {
	Backup  string
	Objects []string // names in the store, sorted
	Files   []string // paths in the backup, sorted; empty if the manifest itself cannot be read
	Err     error    // what was wrong with the first object
}

const maxDamage = 100

func (d *Damage) Error() string {
	if isInaccessible(d.Err) {
		return fmt.Sprintf("backup %s cannot be read here: %v", d.Backup, d.Err)
	}
	s := fmt.Sprintf("backup %s is damaged: %v", d.Backup, d.Err)
	if len(d.Objects) > 0 {
		s += "; objects " + abbreviate(d.Objects)
	}
	if len(d.Files) > 0 {
		s += "; files " + abbreviate(d.Files)
	}
	return s
}

// isInaccessible reports whether an object may be intact, but this version, key or user cannot read it.
func isInaccessible(err error) bool {
	return errors.Is(err, ErrNewer) || errors.Is(err, ErrKey) || errors.Is(err, fs.ErrPermission)
}

// Unwrap returns the error of the first object.
func (d *Damage) Unwrap() error { return d.Err }

// Damages returns every Damage in a joined error, such as one from Repository.List.
func Damages(err error) (all []*Damage) {
	switch e := err.(type) { //nolint:errorlint // errors.As would look past a Damage, at the errors joined in it
	case *Damage:
		return []*Damage{e}
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			all = append(all, Damages(inner)...)
		}
		return all
	case interface{ Unwrap() error }:
		return Damages(e.Unwrap())
	}
	if d, ok := errors.AsType[*Damage](err); ok { // a worker's failure stands for one
		return []*Damage{d}
	}
	return nil
}

func abbreviate(names []string) string {
	const shown = 3
	text := textutil.ShortList(names, shown)
	if len(names) >= maxDamage { // the rest was not counted
		text += " at least"
	}
	return text
}

// Options configure access to a repository. The zero value reads and writes an existing, unencrypted one.
type Options struct {
	Identities []age.Identity  // decrypt an encrypted repository; set both these and Recipients, or neither
	Recipients []age.Recipient // new objects are encrypted for these
	Create     bool            // Open creates the repository if the store is empty
	Log        *slog.Logger    // nil: no logging
	Parallel   int             // concurrent segments and pack transfers; 0: up to 4 segments, 8 packs
	PackBytes  int             // target size of a pack; 0: 16 MiB, which is the maximum
	Cache      string          // optional local folder that speeds up resuming a killed run; safe to delete
	Reserve    int64           // bytes that a restore leaves free on its disk

	// Manifests maps backup IDs to independently known manifest checksums (Info.Manifest). Any use of a backup whose
	// manifest does not match fails with ErrExchanged.
	Manifests map[string]string
}

// Meta describes a backup. This package compares ChainID and Member, and only stores the other fields.
type Meta struct {
	Kind        string `json:"kind"` // snapshot or data
	Cluster     string `json:"cluster,omitempty"`
	ChainID     string `json:"chain_id,omitempty"`
	Member      string `json:"member,omitempty"` // the source member; inode numbers are comparable only within one member
	NodeVersion string `json:"node_version,omitempty"`
	First       uint32 `json:"first,omitempty"` // first block in the block log
	Head        uint32 `json:"head,omitempty"`
	HeadID      string `json:"head_id,omitempty"`
	HeadTime    int64  `json:"head_time,omitempty"` // Unix ms
	LIB         uint32 `json:"lib,omitempty"`
	Created     int64  `json:"created"` // Unix ms
}

// Source specifies what to back up.
type Source struct {
	Dir    string   // the root folder; files are stored under their paths relative to it
	Files  []string // slash-separated paths of the files and subtrees to include; empty: everything
	Except []string // paths to exclude, in the same form or as path.Match patterns for the whole path
	Meta   Meta
	Bases  []string // IDs of finished backups whose packs may be reused; the best two are chosen
	Fresh  bool     // no earlier run of this backup got past the last file, so an existing manifest is rejected
	Ahead  bool     // a preliminary run on a live node: store only whole segments of append-only and immutable files

	// CutByContent finds what files share with an earlier backup even if it has moved, as the rows of a chain snapshot
	// do. Each file is read in full, and keeps no holes. Releases before entry version 13 cannot read such a backup.
	CutByContent bool

	// ReadBack verifies uploaded packs while later ones are still uploading, so that Repository.Readback can skip them.
	// It needs Options.Cache and a bucket.
	ReadBack bool

	// Sizes maps the paths of append-only files to the number of bytes to back up. Data appended later is ignored. Such
	// a file may be renamed or lose a hard link meanwhile, so its timestamps are unreliable and its ctime is recorded
	// as 0. A shorter file causes ErrChanged.
	Sizes map[string]int64
}

// Info describes a stored backup.
type Info struct {
	ID       string   `json:"id"`
	Meta     Meta     `json:"meta"`
	Files    int      `json:"files"`
	Size     int64    `json:"size"`            // bytes in all files, including holes
	Data     int64    `json:"data"`            // Size without the holes
	Disk     int64    `json:"disk"`            // upper bound on the bytes that a restore writes, in whole pages
	Stored   int64    `json:"stored"`          // size of the objects that this backup added to the repository
	Needs    int64    `json:"needs,omitempty"` // Stored, plus the objects that it shares; 0 unless it is cut by content
	Bases    []string `json:"bases,omitempty"`
	Manifest string   `json:"manifest,omitempty"` // checksum of the manifest, in hex; empty for Source.Ahead
}

// Progress is an operation's progress report.
type Progress struct {
	Percent int    `json:"percent"` // 0 to 100; never decreases
	Done    int64  `json:"done"`    // bytes read or read back; a sweep counts objects instead
	Total   int64  `json:"total"`
	Stored  int64  `json:"stored"` // bytes written into the repository so far
	Text    string `json:"text,omitempty"`
}

// Keep tells a sweep (garbage collection) which backups to keep and drop. An ID in both lists is kept. A backup in
// neither list keeps its manifest; if it has none, its objects are deleted only once all are older than Grace.
type Keep struct {
	Keep  []string      `json:"keep,omitempty"`  // finished, damaged and running backups
	Drop  []string      `json:"drop,omitempty"`  // failed and expired ones
	Grace time.Duration `json:"grace,omitempty"` // 0: 30 days; must be longer than any backup takes
}

// Swept is the result of a sweep.
type Swept struct {
	Manifests int      `json:"manifests"`         // manifests deleted
	Pending   int      `json:"pending"`           // manifests of unfinished backups deleted
	Packs     int      `json:"packs"`             // packs and tables deleted
	Bytes     int64    `json:"bytes"`             // total size of the deleted objects
	Remaining int64    `json:"remaining"`         // total size of the objects that are left
	Failed    int      `json:"failed"`            // objects that could not be deleted: the next sweep tries again
	Problem   string   `json:"problem,omitempty"` // the error of the first failed deletion
	Gone      []string `json:"gone,omitempty"`    // sorted IDs from Keep.Drop now fully deleted, except for shared packs
}

// validID checks that an ID is usable in an object name.
func validID(id string) error {
	if id == "" || len(id) > 100 || strings.HasPrefix(id, ".") || strings.ContainsFunc(id, func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.", r)
	}) {
		return fmt.Errorf("%.120q is not a valid backup id: "+
			"use at most 100 characters from a-z A-Z 0-9 - _ . and no leading dot", id)
	}
	return nil
}
