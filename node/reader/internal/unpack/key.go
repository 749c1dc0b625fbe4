package unpack

import "roundtable/chain/abi"

// Sizes for K1 and R1, including the scheme byte. WebAuthn values are larger.
const (
	minKeySize       = 34
	minSignatureSize = 66
)

func publicKey(w *Writer, f Field, r *Reader) {
	keyText(w, f, r, abi.AppendPublicKey)
}
func signature(w *Writer, f Field, r *Reader) {
	keyText(w, f, r, abi.AppendSignature)
}

func signatures(w *Writer, f Field, r *Reader) {
	for range r.each(minSignatureSize) {
		signature(w, f, r)
	}
}

func keyText(w *Writer, f Field, r *Reader, convert func(dst, data []byte) ([]byte, []byte, error)) {
	start := w.Begin(f)
	var err error
	if w.Buf, r.data, err = convert(w.Buf, r.data); err != nil {
		r.Fail(err)
	}
	w.End(start)
}
