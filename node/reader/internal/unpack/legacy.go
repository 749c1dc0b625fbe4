package unpack

import (
	"encoding/binary"
	"errors"
	"fmt"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/field"
)

// LegacyBlock converts the block state of an ACCEPTED_BLOCK line, from any release of Leap or Spring. It appends the
// fields of a Block, except the traces, the operations and their counts.
func LegacyBlock(w *Writer, state []byte) (block.Header, error) {
	r := NewReader(state)
	number := r.Uint32()
	lib := consensusState(w, &r)

	var id block.ID
	copy(id[:], r.Digest())
	writeIdentity(w, id)
	end := len(w.Buf)
	signedHeader(w, &r) // discarded: the block repeats the header
	w.Buf = w.Buf[:end]
	pendingSchedule(w, &r)
	if r.Bool() {
		start := w.Begin(field.Block_ActivatedProtocolFeatures)
		digests(w, field.ActivatedProtocolFeatures_ProtocolFeatures, &r)
		w.End(start)
	}
	end = len(w.Buf)
	signatures(w, field.Block_ProducerSignature, &r) // additional signatures, repeated in a block extension
	w.Buf = w.Buf[:end]

	if !r.Bool() {
		r.Fail(errors.New("it contains no block"))
	}
	header := signedBlock(w, &r)
	header.ID = id
	header.LIB = lib

	// Leap 5's block state ends here. Leap 3 and 4 add "validated", and Spring adds that and an optional digest.
	if r.Len() > 0 {
		r.Bool() // omitted because it is true for a live block and false for the same block in a replay
	}
	if r.Len() > 0 && r.Bool() {
		w.Bytes(field.Block_ActionMrootSavanna, r.Digest())
	}

	if number != id.Number() {
		r.Fail(fmt.Errorf("block %d has the id of block %d", number, id.Number()))
	}
	if err := checkParent(header); err != nil {
		r.Fail(err)
	}
	if err := r.Finish(); err != nil {
		return block.Header{}, wrapError("block state", err)
	}
	return header, nil
}

// consensusState converts a block_header_state_common, after the block number, and returns the last irreversible block
// number.
func consensusState(w *Writer, r *Reader) (lib uint32) {
	w.Uint(field.Block_DposProposedIrreversibleBlocknum, uint64(r.Uint32()))
	lib = r.Uint32()
	w.Uint(field.Block_DposIrreversibleBlocknum, uint64(lib))
	authoritySchedule(w, field.Block_ActiveScheduleV2, r)

	merkle := w.Begin(field.Block_BlockrootMerkle)
	digests(w, field.BlockRootMerkle_ActiveNodes, r)
	w.Uint(field.BlockRootMerkle_NodeCount, uint64(uint32(r.Uint64())))
	w.End(merkle)

	for range r.each(nameSize + 4) {
		start := w.Begin(field.Block_ProducerToLastProduced)
		r.Name().Write(w, field.ProducerToLastProduced_Name)
		w.Uint(field.ProducerToLastProduced_LastBlockNumProduced, uint64(r.Uint32()))
		w.End(start)
	}
	for range r.each(nameSize + 4) {
		start := w.Begin(field.Block_ProducerToLastImpliedIrb)
		r.Name().Write(w, field.ProducerToLastImpliedIRB_Name)
		w.Uint(field.ProducerToLastImpliedIRB_LastBlockNumProduced, uint64(r.Uint32()))
		w.End(start)
	}
	signingAuthority(w, field.Block_ValidBlockSigningAuthorityV2, r)

	counts := w.Begin(field.Block_ConfirmCount) // a packed list
	for _, count := range r.Bytes() {
		w.Buf = binary.AppendUvarint(w.Buf, uint64(count))
	}
	w.EndString(counts)
	return lib
}

func pendingSchedule(w *Writer, r *Reader) {
	start := w.Begin(field.Block_PendingSchedule)
	w.Uint(field.PendingProducerSchedule_ScheduleLibNum, uint64(r.Uint32()))
	w.Bytes(field.PendingProducerSchedule_ScheduleHash, r.Digest())
	authoritySchedule(w, field.PendingProducerSchedule_ScheduleV2, r)
	w.End(start)
}
