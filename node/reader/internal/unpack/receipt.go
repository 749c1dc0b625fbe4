package unpack

import (
	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
)

// statuses is indexed by nodeos' status codes.
var statuses = [...]antelope.TransactionStatus{
	antelope.TransactionStatus_TRANSACTIONSTATUS_EXECUTED,
	antelope.TransactionStatus_TRANSACTIONSTATUS_SOFTFAIL,
	antelope.TransactionStatus_TRANSACTIONSTATUS_HARDFAIL,
	antelope.TransactionStatus_TRANSACTIONSTATUS_DELAYED,
	antelope.TransactionStatus_TRANSACTIONSTATUS_EXPIRED,
}

// ReceiptHeader holds a transaction's status and billed resources.
type ReceiptHeader struct {
	Status        antelope.TransactionStatus
	CPU, NetWords uint32
}

// ReceiptHeader reads a transaction_receipt_header.
func (r *Reader) ReceiptHeader() ReceiptHeader {
	status := antelope.TransactionStatus_TRANSACTIONSTATUS_UNKNOWN
	if n := int(r.Uint8()); n < len(statuses) {
		status = statuses[n]
	}
	return ReceiptHeader{Status: status, CPU: r.Uint32(), NetWords: r.Varuint()}
}

// Write writes a TransactionReceiptHeader as field f.
func (h ReceiptHeader) Write(w *Writer, f Field) {
	start := w.Begin(f)
	w.Int(field.TransactionReceiptHeader_Status, int64(h.Status))
	w.Uint(field.TransactionReceiptHeader_CpuUsageMicroSeconds, uint64(h.CPU))
	w.Uint(field.TransactionReceiptHeader_NetUsageWords, uint64(h.NetWords))
	w.End(start)
}
