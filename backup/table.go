package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"filippo.io/age"

	"github.com/klauspost/compress/zstd"
)

// A table holds tableEntries entries, one per segment, compressed with zstd. A manifest's last table may have fewer.
const tableEntries = 1 << 16

// tableWriter writes the tables of a backup in order. It is not safe for concurrent use.
type tableWriter struct {
	r       *Repository
	id      string
	version int // of the manifest
	encoder *zstd.Encoder
	sealed  bytes.Buffer
	plain   []byte
	packed  []byte
	next    atomic.Uint32
	refs    []packRef
	count   int64
}

func (t *tableWriter) add(ctx context.Context, entries []entry) error {
	for _, e := range entries {
		t.plain = e.append(t.plain)
		if t.version == cutVersion {
			t.plain = binary.LittleEndian.AppendUint32(t.plain, e.size)
		}
		t.count++
		if t.count%tableEntries == 0 {
			if err := t.flush(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *tableWriter) flush(ctx context.Context) error {
	if len(t.plain) == 0 {
		return nil
	}
	t.packed = t.encoder.EncodeAll(t.plain, t.packed[:0])
	t.plain = t.plain[:0]
	object, err := t.r.keys.seal(t.packed, &t.sealed)
	if err != nil {
		return err
	}
	ref := packRef{Of: t.id, Size: int64(len(object)), Sum: sumOf(object)}
	if ref.Number, err = t.r.putNumbered(ctx, tablesPrefix, t.id, &t.next, object); err != nil {
		return fmt.Errorf("write a table: %w", err)
	}
	t.refs = append(t.refs, ref)
	return nil
}

// putNumbered stores an object under the next free number.
func (r *Repository) putNumbered(ctx context.Context, at, id string, next *atomic.Uint32, object []byte) (uint32, error) {
	for {
		n := next.Add(1)
		if err := r.store.Put(ctx, numberedName(at, id, n), object); !errors.Is(err, ErrExists) {
			return n, err
		}
	}
}

// object reads and verifies an object that a manifest refers to. A returned *Damage lists no files.
func (r *Repository) object(ctx context.Context, m *manifest, prefix string, ref packRef) ([]byte, error) {
	name := numberedName(prefix, ref.Of, ref.Number)
	damaged := func(err error) ([]byte, error) {
		return nil, &Damage{Backup: m.ID, Objects: []string{name}, Err: err}
	}
	object, err := r.store.Get(ctx, name)
	switch {
	case errors.Is(err, ErrNotFound), errors.Is(err, ErrUnreadable):
		return damaged(err)
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", name, err)
	case int64(len(object)) != ref.Size:
		return damaged(fmt.Errorf("an object has %d bytes instead of %d", len(object), ref.Size))
	case sumOf(object) != ref.Sum:
		return damaged(errors.New("an object's checksum does not match"))
	}
	body, err := r.keys.open(object)
	if _, otherKey := errors.AsType[*age.NoIdentityMatchError](err); otherKey {
		return nil, fmt.Errorf("%w: %s is intact, but was encrypted for other keys", ErrKey, name)
	}
	if err != nil {
		return damaged(err)
	}
	return body, nil
}

// table reads a manifest's table i, and runs the checks that do not need the file list.
func (r *Repository) table(ctx context.Context, m *manifest, i int) ([]entry, error) {
	body, err := r.object(ctx, m, tablesPrefix, m.Tables[i])
	if err != nil {
		return nil, err
	}
	entries, err := parseTable(body, m.Version, min(tableEntries, m.Entries-int64(i)*tableEntries))
	if err != nil {
		return nil, &Damage{Backup: m.ID,
			Objects: []string{numberedName(tablesPrefix, m.Tables[i].Of, m.Tables[i].Number)},
			Err:     err}
	}
	return entries, nil
}

func parseTable(body []byte, version int, n int64) ([]entry, error) {
	width := int64(tableEntryBytes(version))
	d := newDecoder(uint64(tableEntries * width))
	defer d.Close()
	plain, err := d.DecodeAll(body, make([]byte, 0, n*width))
	if err != nil {
		return nil, fmt.Errorf("decompress a table: %w", err)
	}
	if int64(len(plain)) != n*width {
		return nil, fmt.Errorf("a table of %d bytes cannot have %d entries", len(plain), n)
	}
	entries := make([]entry, n)
	for i := range entries {
		entries[i] = entryAt(plain)
		if version == cutVersion {
			entries[i].size = binary.LittleEndian.Uint32(plain[entryBytes:])
		}
		plain = plain[width:]
	}
	return entries, nil
}

// entryReader reads a manifest's entries, caching the two most recently used tables. It is not safe for concurrent use.
type entryReader struct {
	r      *Repository
	m      *manifest
	number [2]int // 1-based index of each cached table
	table  [2][]entry
}

// entries appends n entries to the given slice, starting at the manifest-wide index "from".
func (t *entryReader) entries(ctx context.Context, to []entry, from, n int64) ([]entry, error) {
	for n > 0 {
		i := int(from / tableEntries)
		if t.number[0] != i+1 {
			t.number[0], t.number[1] = t.number[1], t.number[0]
			t.table[0], t.table[1] = t.table[1], t.table[0]
		}
		if t.number[0] != i+1 {
			loaded, err := t.r.table(ctx, t.m, i)
			if err != nil {
				return nil, err
			}
			t.number[0], t.table[0] = i+1, loaded
		}
		part := t.table[0][from%tableEntries:]
		part = part[:min(n, int64(len(part)))]
		to = append(to, part...)
		from += int64(len(part))
		n -= int64(len(part))
	}
	return to, nil
}
