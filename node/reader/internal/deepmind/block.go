package deepmind

import (
	"math"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

// maxBlockSize is protobuf's limit for a message.
const maxBlockSize = math.MaxInt32

// openBlock is a block whose lines are still being read.
type openBlock struct {
	number uint32 // 0 between blocks
	input  int64  // total size of its lines

	pending      operations // operations of the transaction whose trace comes next
	limits       unpack.Writer
	implicit     transactionOps
	traces       unpack.Writer // each trace's fields, except those from the block's header
	traceEnds    []traceEnd
	actions      uint64
	inputActions uint64

	// Reusable scratch buffers.
	binary          []byte
	trace, failed   trace
	scratch, shared unpack.Writer
	tree            creationTree
}

type traceEnd struct {
	offset  int
	onerror bool // the preceding trace is this one's failed_dtrx_trace
}

// reset empties the block. It keeps the buffers, unless they have grown unusually large.
func (b *openBlock) reset() {
	if b.input > maxKeptBuffer || max(cap(b.traces.Buf), cap(b.scratch.Buf), cap(b.binary)) > maxKeptBuffer {
		*b = openBlock{}
		return
	}
	b.number = 0
	b.input = 0
	b.actions = 0
	b.inputActions = 0
	b.pending.reset()
	b.limits.Reset()
	b.implicit.reset()
	b.traces.Reset()
	b.traceEnds = b.traceEnds[:0]
}

// unhex decodes a word into scratch space. The result is valid until b.binary is truncated.
func (b *openBlock) unhex(w *wordReader, label string, word []byte) []byte {
	start := len(b.binary)
	b.binary = w.unhex(b.binary, label, word)
	return b.binary[start:]
}

// unhexLast decodes a line's only binary field.
func (b *openBlock) unhexLast(w *wordReader, label string) []byte {
	b.binary = b.binary[:0]
	return b.unhex(w, label, w.last(label))
}

func (d *Decoder) discardBlock() {
	if d.open.number != 0 {
		d.abis.undoFrom(d.open.number)
		d.open.reset()
	}
}

func (d *Decoder) startBlock(w *wordReader) {
	number := w.uint32("block number")
	switch {
	case !d.sawVersion:
		w.failf("%w", errNoVersion)
	case d.dump != nil:
		w.failf("the list of ABIs has no ABIDUMP END line: lines were lost")
	case number < block.First:
		w.failf("nodeos does not execute block %d", number)
	case d.head != 0 && number-1 > d.head:
		w.failf("block %d follows block %d: lines were lost, and with them any ABI changes; "+
			"replay from a snapshot at or before block %[2]d", number, d.head)
	case number <= d.abis.lastFinalChange:
		w.failf("block %d replaces an irreversible block: the lines are out of order", number)
	}
	if !w.end() {
		return
	}
	d.open.reset()
	d.abis.undoFrom(number)
	d.abis.startBlock()
	if d.head != number-1 {
		d.head = number - 1
		d.headID = block.ID{}
	}
	d.open.number = number
	d.genesis.recording = false
	if number == block.First {
		w.check("genesis", d.genesis.replay(&d.open))
	}
}

// expectOpen reads a block number, which must match the open block's.
func (d *Decoder) expectOpen(w *wordReader) {
	switch number := w.uint32("block number"); {
	case !d.sawVersion:
		w.failf("%w", errNoVersion)
	case d.open.number == 0:
		w.failf("block %d was not started: lines were lost", number)
	case number != d.open.number:
		w.failf("the line belongs to block %d, but block %d is open: lines were lost", number, d.open.number)
	}
}

func (d *Decoder) acceptLegacy(w *wordReader) *block.Block {
	b := &d.open
	d.expectOpen(w)
	state := b.unhexLast(w, "block state")
	if !w.end() {
		return nil
	}
	b.scratch.Reset()
	header, err := unpack.LegacyBlock(&b.scratch, state)
	w.check("block state", err)
	return d.accept(w, header)
}

func (d *Decoder) acceptSavanna(w *wordReader) *block.Block {
	b := &d.open
	b.binary = b.binary[:0]
	binary := func(label string) []byte { return b.unhex(w, label, w.next(label)) }
	var line unpack.Savanna
	_, line.ID = w.digest("block id")
	d.expectOpen(w)
	line.LIB = w.uint32("last irreversible block")
	line.Block = binary("block")
	line.FinalityData = binary("finality data")
	line.ProposerPolicy = binary("proposer policy")
	line.FinalizerPolicy = binary("finalizer policy")
	if !w.end() {
		return nil
	}
	b.scratch.Reset()
	header, err := unpack.SavannaBlock(&b.scratch, line)
	w.check("block", err)
	return d.accept(w, header)
}

// accept completes the open block. Its block-level fields must be in scratch.
func (d *Decoder) accept(w *wordReader, header block.Header) *block.Block {
	b := &d.open
	switch {
	case header.Number() != b.number || header.Parent.Number() != b.number-1:
		w.failf("block %d has the id %s and the parent %s", b.number, header.ID, header.Parent)
	case d.headID != block.ID{} && header.Parent != d.headID:
		w.failf("block %d has the parent %s, but follows %s: lines were lost", b.number, header.Parent, d.headID)
	case len(b.pending.creations) > b.pending.undone.creations:
		w.failf("the last transaction of block %d has no trace: lines were lost", b.number)
	}
	if w.err != nil {
		return nil
	}
	// Firehose decodes the implicit transactions with the ABIs at the end of the block.
	b.implicit.write(&b.scratch, afterActions, d.abis.actionJSON)
	payload := b.assemble(header)
	if len(payload) > maxBlockSize {
		w.failf("block %d is larger than protobuf's limit of 2 GiB", b.number)
	}
	d.head = b.number
	d.headID = header.ID
	d.abis.pruneFinal(min(header.LIB, b.number))
	if header.LIB >= block.First {
		d.genesis = genesis{}
	}
	b.reset()
	return &block.Block{Header: header, Payload: payload}
}

// assemble returns the encoded block in a new buffer.
func (b *openBlock) assemble(header block.Header) []byte {
	b.shared.Reset()
	b.shared.Uint(field.TransactionTrace_BlockNum, uint64(b.number))
	b.shared.Time(field.TransactionTrace_BlockTime, header.Time)
	b.shared.Hex(field.TransactionTrace_ProducerBlockId, header.ID[:])

	// Upper bounds on the size of a trace's tag, length and index, and of the counts.
	const framing, counts = 16, 24
	perTrace := len(b.shared.Buf) + framing
	size := len(b.scratch.Buf) + len(b.limits.Buf) + len(b.traces.Buf) + len(b.traceEnds)*perTrace + counts
	from := 0
	previous := 0
	for _, end := range b.traceEnds {
		if end.onerror {
			size += previous + perTrace
		}
		from, previous = end.offset, end.offset-from
	}

	out := unpack.Writer{Buf: make([]byte, 0, size)}
	out.Buf = append(append(out.Buf, b.scratch.Buf...), b.limits.Buf...)
	for i, end := range b.traceEnds {
		start := out.Begin(field.Block_UnfilteredTransactionTraces)
		b.writeTraceFields(&out, i)
		if end.onerror {
			failed := out.Begin(field.TransactionTrace_FailedDtrxTrace)
			b.writeTraceFields(&out, i-1)
			out.End(failed)
		}
		out.End(start)
	}
	out.Uint(field.Block_UnfilteredTransactionTraceCount, uint64(len(b.traceEnds)))
	out.Uint(field.Block_UnfilteredExecutedInputActionCount, b.inputActions)
	out.Uint(field.Block_UnfilteredExecutedTotalActionCount, b.actions)
	return out.Buf
}

func (b *openBlock) writeTraceFields(out *unpack.Writer, i int) {
	from := 0
	if i > 0 {
		from = b.traceEnds[i-1].offset
	}
	out.Buf = append(append(out.Buf, b.traces.Buf[from:b.traceEnds[i].offset]...), b.shared.Buf...)
	out.Uint(field.TransactionTrace_Index, uint64(i))
}
