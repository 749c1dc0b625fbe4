package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"roundtable/chain/nodefiles"
)

// Killing nodeos in the middle of an append leaves blocks.log and blocks.index out of sync, and nodeos refuses to
// start. In the log each block is followed by its own position, and the index holds the same positions, so the ends can
// be aligned without reading a block. A pruned log ends with its block count, which each append overwrites (fact 72).
// nodeos fsyncs neither file, so after a power loss both may also end with zeros.

// maxTailBlocks limits how far back to search for a block common to both files.
const maxTailBlocks = 1000

// maxCleanTailBlocks replaces maxTailBlocks after a clean stop. A full disk interrupts one append, and nodeos then
// stops cleanly (fact 16). A larger mismatch cannot have been caused by nodeos.
const maxCleanTailBlocks = 2

// JoinBlockLog repairs a mismatch between the ends of blocks.log and blocks.index: it adds positions missing from the
// index and truncates an incomplete block, which peers will resend. change describes what it did, or is "" if nothing
// changed. Call it only while no nodeos is using the files.
func (l Layout) JoinBlockLog() (change string, err error) {
	if l.logIsUnwritten() {
		return "deleted an empty blocks.log", os.Remove(l.log())
	}
	head, err := readLogHead(l.log())
	if err == nil && l.beginsAfterStride(head) {
		if change, err := l.joinFirstBlock(); change != "" || err != nil {
			return change, err
		}
	}
	if err == nil && nodefiles.IsBlank(l.index()) {
		return l.rebuildIndex(head)
	}
	if err != nil || head.last == 0 {
		return "", nil // no block yet, or a log of an unknown format
	}
	c, err := l.Holds()
	if err != nil {
		return "", err
	}
	maxLookback := int64(maxTailBlocks)
	if c.Clean() {
		maxLookback = maxCleanTailBlocks
	}
	log, err := os.OpenFile(l.log(), os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("node: repairing the block log: %w", err)
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	index, err := os.OpenFile(l.index(), os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("node: repairing the block log: %w", err)
	}
	defer func() { err = errors.Join(err, index.Close()) }()
	change, err = alignEnds(log, index, head, maxLookback)
	if err != nil {
		return "", fmt.Errorf("node: repairing the block log: %w", err)
	}
	return change, nil
}

// logIsUnwritten reports whether an interrupted start left an empty blocks.log (fact 81). If the index has entries, the
// log has lost blocks instead, which must not go unnoticed. On error it returns false, which keeps the log.
func (l Layout) logIsUnwritten() bool {
	if !nodefiles.IsBlank(l.log()) {
		return false
	}
	index, err := os.Stat(l.index())
	return errors.Is(err, os.ErrNotExist) || (err == nil && index.Size() == 0)
}

func alignEnds(log, index *os.File, head logHead, maxLookback int64) (change string, err error) {
	size, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return "", err
	}
	entries, err := index.Seek(0, io.SeekEnd)
	entries /= 8
	if err != nil {
		return "", err
	}
	indexData, err1 := dataEnd(index, 8*entries)
	logData, err2 := dataEnd(log, size)
	if err := errors.Join(err1, err2); err != nil || indexData == 0 {
		return "", err
	}
	lost := entries - (indexData+7)/8 // trailing zeroed entries; no real block is at position 0
	entries -= lost
	last, err := readPosition(index, 8*entries)
	if err != nil {
		return "", err
	}

	end := size - head.countSize()
	missing, found := blocksAfter(log, last, end, maxLookback+lost)
	if int64(len(missing)) == maxLookback+lost {
		return "", nil // the log is intact; the index is outdated or belongs to another log
	}
	intact := found
	// The index no longer marks the end of the last complete block, so search for it.
	// It may be up to 7 bytes past the last nonzero byte, because a position ends in zeros.
	for at := min(size, logData+7); !found && lost > 0 && at > max(last, logData-maxBlockSize); at-- {
		end = at
		missing, found = blocksAfter(log, last, end, maxLookback+lost)
	}
	if found && (len(missing) > 0 || lost > 0) {
		added := int64(len(missing))
		change = fmt.Sprintf("%d blocks added to blocks.index", added)
		if err := binary.Write(io.NewOffsetWriter(index, 8*entries), binary.LittleEndian, missing); err != nil {
			return "", err
		}
		if intact {
			return change, errors.Join(index.Truncate(8*(entries+added)), index.Sync())
		}
		return fmt.Sprintf("%s, %d bytes cut off", change, size-end), truncateLog(log, index, head, entries+added, end)
	} else if found {
		return "", nil
	}

	// The last block is incomplete: truncate the log to the end of the block before it.
	for n := entries - 1; n >= max(1, entries-maxLookback); n-- {
		begin, err := readPosition(index, 8*(n+1))
		if err != nil {
			return "", err
		}
		before, err := readPosition(index, 8*n)
		if err != nil {
			return "", err
		}
		if logData < begin && begin < size { // truncating a zeroed block loses nothing
			maxLookback++
		}
		if at, err := readPosition(log, begin); begin > size || err != nil || at != before {
			continue
		}
		if logData-begin > maxBlockSize {
			return "", nil // more than an interrupted append can leave behind
		}
		if err := truncateLog(log, index, head, n, begin); err != nil {
			return "", err
		}
		return fmt.Sprintf("%d bytes and %d blocks cut off", size-begin, entries+lost-n), nil
	}
	return "", nil
}

// blocksAfter walks back from end to the block at offset last, for at most limit blocks. It returns the positions of
// the blocks after last, and whether it reached last.
func blocksAfter(log *os.File, last, end, limit int64) (positions []int64, found bool) {
	for range limit {
		at, err := readPosition(log, end)
		if err != nil || at >= end-8 || at < last {
			break // not the end of a block
		}
		found = at == last
		if found {
			break
		}
		positions = append(positions, at)
		end = at
	}
	slices.Reverse(positions)
	return positions, found
}

// truncateLog truncates the index to entries and the log to end.
func truncateLog(log, index *os.File, head logHead, entries, end int64) error {
	if head.pruned {
		count, err := unprunedBlocks(log, index, entries)
		if err != nil {
			return err
		}
		if _, err := log.WriteAt(binary.LittleEndian.AppendUint32(nil, count), end); err != nil {
			return err
		}
	}
	return errors.Join(log.Truncate(end+head.countSize()), log.Sync(), index.Truncate(8*entries), index.Sync())
}

// unprunedBlocks counts the blocks of a pruned log, from the given index entry back to the hole. A block counts if its
// predecessor's trailing position is still there.
func unprunedBlocks(log, index *os.File, entries int64) (uint32, error) {
	for n := entries; n > 1; n-- {
		begin, err1 := readPosition(index, 8*n)
		want, err2 := readPosition(index, 8*(n-1))
		got, err3 := readPosition(log, begin)
		if err := errors.Join(err1, err2, err3); err != nil || got != want {
			return uint32(max(entries-n, 1)), err
		}
	}
	return uint32(entries), nil
}

// dataEnd returns the offset after the last nonzero byte before end.
func dataEnd(f *os.File, end int64) (int64, error) {
	buffer := make([]byte, 64<<10)
	for end > 0 {
		part := buffer[:min(end, int64(len(buffer)))]
		end -= int64(len(part))
		if _, err := f.ReadAt(part, end); err != nil {
			return 0, err
		}
		if data := bytes.TrimRight(part, "\x00"); len(data) > 0 {
			return end + int64(len(data)), nil
		}
	}
	return 0, nil
}

// readPosition reads the file offset stored in the eight bytes before end.
func readPosition(f *os.File, end int64) (int64, error) {
	var b [8]byte
	if _, err := f.ReadAt(b[:], end-8); err != nil {
		return 0, err
	}
	return int64(binary.LittleEndian.Uint64(b[:])), nil // callers reject out-of-range values
}
