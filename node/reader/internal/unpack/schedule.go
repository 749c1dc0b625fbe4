package unpack

import (
	"fmt"

	"roundtable/node/reader/internal/pb/field"
)

// keySchedule writes a ProducerSchedule, the old form with one key per producer.
func keySchedule(w *Writer, f Field, r *Reader) {
	start := w.Begin(f)
	w.Uint(field.ProducerSchedule_Version, uint64(r.Uint32()))
	for range r.each(nameSize + minKeySize) {
		producer := w.Begin(field.ProducerSchedule_Producers)
		r.Name().Write(w, field.ProducerKey_AccountName)
		publicKey(w, field.ProducerKey_BlockSigningKey, r)
		w.End(producer)
	}
	w.End(start)
}

// authoritySchedule writes a ProducerAuthoritySchedule.
func authoritySchedule(w *Writer, f Field, r *Reader) {
	start := w.Begin(f)
	w.Uint(field.ProducerAuthoritySchedule_Version, uint64(r.Uint32()))
	for range r.each(nameSize) {
		producer := w.Begin(field.ProducerAuthoritySchedule_Producers)
		r.Name().Write(w, field.ProducerAuthority_AccountName)
		signingAuthority(w, field.ProducerAuthority_BlockSigningAuthority, r)
		w.End(producer)
	}
	w.End(start)
}

func signingAuthority(w *Writer, f Field, r *Reader) {
	if version := r.Varuint(); version != 0 {
		r.Fail(fmt.Errorf("a block signing authority has the unknown version %d", version))
	}
	start := w.Begin(f)
	v0 := w.Begin(field.BlockSigningAuthority_V0)
	w.Uint(field.BlockSigningAuthorityV0_Threshold, uint64(r.Uint32()))
	for range r.each(minKeySize) {
		key := w.Begin(field.BlockSigningAuthorityV0_Keys)
		publicKey(w, field.KeyWeight_PublicKey, r)
		w.Uint(field.KeyWeight_Weight, uint64(r.Uint16()))
		w.End(key)
	}
	w.End(v0)
	w.End(start)
}
