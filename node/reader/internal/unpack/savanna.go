package unpack

import (
	"cmp"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/field"
)

// Savanna holds the values of an ACCEPTED_BLOCK_V2 line, which Spring prints starting with the first transition block.
type Savanna struct {
	ID  block.ID
	LIB uint32

	Block, FinalityData, ProposerPolicy, FinalizerPolicy []byte // in binary
}

// SavannaBlock appends the fields of a Block, except the traces, the operations and their counts.
func SavannaBlock(w *Writer, s Savanna) (block.Header, error) {
	writeIdentity(w, s.ID)
	signed := NewReader(s.Block)
	header := signedBlock(w, &signed)
	header.ID = s.ID
	header.LIB = s.LIB
	w.Uint(field.Block_FinalityLib, uint64(s.LIB))

	finality := NewReader(s.FinalityData)
	finalityData(w, &finality)

	proposers := NewReader(s.ProposerPolicy)
	start := w.Begin(field.Block_ProposerPolicy)
	w.Time(field.ProposerPolicy_ActiveTime, proposers.BlockTime())
	authoritySchedule(w, field.ProposerPolicy_ProposerSchedule, &proposers)
	w.End(start)

	finalizers := NewReader(s.FinalizerPolicy)
	finalizerPolicy(w, field.Block_FinalizerPolicy, &finalizers)

	if err := cmp.Or(
		wrapError("signed block", signed.Finish()),
		wrapError("finality data", finality.Finish()),
		wrapError("proposer policy", proposers.Finish()),
		wrapError("finalizer policy", finalizers.Finish()),
		checkParent(header),
	); err != nil {
		return block.Header{}, err
	}
	return header, nil
}

func finalityData(w *Writer, r *Reader) {
	start := w.Begin(field.Block_FinalityData)
	w.Uint(field.FinalityData_MajorVersion, uint64(r.Uint32()))
	w.Uint(field.FinalityData_MinorVersion, uint64(r.Uint32()))
	w.Uint(field.FinalityData_ActiveFinalizerPolicyGeneration, uint64(r.Uint32()))
	w.Bytes(field.FinalityData_ActionMroot, r.Digest())
	w.Bytes(field.FinalityData_ReversibleBlocksMroot, r.Digest())
	w.Uint(field.FinalityData_LatestQcClaimBlockNum, uint64(r.Uint32()))
	w.Bytes(field.FinalityData_LatestQcClaimFinalityDigest, r.Digest())
	w.Time(field.FinalityData_LatestQcClaimTimestamp, r.BlockTime())
	w.Bytes(field.FinalityData_BaseDigest, r.Digest())
	if r.Bool() {
		finalizerPolicy(w, field.FinalityData_PendingFinalizerPolicy, r)
	}
	w.Uint(field.FinalityData_LastPendingFinalizerPolicyGeneration, uint64(r.Uint32()))
	w.End(start)
}

// finalizerPolicy converts a finalizer_policy_with_string_key: nodeos has already turned the BLS keys into strings.
func finalizerPolicy(w *Writer, f Field, r *Reader) {
	const minFinalizerSize = 1 + 8 + 1
	start := w.Begin(f)
	w.Uint(field.FinalizerPolicy_Generation, uint64(r.Uint32()))
	w.Uint(field.FinalizerPolicy_Threshold, r.Uint64())
	for range r.each(minFinalizerSize) {
		finalizer := w.Begin(field.FinalizerPolicy_Finalizers)
		w.Text(field.FinalizerAuthority_Description, r.Bytes())
		w.Uint(field.FinalizerAuthority_Weight, r.Uint64())
		w.Text(field.FinalizerAuthority_PublicKey, r.Bytes())
		w.End(finalizer)
	}
	w.End(start)
}
