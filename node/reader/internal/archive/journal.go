package archive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"roundtable/internal/durable"
	"roundtable/internal/writeback"
	"roundtable/node/reader/internal/block"
)

const defaultSegmentSize = 8 << 20

// errBadRecord means that a record is incomplete, damaged or gone.
var errBadRecord = errors.New("the record is damaged or missing")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// position is a place in the journal.
type position struct {
	Segment uint64 `json:"segment"`
	Offset  int64  `json:"offset"`
}

// recordHeader precedes each payload. It is big-endian, and is followed by its own checksum.
type recordHeader struct {
	ID, Parent block.ID
	LIB        uint32
	Time       int64 // Unix nanoseconds
	Added      int64 // Unix nanoseconds
	Marks      marks // the block's flags when it arrived
	Size       uint32
	Checksum   uint32 // payload checksum
}

var headerSize = binary.Size(recordHeader{}) + crc32.Size

// journal holds blocks until they are bundled, as uncompressed records in arrival order in numbered segment files. Only
// append and close need the caller's lock.
type journal struct {
	dir         string
	segmentSize int64 // a new segment starts once this size is reached

	end  position
	file *os.File          // the segment containing end; nil until it is written to
	to   *writeback.Writer // for file
}

func (j *journal) path(segment uint64) string {
	return filepath.Join(j.dir, fmt.Sprintf("%010d.blocks", segment))
}

// segments returns the numbers of the existing segments in ascending order.
func (j *journal) segments() (numbers []uint64, err error) {
	files, err := os.ReadDir(j.dir)
	for _, f := range files {
		if n, err := strconv.ParseUint(strings.TrimSuffix(f.Name(), ".blocks"), 10, 64); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers, err
}

// after returns the position of the record following e.
func (j *journal) after(e *entry) position {
	end := e.at.Offset + int64(headerSize) + int64(e.size)
	if end >= j.segmentSize {
		return position{Segment: e.at.Segment + 1}
	}
	return position{e.at.Segment, end}
}

// append writes a block without syncing it. On error the journal is unchanged.
func (j *journal) append(h block.Header, payload []byte, m marks) (*entry, error) {
	if j.file == nil {
		file, err := os.OpenFile(j.path(j.end.Segment), os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return nil, err
		}
		j.file = file
		j.to = writeback.To(file)
	}
	e := &entry{Header: h, at: j.end, size: uint32(len(payload)), marks: m, added: time.Now()}
	header, err := binary.Append(make([]byte, 0, headerSize), binary.BigEndian, &recordHeader{
		ID: h.ID, Parent: h.Parent, LIB: h.LIB, Time: h.Time.UnixNano(), Added: e.added.UnixNano(),
		Marks: m, Size: e.size, Checksum: crc32.Checksum(payload, castagnoli),
	})
	if err != nil {
		return nil, err
	}
	header = binary.BigEndian.AppendUint32(header, crc32.Checksum(header, castagnoli))
	if _, err = j.to.WriteAt(header, e.at.Offset); err == nil {
		_, err = j.to.WriteAt(payload, e.at.Offset+int64(headerSize))
	}
	endsSegment := j.after(e).Segment != e.at.Segment
	if err == nil && endsSegment {
		err = j.to.Flush()
	}
	if err != nil {
		_ = j.file.Truncate(e.at.Offset) // only to free the space; the next record overwrites any leftovers
		return nil, err
	}
	j.end = j.after(e)
	if endsSegment {
		j.close()
	}
	return e, nil
}

// close closes the open segment. A delayed write error is reported by sync.
func (j *journal) close() {
	if j.file != nil {
		_ = j.file.Close()
		j.file = nil
	}
}

// read returns the record at a position, optionally with its payload.
func (j *journal) read(at position, withPayload bool) (e *entry, payload []byte, err error) {
	defer func() {
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || errors.Is(err, errBadRecord) {
			err = fmt.Errorf("%s, byte %d: %w", j.path(at.Segment), at.Offset, errBadRecord)
		}
	}()
	file, err := os.Open(j.path(at.Segment))
	if err != nil {
		return nil, nil, err
	}
	defer file.Close()
	data := make([]byte, headerSize)
	if _, err := file.ReadAt(data, at.Offset); err != nil {
		return nil, nil, err
	}
	var h recordHeader
	n, err := binary.Decode(data, binary.BigEndian, &h)
	if err != nil || crc32.Checksum(data[:n], castagnoli) != binary.BigEndian.Uint32(data[n:]) {
		return nil, nil, errBadRecord
	}
	if withPayload {
		payload = make([]byte, h.Size)
		if _, err := file.ReadAt(payload, at.Offset+int64(headerSize)); err != nil {
			return nil, nil, err
		}
		if crc32.Checksum(payload, castagnoli) != h.Checksum {
			return nil, nil, errBadRecord
		}
	}
	header := block.Header{ID: h.ID, Parent: h.Parent, LIB: h.LIB, Time: time.Unix(0, h.Time).UTC()}
	return &entry{Header: header, at: at, size: h.Size, marks: h.Marks, added: time.Unix(0, h.Added)}, payload, nil
}

// sync flushes segment number `from` and all later ones.
func (j *journal) sync(from uint64) error {
	segments, err := j.segments()
	if err != nil {
		return err
	}
	for _, segment := range segments {
		if segment < from {
			continue
		}
		file, err := os.OpenFile(j.path(segment), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		if err := errors.Join(file.Sync(), file.Close()); err != nil {
			return err
		}
	}
	return durable.Sync(j.dir)
}

func (j *journal) truncateAt(at position) error {
	j.end = at
	if err := j.prune(func(segment uint64) bool { return segment > at.Segment }); err != nil {
		return err
	}
	if err := os.Truncate(j.path(at.Segment), at.Offset); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (j *journal) prune(unused func(segment uint64) bool) error {
	segments, err := j.segments()
	for _, segment := range segments {
		if unused(segment) {
			err = errors.Join(err, os.Remove(j.path(segment)))
		}
	}
	return err
}
