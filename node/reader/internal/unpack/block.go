package unpack

import (
	"fmt"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/field"
)

const (
	// The Block message's version.
	blockVersion = 1

	// The header extensions that we decode.
	extensionFeatures = 0
	extensionSchedule = 1

	// Receipt kinds. A deferred transaction's receipt has only its id.
	receiptOfID     = 0
	receiptOfPacked = 1

	minReceiptSize = 7
)

func writeIdentity(w *Writer, id block.ID) {
	w.Hex(field.Block_Id, id[:])
	w.Uint(field.Block_Number, uint64(id.Number()))
	w.Uint(field.Block_Version, blockVersion)
}

// signedBlock writes the fields of a Block that come from a signed_block, and returns its parent and time.
func signedBlock(w *Writer, r *Reader) block.Header {
	header := signedHeader(w, r)
	count := 0
	for index := range r.each(minReceiptSize) {
		receipt(w, r, index)
		count++
	}
	extensions(w, field.Block_BlockExtensions, r)
	w.Uint(field.Block_UnfilteredTransactionCount, uint64(count))
	return header
}

func signedHeader(w *Writer, r *Reader) block.Header {
	start := w.Begin(field.Block_Header)
	header := block.Header{Time: r.BlockTime()}
	w.Time(field.BlockHeader_Timestamp, header.Time)
	r.Name().Write(w, field.BlockHeader_Producer)
	w.Uint(field.BlockHeader_Confirmed, uint64(r.Uint16()))
	copy(header.Parent[:], r.Digest())
	w.Hex(field.BlockHeader_Previous, header.Parent[:])
	w.Bytes(field.BlockHeader_TransactionMroot, r.Digest())
	w.Bytes(field.BlockHeader_ActionMroot, r.Digest())
	w.Uint(field.BlockHeader_ScheduleVersion, uint64(r.Uint32()))
	if r.Bool() {
		keySchedule(w, field.BlockHeader_NewProducersV1, r)
	}
	extensionsCopy := *r
	extensions(w, field.BlockHeader_HeaderExtensions, r)
	if err := decodedExtensions(w, &extensionsCopy); err != nil {
		r.Fail(err)
	}
	w.End(start)

	signature(w, field.Block_ProducerSignature, r)
	return header
}

func decodedExtensions(w *Writer, list *Reader) error {
	for range list.each(minExtensionSize) {
		kind := list.Uint16()
		r := NewReader(list.Bytes())
		if kind != extensionFeatures && kind != extensionSchedule {
			continue
		}
		start := w.Begin(field.BlockHeader_DecodedHeaderExtensions)
		if kind == extensionFeatures {
			features := w.Begin(field.BlockHeaderExtension_ProtocolFeatureActivationExtension)
			digests(w, field.ProtocolFeatureActivationExtension_ProtocolFeatures, &r)
			w.End(features)
		} else {
			change := w.Begin(field.BlockHeaderExtension_ProducerScheduleChangeExtension)
			authoritySchedule(w, field.ProducerScheduleChangeExtension_ProducerSchedule, &r)
			w.End(change)
		}
		w.End(start)
		if r.Err() != nil {
			return fmt.Errorf("header extension %d: %w", kind, r.Err())
		}
	}
	return nil
}

func digests(w *Writer, f Field, r *Reader) {
	for range r.each(digestSize) {
		w.Element(f, r.Digest())
	}
}

func receipt(w *Writer, r *Reader, index int) {
	start := w.Begin(field.Block_UnfilteredTransactions)
	header := r.ReceiptHeader()
	w.Int(field.TransactionReceipt_Status, int64(header.Status))
	w.Uint(field.TransactionReceipt_CpuUsageMicroSeconds, uint64(header.CPU))
	w.Uint(field.TransactionReceipt_NetUsageWords, uint64(header.NetWords))
	switch kind := r.Varuint(); kind {
	case receiptOfID:
		w.Hex(field.TransactionReceipt_Id, r.Digest())
	case receiptOfPacked:
		packedTransaction(w, r)
	default:
		r.Fail(fmt.Errorf("receipt %d has the unknown kind %d", index, kind))
	}
	w.Uint(field.TransactionReceipt_Index, uint64(index))
	w.End(start)
}

// checkParent catches data that was read with the wrong layout, or that belongs to another block.
func checkParent(h block.Header) error {
	if h.Parent.Number()+1 != h.Number() {
		return fmt.Errorf("block %d names block %d as its parent", h.Number(), h.Parent.Number())
	}
	return nil
}
