package deepmind

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"roundtable/chain/abi"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

type rowOps struct {
	unpack.Writer // the fields of each DBOp, without its JSON
	list          []rowOp
}

type rowOp struct {
	code                  unpack.Name
	fields                span
	table, oldRow, newRow span // within fields
}

func (o *rowOps) reset() {
	o.Reset()
	o.list = o.list[:0]
}

// read parses "INS|UPD|REM action payer code scope table key data". In an update, payer and data are old:new pairs.
func (o *rowOps) read(w *wordReader) {
	row := rowOp{fields: span{from: len(o.Buf)}}
	op := w.opType()
	o.Uint(field.DBOp_Operation, op)
	o.Uint(field.DBOp_ActionIndex, w.actionIndex())
	switch op {
	case opRemove:
		o.Bytes(field.DBOp_OldPayer, w.name("payer"))
	case opUpdate:
		o.Bytes(field.DBOp_OldPayer, w.nameUntil(':', "old payer"))
		fallthrough
	default:
		o.Bytes(field.DBOp_NewPayer, w.name("payer"))
	}
	code := w.next("code")
	row.code = w.parseName("code", code)
	o.Bytes(field.DBOp_Code, code)
	o.Bytes(field.DBOp_Scope, w.name("scope"))
	table := w.name("table")
	o.Bytes(field.DBOp_TableName, table)
	row.table = span{len(o.Buf) - len(table), len(o.Buf)}
	o.Bytes(field.DBOp_PrimaryKey, w.name("primary key"))
	switch op {
	case opRemove:
		row.oldRow = o.writeData(w, field.DBOp_OldData, w.last("row"))
	case opUpdate:
		row.oldRow = o.writeData(w, field.DBOp_OldData, w.until(':', "old row"))
		fallthrough
	default:
		row.newRow = o.writeData(w, field.DBOp_NewData, w.last("new row"))
	}
	row.fields.to = len(o.Buf)
	o.list = append(o.list, row)
}

func (o *rowOps) writeData(w *wordReader, f unpack.Field, text []byte) span {
	if len(text) == 0 {
		return span{}
	}
	o.Buf = binary.AppendUvarint(protowire.AppendTag(o.Buf, f, protowire.BytesType), uint64(len(text)/2))
	from := len(o.Buf)
	o.Buf = w.unhex(o.Buf, "row", text)
	return span{from, len(o.Buf)}
}

// write writes the operations from index first as trace fields, using the current ABIs for their JSON.
func (o *rowOps) write(out *unpack.Writer, first int, abis *abis) {
	for i := first; i < len(o.list); i++ {
		row := &o.list[i]
		start := out.Begin(field.TransactionTrace_DbOps)
		out.Buf = append(out.Buf, row.fields.of(o.Buf)...)
		table := row.table.of(o.Buf)
		abis.writeJSON(out, field.DBOp_OldDataJson, row.code, (*abi.ABI).Table, table, row.oldRow.of(o.Buf))
		abis.writeJSON(out, field.DBOp_NewDataJson, row.code, (*abi.ABI).Table, table, row.newRow.of(o.Buf))
		out.End(start)
	}
}
