package unpack

import (
	"fmt"
	"time"

	"roundtable/node/reader/internal/pb/field"
)

const minExtensionSize = 3

// SignedTransaction writes a signed_transaction as field f. It calls json, which may be nil, for each action.
func SignedTransaction(w *Writer, f Field, data []byte, json ActionJSON) error {
	r := NewReader(data)
	start := w.Begin(f)
	transaction(w, field.SignedTransaction_Transaction, &r, json)
	signatures(w, field.SignedTransaction_Signatures, &r)
	for range r.each(1) {
		w.Element(field.SignedTransaction_ContextFreeData, r.Bytes())
	}
	w.End(start)
	return wrapError("signed transaction", r.Finish())
}

// Transaction writes the transaction at the start of data as a SignedTransaction without signatures.
func Transaction(w *Writer, f Field, data []byte, json ActionJSON) error {
	r := NewReader(data)
	start := w.Begin(f)
	transaction(w, field.SignedTransaction_Transaction, &r, json)
	w.End(start)
	return wrapError("transaction", r.Err())
}

// wrapError prefixes a non-nil error with the name of a structure.
func wrapError(structure string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", structure, err)
}

func transaction(w *Writer, f Field, r *Reader, json ActionJSON) {
	start := w.Begin(f)

	header := w.Begin(field.Transaction_Header)
	w.Time(field.TransactionHeader_Expiration, time.Unix(int64(r.Uint32()), 0))
	w.Uint(field.TransactionHeader_RefBlockNum, uint64(r.Uint16()))
	w.Uint(field.TransactionHeader_RefBlockPrefix, uint64(r.Uint32()))
	w.Uint(field.TransactionHeader_MaxNetUsageWords, uint64(r.Varuint()))
	w.Uint(field.TransactionHeader_MaxCpuUsageMs, uint64(r.Uint8()))
	w.Uint(field.TransactionHeader_DelaySec, uint64(r.Varuint()))
	w.End(header)

	for range r.each(minActionSize) {
		r.Action().Write(w, field.Transaction_ContextFreeActions, json)
	}
	for range r.each(minActionSize) {
		r.Action().Write(w, field.Transaction_Actions, json)
	}
	extensions(w, field.Transaction_Extensions, r)
	w.End(start)
}

func extensions(w *Writer, f Field, r *Reader) {
	for range r.each(minExtensionSize) {
		start := w.Begin(f)
		w.Uint(field.Extension_Type, uint64(r.Uint16()))
		w.Bytes(field.Extension_Data, r.Bytes())
		w.End(start)
	}
}
