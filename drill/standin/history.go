package standin

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
)

// A state history log entry consists of a header, a payload of Size bytes, and the entry's own offset. The index holds
// the offset of each block's newest entry, since a fork switch only appends entries.
type historyHeader struct {
	Magic uint64
	Block Hash
	Size  uint64
}

const (
	historyMagic = 0xc35d5000_00000000 // the name "ship", in version 0
	offsetSize   = 8
)

// history holds the state history logs. They are never split or pruned, and serve no client. A nil *history
// does nothing.
type history struct {
	traces, rows *historyLog // nil: not enabled
	failure      error       // once set, no block is accepted
	stop         func(error)
}

type historyLog struct {
	file, index *os.File
	size        int64
	ids         branch
}

// A branch holds the ids of consecutive blocks.
type branch []Hash

// indexOf computes a block's index in b from its number. The index may be out of range.
func (b branch) indexOf(id Hash) int {
	if len(b) == 0 {
		return 0
	}
	return int(binary.BigEndian.Uint32(id[:])) - int(binary.BigEndian.Uint32(b[0][:]))
}

func (b branch) has(id Hash) bool {
	i := b.indexOf(id)
	return 0 <= i && i < len(b) && b[i] == id
}

type historyStep string

const (
	historySkip   historyStep = "skip"
	historyWrite  historyStep = "write"
	historyRefuse historyStep = "refuse"
)

// stepFor decides whether a log skips, writes or refuses a block. The log must contain the parent of every block except
// its first (docs/design/nodeos.md, fact 69).
func (b branch) stepFor(id, parent Hash) historyStep {
	switch {
	case b.has(id):
		return historySkip
	case b.has(parent), b.indexOf(id) == 0:
		return historyWrite
	}
	return historyRefuse
}

func (n *Node) initHistory() (err error) {
	o := n.opts
	if !n.hasPlugin("state_history") {
		return nil
	}
	dir := o.path(o.dataDir, o.get("state-history-dir"))
	if o.flag("delete-state-history") {
		err = os.RemoveAll(dir)
	}
	h := &history{stop: n.fail}
	n.chain.history = h
	if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err == nil && o.flag("trace-history") {
		h.traces, err = openHistoryLog(filepath.Join(dir, "trace_history"))
	}
	if err == nil && o.flag("chain-state-history") {
		h.rows, err = openHistoryLog(filepath.Join(dir, "chain_state_history"))
	}
	return err
}

// begin writes the first entry of an empty chain state log, which represents the whole state at the head.
func (h *history) begin(head *node) error {
	if h == nil || h.rows == nil || len(h.rows.ids) > 0 {
		return nil
	}
	return h.rows.add(head)
}

// add writes a block to each log. After an error, the node must exit without applying that block.
func (h *history) add(n *node) error {
	if h == nil {
		return nil
	}
	for _, l := range []*historyLog{h.traces, h.rows} {
		if l == nil || h.failure != nil {
			continue
		}
		if err := l.add(n); err != nil {
			h.failure = newError(3140002, markHistory, "cannot go on", err.Error(), "", ownSite)
			h.stop(h.failure)
		}
	}
	return h.failure
}

// openHistoryLog reads a log, drops a torn entry from its end, and rebuilds its index.
func openHistoryLog(stem string) (*historyLog, error) {
	file, err1 := os.OpenFile(stem+".log", os.O_RDWR|os.O_CREATE, 0o644)
	index, err2 := os.OpenFile(stem+".index", os.O_RDWR|os.O_CREATE, 0o644)
	data, err3 := io.ReadAll(file)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	l := &historyLog{file: file, index: index}
	for {
		var header historyHeader
		rest := data[l.size:]
		used, err := binary.Decode(rest, binary.LittleEndian, &header)
		if err != nil || header.Magic != historyMagic || header.Size > uint64(len(rest)) {
			break
		}
		length := used + int(header.Size) + offsetSize
		if length > len(rest) || binary.LittleEndian.Uint64(rest[length-offsetSize:]) != uint64(l.size) {
			break
		}
		if err := l.indexEntry(header.Block, length); err != nil {
			return nil, err
		}
	}
	if len(data) > 0 && len(l.ids) == 0 {
		return nil, fmt.Errorf("%s has no readable entry", file.Name())
	}
	return l, errors.Join(file.Truncate(l.size), l.trimIndex())
}

// add appends a block, unless the log already contains it, as during a replay.
func (l *historyLog) add(n *node) error {
	switch l.ids.stepFor(n.id, n.block.Previous) {
	case historySkip:
		return nil
	case historyRefuse:
		return fmt.Errorf("%s lacks the parent of block %d", l.file.Name(), n.num)
	case historyWrite:
	}
	entry, err := binary.Append(nil, binary.LittleEndian, historyHeader{historyMagic, n.id, uint64(len(emptyPayload()))})
	if err != nil {
		return err
	}
	entry = binary.LittleEndian.AppendUint64(append(entry, emptyPayload()...), uint64(l.size))
	if _, err := l.file.WriteAt(entry, l.size); err != nil {
		return err
	}
	return errors.Join(l.indexEntry(n.id, len(entry)), l.trimIndex())
}

// indexEntry indexes the next entry in the file as the log's last block.
func (l *historyLog) indexEntry(id Hash, length int) error {
	at := l.ids.indexOf(id)
	if at < 0 || at > len(l.ids) {
		return fmt.Errorf("%s has entries out of order", l.file.Name())
	}
	_, err := l.index.WriteAt(binary.LittleEndian.AppendUint64(nil, uint64(l.size)), int64(at)*offsetSize)
	l.ids = append(l.ids[:at], id)
	l.size += int64(length)
	return err
}

func (l *historyLog) trimIndex() error { return l.index.Truncate(int64(len(l.ids)) * offsetSize) }

// emptyPayload is an empty list: format 1, an uncompressed size of one byte, and that byte compressed with zlib.
var emptyPayload = sync.OnceValue(func() []byte {
	payload := bytes.NewBuffer(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(nil, 1), 1))
	w := zlib.NewWriter(payload)
	_, _ = w.Write([]byte{0}) // writing to a buffer cannot fail
	_ = w.Close()
	return payload.Bytes()
})
