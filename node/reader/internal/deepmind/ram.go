package deepmind

import (
	"strings"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

// enum maps the words of a line to the values of a protobuf enum.
type enum map[string]int32

var (
	ramNamespaces = newEnum(antelope.RAMOp_Namespace_value, "NAMESPACE_", enum{})
	ramActions    = newEnum(antelope.RAMOp_Action_value, "ACTION_", enum{
		"create": int32(antelope.RAMOp_ACTION_ADD), "erase": int32(antelope.RAMOp_ACTION_REMOVE),
	})
	ramOperations = newEnum(antelope.RAMOp_Operation_value, "OPERATION_", enum{
		".": int32(antelope.RAMOp_OPERATION_DEPRECATED),
	})
)

// newEnum returns the synonyms plus the enum's own names, in lower case and without their prefix.
func newEnum(values map[string]int32, prefix string, synonyms enum) enum {
	for name, value := range values {
		synonyms[strings.ToLower(strings.TrimPrefix(name, prefix))] = value
	}
	return synonyms
}

func (w *wordReader) enum(what string, values enum) int64 {
	word := w.next(what)
	value, ok := values[string(word)]
	if !ok {
		w.unknown(what, word)
	}
	return int64(value)
}

type ramOps struct {
	unpack.Writer
	removals []span // operations that dequeue a deferred transaction, except those dropped by a failure
	undone   int    // before this offset, only removals are written
}

// read parses "action key namespace change tag payer usage delta".
func (o *ramOps) read(w *wordReader) {
	from := len(o.Buf)
	start := o.Begin(field.TransactionTrace_RamOps)
	o.Uint(field.RAMOp_ActionIndex, w.actionIndex())
	o.Bytes(field.RAMOp_UniqueKey, w.text("key"))
	namespace := w.enum("namespace", ramNamespaces)
	action := w.enum("action", ramActions)
	o.Int(field.RAMOp_Namespace, namespace)
	o.Int(field.RAMOp_Action, action)
	o.Int(field.RAMOp_Operation, w.enum("tag", ramOperations))
	o.Bytes(field.RAMOp_Payer, w.name("payer"))
	o.Uint(field.RAMOp_Usage, w.uint64("usage"))
	o.Int(field.RAMOp_Delta, w.int64("delta"))
	o.End(start)
	if namespace == int64(antelope.RAMOp_NAMESPACE_DEFERRED_TRX) && action == int64(antelope.RAMOp_ACTION_REMOVE) {
		o.removals = append(o.removals, span{from, len(o.Buf)})
	}
}

func (o *ramOps) reset() {
	o.Reset()
	o.removals = o.removals[:0]
	o.undone = 0
}

// markFailure drops the operations read so far, except the first of o.removals.
func (o *ramOps) markFailure() {
	o.removals = o.removals[:min(1, len(o.removals))]
	o.undone = len(o.Buf)
}

type ramSelection uint8

const (
	ramRemovals ramSelection = 1 << iota
	ramOthers
)

// write writes the selected operations in the order of their lines.
func (o *ramOps) write(out *unpack.Writer, selected ramSelection) {
	next := o.undone
	for _, removal := range o.removals {
		if selected&ramOthers != 0 && next < removal.from {
			out.Buf = append(out.Buf, o.Buf[next:removal.from]...)
		}
		if selected&ramRemovals != 0 {
			out.Buf = append(out.Buf, removal.of(o.Buf)...)
		}
		next = max(next, removal.to)
	}
	if selected&ramOthers != 0 {
		out.Buf = append(out.Buf, o.Buf[next:]...)
	}
}

// readRAMCorrection parses "action id key payer delta".
func readRAMCorrection(out *unpack.Writer, w *wordReader) {
	w.actionIndex() // the protobuf message has no field for it
	start := out.Begin(field.TransactionTrace_RamCorrectionOps)
	out.Bytes(field.RAMCorrectionOp_CorrectionId, w.text("correction id"))
	out.Bytes(field.RAMCorrectionOp_UniqueKey, w.text("key"))
	out.Bytes(field.RAMCorrectionOp_Payer, w.name("payer"))
	out.Int(field.RAMCorrectionOp_Delta, w.int64("delta"))
	out.End(start)
}
