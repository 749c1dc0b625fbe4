package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"roundtable/internal/fsutil"
)

// maxLogHeader bounds the size of an empty block log, whose header is mostly the genesis.
const maxLogHeader = 4 << 10

// maxBlockSize is a generous upper bound on the size of a block on any chain.
const maxBlockSize = 4 << 20

func indexPath(log string) string { return strings.TrimSuffix(log, ".log") + ".index" }

// hasUnindexedBlocks reports whether a block log may contain blocks that its header and its index do not account for.
// On error it returns true, which keeps the log.
func hasUnindexedBlocks(path string) bool {
	log, err := os.Open(path)
	if err != nil {
		return true
	}
	defer func() { _ = log.Close() }()
	info, err := log.Stat()
	if err != nil || info.Size() == 0 {
		return err != nil
	}
	head, err := readLogHead(path)
	if err != nil {
		return true
	}
	end := info.Size() - head.countSize()
	last, err := readPosition(log, end)
	if err != nil {
		return true
	}
	if head.last == 0 { // a block ends with its file offset, whereas a header does not
		return end > maxLogHeader || (last > 0 && last < end)
	}
	index, err := os.Open(indexPath(path))
	if err != nil {
		return true
	}
	defer func() { _ = index.Close() }()
	size, err := index.Stat()
	if err != nil {
		return true
	}
	indexed, err := readPosition(index, size.Size())
	return err != nil || indexed != last || last <= 0 || end-last > maxBlockSize
}

// Supersedes reports whether another block log, or one file (stride) of a split log, can be deleted without losing
// blocks. now is true if l has the same blocks, or if the log has at most one block or is pruned and therefore
// expendable. soon is true if l lacks only the log's newest blocks, which the node will get from its peers.
func (l Layout) Supersedes(log string) (now, soon bool) {
	if hasUnindexedBlocks(log) {
		return false, false
	}
	head, err := readLogHead(log)
	if err != nil && !errors.Is(err, errLogHead) { // an empty file has no header
		return false, false
	}
	if head.pruned || head.first == head.last {
		return true, false
	}
	c, err := l.Holds()
	if err != nil || c.Last == 0 || c.First > head.first {
		return false, false
	}
	if c.Last < head.last {
		return false, true
	}
	if c.Pruned { // a pruned log will eventually drop those blocks
		return false, false
	}
	// A block contains its predecessor's ID, so logs that agree on one block agree on all before it.
	theirs := readBlock(log, head.last)
	for _, own := range l.logFiles() {
		if theirs != nil && !fsutil.SameFile(own, log) && bytes.Equal(readBlock(own, head.last), theirs) {
			return true, false
		}
	}
	return false, false
}

// logFiles lists blocks.log and the retained strides.
func (l Layout) logFiles() []string {
	all := []string{l.log()}
	strides, _ := l.strides() // on error, compare only the strides that were listed
	for _, s := range strides {
		all = append(all, filepath.Join(l.Retained, s.name+".log"))
	}
	return all
}

// readBlock returns a block's bytes from the log, or nil on failure.
func readBlock(path string, num uint32) []byte {
	head, err := readLogHead(path)
	if err != nil || num < head.first || num > head.last {
		return nil
	}
	log, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = log.Close() }()
	index, err := os.Open(indexPath(path))
	if err != nil {
		return nil
	}
	defer func() { _ = index.Close() }()
	entry := 8 * int64(num-head.headerFirst+1)
	begin, err := readPosition(index, entry)
	info, serr := log.Stat()
	if err != nil || serr != nil {
		return nil
	}
	end := info.Size() - head.countSize()
	if num < head.last {
		if end, err = readPosition(index, entry+8); err != nil {
			return nil
		}
	}
	if begin <= 0 || end <= begin || end-begin <= 8 || end-begin > maxBlockSize {
		return nil
	}
	block := make([]byte, end-begin-8) // excluding the trailing position
	if _, err := log.ReadAt(block, begin); err != nil {
		return nil
	}
	return block
}
