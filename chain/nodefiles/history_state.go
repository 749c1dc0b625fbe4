package nodefiles

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
)

// stateHistoryLogs lists the state history plugin's logs and the options that enable them.
var stateHistoryLogs = []struct {
	option, name string
	recreated    bool // the log may start after the snapshot: nodeos recreates it when replaying pre-Savanna blocks
}{
	{"trace-history", "trace_history", false},
	{"chain-state-history", "chain_state_history", false},
	{"finality-data-history", "finality_data_history", true},
}

// readStateHistory returns the range of blocks whose snapshots are compatible with the named log, including its
// retained files.
func readStateHistory(dirs Dirs, name string) (BlockRange, error) {
	names, err := list(dirs.RetainedHistory)
	if err != nil {
		return BlockRange{}, err
	}
	var parts []BlockRange
	for _, file := range names {
		var r BlockRange
		if _, err := fmt.Sscanf(file, name+"-%d-%d.log", &r.From, &r.To); err == nil {
			parts = append(parts, r)
		}
	}
	switch head, err := blocksOfLog(filepath.Join(dirs.StateHistory, name+".log")); {
	case err == nil:
		parts = append(parts, head)
	case !errors.Is(err, errNoBlocks) || len(parts) == 0:
		return BlockRange{}, err
	}
	slices.SortFunc(parts, func(a, b BlockRange) int { return cmp.Compare(a.From, b.From) })
	return resumableRange(parts[0].From, parts[len(parts)-1].To), nil
}

// The format of a log (fact 69 in docs/design/nodeos.md).
const (
	entryHeader = 8 + 32 + 8 // magic, block id, size of the payload
	entryMagic  = 0xc35d5000 // the upper half of the magic
	prunedFlag  = 1 << 16    // in the magic of the first entry
	// maxScannedEntries limits a sequential scan. Stopping early only makes a log seem shorter.
	maxScannedEntries = 100_000
)

type logFile struct {
	*os.File
	size int64
}

type entry struct {
	num    uint32
	end    int64 // where the next one begins
	pruned bool
}

func openLog(path string) (logFile, error) {
	f, err := os.Open(path)
	if err != nil {
		return logFile{}, err
	}
	info, err := f.Stat()
	if err != nil {
		return logFile{}, errors.Join(err, f.Close())
	}
	return logFile{f, info.Size()}, nil
}

// blocksOfLog returns a log's block range, ignoring a partial last entry, which nodeos would truncate.
func blocksOfLog(path string) (BlockRange, error) {
	log, err := openLog(path)
	if errors.Is(err, fs.ErrNotExist) {
		return BlockRange{}, errNoBlocks
	} else if err != nil {
		return BlockRange{}, err
	}
	defer log.Close()
	if log.size == 0 {
		return BlockRange{}, errNoBlocks
	}
	first, ok := log.headerAt(0)
	lastPosition, _ := wordAt(log.File, log.size-8)
	switch {
	case !ok:
	case !first.pruned && lastPosition == 0 && first.end < log.size: // nodeos would read it as a one-block log
	case first.pruned: // it ends with its block count, and nodeos does not repair it
		count, _ := wordAt(log.File, log.size-8)
		if last, ok := log.entryBefore(log.size - 4); ok && count>>32 > 0 && count>>32 <= uint64(last.num) {
			return BlockRange{last.num - uint32(count>>32) + 1, last.num}, nil
		}
	default:
		if last, ok := log.lastEntry(); ok {
			return BlockRange{first.num, last.num}, nil
		}
	}
	return BlockRange{}, fmt.Errorf("%s is damaged", path)
}

// lastEntry returns the last complete entry of a log that is not pruned.
func (l logFile) lastEntry() (last entry, ok bool) {
	if last, ok = l.entryBefore(l.size); ok {
		return last, true
	}
	at := l.lastIndexed()
	for range maxScannedEntries {
		next, complete := l.entryAt(at)
		if !complete {
			break
		}
		last = next
		ok = true
		at = next.end
	}
	return last, ok
}

// lastIndexed returns the position of the last complete entry in the index, or 0 if there is none. On error it returns
// 0 too, so the log itself is read from its start.
func (l logFile) lastIndexed() int64 {
	index, err := os.Open(strings.TrimSuffix(l.Name(), ".log") + ".index")
	if err != nil {
		return 0
	}
	defer index.Close()
	info, err := index.Stat()
	if err != nil {
		return 0
	}
	position := func(i int) int64 {
		at, _ := wordAt(index, 8*int64(i))
		return int64(at)
	}
	firstTorn := sort.Search(int(info.Size()/8), func(i int) bool {
		_, ok := l.entryAt(position(i))
		return !ok || (i > 0 && position(i) == 0) // a power loss leaves zeros
	})
	return position(firstTorn - 1)
}

func (l logFile) headerAt(at int64) (entry, bool) {
	var b [entryHeader]byte
	if _, err := l.ReadAt(b[:], at); err != nil {
		return entry{}, false
	}
	magic := binary.LittleEndian.Uint64(b[:])
	payload := binary.LittleEndian.Uint64(b[40:])
	e := entry{binary.BigEndian.Uint32(b[8:]), at + entryHeader + int64(payload) + 8, magic&prunedFlag != 0}
	return e, magic>>32 == entryMagic && uint16(magic) == 0 && e.num != 0 && payload <= uint64(l.size)
}

// entryAt reads an entry, which is complete if it ends with its own position.
func (l logFile) entryAt(at int64) (entry, bool) {
	e, ok := l.headerAt(at)
	own, read := wordAt(l.File, e.end-8)
	return e, ok && read && int64(own) == at
}

func (l logFile) entryBefore(end int64) (entry, bool) {
	at, read := wordAt(l.File, end-8)
	e, ok := l.entryAt(int64(at))
	return e, read && ok && e.end == end
}

// wordAt reads eight bytes. It returns 0 and false if they are not there.
func wordAt(f *os.File, at int64) (uint64, bool) {
	var b [8]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		return 0, false
	}
	return binary.LittleEndian.Uint64(b[:]), true
}
