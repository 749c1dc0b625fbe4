package unpack_test

import (
	"bytes"
	"math"
	"testing"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

// These functions write an fc::variant.

func vInt(v int64) []byte                  { return join(u8(1), u64(uint64(v))) }
func vUint(v uint64) []byte                { return join(u8(2), u64(v)) }
func vDouble(v float64) []byte             { return join(u8(3), u64(math.Float64bits(v))) }
func vString(s string) []byte              { return join(u8(5), str(s)) }
func vArray(all ...[]byte) []byte          { return join(u8(6), list(all...)) }
func vObject(all ...[]byte) []byte         { return join(u8(7), list(all...)) }
func pair(key string, value []byte) []byte { return join(str(key), value) }

var vNull, vTrue = u8(0), u8(4, 1)

func logContext(more ...[]byte) []byte {
	return pair("context", vObject(append([][]byte{
		pair("level", vString("error")), pair("file", vString("cf_system.cpp")), pair("line", vUint(14)),
		pair("method", vString("eosio_assert")), pair("hostname", vString("host")),
		pair("thread_name", vString("nodeos")), pair("timestamp", vString("2030-01-02T03:04:05.678")),
	}, more...)...))
}

func logMessage(data []byte) []byte {
	return vObject(logContext(), pair("format", vString("failed: ${s}")), pair("data", data))
}

func exceptionOf(messages ...[]byte) []byte {
	return join(u64(3050003), str("assert_exception"), str("it failed"), list(messages...))
}

func exception(w *unpack.Writer, data []byte) error {
	r := unpack.NewReader(data)
	r.Exception().Write(w, field.TransactionTrace_Exception)
	return r.Finish()
}

func exceptionSamples() []sample {
	const context = `context { level: "error" file: "cf_system.cpp" line: 14 method: "eosio_assert" }`
	return []sample{
		{
			name: "exception", convert: exception, message: &antelope.TransactionTrace{}, allocates: true,
			input: exceptionOf(
				logMessage(vObject(pair("s", vString("no")), pair("all", vArray(vInt(-1), vDouble(1), vTrue, vNull)))),
				vObject(logContext(pair("context", vString("a logger"))), pair("format", vString("\xff"))),
			),
			want: `exception {
				code: 3050003 name: "assert_exception" message: "it failed"
				stack { ` + context + ` format: "failed: ${s}" data: '{"all":[-1,1,true,null],"s":"no"}' }
				stack { ` + context + ` format: "\ufffd" }
			}`,
		},
		{
			name: "empty exception", convert: exception, message: &antelope.TransactionTrace{}, allocates: true,
			input: join(u64(0), str(""), str(""), list()), want: `exception {}`,
		},
	}
}

// variants pairs values with the bytes that Firehose writes for them.
var variants = []struct {
	value []byte
	json  string
}{
	{vNull, ``},
	{vObject(), `{}`},
	{vArray(vArray(), u8(4, 0)), `[[],false]`},
	{vArray(vInt(-0xffffffff), vInt(-1<<32), vInt(1<<32)), `[-4294967295,"-4294967296","4294967296"]`},
	{vArray(vUint(0xffffffff), vUint(math.MaxUint64)), `[4294967295,"18446744073709551615"]`},
	{vArray(vDouble(0.1), vDouble(1e21), vDouble(-1e-7)), `[0.1,1e+21,-1e-7]`},
	{vString("<a&b>\"\\\n\x01é\u2028\xff"), `"\u003ca\u0026b\u003e\"\\\n\u0001é\u2028\ufffd"`},
	{vString("\xffa\xe2\x80<\ufffd"), `"\ufffda\ufffd\ufffd\u003c` + "\ufffd" + `"`}, // a valid U+FFFD is not escaped
	{
		vObject(pair("b", vUint(1)), pair("", vNull), pair("b", vObject(pair("z", vTrue), pair("Z", vTrue)))),
		`{"":null,"b":{"Z":true,"z":true}}`,
	},
	// Firehose stops at these.
	{vArray(vDouble(math.NaN()), vDouble(math.Inf(-1))), `["NaN","-Inf"]`},
	{join(u8(8), str("blob")), `"YmxvYg=="`},
}

func TestTheDataOfALogMessage(t *testing.T) {
	s := sample{name: "data", convert: exception, message: &antelope.TransactionTrace{}}
	for _, v := range variants {
		trace := must(s.parse(t, exceptionOf(logMessage(v.value)))).(*antelope.TransactionTrace)
		if got := string(trace.Exception.Stack[0].Data); got != v.json {
			t.Errorf("got %s, want %s", got, v.json)
		}
	}
}

func TestBadExceptions(t *testing.T) {
	format := pair("format", vString(""))
	for want, message := range map[string][]byte{
		"not an object":             vString("text"),
		`"context" is missing`:      vObject(format),
		`"format" is missing`:       vObject(logContext()),
		`context: "line" is`:        vObject(logContext(pair("line", vString("1"))), format),
		"unknown type 9":            logMessage(u8(9)),
		"nested more than 200 deep": logMessage(join(bytes.Repeat(u8(6, 1), 1_000_000), vNull)),
	} {
		wantError(t, exception, exceptionOf(message), want)
	}
}

func TestNoExceptionWritesNothing(t *testing.T) {
	var w unpack.Writer
	if unpack.Exception(nil).Write(&w, field.TransactionTrace_Exception); len(w.Buf) > 0 {
		t.Errorf("%x", w.Buf)
	}
}
