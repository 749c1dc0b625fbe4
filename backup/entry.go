package backup

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"lukechampine.com/blake3"
)

// sum is a 32-byte BLAKE3 checksum, as b3sum prints it. Every byte of a backup is hashed at least twice. With SHA-256
// or BLAKE2b, hashing took as long as all other work combined; BLAKE3 is ten times faster.
type sum [32]byte

func sumOf(b []byte) sum { return blake3.Sum256(b) }

func (s sum) String() string { return hex.EncodeToString(s[:]) }

// MarshalText encodes the checksum as hex.
func (s sum) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, s[:]), nil }

// UnmarshalText decodes the checksum from hex.
func (s *sum) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(s)) {
		return errors.New("a checksum must have 64 hex digits")
	}
	_, err := hex.Decode(s[:], text)
	return err
}

// entry locates a stored segment. The zero value is a segment of zeros, which is in no pack.
type entry struct {
	sum  sum    // checksum of the segment
	pack uint32 // index into the manifest's packs; a pack's directory stores the uncompressed size here
	off  uint32 // byte offset in the pack
	len  uint32 // stored size; less than the segment's size if zstd-compressed
	size uint32 // the segment's size, which a table has only for a file that is cut by content
}

// entryBytes is the size of an entry in a table, or in a pack's directory: sum, pack, off, len, little endian.
const entryBytes = 32 + 3*4

// tableEntryBytes returns the size of an entry in the tables of a manifest. From cutVersion on, it ends with its size.
func tableEntryBytes(version int) int {
	if version == cutVersion {
		return entryBytes + 4
	}
	return entryBytes
}

func (e entry) hole() bool { return e.len == 0 }

func (e entry) append(b []byte) []byte {
	b = append(b, e.sum[:]...)
	b = binary.LittleEndian.AppendUint32(b, e.pack)
	b = binary.LittleEndian.AppendUint32(b, e.off)
	return binary.LittleEndian.AppendUint32(b, e.len)
}

// entryAt reads the first entry of b, which must be long enough.
func entryAt(b []byte) (e entry) {
	copy(e.sum[:], b)
	e.pack = binary.LittleEndian.Uint32(b[32:])
	e.off = binary.LittleEndian.Uint32(b[36:])
	e.len = binary.LittleEndian.Uint32(b[40:])
	return e
}

// check validates the entry of a segment of n bytes against the manifest's packs.
func (e entry) check(n int64, packs []packRef) error {
	switch {
	case n <= 0 || n > maxSegment:
		return fmt.Errorf("a segment has an invalid size of %d bytes", n)
	case e.hole() && e != (entry{}):
		return errors.New("the entry of a hole is not all zeros")
	case e.hole():
		return nil
	case int64(e.pack) >= int64(len(packs)):
		return fmt.Errorf("a segment refers to pack %d, but there are only %d packs", e.pack, len(packs))
	case int64(e.off) < int64(len(packMagic)) || int64(e.off)+int64(e.len) > packs[e.pack].Size:
		return errors.New("a segment is outside of its pack")
	case int64(e.len) > n:
		return fmt.Errorf("a segment of %d bytes takes up %d bytes in its pack", n, e.len)
	}
	return nil
}
