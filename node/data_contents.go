package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/node/nodeapi"
)

// Contents describes the chain data in a data directory, based only on file names and headers; it does not prove that
// the data is valid.
type Contents struct {
	Log         bool           // blocks.log exists
	Index       bool           // blocks.index exists; nodeos does not start without it (fact 18)
	First, Last uint32         // block range of blocks.log and its retained strides; 0, 0 if none or unknown
	Unindexed   bool           // blocks.log may contain blocks that First and Last do not include
	Pruned      bool           // block-log-retain-blocks: the start of the log is gone
	Memory      bool           // the state file, state/shared_memory.bin, exists
	ChainHead   bool           // state/chain_head.dat exists
	ForkDB      bool           // blocks/reversible/fork_db.dat exists
	Snapshots   []SnapshotFile // finished snapshots, sorted by block
	Leftovers   []string       // paths of snapshots whose block never became irreversible (fact 22)
	Safety      bool           // finalizers/ is not empty

	closedByLeap bool // Leap shut down cleanly; it writes no chain_head.dat
}

// SnapshotFile is a chain snapshot on disk.
type SnapshotFile struct {
	Path string
	ID   string // id of its block, 64 hex digits
	Num  uint32
	Size int64
}

// Empty reports whether there is no state and there are no blocks, so nodeos would normally start a new chain from its
// genesis.
func (c Contents) Empty() bool { return !c.Memory && c.Last == 0 && !c.Unindexed }

// Clean reports whether the state has the files that nodeos writes only on clean shutdown and deletes at startup (fact
// 16). It is false while nodeos is running and after it was killed.
func (c Contents) Clean() bool { return c.Memory && (c.ChainHead || c.closedByLeap) && c.ForkDB }

// Replayable reports whether the blocks alone are enough for a replay: they start at block 1 and have an index (facts
// 18, 19).
func (c Contents) Replayable() bool {
	fromBlockOne := !c.Pruned && c.First == 1 && c.Last >= 1
	return c.Log && c.Index && fromBlockOne
}

// Holds inspects a data directory with nodeos' default layout; see Layout.Holds.
func Holds(dir string) (Contents, error) { return DefaultLayout(dir).Holds() }

// Holds reports which chain files exist. A missing directory counts as empty; any error is from the file system.
func (l Layout) Holds() (Contents, error) {
	var c Contents
	var errs []error
	isFile := func(path string) bool {
		info, err := os.Stat(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
		return err == nil && info.Mode().IsRegular()
	}
	c.Log = isFile(l.log())
	c.Index = isFile(l.index())
	c.Memory = isFile(l.stateFile())
	c.ChainHead = isFile(l.chainHead())
	c.ForkDB = isFile(l.forkDB())
	c.Unindexed = c.Log && hasUnindexedBlocks(l.log())
	c.closedByLeap = c.Memory && closedByLeap(l.stateFile())

	strides, err := l.strides()
	errs = append(errs, err)
	if head, err := readLogHead(l.log()); err == nil {
		c.First = head.first
		c.Last = head.last
		c.Pruned = head.pruned
	}
	for _, s := range slices.Backward(strides) { // count only strides contiguous with the blocks found so far
		switch {
		case c.Last == 0:
			c.First = s.first
			c.Last = s.last
		case s.last+1 == c.First:
			c.First = s.first
		}
	}

	names, err := list(l.Snapshots)
	errs = append(errs, err)
	for _, name := range names {
		path := filepath.Join(l.Snapshots, name)
		if isUnfinishedSnapshot(name) {
			c.Leftovers = append(c.Leftovers, path)
		} else if id, num, ok := nodeapi.ParseSnapshotName(name); ok {
			s := SnapshotFile{Path: path, ID: id, Num: num}
			if info, err := os.Stat(path); err == nil {
				s.Size = info.Size()
			}
			c.Snapshots = append(c.Snapshots, s)
		}
	}
	slices.SortFunc(c.Snapshots, func(a, b SnapshotFile) int { return strings.Compare(a.ID, b.ID) })
	safety, err := list(l.Finalizers)
	c.Safety = len(safety) > 0
	if err = errors.Join(append(errs, err)...); err != nil {
		return Contents{}, fmt.Errorf("node: inspecting the data directory: %w", err)
	}
	return c, nil
}

// isUnfinishedSnapshot reports whether name is an unfinished snapshot, in progress or abandoned in a crash. nodeos
// never deletes those (fact 22).
func isUnfinishedSnapshot(name string) bool {
	return strings.HasPrefix(name, ".pending-snapshot-") || strings.HasPrefix(name, ".incomplete-snapshot-")
}

// DropLeftovers deletes the unfinished snapshots of a dead nodeos and returns their paths. Never call it while nodeos
// is running.
func (l Layout) DropLeftovers() (dropped []string, err error) {
	names, err := list(l.Snapshots)
	for _, name := range names {
		if path := filepath.Join(l.Snapshots, name); isUnfinishedSnapshot(name) {
			if rerr := os.Remove(path); rerr != nil {
				err = errors.Join(err, rerr)
				continue
			}
			dropped = append(dropped, path)
		}
	}
	return dropped, err
}

// stride is a completed part of the block log, blocks-<first>-<last>.log and .index.
type stride struct {
	name        string // without the extension
	first, last uint32
}

var strideRE = regexp.MustCompile(`^(blocks-(\d{1,10})-(\d{1,10}))\.log$`)

// strides lists the retained strides by block number.
func (l Layout) strides() ([]stride, error) {
	names, err := list(l.Retained)
	var all []stride
	for _, name := range names {
		m := strideRE.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		first, err1 := strconv.ParseUint(m[2], 10, 32)
		last, err2 := strconv.ParseUint(m[3], 10, 32)
		if err1 == nil && err2 == nil && first <= last {
			all = append(all, stride{m[1], uint32(first), uint32(last)})
		}
	}
	slices.SortFunc(all, func(a, b stride) int { return int(int64(a.first) - int64(b.first)) })
	return all, err
}

// logHead is the block range of blocks.log, derived from its header and index size. The format is from Spring's source
// (libraries/chain/block_log.cpp, fact 72). The header starts with a four-byte version, whose highest bit means pruned.
// From version 2 on, the first block's number follows. The index has eight bytes per block, starting with that block. A
// pruned log ends with the number of blocks it still has.
type logHead struct {
	first, last uint32 // 0, 0 without blocks
	headerFirst uint32 // the first block according to the header; set even without an index
	pruned      bool
}

// countSize returns the size of the block count that ends a pruned log, or 0.
func (h logHead) countSize() int64 {
	if h.pruned {
		return 4
	}
	return 0
}

const (
	logPruned     = 1 << 31
	logMaxVersion = 16 // the newest known version is 3
)

var errLogHead = errors.New("node: no block log")

func readLogHead(path string) (logHead, error) {
	file, err := os.Open(path)
	if err != nil {
		return logHead{}, err
	}
	defer func() { _ = file.Close() }()
	var b [8]byte
	if _, err := file.ReadAt(b[:], 0); errors.Is(err, io.EOF) {
		return logHead{}, errLogHead
	} else if err != nil {
		return logHead{}, err
	}
	version := binary.LittleEndian.Uint32(b[:4])
	first := binary.LittleEndian.Uint32(b[4:])
	h := logHead{pruned: version&logPruned != 0}
	version &^= logPruned
	if version == 0 || version > logMaxVersion {
		return logHead{}, errLogHead
	}
	if version == 1 {
		first = 1
	}
	h.headerFirst = first
	index, err := os.Stat(indexPath(path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return logHead{}, err
	}
	if index == nil || index.Size() < 8 {
		return h, nil
	}
	blocks := index.Size() / 8
	if first == 0 || blocks > math.MaxUint32-int64(first) {
		return logHead{}, errLogHead
	}
	h.first = first
	h.last = first + uint32(blocks) - 1
	if info, err := file.Stat(); err == nil && h.pruned && info.Size() >= 12 {
		if _, err := file.ReadAt(b[:4], info.Size()-4); err == nil {
			if n := binary.LittleEndian.Uint32(b[:4]); n >= 1 && n <= h.last-h.first+1 {
				h.first = h.last - n + 1
			}
		}
	}
	return h, nil
}
