package backup

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"filippo.io/age"
	"lukechampine.com/blake3"
)

// verifiedSuffix is appended to a backup's ID to name its journal of verified packs. IDs never contain '+'.
const verifiedSuffix = "+verified"

// readbackGrace is how long readBackEarly may continue after the last upload. Any packs still unverified are left
// to Repository.Readback, which reports progress.
const readbackGrace = time.Minute

type storedPack struct {
	ref       packRef
	directory []entry
}

// readBackEarly verifies the packs passed to add, and records the intact ones in a journal. A pack that fails for any
// reason, or arrives when the queue is full, is left to Readback, so uploads are never delayed. wait lets the queue
// drain for up to readbackGrace.
func (w *writer) readBackEarly(ctx context.Context) (add func(storedPack), wait func()) {
	if !w.src.ReadBack || w.r.cache == "" {
		return func(storedPack) {}, func() {}
	}
	verified, _ := w.r.openJournal(w.id + verifiedSuffix)
	ctx, stop := context.WithCancel(ctx)
	queue := make(chan storedPack, 3*w.r.transfers)
	checkers := make(chan *checker, w.r.parallel) // shared, since each holds a whole segment
	for range cap(checkers) {
		checkers <- &checker{decoder: newDecoder(maxSegment)}
	}
	var readers sync.WaitGroup
	for range w.r.transfers {
		readers.Go(func() {
			for p := range queue {
				if w.r.verifyStream(ctx, checkers, p) == nil {
					verified.add(p.ref, p.directory)
				}
			}
		})
	}
	add = func(p storedPack) {
		select {
		case queue <- p:
		default:
		}
	}
	return add, func() {
		close(queue)
		defer time.AfterFunc(readbackGrace, stop).Stop()
		readers.Wait()
		stop()
		verified.close()
		for range cap(checkers) {
			(<-checkers).decoder.Close()
		}
	}
}

// verifyStream downloads a pack and verifies the pack and segment checksums, buffering one segment at a time.
func (r *Repository) verifyStream(ctx context.Context, checkers chan *checker, p storedPack) error {
	object, err := r.store.Stream(ctx, numberedName(packsPrefix, p.ref.Of, p.ref.Number))
	if err != nil {
		return err
	}
	defer object.Close()
	hash := blake3.New(len(sum{}), nil)
	hashed := bufio.NewWriterSize(hash, 1<<shiftPlain) // BLAKE3 is much faster on large, aligned blocks
	body := io.TeeReader(io.LimitReader(object, p.ref.Size+1), hashed)
	if r.keys.encrypted() {
		if body, err = age.Decrypt(body, r.keys.identities...); err != nil {
			return err
		}
	}
	var stored []byte
	var position uint32
	for _, e := range p.directory {
		e.off -= position
		n := e.off + e.len
		stored = slices.Grow(stored[:0], int(n))[:n]
		if _, err := io.ReadFull(body, stored); err != nil {
			return err
		}
		h := <-checkers
		_, err := h.segment(stored, e, int64(e.pack))
		checkers <- h
		if err != nil {
			return err
		}
		position += n
	}
	if _, err := io.Copy(io.Discard, body); err != nil {
		return err
	}
	if err := hashed.Flush(); err != nil {
		return err
	}
	if sum(hash.Sum(nil)) != p.ref.Sum {
		return errors.New("an object's checksum does not match")
	}
	return nil
}

// verifiedPacks is the journal of packs read back during a backup's upload. For a large chain state it takes
// hundreds of megabytes, so only the record offsets are kept in memory. The zero value is empty.
type verifiedPacks struct {
	file    *os.File
	records map[uint32]fileRange // by the pack's number
}

type fileRange struct{ offset, length int64 }

// openVerified returns a backup's verified packs. If the journal is missing, there are none, and all packs are read.
func (r *Repository) openVerified(id string) verifiedPacks {
	if r.cache == "" {
		return verifiedPacks{}
	}
	file, err := os.Open(r.journalPath(id + verifiedSuffix))
	if err != nil {
		return verifiedPacks{}
	}
	v := verifiedPacks{file, map[uint32]fileRange{}}
	var head [journalHeaderSize + 4]byte
	for offset := int64(0); ; {
		if _, err := file.ReadAt(head[:], offset); err != nil {
			return v
		}
		length := journalHeaderSize + int64(binary.LittleEndian.Uint32(head[len(sum{}):]))
		v.records[binary.LittleEndian.Uint32(head[journalHeaderSize:])] = fileRange{offset, length}
		offset += length
	}
}

// get returns a pack's record, unless it is missing or damaged.
func (v verifiedPacks) get(number uint32) (record, bool) {
	span, ok := v.records[number]
	if !ok {
		return record{}, false
	}
	// After a read error, the record is incomplete and fails its checksum.
	content, _ := io.ReadAll(io.NewSectionReader(v.file, span.offset, span.length))
	records, _ := parseJournal(content)
	rec, ok := records[number]
	return rec, ok
}

func (v verifiedPacks) close() {
	if v.file != nil {
		v.file.Close()
	}
}

// alreadyVerified reports whether a pack was read back, and contained every segment that the tables expect.
func (c *check) alreadyVerified(ref packRef, segmentRefs []segmentRef) bool {
	rec, ok := c.verified.get(ref.Number)
	if !ok || rec.sum != ref.Sum {
		return false
	}
	byOffset := func(e entry, off uint32) int { return cmp.Compare(e.off, off) }
	for _, p := range segmentRefs {
		i, found := slices.BinarySearchFunc(rec.directory, p.off, byOffset)
		if !found || rec.directory[i] != (entry{sum: p.sum, pack: p.size, off: p.off, len: p.len}) {
			return false
		}
	}
	return true
}
