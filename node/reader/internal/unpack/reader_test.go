package unpack_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

func TestAReaderKeepsItsFirstError(t *testing.T) {
	first := errors.New("first")
	r := unpack.NewReader(digest(1))
	r.Fail(first)
	if r.Uint64() != 0 || r.Bytes() != nil || r.Bool() || r.Len() != 0 || !errors.Is(r.Finish(), first) {
		t.Errorf("it goes on, with the error %v", r.Err())
	}
}

func TestACountMustFitTheData(t *testing.T) {
	r := unpack.NewReader(u8(2, 0, 0, 0, 0))
	if n := r.Count(2); n != 2 || r.Err() != nil {
		t.Errorf("%d, %v", n, r.Err())
	}
	r = unpack.NewReader(u8(2, 0, 0, 0))
	if n := r.Count(2); n != 0 || r.Err() == nil {
		t.Errorf("%d, %v", n, r.Err())
	}
	if r = unpack.NewReader(u8(1)); r.Take(-1) != nil || r.Err() == nil {
		t.Error("a negative size is accepted")
	}
}

func TestReceiptHeader(t *testing.T) {
	sample{
		name: "receipt", message: &antelope.TransactionTrace{}, input: join(u8(2), u32(100), varuint(300)),
		convert: func(w *unpack.Writer, data []byte) error {
			r := unpack.NewReader(data)
			r.ReceiptHeader().Write(w, field.TransactionTrace_Receipt)
			return r.Finish()
		},
		want: `receipt { status: TRANSACTIONSTATUS_HARDFAIL cpu_usage_micro_seconds: 100 net_usage_words: 300 }`,
	}.check(t)
}

func TestNames(t *testing.T) {
	for _, text := range []string{"eosio.token", ".a", "12345", "zzzzzzzzzzzz"} {
		r := unpack.NewReader(name(text))
		if parsed, ok := unpack.ParseName([]byte(text)); !ok || parsed != r.Name() || parsed.String() != text {
			t.Errorf("%q: %q, %v", text, parsed, ok)
		}
	}
	for _, text := range []string{"a.", "A", "0", "6", "zzzzzzzzzzzzk", "aaaaaaaaaaaaaa"} {
		if _, ok := unpack.ParseName([]byte(text)); ok {
			t.Errorf("%q is a name", text)
		}
	}
}

func checkUnhex(t *testing.T, text []byte) {
	t.Helper()
	want, wantErr := hex.AppendDecode([]byte("kept"), text)
	if wantErr != nil {
		want = []byte("kept")
	}
	if got, err := unpack.AppendUnhex([]byte("kept"), text); !bytes.Equal(got, want) || !errors.Is(err, wantErr) {
		t.Fatalf("%q: %x, %v; want %x, %v", text, got, err, want, wantErr)
	}
}

func TestUnhexAgreesWithTheStandardLibrary(t *testing.T) {
	const digits = "0123456789abcdeffedcba9876543210a5f09"
	for i := range len(digits) {
		checkUnhex(t, []byte(digits[:i]))
		for c := range 256 {
			text := []byte(digits + "0")
			text[i] = byte(c)
			checkUnhex(t, text)
		}
	}
}
