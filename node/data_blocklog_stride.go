package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// After each stride, nodeos begins a new blocks.log. If it is killed while it appends the first block, the log and its
// index have no block in common, from which their ends could be aligned.

// strideHeaderSize is the size of such a log's header: the version, the first block's number, the chain ID, and eight
// bytes with all bits set (Spring's source, block_log.cpp).
const strideHeaderSize = 4 + 4 + 32 + 8

// beginsAfterStride reports whether blocks.log continues a retained stride, and has at most one indexed block.
func (l Layout) beginsAfterStride(head logHead) bool {
	if head.pruned || head.last > head.headerFirst {
		return false
	}
	strides, _ := l.strides() // nodeos reports an unreadable folder
	return slices.ContainsFunc(strides, func(s stride) bool { return s.last+1 == head.headerFirst })
}

// joinFirstBlock indexes the first block of such a log if it is complete, and otherwise cuts it off.
func (l Layout) joinFirstBlock() (change string, err error) {
	log, err := os.OpenFile(l.log(), os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("node: repairing the block log: %w", err)
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	index, err := os.OpenFile(l.index(), os.O_RDWR, 0)
	if err != nil {
		return "", nil // an interrupted append does not remove the index
	}
	defer func() { err = errors.Join(err, index.Close()) }()
	size, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return "", err
	}
	indexSize, err := index.Seek(0, io.SeekEnd)
	if err != nil {
		return "", err
	}
	if mark, err := readPosition(log, strideHeaderSize); err != nil || mark != -1 {
		return "", nil // another format
	}
	if size == strideHeaderSize && indexSize == 0 {
		return "", nil
	}

	last, err := readPosition(log, size)
	if err != nil {
		return "", err
	}
	endsWithBlock := last >= strideHeaderSize && last < size-8
	switch {
	case endsWithBlock && last == strideHeaderSize && indexSize < 8:
		_, err := index.WriteAt(binary.LittleEndian.AppendUint64(nil, strideHeaderSize), 0)
		return "the first block added to blocks.index", errors.Join(err, index.Sync())
	case endsWithBlock, size-strideHeaderSize > maxBlockSize, hasWholeFirstBlock(log, size):
		return "", nil
	}
	change = fmt.Sprintf("%d bytes cut off", size-strideHeaderSize)
	return change, truncateLog(log, index, logHead{}, 0, strideHeaderSize)
}

// hasWholeFirstBlock reports whether the log may contain the end of its first block, which is that block's position. On
// error it returns true, so nothing is cut.
func hasWholeFirstBlock(log *os.File, size int64) bool {
	blocks := make([]byte, size-strideHeaderSize)
	if _, err := log.ReadAt(blocks, strideHeaderSize); err != nil {
		return true
	}
	return bytes.Contains(blocks, binary.LittleEndian.AppendUint64(nil, strideHeaderSize))
}
