package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

// keys encrypt and decrypt objects. Without keys, objects are stored in the clear.
type keys struct {
	identities []age.Identity
	recipients []age.Recipient
}

func (k keys) encrypted() bool { return len(k.identities) > 0 || len(k.recipients) > 0 }

// withRecipients derives the recipients from the identities, if none were given.
func (k keys) withRecipients() keys {
	if len(k.recipients) > 0 {
		return k
	}
	for _, i := range k.identities {
		switch i := i.(type) {
		case *age.X25519Identity:
			k.recipients = append(k.recipients, i.Recipient())
		case *age.HybridIdentity:
			k.recipients = append(k.recipients, i.Recipient())
		}
	}
	return k
}

// seal returns the object to store: body itself, or its ciphertext, which is written to buffer.
func (k keys) seal(body []byte, buffer *bytes.Buffer) ([]byte, error) {
	if !k.encrypted() {
		return body, nil
	}
	if len(k.recipients) == 0 {
		return nil, fmt.Errorf("%w: no encryption recipient is configured", ErrKey)
	}
	buffer.Reset()
	// Packs differ in length but not in capacity, so one allocation serves them all.
	buffer.Grow(cap(body) + cap(body)/1024 + 4096)
	w, err := age.Encrypt(buffer, k.recipients...)
	if err != nil {
		return nil, fmt.Errorf("encrypt: %w", err)
	}
	if _, err := w.Write(body); err != nil {
		return nil, fmt.Errorf("encrypt: %w", err)
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("encrypt: %w", err)
	}
	return buffer.Bytes(), nil
}

// open reverses seal. It decrypts in place, overwriting object.
func (k keys) open(object []byte) ([]byte, error) {
	if !k.encrypted() {
		return object, nil
	}
	if len(k.identities) == 0 {
		return nil, fmt.Errorf("%w: no decryption key is configured", ErrKey)
	}
	source := bytes.NewReader(object)
	r, err := age.Decrypt(source, k.identities...)
	if err != nil {
		return nil, fmt.Errorf("decrypt: %w", err)
	}
	// The plaintext overwrites ciphertext that was already consumed, and always fits because it is shorter. That saves
	// a second pack-sized buffer.
	for n := 0; ; {
		more, err := r.Read(object[n : len(object)-source.Len()])
		n += more
		if errors.Is(err, io.EOF) {
			return object[:n], nil
		}
		if err != nil {
			return nil, fmt.Errorf("decrypt: %w", err)
		}
	}
}

// newEncoder returns an encoder for one EncodeAll call at a time.
func newEncoder() *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic(err) // the options are constants
	}
	return e
}

// newDecoder returns a decoder for one DecodeAll call at a time, with output capped at limit bytes.
func newDecoder(limit uint64) *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(limit), zstd.WithDecoderLowmem(true))
	if err != nil {
		panic(err) // the options are constants
	}
	return d
}

// inflate decompresses a segment that must have exactly n bytes. It uses buffer if that is large enough.
func inflate(d *zstd.Decoder, stored []byte, n int64, buffer []byte) ([]byte, error) {
	if int64(len(stored)) == n {
		return stored, nil
	}
	plain, err := d.DecodeAll(stored, buffer[:0])
	if err != nil {
		return nil, fmt.Errorf("decompress: %w", err)
	}
	if int64(len(plain)) != n {
		return nil, fmt.Errorf("decompress: %w", io.ErrUnexpectedEOF)
	}
	return plain, nil
}
