package node

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"roundtable/chain/nodefiles"
)

// HistoryOf describes the chain history that a node stores. If the block log is unreadable, its range is unknown.
func HistoryOf(n nodefiles.HistorySetup) nodefiles.History {
	l := layoutOf(n.Dirs)
	c, err := l.Holds()
	head, _ := readLogHead(l.log()) // an unreadable header leaves the first block unknown
	return n.Read(nodefiles.BlockLogInfo{
		First: cmp.Or(c.First, head.headerFirst), Last: c.Last, Pruned: c.Pruned, Unknown: c.Unindexed || err != nil,
	})
}

// Field offsets in the block header, which starts each block in the log (fact 71).
const (
	headerPrevious  = 4 + 8 + 2
	headerProducers = headerPrevious + 3*32 + 4 // an optional schedule; the extensions follow
)

// BlockID returns the id of block num, or "" if unknown. The block must be in the block log or directly precede it.
func (l Layout) BlockID(num uint32) string {
	for _, log := range l.logFiles() {
		if next := readBlock(log, num+1); follows(next, num) {
			return hex.EncodeToString(next[headerPrevious:][:32])
		}
		if block := readBlock(log, num); follows(block, num-1) {
			if size := headerSize(block); size > 0 {
				id := sha256.Sum256(block[:size])
				binary.BigEndian.PutUint32(id[:], num)
				return hex.EncodeToString(id[:])
			}
		}
	}
	return ""
}

// follows reports whether block starts with the header of block num+1.
func follows(block []byte, num uint32) bool {
	return len(block) > headerProducers+1 && binary.BigEndian.Uint32(block[headerPrevious:]) == num
}

// headerSize returns the length of a block's header, or 0 if it is truncated or has a legacy schedule.
func headerSize(block []byte) int {
	at := headerProducers + 1
	count, n := binary.Uvarint(block[at:])
	if block[headerProducers] != 0 || n <= 0 {
		return 0
	}
	for at += n; count > 0; count-- {
		at += 2 // the extension's type
		size, n := binary.Uvarint(block[min(at, len(block)):])
		if n <= 0 || size > uint64(len(block)-at-n) {
			return 0
		}
		at += n + int(size)
	}
	return at
}
