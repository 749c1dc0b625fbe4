package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// ErrVanished is the error for a repository that disappears while it is open.
var ErrVanished = errVanished

// SetPass bounds how many entries a check holds in memory.
func (r *Repository) SetPass(n int) { r.entriesPerPass = n }

// Encrypted reports whether the repository is encrypted.
func (r *Repository) Encrypted() bool { return r.keys.encrypted() }

// SumOf returns an object's checksum in hex.
func SumOf(b []byte) string { return sumOf(b).String() }

// Many builds valid manifests for backups that share most of their packs, as incremental ones do.
type Many struct {
	r       *Repository
	shared  []packRef
	packed  []byte // the same as JSON, compressed
	encoder *zstd.Encoder
}

// NewMany returns a Many whose backups share the given number of a base's packs.
func NewMany(r *Repository, base string, packs int) *Many {
	m := &Many{r: r, encoder: newEncoder()}
	for i := range packs {
		m.shared = append(m.shared, packRef{Of: base, Number: uint32(i + 1), Size: maxPackBytes, Sum: sumOf([]byte{byte(i), byte(i >> 8), byte(i >> 16)})})
	}
	text, err := json.Marshal(m.shared)
	if err != nil {
		panic(err)
	}
	m.packed = m.encoder.EncodeAll(text[1:len(text)-1], nil)
	return m
}

// manifest returns the manifest of a one-terabyte backup, without the shared packs.
func (m *Many) manifest(id string, created int64, own int) *manifest {
	const size = 1 << 40
	f := file{Path: "blocks.log", Mode: 0o644, Size: size, Shift: shiftPlain}
	all := &manifest{Version: formatVersion, Repository: m.r.format.id, ID: id, Meta: Meta{Kind: "data", Created: created}, Size: size, Data: size, Entries: f.count(), Files: []file{f}}
	for i := range own {
		all.Packs = append(all.Packs, packRef{Of: id, Number: uint32(i + 1), Size: maxPackBytes})
	}
	for i := range (f.count() + tableEntries - 1) / tableEntries {
		all.Tables = append(all.Tables, packRef{Of: id, Number: uint32(i + 1), Size: 100})
	}
	return all
}

// Manifest returns the manifest object of a backup with some packs of its own.
func (m *Many) Manifest(id string, created int64, own int) []byte {
	text, err := json.Marshal(m.manifest(id, created, own))
	if err != nil {
		panic(err)
	}
	end := bytes.Index(text, []byte(`],"tables"`))
	frames := slices.Concat(m.encoder.EncodeAll(append(slices.Clone(text[:end]), ','), nil), m.packed, m.encoder.EncodeAll(text[end:], nil)) // decoders concatenate zstd frames
	s := sumOf(frames)
	return slices.Concat([]byte(manifestMagic), s[:], frames)
}

// Summary returns the object that Commit writes next to a manifest.
func (m *Many) Summary(id string, created int64, own int, object []byte) []byte {
	of := m.manifest(id, created, own)
	of.Packs = append(of.Packs, m.shared...)
	of.objectSum, of.bytes = sumOf(object), int64(len(object))
	s, err := of.summary().encode()
	if err != nil {
		panic(err)
	}
	return s
}

// MaxOrigins is how many other backups a manifest may refer to.
const MaxOrigins = maxOrigins

// Scatter rewrites a backup as if each of its packs had been written by another, earlier backup.
func (r *Repository) Scatter(ctx context.Context, id string) error {
	m, err := r.manifest(ctx, pendingPrefix, id)
	if err != nil {
		return err
	}
	for i, p := range m.Packs[1:] { // the backup keeps one
		pack, err := r.store.Get(ctx, numberedName(packsPrefix, id, p.Number))
		if err != nil {
			return err
		}
		origin := fmt.Sprintf("earlier-%d", i)
		m.Packs[i+1].Of = origin
		if err := r.store.Put(ctx, numberedName(packsPrefix, origin, p.Number), pack); err != nil {
			return err
		}
	}
	object, err := m.encode()
	if err != nil {
		return err
	}
	return r.store.Put(ctx, manifestsPrefix+id, object)
}

// FormatWithoutMarks returns the format object as earlier releases wrote it.
func (r *Repository) FormatWithoutMarks() ([]byte, error) {
	f := r.format
	var err error
	f.check, err = r.keys.seal([]byte(f.id), new(bytes.Buffer))
	return f.encode(), err
}

// CommitWithAByteMoved commits a pending backup whose first file claims one byte of the second.
func (r *Repository) CommitWithAByteMoved(ctx context.Context, id string) error {
	m, err := r.manifest(ctx, pendingPrefix, id)
	if err != nil {
		return err
	}
	m.Files[0].Size++
	m.Files[1].Size--
	object, err := m.encode()
	if err != nil {
		return err
	}
	return r.store.Put(ctx, manifestsPrefix+id, object)
}
