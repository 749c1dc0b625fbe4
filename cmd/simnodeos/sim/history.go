package sim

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

// An entry of a state history log is a header, a payload of the size that the header gives, and the entry's own offset.
// The index has the offset of each block's newest entry: a fork switch adds entries, and removes none.
type historyHeader struct {
	Magic uint64
	Block Hash
	Size  uint64
}

const (
	historyMagic = 0xc35d5000_00000000 // the name "ship", in version 0
	offsetSize   = 8
)

// history is the logs of the state history. It has no strides, is never pruned, and serves no client. A nil one
// does nothing.
type history struct {
	log          *logger
	traces, rows *historyLog // nil: not enabled
	failure      error       // no block is taken after it
	stop         func(error)
}

// A historyLog has the blocks from first on, without a gap.
type historyLog struct {
	file, index *os.File
	size        int64
	first       uint32
	ids         []Hash
}

// initHistory opens the logs that the options enable.
func (n *Node) initHistory() (err error) {
	o := n.opts
	if !n.plugin("state_history") {
		return nil
	}
	dir := o.path(o.dataDir, o.get("state-history-dir"))
	if o.flag("delete-state-history") {
		err = os.RemoveAll(dir)
	}
	h := &history{log: n.log, stop: n.fail}
	n.chain.history = h
	if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err == nil && o.flag("trace-history") {
		h.traces, err = openHistoryLog(filepath.Join(dir, "trace_history"))
	}
	if err == nil && o.flag("chain-state-history") {
		h.rows, err = openHistoryLog(filepath.Join(dir, "chain_state_history"))
	}
	return err
}

// begin gives an empty log of the chain state its first entry, which stands for the whole state at the head.
func (h *history) begin(head *node) error {
	if h == nil || h.rows == nil || len(h.rows.ids) > 0 {
		return nil
	}
	return h.rows.add(head)
}

// add writes a block to each log. After an error, the node must end without applying that block.
func (h *history) add(n *node) error {
	if h == nil {
		return nil
	}
	for _, l := range []*historyLog{h.traces, h.rows} {
		if l == nil || h.failure != nil {
			continue
		}
		if err := l.add(n); err != nil {
			at := site{"state_history_plugin.c", 156, "on_accepted_block"}
			cause := newError(3110000, "plugin_exception", "Plugin exception", err.Error(), "", at)
			h.log.log(logDefault, levelError, at, "%s", cause.detail())
			h.failure = newError(3140002, "state_history_write_exception", "State history write error", err.Error(), "", at)
			h.stop(h.failure)
		}
	}
	return h.failure
}

// openHistoryLog reads a log, drops a torn entry from its end, and writes its index anew.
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
		if err := l.enter(header.Block, length); err != nil {
			return nil, err
		}
	}
	if len(data) > 0 && len(l.ids) == 0 {
		return nil, fmt.Errorf("%s is corrupted and cannot be repaired", file.Name())
	}
	return l, errors.Join(file.Truncate(l.size), l.trimIndex())
}

// add appends a block, unless the log has it already, as during a replay.
func (l *historyLog) add(n *node) error {
	at := int(n.num) - int(l.first)
	switch {
	case len(l.ids) == 0:
	case at > len(l.ids):
		return fmt.Errorf("block %d skips over block %d in %s", n.num, int(l.first)+len(l.ids), l.file.Name())
	case at < 0:
		return fmt.Errorf("block %d is before start block %d of %s", n.num, l.first, l.file.Name())
	case at > 0 && l.ids[at-1] != n.block.Previous:
		return fmt.Errorf("missed a fork change in %s", l.file.Name())
	case at < len(l.ids) && l.ids[at] == n.id:
		return nil
	}
	entry, err := binary.Append(nil, binary.LittleEndian, historyHeader{historyMagic, n.id, uint64(len(emptyPayload()))})
	if err != nil {
		return err
	}
	entry = binary.LittleEndian.AppendUint64(append(entry, emptyPayload()...), uint64(l.size))
	if _, err := l.file.WriteAt(entry, l.size); err != nil {
		return err
	}
	return errors.Join(l.enter(n.id, len(entry)), l.trimIndex())
}

// enter makes the entry that follows the known ones the last block of the log.
func (l *historyLog) enter(id Hash, length int) error {
	num := binary.BigEndian.Uint32(id[:])
	if len(l.ids) == 0 {
		l.first = num
	}
	at := int(num) - int(l.first)
	if at < 0 || at > len(l.ids) {
		return fmt.Errorf("%s is corrupted and cannot be repaired", l.file.Name())
	}
	_, err := l.index.WriteAt(binary.LittleEndian.AppendUint64(nil, uint64(l.size)), int64(at)*offsetSize)
	l.ids, l.size = append(l.ids[:at], id), l.size+int64(length)
	return err
}

func (l *historyLog) trimIndex() error { return l.index.Truncate(int64(len(l.ids)) * offsetSize) }

// emptyPayload is a list without elements: the form 1, its size of one byte, and that byte in zlib's format.
var emptyPayload = sync.OnceValue(func() []byte {
	payload := bytes.NewBuffer(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(nil, 1), 1))
	w := zlib.NewWriter(payload)
	_, _ = w.Write([]byte{0}) // a buffer takes everything
	_ = w.Close()
	return payload.Bytes()
})
