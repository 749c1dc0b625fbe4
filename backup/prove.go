package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"path"
	"strings"
	"sync"
)

// Prove validates backups of unknown origin without reading them in full: their objects must exist, and a chain
// snapshot must belong to the manifest's chain and have a header that nodeos accepts. It calls visit serially for each
// backup, with nil, ErrChain, ErrKey, a *Damage or ErrNoBackup. Any other error aborts Prove.
func (r *Repository) Prove(ctx context.Context, ids []string, visit func(id string, i Info, err error)) error {
	sizes, err := r.sizes(ctx, []string{packsPrefix, tablesPrefix, manifestsPrefix})
	if err != nil {
		return err
	}
	var visitMu sync.Mutex
	return forEach(ctx, r.transfers, ids, func(ctx context.Context, id string) error {
		i, err := r.prove(ctx, id, sizes)
		_, damaged := errors.AsType[*Damage](err)
		refused := damaged || errors.Is(err, ErrChain) || errors.Is(err, ErrKey) || errors.Is(err, ErrNoBackup)
		if err != nil && !refused {
			return err
		}
		visitMu.Lock()
		defer visitMu.Unlock()
		visit(id, i, err)
		return nil
	})
}

// Manifests with at least largeManifest files and packs in total (about 10 MiB) are loaded one at a time.
const largeManifest = 1 << 17

// prove checks one backup. sizes has the size of every pack, table and manifest, by name.
func (r *Repository) prove(ctx context.Context, id string, sizes map[string]int64) (Info, error) {
	if err := validID(id); err != nil {
		return Info{}, err
	}
	m, err := r.manifestThrottled(ctx, manifestsPrefix, id, sizes[manifestsPrefix+id], manifestBytes)
	if errors.Is(err, ErrNotFound) {
		return Info{}, fmt.Errorf("%w: %s", ErrNoBackup, id)
	}
	if err != nil {
		return Info{}, err
	}
	release := sync.OnceFunc(func() { r.reading.Release(manifestBytes) })
	defer release()
	if len(m.Files)+len(m.Packs) < largeManifest {
		release() // other manifests may be read concurrently
	}
	if err := m.checkListed(sizes); err != nil {
		return Info{}, err
	}
	if m.Meta.Kind != "snapshot" {
		return m.info(), nil
	}
	var file *file
	for i := range m.Files {
		if f := &m.Files[i]; !f.Dir {
			if file != nil {
				return Info{}, &Damage{Backup: id, Files: []string{file.Path, f.Path},
					Err: errors.New("a snapshot backup must contain exactly one file")}
			}
			file = f
		}
	}
	if file == nil {
		return Info{}, &Damage{Backup: id, Err: errors.New("it contains no chain snapshot")}
	}
	reader := &fileReader{entryReader: entryReader{r: r, m: m}, file: file,
		checker: checker{decoder: newDecoder(maxSegment)}}
	defer reader.decoder.Close()
	err = reader.snapshot(ctx)
	if damage := (*Damage)(nil); errors.Is(err, errSnapshot) && !errors.As(err, &damage) {
		err = &Damage{Backup: id, Files: []string{file.Path}, Err: err}
	}
	if err != nil {
		return Info{}, err
	}
	return m.info(), nil
}

// fileReader reads parts of one file of a backup.
type fileReader struct {
	entryReader
	checker
	file *file
	pack int // 1-based index of the pack cached in body; 0 if none
	body []byte

	index, begin int64 // the segment that was read last, and its offset
}

// readAt returns n bytes starting at off.
func (f *fileReader) readAt(ctx context.Context, off, n int64) ([]byte, error) {
	if off < 0 || n < 0 || off > f.file.Size-n {
		return nil, fmt.Errorf("%w: the file is truncated", errSnapshot)
	}
	all := make([]byte, 0, n)
	for int64(len(all)) < n {
		segment, err := f.segmentAt(ctx, off)
		if err != nil {
			return nil, err
		}
		part := segment[off-f.begin:]
		part = part[:min(int64(len(part)), n-int64(len(all)))]
		all = append(all, part...)
		off += int64(len(part))
	}
	return all, nil
}

// seek moves to the segment that contains an offset, and returns its entry and size.
func (f *fileReader) seek(ctx context.Context, off int64) (entry, int64, error) {
	if off < f.begin {
		f.index, f.begin = 0, 0
	}
	for ; f.index < f.file.count(); f.index++ {
		entries, err := f.entries(ctx, nil, f.file.First+f.index, 1)
		if err != nil {
			return entry{}, 0, err
		}
		size := f.file.sizeOf(f.index, entries[0])
		if off < f.begin+size {
			return entries[0], size, nil
		}
		f.begin += size
	}
	return entry{}, 0, &Damage{Backup: f.m.ID, Files: []string{f.file.Path}, Err: errors.New("a file lacks segments")}
}

// segmentAt returns the segment that contains an offset.
func (f *fileReader) segmentAt(ctx context.Context, off int64) ([]byte, error) {
	e, size, err := f.seek(ctx, off)
	if err != nil {
		return nil, err
	}
	if err := e.check(size, f.m.Packs); err != nil {
		return nil, &Damage{Backup: f.m.ID, Files: []string{f.file.Path}, Err: err}
	}
	if e.hole() {
		return make([]byte, size), nil
	}
	ref := f.m.Packs[e.pack]
	if f.pack != int(e.pack)+1 {
		if f.body, err = f.r.object(ctx, f.m, packsPrefix, ref); err != nil {
			return nil, err
		}
		f.pack = int(e.pack) + 1
	}
	segment, err := f.segment(f.body, e, size)
	if err != nil {
		return nil, &Damage{Backup: f.m.ID, Objects: []string{numberedName(packsPrefix, ref.Of, ref.Number)},
			Files: []string{f.file.Path}, Err: err}
	}
	return segment, nil
}

// A nodeos chain snapshot consists of snapshotMagic, snapshotVersion and sections; numbers are little endian. A section
// holds its remaining length (8 bytes), its row count (8 bytes), its NUL-terminated name, and the rows. The first
// section holds the content version. The chain ID is at a variable offset in the single row of the global properties
// section.
const (
	snapshotMagic   = 0x30510550
	snapshotVersion = 1
	sectionHeader   = "eosio::chain::chain_snapshot_header"
	sectionGlobal   = "eosio::chain::global_property_object"

	minContentVersion = 2 // the oldest version that a current nodeos reads
	chainIDVersion    = 3 // the first version that contains the chain ID
	maxSections       = 100
	maxGlobalSize     = 1 << 20
)

var errSnapshot = errors.New("nodeos would not load this chain snapshot")

// snapshot checks the header, and the sections up to the one with the chain ID.
func (f *fileReader) snapshot(ctx context.Context) error {
	refuse := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", errSnapshot, fmt.Sprintf(format, args...))
	}
	if name := path.Base(f.file.Path); f.m.Meta.HeadID != "" && !strings.Contains(name, f.m.Meta.HeadID) {
		return refuse("its name %.100q does not match the manifest's head block %s", name, f.m.Meta.HeadID)
	}
	head, err := f.readAt(ctx, 0, 8)
	if err != nil {
		return err
	}
	if magic, version := binary.LittleEndian.Uint32(head), binary.LittleEndian.Uint32(head[4:]); magic != snapshotMagic || version != snapshotVersion {
		return refuse("its header %x is invalid", head)
	}
	for offset, n := int64(8), 0; n < maxSections; n++ {
		b, err := f.readAt(ctx, offset, 8)
		if err != nil {
			return err
		}
		size := binary.LittleEndian.Uint64(b)
		if size == math.MaxUint64 {
			break
		}
		if size > uint64(f.file.Size) {
			return refuse("a section has an invalid size of %d bytes", size)
		}
		section, err := f.readAt(ctx, offset+8, min(int64(size), 200))
		if err != nil {
			return err
		}
		name, row, ok := bytes.Cut(section[min(8, len(section)):], []byte{0})
		switch {
		case !ok:
			return refuse("a section has no name")
		case n == 0 && (string(name) != sectionHeader || len(row) < 4):
			return refuse("its first section, %.100q, is not a valid header", name)
		case n == 0:
			content := binary.LittleEndian.Uint32(row)
			if content < minContentVersion {
				return refuse("its format version %d is too old", content)
			}
			if content < chainIDVersion {
				return nil
			}
		case string(name) == sectionGlobal:
			all, err := f.readAt(ctx, offset+8, min(int64(size), maxGlobalSize))
			if err != nil {
				return err
			}
			if id, err := hex.DecodeString(f.m.Meta.ChainID); err != nil || len(id) != 32 || !bytes.Contains(all, id) {
				return fmt.Errorf("%w: the chain snapshot in backup %s does not belong to chain %.16s",
					ErrChain, f.m.ID, f.m.Meta.ChainID)
			}
			return nil
		}
		offset += 8 + int64(size)
	}
	return refuse("it contains no chain id")
}
