package node

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"roundtable/chain"
)

// The format of safety.dat: magic number, version and record count (8 bytes each, little endian). Each record has the
// key's size, its 96 bytes, the last vote, the lock, and a flag or a time. From version 1 on, the file ends with a
// CRC-32 of everything before it. A vote is the block's id, its slot (4 bytes) and a digest.
const (
	safetyMagic      = 0x5AFE11115AFE1111
	safetyVersion    = 1 // the newest known one
	safetyHeaderSize = 3 * 8
	blsKeySize       = 96
	blockIDSize      = 32
)

// ErrSafetyFile means that safety.dat is damaged or still being written.
var ErrSafetyFile = errors.New("the record of votes cannot be read")

// SafetyFile is where nodeos records the votes of its current and previous BLS keys.
func (l Layout) SafetyFile() string { return filepath.Join(l.Finalizers, "safety.dat") }

// LastVotes returns the slot of each given BLS key's last vote in the safety file, omitting keys that never voted, or
// nil if there is no file. If the file's format is too new to parse, its modification time stands in for the last vote.
// If sync is true, LastVotes fsyncs the file so that the votes survive a power loss.
func (l Layout) LastVotes(keys []string, sync bool) (map[string]chain.Slot, error) {
	f, err := os.Open(l.SafetyFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	defer func() { _ = f.Close() }()
	var data bytes.Buffer
	info, err := f.Stat()
	if err == nil {
		_, err = data.ReadFrom(f)
	}
	if err == nil && sync {
		err = f.Sync()
	}
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	votes, err := lastVotes(data.Bytes(), keys, chain.SlotAt(info.ModTime().UnixMilli()))
	if err != nil {
		return nil, fmt.Errorf("node: %s: %w", l.SafetyFile(), err)
	}
	return votes, nil
}

func lastVotes(data []byte, keys []string, written chain.Slot) (map[string]chain.Slot, error) {
	if len(data) < safetyHeaderSize || binary.LittleEndian.Uint64(data) != safetyMagic {
		return nil, ErrSafetyFile
	}
	version := binary.LittleEndian.Uint64(data[8:])
	if end := len(data) - crc32.Size; version == 1 && binary.LittleEndian.Uint32(data[end:]) != crc32.ChecksumIEEE(data[:end]) {
		return nil, ErrSafetyFile
	}
	votes := map[string]chain.Slot{}
	for _, key := range keys {
		point, ok := blsPoint(key)
		if !ok {
			continue // nodeos refuses to start with such a key
		}
		_, record, found := bytes.Cut(data[safetyHeaderSize:], append([]byte{blsKeySize}, point...))
		switch {
		case !found:
		case version > safetyVersion:
			votes[key] = written
		case len(record) < blockIDSize+4:
			return nil, ErrSafetyFile
		default:
			if slot := binary.LittleEndian.Uint32(record[blockIDSize:]); slot != 0 { // the key has voted
				votes[key] = chain.Slot(slot)
			}
		}
	}
	return votes, nil
}

// blsPoint decodes PUB_BLS_..., which is base64 of the key and a checksum.
func blsPoint(key string) (point []byte, ok bool) {
	text := strings.TrimRight(strings.TrimPrefix(key, "PUB_BLS_"), "=")
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < blsKeySize {
		return nil, false
	}
	return b[:blsKeySize], true
}
