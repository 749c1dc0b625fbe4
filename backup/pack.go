package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// A pack consists of: packMagic, the segments, a directory with one entry per segment (whose pack field holds the
// segment's uncompressed size), the number of segments (4 bytes, little endian), and packEnd. The directory lets an
// interrupted backup resume from the packs alone.
const (
	packMagic    = "RTPACK1\n"
	packEnd      = "RTPEND1\n"
	maxPackBytes = 16 << 20             // target size; also the memory needed to read a pack
	maxObject    = maxPackBytes + 1<<20 // including framing and encryption; also applies to tables
)

// pack is a pack that is being filled.
type pack struct {
	body      []byte
	directory []entry
	index     uint32 // index into manifest.Packs
}

func (p *pack) reset() {
	p.body = append(p.body[:0], packMagic...)
	p.directory = p.directory[:0]
}

// add appends a possibly compressed segment. s and n are its original checksum and size.
func (p *pack) add(s sum, stored []byte, n int) entry {
	e := entry{sum: s, pack: uint32(n), off: uint32(len(p.body)), len: uint32(len(stored))}
	p.body = append(p.body, stored...)
	p.directory = append(p.directory, e)
	e.pack = p.index
	return e
}

// finish appends the directory and returns the whole pack.
func (p *pack) finish() []byte {
	for _, e := range p.directory {
		p.body = e.append(p.body)
	}
	p.body = binary.LittleEndian.AppendUint32(p.body, uint32(len(p.directory)))
	p.body = append(p.body, packEnd...)
	return p.body
}

// parsePack returns the directory of a pack, without checking the segments.
func parsePack(body []byte) ([]entry, error) {
	const trailer = 4 + len(packEnd)
	if len(body) < len(packMagic)+trailer || string(body[:len(packMagic)]) != packMagic || string(body[len(body)-len(packEnd):]) != packEnd {
		return nil, errors.New("the object is not a valid pack")
	}
	n := int64(binary.LittleEndian.Uint32(body[len(body)-trailer:]))
	start := int64(len(body)-trailer) - n*entryBytes
	if start < int64(len(packMagic)) {
		return nil, fmt.Errorf("a pack of %d bytes cannot have %d segments", len(body), n)
	}
	return parseDirectory(body[start:len(body)-trailer], start)
}

// parseDirectory reads the entries for a pack whose segments end before the given offset.
func parseDirectory(b []byte, end int64) ([]entry, error) {
	directory := make([]entry, 0, len(b)/entryBytes)
	for ; len(b) >= entryBytes; b = b[entryBytes:] {
		e := entryAt(b)
		inPack := int64(e.off) >= int64(len(packMagic)) && int64(e.off)+int64(e.len) <= end
		validLength := e.len != 0 && e.len <= e.pack && e.pack <= maxSegment
		if !inPack || !validLength {
			return nil, errors.New("a pack's directory has an invalid entry")
		}
		directory = append(directory, e)
	}
	return directory, nil
}
