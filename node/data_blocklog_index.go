package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
)

// headerEnd is the last eight bytes of a block log's header (Spring's source, block_log.cpp).
var headerEnd = bytes.Repeat([]byte{0xff}, 8)

// rebuildIndex fills a blank blocks.index. A power loss leaves one beside a new log if only the log had reached the
// disk. A log of more than maxTailBlocks is not new, and is left to spring-util.
func (l Layout) rebuildIndex(head logHead) (change string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("node: rebuilding blocks.index: %w", err)
		}
	}()
	log, err := os.OpenFile(l.log(), os.O_RDWR, 0)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	first, found, err := firstBlockPosition(log)
	if !found {
		return "", err
	}
	index, err := os.OpenFile(l.index(), os.O_RDWR|os.O_TRUNC, 0)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, index.Close()) }()
	// The zero stands for the lost entries, and makes alignEnds search for the last complete block.
	if err := binary.Write(index, binary.LittleEndian, []int64{first, 0}); err != nil {
		return "", err
	}
	change, err = alignEnds(log, index, head, maxTailBlocks)
	if change == "" {
		return "", errors.Join(err, index.Truncate(0))
	}
	return "blocks.index was empty: " + change, err
}

// firstBlockPosition returns where the first block begins; false unless the log also has that block's end.
func firstBlockPosition(log *os.File) (position int64, found bool, err error) {
	start, err := io.ReadAll(io.NewSectionReader(log, 0, maxLogHeader+maxBlockSize))
	if err != nil {
		return 0, false, err
	}
	for at := len(headerEnd); at <= min(len(start), maxLogHeader); at++ {
		endsHeader := bytes.HasSuffix(start[:at], headerEnd) // a genesis may contain these bytes too
		if endsHeader && bytes.Contains(start[at:], binary.LittleEndian.AppendUint64(nil, uint64(at))) {
			return int64(at), true, nil
		}
	}
	return 0, false, nil
}
