package unpack_test

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"roundtable/node/nodeapi"
	"roundtable/node/reader/internal/unpack"
)

// These functions write nodeos' binary format.

func join(parts ...[]byte) []byte { return slices.Concat(parts...) }
func u8(v ...byte) []byte         { return v }
func u16(v uint16) []byte         { return binary.LittleEndian.AppendUint16(nil, v) }
func u32(v uint32) []byte         { return binary.LittleEndian.AppendUint32(nil, v) }
func u64(v uint64) []byte         { return binary.LittleEndian.AppendUint64(nil, v) }
func varuint(v int) []byte        { return binary.AppendUvarint(nil, uint64(v)) }
func blob(b []byte) []byte        { return join(varuint(len(b)), b) }
func str(s string) []byte         { return blob([]byte(s)) }
func list(all ...[]byte) []byte   { return join(varuint(len(all)), join(all...)) }
func digest(c byte) []byte        { return bytes.Repeat(u8(c), 32) }

func name(text string) []byte {
	var p nodeapi.Packer
	p.Name(nodeapi.Name(text))
	return must(p.Bytes())
}

func blockID(number uint32) []byte {
	return join(binary.BigEndian.AppendUint32(nil, number), digest(0xbb)[4:])
}

func deflate(data []byte) []byte {
	var out bytes.Buffer
	z := zlib.NewWriter(&out)
	must(z.Write(data))
	must(0, z.Close())
	return out.Bytes()
}

// escape returns bytes as the content of a string in protobuf's text format.
func escape(data []byte) string {
	var text []byte
	for _, c := range data {
		text = fmt.Appendf(text, `\x%02x`, c)
	}
	return string(text)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Keys and signatures of each scheme. The texts are those that eos-go prints.
var (
	keyK1 = must(hex.DecodeString("0002c0ded2bc1f1305fb0faac5e6c03ee3a1924234985427b6167ca569d13df435cf"))
	keyR1 = join(u8(1, 2), digest(7))
	keyWA = join(u8(2, 2), digest(7), u8(1), str("a.example"))
	sigK1 = join(u8(0, 31), digest(1), digest(2))
	sigR1 = join(u8(1, 31), digest(1), digest(2))
	sigWA = join(u8(2, 31), digest(1), digest(2), str("auth"), str("{}"))
)

// placeholders shortens the expected messages.
var placeholders = strings.NewReplacer(
	"$keyK1", `"EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"`,
	"$keyR1", `"PUB_R1_4warrnW18Vosf1nQapWhjwakKRCS3HkqBLUSjQa5zGa6VWSPuo"`,
	"$keyWA", `"PUB_WA_5KBrqicPY8XCvQ7heCq7bPvpVBQCLf3Fz4Qdry6Jz9yNwLnkZba51qKpue9iCFmJL"`,
	"$sigK1", `"SIG_K1_JuPPpMgdfykZuPQrE1kfwYt8unx7zyNxh9PorCgdXhNysr8EXvt6Z`+
		`iTKg35oNvpWKHu5Tf6oV9wfEsYEjsB4MTj9EPsj19"`,
	"$sigR1", `"SIG_R1_JuPPpMgdfykZuPQrE1kfwYt8unx7zyNxh9PorCgdXhNysr8EXvt6Z`+
		`iTKg35oNvpWKHu5Tf6oV9wfEsYEjsB4MTj9HgCxYL"`,
	"$sigWA", `"SIG_WA_EDbzLNvFaNqNv41EU9irMCjyDXqoJeNuYN8fJ3CMMBG2J5wV1zNRU`+
		`c6PHv2tr7LyrTsskztLSKjFtouarVPUGHqiH3Qwyew4c4toMHT52"`,
	"$A", fmt.Sprintf("%q", digest('A')),
	"$B", fmt.Sprintf("%q", digest('B')),
	"$C", fmt.Sprintf("%q", digest('C')),
	"$D", fmt.Sprintf("%q", digest('D')),
)

// A conversion is a function under test with one input left open.
type conversion func(w *unpack.Writer, input []byte) error

// sample is a valid input with the message that it must give.
type sample struct {
	name    string
	convert conversion
	input   []byte
	message proto.Message // an empty one, for its type
	want    string        // in protobuf's text format
	// allocates is set for the rare cases that may.
	allocates bool
	// validPrefixes are the lengths to which input can be cut and stay valid.
	validPrefixes []int
}

func samples() []sample {
	return slices.Concat(blockSamples(), transactionSamples(), exceptionSamples(), operationSamples())
}

// parse runs the conversion, and requires that a success gives a well-formed message.
func (s sample) parse(t testing.TB, input []byte) (proto.Message, error) {
	t.Helper()
	const before = "earlier fields"
	w := unpack.Writer{Buf: []byte(before)}
	if err := s.convert(&w, input); err != nil {
		return nil, err
	}
	encoded, kept := bytes.CutPrefix(w.Buf, []byte(before))
	got := s.message.ProtoReflect().New().Interface()
	if err := proto.Unmarshal(encoded, got); err != nil || !kept {
		t.Fatalf("%s: kept the buffer: %v; parse: %v", s.name, kept, err)
	}
	return got, nil
}

func (s sample) check(t *testing.T) {
	t.Helper()
	got, err := s.parse(t, s.input)
	if err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
	want := s.message.ProtoReflect().New().Interface()
	must(0, prototext.Unmarshal([]byte(placeholders.Replace(s.want)), want))
	if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", s.name, diff)
	}
}

func wantError(t *testing.T, convert conversion, input []byte, want string) {
	t.Helper()
	if err := convert(&unpack.Writer{}, input); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

// describeAction stands in for an ABI that knows every contract but one.
func describeAction(dst []byte, account, action unpack.Name, data []byte) []byte {
	if unknown, _ := unpack.ParseName([]byte("noabi")); account == unknown {
		return dst
	}
	return hex.AppendEncode(append(action.Append(dst), ' '), data)
}
