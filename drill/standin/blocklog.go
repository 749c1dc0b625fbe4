package standin

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// blockLog stores the irreversible blocks: blocks.log with blocks.index, preceded by any strides (older files split
// off by blocks-log-stride). As in nodeos, a file begins with its version and its first block's number, four bytes
// each, and ends with the position of its last block; the index has 8 bytes per block. The rest of the format is the
// stand-in's own. The main thread writes the log; network threads only read it.
//
// The unsplit log imitates a real nodeos' output; strides follow Spring's source. When a block's number is a
// multiple of the stride, the log is renamed to <retained>/blocks-<first>-<last>.log and an empty one replaces it.
type blockLog struct {
	dirs    folders
	rule    strideRule
	genesis json.RawMessage
	old     []*logFile // strides, oldest first
	cur     *logFile   // blocks.log
	failure error      // as in nodeos, nothing is appended after a failed write
}

// strideRule holds the block retention options.
type strideRule struct {
	stride uint32 // 0: none
	keep   int    // number of strides to keep
	noLog  bool   // block-log-retain-blocks = 0: no block is written
	retain uint32 // a nonzero block-log-retain-blocks: prune to this many blocks
}

func (o *options) strides() strideRule {
	r := strideRule{stride: uint32(max(o.num("blocks-log-stride"), 0)), keep: math.MaxInt}
	if o.get("max-retained-block-files") != "" {
		r.keep = int(o.num("max-retained-block-files"))
	}
	r.noLog = o.get("block-log-retain-blocks") == "0"
	r.retain = uint32(o.num("block-log-retain-blocks"))
	return r
}

// logFile is one block file with its index.
type logFile struct {
	path        string // the block file
	file, index *os.File
	first, last uint32 // last = first - 1 when empty
	origin      uint32 // first block in the index; less than first in a pruned log
	end         int64  // end offset of the last block
	pruned      bool
}

type logHeader struct {
	Genesis json.RawMessage `json:"genesis"`
}

const (
	logVersion = 3
	logFixed   = 12 // version, first block, length of the header that follows
)

func (l *blockLog) first() uint32 {
	if len(l.old) > 0 {
		return l.old[0].first
	}
	return l.cur.first
}

func (l *blockLog) last() uint32 { return l.cur.last }

// openBlockLog opens the existing log. It returns nil if there is none.
func openBlockLog(f folders, rule strideRule) (*blockLog, error) {
	if rule.noLog {
		return nil, errors.Join(removeIfExists(f.log()), removeIfExists(f.index()))
	}
	l := &blockLog{dirs: f, rule: rule}
	paths, err := filepath.Glob(filepath.Join(f.retained, "blocks-*-*.log"))
	if err != nil {
		return nil, err
	}
	for _, p := range paths {
		if m := strideName.FindStringSubmatch(filepath.Base(p)); m != nil {
			s, genesis, err := openLogFile(p)
			if err != nil {
				return l, err
			}
			l.old = append(l.old, s)
			l.genesis = genesis
		}
	}
	slices.SortFunc(l.old, func(a, b *logFile) int { return int(int64(a.first) - int64(b.first)) })
	if f.exists(f.log()) {
		cur, genesis, err := openLogFile(f.log())
		if cur != nil {
			l.cur = cur
			l.genesis = genesis
		}
		if err != nil {
			return l, err
		}
	}
	switch {
	case len(l.old) == 0 && l.cur == nil:
		return nil, nil
	case len(l.old) > 0 && (l.cur == nil || l.cur.last < l.cur.first): // only strides
		if l.cur != nil {
			_ = l.cur.close()
		}
		l.cur, err = createLogFile(f.log(), l.genesis, l.old[len(l.old)-1].last+1)
		return l, err
	}
	return l, l.convert()
}

// headerEnd ends the header of a block log, as in nodeos.
var headerEnd = bytes.Repeat([]byte{0xff}, 8)

var strideName = regexp.MustCompile(`^blocks-(\d+)-(\d+)\.log$`)

func createBlockLog(f folders, rule strideRule, genesis json.RawMessage, first uint32) (*blockLog, error) {
	if rule.noLog {
		return &blockLog{dirs: f, rule: rule, genesis: genesis, cur: &logFile{first: first, last: first - 1}}, nil
	}
	cur, err := createLogFile(f.log(), genesis, first)
	if err != nil {
		return nil, err
	}
	l := &blockLog{dirs: f, rule: rule, genesis: genesis, cur: cur}
	return l, l.convert()
}

func logError(message, data string, line int) error {
	return newError(3190000, "block_log_exception", "Block log exception", message, data, site{"block_log.cpp", line, "open"})
}

func indexPath(log string) string { return log[:len(log)-len(".log")] + ".index" }

// openLogFile opens a block file and its index; they must agree on the last block.
func openLogFile(path string) (*logFile, json.RawMessage, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0o644)
	if err != nil {
		return nil, nil, err
	}
	var head [logFixed]byte
	if _, err := io.ReadFull(file, head[:]); err != nil || binary.LittleEndian.Uint32(head[:])&^logPruned != logVersion {
		version := binary.LittleEndian.Uint32(head[:])
		return nil, nil, errors.Join(newError(3190001, "block_log_unsupported_version", "unsupported version of block log",
			fmt.Sprintf("Unsupported version of block log. Block log version is %d while code supports version(s) [1,3], log file: %s", version, path),
			fmt.Sprintf(`{"version":%d,"min":1,"max":3,"log":%q}`, version, path), site{"block_log.cpp", 74, "read_from"}), file.Close())
	}
	size := binary.LittleEndian.Uint32(head[8:])
	data := make([]byte, min(size, 1<<20))
	var h logHeader
	if _, err := io.ReadFull(file, data); err != nil || json.Unmarshal(bytes.TrimSuffix(data, headerEnd), &h) != nil {
		return nil, nil, errors.Join(errors.New("blocks.log: broken header"), file.Close())
	}
	l := &logFile{path: path, file: file, first: binary.LittleEndian.Uint32(head[4:])}
	if l.end, err = file.Seek(0, io.SeekEnd); err != nil {
		return nil, nil, err
	}
	l.origin, l.pruned = l.first, binary.LittleEndian.Uint32(head[:])&logPruned != 0
	if l.pruned {
		l.end -= countSize
	}
	idx, err := os.ReadFile(indexPath(path))
	empty := l.end == logFixed+int64(size)
	if !empty && (err != nil || len(idx) == 0) {
		return l, h.Genesis, logError(indexPath(path)+" file is empty, please use spring-util to fix the problem.", fmt.Sprintf(`{"index_file":%q}`, indexPath(path)), 744)
	}
	if len(idx)%8 != 0 {
		return l, h.Genesis, logError(indexPath(path)+" file is invalid: rebuild the index with spring-util.", "", 747)
	}
	l.last = l.first + uint32(len(idx)/8) - 1
	// The index is opened before the last block is checked, so that salvageBlocks can read a torn log.
	l.index, err = os.OpenFile(indexPath(path), os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return l, h.Genesis, err
	}
	if len(idx) > 0 {
		var tail [8]byte
		_, err := file.ReadAt(tail[:], l.end-8)
		at := binary.LittleEndian.Uint64(tail[:])
		want := binary.LittleEndian.Uint64(idx[len(idx)-8:])
		if err != nil || at > uint64(l.end) {
			return l, h.Genesis, newError(3190000, "block_log_exception", "Block log exception",
				fmt.Sprintf("Read outside of file: position %d, blknum_offset 14, file size %d", at, l.end), "", site{"block_log.cpp", 261, "block_num_at"})
		}
		if at == 0 && want == 0 { // nodeos mistakes the header for a block
			return l, h.Genesis, errors.New("error unpacking signed_block")
		}
		last, err := l.readAt(int64(want)) // readAt fails on a bad position
		if at != want || err != nil || last.Num() != l.last {
			return l, h.Genesis, logError(fmt.Sprintf("%s has its last block at %d, which differs from the position %d in %s, "+
				"please use spring-util to fix the inconsistency.", path, at, want, indexPath(path)), "", 756)
		}
	}
	if l.pruned {
		err = l.readCount()
	}
	return l, h.Genesis, err
}

func createLogFile(path string, genesis json.RawMessage, first uint32) (*logFile, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	index, err := os.OpenFile(indexPath(path), os.O_CREATE|os.O_TRUNC|os.O_RDWR|os.O_APPEND, 0o644)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	data, err := json.Marshal(logHeader{Genesis: genesis})
	if err != nil {
		return nil, err
	}
	data = append(data, headerEnd...)
	buf := binary.LittleEndian.AppendUint32(nil, logVersion)
	buf = binary.LittleEndian.AppendUint32(buf, first)
	buf = append(binary.LittleEndian.AppendUint32(buf, uint32(len(data))), data...)
	if _, err := file.Write(buf); err != nil {
		return nil, err
	}
	return &logFile{path: path, file: file, index: index, origin: first, first: first, last: first - 1, end: int64(len(buf))}, nil
}

func (l *blockLog) append(b *Block) error {
	if b.Num() != l.cur.last+1 {
		return fmt.Errorf("blocks.log: block %d cannot follow block %d", b.Num(), l.cur.last)
	}
	if l.rule.noLog {
		l.cur.first, l.cur.last = b.Num()+1, b.Num()
		return nil
	}
	before := l.cur.end
	if l.failure == nil {
		l.failure = l.cur.append(b)
	}
	if l.failure != nil {
		return l.failure
	}
	if l.cur.pruned && before/pruneIntervalBytes != l.cur.end/pruneIntervalBytes {
		return l.cur.prune(l.rule.retain)
	}
	if l.rule.stride > 0 && b.Num()%l.rule.stride == 0 {
		return l.split()
	}
	return nil
}

func (l *logFile) append(b *Block) error {
	data, err := json.Marshal(b)
	if err != nil {
		return err
	}
	buf := binary.LittleEndian.AppendUint32(nil, uint32(len(data)))
	buf = append(buf, data...)
	buf = binary.LittleEndian.AppendUint64(buf, uint64(l.end))
	size := int64(len(buf))
	if l.pruned {
		buf = binary.LittleEndian.AppendUint32(buf, l.count()+1)
	}
	// Write in the same order as nodeos, so that on a full disk the index lists a block that is only partly written to
	// the log.
	if _, err := l.index.Write(binary.LittleEndian.AppendUint64(nil, uint64(l.end))); err != nil {
		return err
	}
	if _, err := l.file.WriteAt(buf, l.end); err != nil {
		return err
	}
	l.end += size
	l.last++
	return nil
}

// split turns the full log into a stride and starts a new log.
func (l *blockLog) split() error {
	full := l.cur
	path := filepath.Join(l.dirs.retained, "blocks-"+strconv.FormatUint(uint64(full.first), 10)+"-"+strconv.FormatUint(uint64(full.last), 10)+".log")
	if err := full.moveTo(path); err != nil {
		return err
	}
	l.old = append(l.old, full)
	for len(l.old) > l.rule.keep {
		oldest := l.old[0]
		l.old = l.old[1:]
		err := errors.Join(oldest.close())
		if l.dirs.archive != "" {
			err = errors.Join(err, oldest.moveTo(filepath.Join(l.dirs.archive, filepath.Base(oldest.path))))
		} else {
			err = errors.Join(err, os.Remove(oldest.path), os.Remove(indexPath(oldest.path)))
		}
		if err != nil {
			return err
		}
	}
	cur, err := createLogFile(l.dirs.log(), l.genesis, full.last+1)
	if err == nil {
		l.cur = cur
	}
	return err
}

func (l *logFile) moveTo(path string) error {
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.Rename(l.path, path), os.Rename(indexPath(l.path), indexPath(path)))
	l.path = path
	return err
}

func (l *logFile) position(num uint32) (int64, error) {
	var pos [8]byte
	_, err := l.index.ReadAt(pos[:], int64(num-l.origin)*8)
	return int64(binary.LittleEndian.Uint64(pos[:])), err
}

func (l *logFile) readAt(pos int64) (*Block, error) {
	var n [4]byte
	if _, err := l.file.ReadAt(n[:], pos); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(n[:])
	if size > 16<<20 {
		return nil, fmt.Errorf("blocks.log: entry of %d bytes is too large", size)
	}
	data := make([]byte, size)
	if _, err := l.file.ReadAt(data, pos+4); err != nil {
		return nil, err
	}
	return decodeBlock(data)
}

// read returns block num, or nil if the log lacks it.
func (l *blockLog) read(num uint32) (*Block, error) {
	for _, f := range append(l.old[:len(l.old):len(l.old)], l.cur) {
		if num >= f.first && num <= f.last {
			pos, err := f.position(num)
			if err != nil {
				return nil, err
			}
			return f.readAt(pos)
		}
	}
	return nil, nil
}

func (l *logFile) close() error {
	if l.index == nil {
		return l.file.Close()
	}
	return errors.Join(l.file.Close(), l.index.Close())
}

func (l *blockLog) close() error {
	if l == nil || l.rule.noLog {
		return nil
	}
	var err error
	for _, f := range l.old {
		err = errors.Join(err, f.close())
	}
	if l.cur != nil {
		err = errors.Join(err, l.cur.close())
	}
	return err
}
