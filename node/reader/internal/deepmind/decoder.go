package deepmind

import (
	"bytes"
	"errors"
	"fmt"

	"roundtable/node/reader/internal/block"
)

const prefix = "DMLOG "

var errNoVersion = errors.New("no preceding DEEP_MIND_VERSION line: " +
	"the input must begin with nodeos' startup lines, " +
	"which contain the version and the ABIs")

// Decoder assembles deep-mind lines into blocks. It is not safe for concurrent use.
type Decoder struct {
	sawVersion bool     // a supported version line was seen
	head       uint32   // the block that nodeos builds on; 0 if unknown
	headID     block.ID // zero if unknown
	genesis    genesis
	dump       *dump // not nil while nodeos lists its ABIs
	abis       abis
	open       openBlock
	err        error
}

// NewDecoder returns a Decoder for output that begins with nodeos' startup lines.
func NewDecoder() *Decoder {
	d := &Decoder{genesis: genesis{recording: true}}
	d.abis.current, d.abis.actionJSON = contracts{}, d.abis.appendAction
	return d
}

// Decode takes the next line, without its newline, and returns a block if the line completes one. The caller owns the
// block, and may reuse the line. Lines other than deep-mind output are ignored. Errors are sticky.
func (d *Decoder) Decode(line []byte) (*block.Block, error) {
	if d.err != nil {
		return nil, d.err
	}
	line, ok := bytes.CutPrefix(line, []byte(prefix))
	if !ok {
		return nil, nil
	}
	line = bytes.TrimSuffix(line, []byte("\r"))
	w := wordReader{rest: line}
	kind := w.next("kind")
	accepted, known := d.dispatch(kind, &w, line)
	switch {
	case !known:
		d.err = fmt.Errorf("unknown kind of line %.40q: the input is damaged, or is from an unsupported nodeos", kind)
	case !w.end():
		d.err = fmt.Errorf("%s: %w", kind, w.err)
	default:
		return accepted, nil
	}
	return nil, d.err
}

// Open reports whether a block has been started and not accepted.
func (d *Decoder) Open() (number uint32, open bool) { return d.open.number, d.open.number != 0 }

// dispatch handles a line whose first word has been read. Errors are left in w.
func (d *Decoder) dispatch(kind []byte, w *wordReader, line []byte) (accepted *block.Block, known bool) {
	if d.open.number != 0 {
		d.open.input += int64(len(line))
		if d.open.input > maxBlockSize {
			w.failf("block %d has more than 2 GiB of lines", d.open.number)
			return nil, true
		}
	}
	switch string(kind) {
	case "APPLIED_TRANSACTION":
		d.applyTransaction(w)
	case "START_BLOCK":
		d.startBlock(w)
	case "ACCEPTED_BLOCK":
		accepted = d.acceptLegacy(w)
	case "ACCEPTED_BLOCK_V2":
		accepted = d.acceptSavanna(w)
	case "SWITCH_FORK":
		w.digest("old head")
		w.digest("new head")
		d.discardBlock()
	case "DEEP_MIND_VERSION":
		d.readVersion(w)
	case "ABIDUMP":
		d.readDump(w)
	default:
		return nil, d.readOperation(kind, w, line)
	}
	return accepted, true
}

// readOperation parses an operation line, and returns false for any other line.
func (d *Decoder) readOperation(kind []byte, w *wordReader, line []byte) bool {
	if bytes.HasPrefix(line, []byte(genesisLine)) {
		d.discardBlock()
		d.genesis = genesis{recording: true}
	}
	if !d.open.readOperation(kind, w) {
		return false
	}
	if d.open.number != 0 {
		return true
	}
	d.open.reset()
	switch {
	case bytes.HasPrefix(line, []byte("FEATURE_OP ACTIVATE ")):
		// On every startup, nodeos repeats all earlier activations. They belong to no block.
	case d.genesis.recording:
		d.genesis.record(w, line)
	default:
		w.failf("the operation is outside of a block: lines were lost")
	}
	return true
}
