package unpack_test

import (
	"crypto/sha256"
	"encoding/hex"
	"testing"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

// transactionWith returns a transaction with every part. Its integers of variable length are written by number.
func transactionWith(number func(int) []byte) []byte {
	return join(
		u32(1_700_000_000), u16(65535), u32(0xfffffffe), number(300), u8(200), number(5),
		number(1), name("noabi"), name("nonce"), number(0), number(1), u8(9),
		number(2),
		name("token"), name("send"), number(2), name("alice"), name("active"), name("bob"), u64(0), number(2), u8(1, 2),
		name("token"), name("zzzzzzzzzzzz"), number(0), number(0),
		number(1), u16(4), number(1), u8('x'),
	)
}

var transaction = transactionWith(varuint)

func transactionID() string {
	id := sha256.Sum256(transaction)
	return hex.EncodeToString(id[:])
}

const transactionText = `transaction {
	header {
		expiration { seconds: 1700000000 } ref_block_num: 65535 ref_block_prefix: 4294967294
		max_net_usage_words: 300 max_cpu_usage_ms: 200 delay_sec: 5
	}
	context_free_actions { account: "noabi" name: "nonce" raw_data: "\x09" }
	actions {
		account: "token" name: "send" json_data: "send 0102" raw_data: "\x01\x02"
		authorization { actor: "alice" permission: "active" } authorization { actor: "bob" }
	}
	actions { account: "token" name: "zzzzzzzzzzzz" }
	extensions { type: 4 data: "x" }
}`

func signed(w *unpack.Writer, data []byte) error {
	return unpack.SignedTransaction(w, field.TrxOp_Transaction, data, describeAction)
}

func unsigned(w *unpack.Writer, data []byte) error {
	return unpack.Transaction(w, field.TrxOp_Transaction, data, describeAction)
}

func transactionSamples() []sample {
	return []sample{
		{
			name: "signed transaction", convert: signed, message: &antelope.TrxOp{},
			input: join(transaction, list(sigK1, sigR1), list(str("free"), str(""))),
			want:  `transaction {` + transactionText + `signatures: [$sigK1, $sigR1] context_free_data: ["free", ""] }`,
		},
		{
			name: "transaction with more after it", convert: unsigned, message: &antelope.TrxOp{},
			input: join(transaction, u8(0)), validPrefixes: []int{len(transaction)},
			want: `transaction {` + transactionText + `}`,
		},
	}
}

func packedReceipt(compression byte, packed []byte, signatures ...[]byte) []byte {
	return join(u8(0), u32(100), varuint(16), u8(1), list(signatures...), u8(compression), str("cfd"), blob(packed))
}

func blockWith(receipts ...[]byte) []byte { return join(plainHeader, list(receipts...), list()) }

// The sender chooses these forms, and nodeos gives them all the same id.
func TestTheIDIsThatOfTheCanonicalTransaction(t *testing.T) {
	padded := func(v int) []byte { return u8(byte(v)|0x80, byte(v>>7)|0x80, 0) }
	overflowing := func(v int) []byte { return u8(byte(v)|0x80, byte(v>>7)|0x80, 0x80, 0x80, 0xf0) }
	compressed := deflate(transaction)
	for form, receipt := range map[string][]byte{
		"plain":                   packedReceipt(0, transaction),
		"with more after it":      packedReceipt(0, join(transaction, u8(1, 2, 3))),
		"padded integers":         packedReceipt(0, transactionWith(padded)),
		"overflowing integers":    packedReceipt(0, transactionWith(overflowing)),
		"zlib":                    packedReceipt(1, compressed),
		"zlib, padded":            packedReceipt(1, deflate(transactionWith(padded))),
		"zlib without a checksum": packedReceipt(1, compressed[:len(compressed)-4]),
		"zlib of 1 MiB":           packedReceipt(1, deflate(join(transaction, make([]byte, 1<<20)))),
	} {
		got, err := sample{name: form, convert: savannaBlock, message: &antelope.Block{}}.parse(t, blockWith(receipt))
		if err != nil {
			t.Errorf("%s: %v", form, err)
		} else if id := got.(*antelope.Block).UnfilteredTransactions[0].Id; id != transactionID() {
			t.Errorf("%s: the id is %s", form, id)
		}
	}
}

func TestBadPackedTransactions(t *testing.T) {
	const size = 17 << 20
	bomb := join(make([]byte, 13), list(), list(join(name("a"), name("b"), list(), blob(make([]byte, size)))), list())
	for want, receipt := range map[string][]byte{
		"unknown compression 2":  packedReceipt(2, transaction),
		"zlib: invalid header":   packedReceipt(1, transaction),
		"unexpected EOF":         packedReceipt(1, deflate(transaction)[:20]),
		"more than 16 MiB":       packedReceipt(1, deflate(bomb)),
		"ends too early":         packedReceipt(0, transaction[:len(transaction)-1]),
		"not of the type K1":     packedReceipt(0, transaction, join(u8(3), sigK1[1:])),
		"has the unknown kind 2": join(u8(0), u32(1), varuint(1), u8(2)),
	} {
		wantError(t, savannaBlock, blockWith(receipt), want)
		// A pooled inflater must survive each of them.
		must(0, savannaBlock(&unpack.Writer{}, blockWith(packedReceipt(1, deflate(transaction)))))
	}
	wantError(t, signed, join(transaction, list(), list(), u8(0)), "1 bytes follow")
}

// A producer may include a signature that is larger than an ABI would decode.
func TestALargeWebAuthnSignature(t *testing.T) {
	large := join(sigWA[:66], str("auth"), blob(make([]byte, 20_000)))
	s := sample{name: "large", convert: savannaBlock, message: &antelope.Block{}}
	got := must(s.parse(t, blockWith(packedReceipt(0, transaction, large)))).(*antelope.Block)
	if text := got.UnfilteredTransactions[0].PackedTransaction.Signatures[0]; len(text) < len(large)*4/3 {
		t.Errorf("%d characters: %.40s", len(text), text)
	}
}
