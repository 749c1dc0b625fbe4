package deepmind

import (
	"bytes"

	"roundtable/chain/abi"
	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

// applyTransaction reads a trace and adds it to the block, with the operations that came before it.
func (d *Decoder) applyTransaction(w *wordReader) {
	b := &d.open
	t := &d.open.trace
	d.expectOpen(w)
	r := unpack.NewReader(b.unhexLast(w, "trace"))
	t.read(&r, &b.failed)
	w.check("trace", r.Finish())
	if !w.end() {
		return
	}
	ops := &b.pending
	out := &b.traces
	ram := ramRemovals | ramOthers
	if t.onerror {
		d.addFailed()
		ram = ramOthers
		if !t.hasReceipt || t.receipt.Status == antelope.TransactionStatus_TRANSACTIONSTATUS_HARDFAIL {
			ram = 0
			ops.skipChanges()
		}
	}
	creations := ops.creations[ops.undone.creations:]
	if t.committed() && len(creations) > 0 && len(creations) != len(t.actions) {
		w.failf("%w", errCreations)
	}

	mark := d.abis.startTransaction()
	d.writeTrace(t, &ops.deferred)
	ops.rows.write(out, ops.undone.rows, &d.abis)
	out.Buf = append(out.Buf, ops.encoded.Buf[ops.undone.encoded:]...)
	ops.ram.write(out, ram)
	out.Buf = append(out.Buf, ops.limits.Buf...)
	w.check("creation tree", b.tree.write(out, creations))
	b.traceEnds = append(b.traceEnds, traceEnd{offset: len(out.Buf), onerror: t.onerror})
	if !t.committed() {
		d.abis.undoTo(mark)
	}
	ops.reset()
}

// addFailed adds a separate trace for the failed deferred transaction embedded in an onerror handler's trace. Its only
// operations are the RAM operations that dequeue it.
func (d *Decoder) addFailed() {
	b := &d.open
	t := &d.open.failed
	if !t.hasReceipt {
		t.hasReceipt = true
		t.receipt.Status = antelope.TransactionStatus_TRANSACTIONSTATUS_SOFTFAIL
	}
	mark := d.abis.startTransaction()
	d.writeTrace(t, &transactionOps{})
	d.abis.undoTo(mark)
	b.pending.ram.write(&b.traces, ramRemovals)
	b.traceEnds = append(b.traceEnds, traceEnd{offset: len(b.traces.Buf)})
}

// writeTrace writes the fields of a trace. It applies each ABI change at the action that made it, so that actions and
// deferred transactions get the ABIs in effect at that point.
func (d *Decoder) writeTrace(t *trace, deferred *transactionOps) {
	b := &d.open
	out := &d.open.traces
	out.Hex(field.TransactionTrace_Id, t.id)
	if t.hasReceipt {
		t.receipt.Write(out, field.TransactionTrace_Receipt)
	}
	out.Uint(field.TransactionTrace_NetUsage, t.netUsage)
	out.Bool(field.TransactionTrace_Scheduled, t.scheduled)

	b.scratch.Reset()
	var origin []byte
	for i, a := range t.executed {
		if a.hasReceipt && a.receiver == eosio && a.action.Account == eosio && a.action.Name == setabi {
			d.abis.apply(b.number, a.action.Data)
		}
		if !bytes.Equal(a.origin, origin) { // the same for all actions, so encode it once
			origin = a.origin
			b.shared.Reset()
			writeOrigin(&b.shared, origin)
		}
		a.write(out, uint32(i), b.shared.Buf, &d.abis)
		deferred.write(&b.scratch, uint32(i), d.abis.actionJSON)
		b.actions++
		if a.creator == 0 {
			b.inputActions++
		}
	}
	deferred.write(&b.scratch, afterActions, d.abis.actionJSON)

	t.exception.Write(out, field.TransactionTrace_Exception)
	out.Uint(field.TransactionTrace_ErrorCode, t.errorCode)
	out.Buf = append(out.Buf, b.scratch.Buf...)
}

func writeOrigin(out *unpack.Writer, origin []byte) {
	r := unpack.NewReader(origin)
	out.Hex(field.ActionTrace_TransactionId, r.Digest())
	out.Uint(field.ActionTrace_BlockNum, uint64(r.Uint32()))
	out.Time(field.ActionTrace_BlockTime, r.BlockTime())
	if r.Bool() {
		out.Hex(field.ActionTrace_ProducerBlockId, r.Digest())
	}
}

func (a *actionTrace) write(out *unpack.Writer, index uint32, origin []byte, abis *abis) {
	start := out.Begin(field.TransactionTrace_ActionTraces)
	if a.hasReceipt {
		a.receipt.write(out)
	}
	a.action.Write(out, field.ActionTrace_Action, abis.actionJSON)
	out.Bool(field.ActionTrace_ContextFree, a.contextFree)
	out.Text(field.ActionTrace_Console, a.console)
	out.Buf = append(out.Buf, origin...)
	for r := unpack.NewReader(a.ramDeltas); r.Len() > 0; {
		delta := out.Begin(field.ActionTrace_AccountRamDeltas)
		r.Name().Write(out, field.AccountRAMDelta_Account)
		out.Int(field.AccountRAMDelta_Delta, r.Int64())
		out.End(delta)
	}
	a.receiver.Write(out, field.ActionTrace_Receiver)
	a.exception.Write(out, field.ActionTrace_Exception)
	out.Uint(field.ActionTrace_ActionOrdinal, uint64(a.ordinal))
	out.Uint(field.ActionTrace_CreatorActionOrdinal, uint64(a.creator))
	out.Uint(field.ActionTrace_ClosestUnnotifiedAncestorActionOrdinal, uint64(a.closestUnnotified))
	out.Uint(field.ActionTrace_ExecutionIndex, uint64(index))
	out.Uint(field.ActionTrace_ErrorCode, a.errorCode)
	if len(a.returnValue) > 0 {
		out.Bytes(field.ActionTrace_RawReturnValue, a.returnValue)
		abis.writeJSON(out, field.ActionTrace_JsonReturnValue, a.action.Account, (*abi.ABI).Result,
			a.action.Name.Append(abis.name[:0]), a.returnValue)
	}
	out.End(start)
}

func (a *actionReceipt) write(out *unpack.Writer) {
	start := out.Begin(field.ActionTrace_Receipt)
	a.receiver.Write(out, field.ActionReceipt_Receiver)
	out.Hex(field.ActionReceipt_Digest, a.digest)
	out.Uint(field.ActionReceipt_GlobalSequence, a.globalSequence)
	for r := unpack.NewReader(a.authSequences); r.Len() > 0; {
		auth := out.Begin(field.ActionReceipt_AuthSequence)
		r.Name().Write(out, field.AuthSequence_AccountName)
		out.Uint(field.AuthSequence_Sequence, r.Uint64())
		out.End(auth)
	}
	out.Uint(field.ActionReceipt_RecvSequence, a.receiverSequence)
	out.Uint(field.ActionReceipt_CodeSequence, uint64(a.codeSequence))
	out.Uint(field.ActionReceipt_AbiSequence, uint64(a.abiSequence))
	out.End(start)
}
