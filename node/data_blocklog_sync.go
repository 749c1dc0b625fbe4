package node

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"roundtable/internal/durable"
)

// SyncBlocks makes the block log of a running nodeos durable, which nodeos leaves to the kernel. The blocks up to
// synced are known to be on the disk already. It returns the newest block that will survive a power loss, or
// math.MaxUint32 if the node keeps no block log, so that there is nothing to wait for.
func (l Layout) SyncBlocks(synced uint32) (last uint32, err error) {
	// The order matters: nodeos may append, or turn blocks.log into a stride, at any moment.
	last, err = l.lastWrittenBlock()
	hasLog := !errors.Is(err, fs.ErrNotExist)
	if err != nil && hasLog {
		return 0, err
	}
	if err := syncExisting(l.log(), l.index()); err != nil {
		return 0, err
	}
	strides, err := l.strides()
	if err != nil {
		return 0, err
	}
	if !hasLog && len(strides) == 0 {
		return math.MaxUint32, nil
	}
	newNames := synced == 0
	for _, s := range strides {
		if s.last < synced {
			continue
		}
		stem := filepath.Join(l.Retained, s.name)
		if err := syncExisting(stem+".log", stem+".index"); err != nil {
			return 0, err
		}
		last = max(last, s.last)
		newNames = true
	}
	if !newNames {
		return last, nil
	}
	return last, syncExisting(l.Retained, l.Blocks, filepath.Dir(l.Blocks))
}

// lastWrittenBlock returns the newest block that is complete in blocks.log, or 0. nodeos announces a block as
// irreversible before it appends it, and writes the index before the block.
func (l Layout) lastWrittenBlock() (uint32, error) {
	head, err := readLogHead(l.log())
	if errors.Is(err, errLogHead) { // the header of a new log is being written
		return 0, nil
	}
	if err != nil || head.last == 0 {
		return 0, err
	}
	log, err := os.Open(l.log())
	if err != nil {
		return 0, err
	}
	defer log.Close()
	index, err := os.Open(l.index())
	if err != nil {
		return 0, err
	}
	defer index.Close()
	info, err := log.Stat()
	if err != nil {
		return 0, err
	}
	indexed, indexErr := readPosition(index, 8*int64(head.last-head.headerFirst+1))
	written, logErr := readPosition(log, info.Size()-head.countSize())
	if indexErr != nil || logErr != nil || indexed != written { // the block before it was complete when the append began
		return head.last - 1, nil
	}
	return head.last, nil
}

// syncExisting syncs files and folders in order. A missing one has been moved or archived.
func syncExisting(paths ...string) error {
	for _, path := range paths {
		if err := durable.Sync(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
