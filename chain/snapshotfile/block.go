package snapshotfile

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"io"
	"os"
)

// The sections that identify a snapshot's block (fact 71 in docs/design/nodeos.md).
const (
	headerSection = "eosio::chain::chain_snapshot_header\x00"
	blockSection  = "eosio::chain::block_state\x00"

	firstSpringVersion = 7
	maxSectionBytes    = 1 << 20 // how much of a section is searched; the block id comes early
	previousAfterID    = 32 + 14 // the id is followed by the block's header, which names its predecessor
)

// Block returns the number and the id of the block at which a chain snapshot was made, whatever the file's name. It
// returns 0 and "" if they cannot be determined.
func Block(path string) (num uint32, id string) {
	f, err := os.Open(path)
	if err != nil {
		return 0, ""
	}
	defer f.Close()
	header := section(f, headerSection)
	state := section(f, blockSection)
	if len(header) < 4 || len(state) < 6 {
		return 0, ""
	}
	switch spring := binary.LittleEndian.Uint32(header) >= firstSpringVersion; {
	case !spring:
		num = binary.LittleEndian.Uint32(state)
	case state[0] == 1: // the pre-Savanna block state is present
		num = binary.LittleEndian.Uint32(state[1:])
	default:
		num = binary.BigEndian.Uint32(state[2:])
	}
	for ; num > 0 && len(state) >= previousAfterID+4; state = state[1:] {
		if binary.BigEndian.Uint32(state) == num && binary.BigEndian.Uint32(state[previousAfterID:]) == num-1 {
			return num, hex.EncodeToString(state[:32])
		}
	}
	return 0, ""
}

// NeedsSpring reports whether a chain snapshot is known to have a version that Leap cannot read (fact 67).
func NeedsSpring(path string) bool { return Version(path) >= firstSpringVersion }

// HoldsSpring is like NeedsSpring, for a file that may be compressed or archived. It reads only the beginning. On error
// it returns false, and nodeos judges the file.
func HoldsSpring(path string) (spring bool) {
	const maxSearchBytes = 4 << 20 // bytes of the file
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	plain, err := Decompress(io.LimitReader(f, maxSearchBytes))
	if err != nil {
		return false
	}
	defer plain.Close()
	_ = plain.Unwrap(func(snapshot io.Reader) error {
		head, _ := io.ReadAll(io.LimitReader(snapshot, headSize)) // the header is the first section
		header := section(bytes.NewReader(head), headerSection)
		spring = len(header) >= 4 && binary.LittleEndian.Uint32(header) >= firstSpringVersion
		return io.EOF // ends the search
	}, func(string) {})
	return spring
}

// Version returns the version of a chain snapshot's content, or 0 if it is unknown.
func Version(path string) uint32 {
	f, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer f.Close()
	if header := section(f, headerSection); len(header) >= 4 {
		return binary.LittleEndian.Uint32(header)
	}
	return 0
}

// section returns the start of a section's rows, or nil if there is no such section. A section begins with its size,
// row count and name.
func section(f io.ReaderAt, name string) []byte {
	head := make([]byte, 16+len(name))
	if _, err := f.ReadAt(head, 0); err != nil || !bytes.HasPrefix(head, []byte(Magic)) {
		return nil
	}
	for at := int64(8); ; {
		_, err := f.ReadAt(head, at)
		size := int64(binary.LittleEndian.Uint64(head))
		if err != nil || size <= 0 {
			return nil
		}
		if string(head[16:]) == name {
			length := min(max(size+8-int64(len(head)), 0), maxSectionBytes)
			rows, _ := io.ReadAll(io.NewSectionReader(f, at+int64(len(head)), length)) // a short read is harmless
			return rows
		}
		at += 8 + size
	}
}
