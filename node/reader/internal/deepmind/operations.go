package deepmind

import (
	"bytes"

	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

// The values that the Operation enums of rows, permissions and resource limits have in common.
const (
	opInsert = 1
	opUpdate = 2
	opRemove = 3
)

// span is a range of offsets into a buffer. Unlike a slice, it survives reallocation.
type span struct{ from, to int }

func (s span) of(buf []byte) []byte { return buf[s.from:s.to] }

// operations are the state changes that nodeos prints before the transaction's trace. Most are encoded immediately, as
// TransactionTrace fields. Those that include JSON are encoded after the trace, which may change the ABIs.
type operations struct {
	limits    unpack.Writer
	encoded   unpack.Writer // features, permissions, RAM corrections and tables
	ram       ramOps
	rows      rowOps
	deferred  transactionOps
	creations []creation
	undone    marks
}

// marks are positions in the buffers and lists of operations.
type marks struct{ encoded, rows, creations int }

// markFailure records that nodeos has undone the operations read so far. Of those, only resource limit changes and the
// first removal of a deferred transaction are still written.
func (o *operations) markFailure() {
	o.ram.markFailure()
	o.skipChanges()
}

// skipChanges excludes the operations read so far from the output, except RAM and resource limit operations.
func (o *operations) skipChanges() {
	o.undone = marks{encoded: len(o.encoded.Buf), rows: len(o.rows.list), creations: len(o.creations)}
	o.deferred.skip()
}

func (o *operations) reset() {
	o.limits.Reset()
	o.encoded.Reset()
	o.ram.reset()
	o.rows.reset()
	o.deferred.reset()
	o.creations = o.creations[:0]
	o.undone = marks{}
}

// readOperation parses an operation line. It returns false if kind is not an operation.
func (b *openBlock) readOperation(kind []byte, w *wordReader) bool {
	switch o := &b.pending; string(kind) {
	case "CREATION_OP":
		o.creations = append(o.creations, readCreation(w))
	case "DB_OP":
		o.rows.read(w)
	case "RLIMIT_OP":
		b.readLimit(w)
	case "RAM_OP":
		o.ram.read(w)
	case "TRX_OP":
		b.readImplicit(w)
	case "DTRX_OP":
		b.readDeferred(w)
	case "TBL_OP":
		readTable(&o.encoded, w)
	case "PERM_OP":
		readPermission(&o.encoded, w)
	case "FEATURE_OP":
		readFeature(&o.encoded, w)
	case "RAM_CORRECTION_OP":
		readRAMCorrection(&o.encoded, w)
	default:
		return false
	}
	return true
}

func (w *wordReader) opType() uint64 {
	word := w.next("operation")
	switch string(word) {
	case "INS":
		return opInsert
	case "UPD":
		return opUpdate
	case "REM":
		return opRemove
	}
	w.unknown("operation", word)
	return 0
}

func (w *wordReader) actionIndex() uint64 { return uint64(w.uint32("action index")) }

// readLimit parses "kind INS|UPD json".
func (b *openBlock) readLimit(w *wordReader) {
	kind := w.next("kind of limit")
	out := &b.pending.limits
	f := unpack.Field(field.TransactionTrace_RlimitOps)
	if string(kind) == "CONFIG" || string(kind) == "STATE" {
		out = &b.limits
		f = field.Block_RlimitOps
	}
	op := w.opType()
	if op == opRemove {
		w.unknown("operation", []byte("REM"))
	}
	start := out.Begin(f)
	out.Uint(field.RlimitOp_Operation, op)
	w.check("limit", unpack.ResourceLimit(out, kind, w.last("limit")))
	out.End(start)
}

// readTable parses "INS|REM action code scope table payer".
func readTable(out *unpack.Writer, w *wordReader) {
	const tableRemove = 2 // a table has no update
	op := w.opType()
	switch op {
	case opUpdate:
		w.unknown("operation", []byte("UPD"))
	case opRemove:
		op = tableRemove
	}
	start := out.Begin(field.TransactionTrace_TableOps)
	out.Uint(field.TableOp_Operation, op)
	out.Uint(field.TableOp_ActionIndex, w.actionIndex())
	out.Bytes(field.TableOp_Code, w.name("code"))
	out.Bytes(field.TableOp_Scope, w.name("scope"))
	out.Bytes(field.TableOp_TableName, w.name("table"))
	out.Bytes(field.TableOp_Payer, w.name("payer"))
	out.End(start)
}

// readPermission parses "INS|UPD|REM action [id] json".
func readPermission(out *unpack.Writer, w *wordReader) {
	op := w.opType()
	start := out.Begin(field.TransactionTrace_PermOps)
	out.Uint(field.PermOp_Operation, op)
	out.Uint(field.PermOp_ActionIndex, w.actionIndex())
	var id uint64
	if !bytes.HasPrefix(w.rest, []byte("{")) {
		id = w.uint64("permission id")
	}
	switch json := w.last("permission"); op {
	case opInsert:
		w.check("permission", unpack.Permission(out, field.PermOp_NewPerm, id, json))
	case opUpdate:
		w.check("permission", unpack.PermissionChange(out, id, json))
	case opRemove:
		w.check("permission", unpack.Permission(out, field.PermOp_OldPerm, id, json))
	}
	out.End(start)
}

// readFeature parses "ACTIVATE digest json" or "PRE_ACTIVATE action digest json".
func readFeature(out *unpack.Writer, w *wordReader) {
	kind := w.next("operation")
	start := out.Begin(field.TransactionTrace_FeatureOps)
	out.Bytes(field.FeatureOp_Kind, kind)
	switch string(kind) {
	case "ACTIVATE":
	case "PRE_ACTIVATE":
		out.Uint(field.FeatureOp_ActionIndex, w.actionIndex())
	default:
		w.unknown("operation", kind)
	}
	digest, _ := w.digest("feature digest")
	out.Bytes(field.FeatureOp_FeatureDigest, digest)
	w.check("feature", unpack.Feature(out, field.FeatureOp_Feature, w.last("feature")))
	out.End(start)
}
