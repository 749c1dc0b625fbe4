package unpack

import (
	"bytes"
	"compress/zlib"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"roundtable/node/reader/internal/pb/field"
)

const (
	compressionNone = 0
	compressionZlib = 1

	// maxInflated limits a transaction's decompressed size. Spring allows 1 MiB; the rest is headroom for forks of
	// Spring.
	maxInflated = 16 << 20
)

// packedTransaction writes the id and the packed_transaction of a receipt.
func packedTransaction(w *Writer, r *Reader) {
	start := w.Begin(field.TransactionReceipt_PackedTransaction)
	signatures(w, field.PackedTransaction_Signatures, r)
	compression := r.Uint8()
	w.Uint(field.PackedTransaction_Compression, uint64(compression))
	w.Bytes(field.PackedTransaction_PackedContextFreeData, r.Bytes())
	packed := r.Bytes()
	w.Bytes(field.PackedTransaction_PackedTransaction, packed)
	w.End(start)

	// The id is the digest of the transaction as nodeos would pack it. The sender's bytes may differ: they can have
	// padded integers and trailing data. The end of the buffer serves as scratch space.
	end := len(w.Buf)
	var err error
	switch compression {
	case compressionNone:
		w.Buf, err = repack(w.Buf, packed)
	case compressionZlib:
		w.Buf, err = repackZlib(w.Buf, packed)
	default:
		err = fmt.Errorf("unknown compression %d", compression)
	}
	if err != nil {
		r.Fail(wrapError("packed transaction", err))
	}
	id := sha256.Sum256(w.Buf[end:])
	w.Buf = w.Buf[:end]
	w.Hex(field.TransactionReceipt_Id, id[:])
}

// repack reads a transaction from the start of data, and appends its canonical form.
func repack(dst, data []byte) ([]byte, error) {
	r := NewReader(data)
	fixed := func(size int) { dst = append(dst, r.Take(size)...) }
	number := func() { dst = binary.AppendUvarint(dst, uint64(r.Varuint())) }
	count := func(minSize int) int {
		n := r.Count(minSize)
		dst = binary.AppendUvarint(dst, uint64(n))
		return n
	}

	fixed(4 + 2 + 4) // expiration, ref_block_num, ref_block_prefix
	number()         // max_net_usage_words
	fixed(1)         // max_cpu_usage_ms
	number()         // delay_sec
	for range 2 {    // context-free actions, actions
		for range count(minActionSize) {
			fixed(2 * nameSize)
			fixed(count(permissionLevelSize) * permissionLevelSize)
			fixed(count(1))
		}
	}
	for range count(minExtensionSize) {
		fixed(2)
		fixed(count(1))
	}
	return dst, r.Err()
}

// inflater is pooled, because a zlib reader has 40 KiB of tables.
type inflater struct {
	source  bytes.Reader
	zlib    io.ReadCloser
	limited io.LimitedReader
	out     bytes.Buffer
}

var inflaters = sync.Pool{New: func() any { return new(inflater) }}

func repackZlib(dst, compressed []byte) ([]byte, error) {
	z := inflaters.Get().(*inflater)
	defer inflaters.Put(z)
	inflateErr := z.inflate(compressed)
	// nodeos accepted the block, so a complete transaction is valid even if Go's zlib rejects the data after it.
	dst, err := repack(dst, z.out.Bytes())
	if err != nil && inflateErr != nil {
		return dst, inflateErr
	}
	return dst, err
}

func (z *inflater) inflate(compressed []byte) (err error) {
	z.out.Reset()
	z.source.Reset(compressed)
	defer z.source.Reset(nil)
	if resetter, ok := z.zlib.(zlib.Resetter); ok {
		err = resetter.Reset(&z.source, nil)
	} else {
		z.zlib, err = zlib.NewReader(&z.source)
	}
	if err != nil {
		return err
	}
	z.limited = io.LimitedReader{R: z.zlib, N: maxInflated}
	if _, err = z.out.ReadFrom(&z.limited); err == nil && z.limited.N == 0 {
		err = fmt.Errorf("it inflates to more than %d MiB", maxInflated>>20)
	}
	return err
}
