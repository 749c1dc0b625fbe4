package backup

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// journal is a local file that lists a backup's stored packs and their contents, so that a resumed backup need not read
// them back. Packs whose records are lost or torn are read from the store instead.
//
// A record consists of: the checksum of the rest, the record's length (4 bytes), and the pack's number (4 bytes), size
// (8 bytes), checksum and directory. Numbers are little endian.
type journal struct {
	log  *slog.Logger
	mu   sync.Mutex
	file *os.File // nil: no journal is kept
}

const (
	journalHeaderSize = 32 + 4
	journalFixedSize  = 4 + 8 + 32
	journalSuffix     = ".journal"
	maxJournalAge     = defaultGrace // an older journal belongs to an abandoned backup
)

// record describes one pack in a journal.
type record struct {
	number    uint32
	size      int64
	sum       sum
	directory []entry
}

func (r *Repository) journalPath(id string) string {
	return filepath.Join(r.cache, r.format.id+"-"+id+journalSuffix)
}

// openJournal opens the journal for appending, and returns an earlier run's records. On failure, the backup runs
// without a journal.
func (r *Repository) openJournal(id string) (*journal, map[uint32]record) {
	j := &journal{log: r.log}
	if r.cache == "" {
		return j, nil
	}
	r.removeOldJournals()
	f, err := openCache(r.cache, r.journalPath(id))
	if err != nil {
		r.log.Warn("cannot open the backup's journal; resuming the backup would be slower", "error", err)
		return j, nil
	}
	content, err := os.ReadFile(f.Name())
	known, validLen := parseJournal(content)
	if err == nil {
		err = f.Truncate(int64(validLen)) // drop a torn record
	}
	if err != nil {
		r.log.Warn("cannot open the backup's journal; resuming the backup would be slower", "error", err)
		f.Close()
		return j, nil
	}
	j.file = f
	return j, known
}

func openCache(dir, path string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND|syscall.O_NOFOLLOW, 0o600)
}

// removeOldJournals removes this repository's abandoned journals.
func (r *Repository) removeOldJournals() {
	names, err := os.ReadDir(r.cache)
	if err != nil {
		return
	}
	for _, d := range names {
		if !strings.HasPrefix(d.Name(), r.format.id+"-") || !strings.HasSuffix(d.Name(), journalSuffix) {
			continue
		}
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() && time.Since(info.ModTime()) > maxJournalAge {
			_ = os.Remove(filepath.Join(r.cache, d.Name()))
		}
	}
}

// dropJournal removes the journal of a finished backup.
func (r *Repository) dropJournal(id string) {
	if r.cache == "" {
		return
	}
	if err := os.Remove(r.journalPath(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.log.Warn("cannot delete the journal of a backup", "error", err)
	}
}

// parseJournal returns the records by pack number, and the length of the journal's valid prefix.
func parseJournal(b []byte) (known map[uint32]record, validLen int) {
	known = map[uint32]record{}
	for rest := b; len(rest) >= journalHeaderSize; {
		n := int64(binary.LittleEndian.Uint32(rest[32:]))
		if n < journalFixedSize || int64(len(rest)) < journalHeaderSize+n {
			break
		}
		body := rest[32 : journalHeaderSize+n]
		if sumOf(body) != sum(rest[:32]) {
			break
		}
		body = body[4:]
		rec := record{number: binary.LittleEndian.Uint32(body), size: int64(binary.LittleEndian.Uint64(body[4:])), sum: sum(body[12:44])}
		directory, err := parseDirectory(body[journalFixedSize:], maxPackBytes)
		if err != nil || len(directory)*entryBytes != len(body)-journalFixedSize {
			break
		}
		rec.directory = directory
		known[rec.number] = rec
		validLen += int(journalHeaderSize + n)
		rest = rest[journalHeaderSize+n:]
	}
	return known, validLen
}

func encodeRecord(ref packRef, directory []entry) []byte {
	n := journalFixedSize + len(directory)*entryBytes
	b := make([]byte, 32, journalHeaderSize+n)
	b = binary.LittleEndian.AppendUint32(b, uint32(n))
	b = binary.LittleEndian.AppendUint32(b, ref.Number)
	b = binary.LittleEndian.AppendUint64(b, uint64(ref.Size))
	b = append(b, ref.Sum[:]...)
	for _, e := range directory {
		b = e.append(b)
	}
	s := sumOf(b[32:])
	copy(b, s[:])
	return b
}

// add records a stored pack. The first error disables the journal.
func (j *journal) add(ref packRef, directory []entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file == nil {
		return
	}
	if _, err := j.file.Write(encodeRecord(ref, directory)); err != nil {
		j.log.Warn("cannot write the backup's journal; resuming the backup would be slower", "error", err)
		j.file.Close()
		j.file = nil
	}
}

func (j *journal) close() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file != nil {
		j.file.Close()
		j.file = nil
	}
}
