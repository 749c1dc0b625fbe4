package deepmind

import (
	"math"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

// afterActions is an action index greater than any real one.
const afterActions = math.MaxUint32

// transactionOps are operations that contain a transaction, deferred or implicit. The transaction stays in nodeos'
// format until the ABIs for its actions are known.
type transactionOps struct {
	unpack.Writer // for each operation, its other fields and then the transaction
	list          []transactionOp
	nextToWrite   int
}

type transactionOp struct {
	kind                *transactionKind
	action              uint32 // decode with the ABIs in effect at this action
	fields, transaction span
}

type transactionKind struct {
	message, transaction unpack.Field
	write                func(*unpack.Writer, unpack.Field, []byte, unpack.ActionJSON) error
}

var (
	implicitKind = &transactionKind{
		field.Block_UnfilteredImplicitTransactionOps, field.TrxOp_Transaction, unpack.SignedTransaction,
	}
	// A user's delayed transaction has signatures; one sent by a contract does not.
	delayedKind  = &transactionKind{field.TransactionTrace_DtrxOps, field.DTrxOp_Transaction, unpack.SignedTransaction}
	deferredKind = &transactionKind{field.TransactionTrace_DtrxOps, field.DTrxOp_Transaction, unpack.Transaction}
)

func (o *transactionOps) reset() {
	o.Reset()
	o.list = o.list[:0]
	o.nextToWrite = 0
}

// add reads the transaction that ends the line, and records the operation whose fields begin at offset from.
func (o *transactionOps) add(w *wordReader, kind *transactionKind, action uint32, from int, scratch *unpack.Writer) {
	op := transactionOp{kind: kind, action: action, fields: span{from, len(o.Buf)}}
	o.Buf = w.unhex(o.Buf, "transaction", w.last("transaction"))
	op.transaction = span{op.fields.to, len(o.Buf)}
	o.list = append(o.list, op)
	// Do a dry run, so that any error points to this line rather than a later one.
	scratch.Reset()
	w.check("transaction", kind.write(scratch, kind.transaction, op.transaction.of(o.Buf), nil))
}

// skip omits all operations read so far from the output.
func (o *transactionOps) skip() { o.nextToWrite = len(o.list) }

// write writes the operations of all actions up to and including action, unless already written or skipped.
func (o *transactionOps) write(out *unpack.Writer, action uint32, json unpack.ActionJSON) {
	for ; o.nextToWrite < len(o.list) && o.list[o.nextToWrite].action <= action; o.nextToWrite++ {
		op := &o.list[o.nextToWrite]
		start := out.Begin(op.kind.message)
		out.Buf = append(out.Buf, op.fields.of(o.Buf)...)
		_ = op.kind.write(out, op.kind.transaction, op.transaction.of(o.Buf), json) // already validated by add
		out.End(start)
	}
}

// readImplicit parses "CREATE onblock|onerror id transaction".
func (b *openBlock) readImplicit(w *wordReader) {
	if op := w.next("operation"); string(op) != "CREATE" {
		w.unknown("operation", op)
	}
	o := &b.implicit
	from := len(o.Buf)
	o.Int(field.TrxOp_Operation, int64(antelope.TrxOp_OPERATION_CREATE))
	o.Bytes(field.TrxOp_Name, w.name("name"))
	id, _ := w.digest("transaction id")
	o.Bytes(field.TrxOp_TransactionId, id)
	o.add(w, implicitKind, afterActions, from, &b.scratch)
}

var deferredOperations = enum{
	"CREATE":        int32(antelope.DTrxOp_OPERATION_CREATE),
	"PUSH_CREATE":   int32(antelope.DTrxOp_OPERATION_PUSH_CREATE),
	"FAILED":        int32(antelope.DTrxOp_OPERATION_FAILED),
	"CANCEL":        int32(antelope.DTrxOp_OPERATION_CANCEL),
	"MODIFY_CANCEL": int32(antelope.DTrxOp_OPERATION_MODIFY_CANCEL),
	"MODIFY_CREATE": int32(antelope.DTrxOp_OPERATION_MODIFY_CREATE),
}

// readDeferred parses "FAILED action" or
// "operation action sender sender-id payer published delay expiry id transaction".
func (b *openBlock) readDeferred(w *wordReader) {
	op := antelope.DTrxOp_Operation(w.enum("operation", deferredOperations))
	action := w.uint32("action index")
	if op == antelope.DTrxOp_OPERATION_FAILED {
		b.pending.markFailure()
		return
	}
	o := &b.pending.deferred
	from := len(o.Buf)
	o.Int(field.DTrxOp_Operation, int64(op))
	o.Uint(field.DTrxOp_ActionIndex, uint64(action))
	o.Bytes(field.DTrxOp_Sender, w.name("sender"))
	o.Bytes(field.DTrxOp_SenderId, w.text("sender id"))
	o.Bytes(field.DTrxOp_Payer, w.name("payer"))
	o.Bytes(field.DTrxOp_PublishedAt, w.text("time of publication"))
	o.Bytes(field.DTrxOp_DelayUntil, w.text("end of the delay"))
	o.Bytes(field.DTrxOp_ExpirationAt, w.text("expiration"))
	id, _ := w.digest("transaction id")
	o.Bytes(field.DTrxOp_TransactionId, id)
	if op == antelope.DTrxOp_OPERATION_PUSH_CREATE {
		o.add(w, delayedKind, afterActions, from, &b.scratch)
	} else {
		o.add(w, deferredKind, action, from, &b.scratch)
	}
}
