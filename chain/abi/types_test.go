package abi_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"roundtable/chain/abi"
)

const definitions = `"version": "eosio::abi/1.2",
	"types": [
		{"new_type_name": "account", "type": "who"}, {"new_type_name": "who", "type": "name"},
		{"new_type_name": "bytes2", "type": "uint8[]"}, {"new_type_name": "maybe", "type": "uint8?"}],
	"variants": [{"name": "either", "types": ["uint8", "point"]}],
	"structs": [
		{"name": "empty", "base": "", "fields": []},
		{"name": "point", "base": "", "fields": [{"name": "x", "type": "uint8"}, {"name": "y", "type": "uint8?"}]},
		{"name": "point3", "base": "point", "fields": [{"name": "z", "type": "int8"}]},
		{"name": "grown", "base": "", "fields": [
			{"name": "a", "type": "uint8"}, {"name": "b", "type": "uint8$"}, {"name": "c", "type": "uint8?$"}]},
		{"name": "tree", "base": "", "fields": [{"name": "children", "type": "tree[]"}]}`

// typeOf returns a type that may use the definitions.
func typeOf(name string) abi.Type {
	text := fmt.Sprintf(`{%s], "actions": [{"name": "act", "type": %q}]}`, definitions, name)
	typ, _ := must(abi.ParseJSON([]byte(text))).Action("act")
	return typ
}

const (
	k1Key    = "EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"
	k1KeyHex = "0002c0ded2bc1f1305fb0faac5e6c03ee3a1924234985427b6167ca569d13df435cf"
)

// example is a value in both forms. also lists other JSON that has the same binary form.
type example struct {
	typ, json, hex string
	also           []string
}

func ex(typ, json, hex string, also ...string) example { return example{typ, json, hex, also} }

func quoted(s string) string { return `"` + s + `"` }

func examples() []example {
	times := strings.Repeat
	all := []example{
		ex("bool", `1`, "01", `true`), ex("bool", `0`, "00", `false`),
		ex("int8", `-128`, "80"), ex("uint8", `255`, "ff", `"255"`),
		ex("int16", `-2`, "feff"), ex("uint16", `65535`, "ffff"),
		ex("int32", `-2147483648`, "00000080"), ex("uint32", `4294967295`, "ffffffff"),
		ex("int64", `-4294967295`, "01000000ffffffff"), ex("int64", `"-4294967296"`, "00000000ffffffff"),
		ex("int64", `"-9223372036854775808"`, "0000000000000080"),
		ex("uint64", `"18446744073709551615"`, times("ff", 8), `18446744073709551615`),
		ex("int128", `"-1"`, times("ff", 16), `-1`),
		ex("int128", `"-170141183460469231731687303715884105728"`, times("00", 15)+"80"),
		ex("uint128", `"340282366920938463463374607431768211455"`, times("ff", 16)),
		ex("uint128", `"18446744073709551616"`, times("00", 8)+"01"+times("00", 7)),
		ex("varint32", `-1`, "01"), ex("varint32", `2147483647`, "feffffff0f"), ex("varint32", `-2147483648`, "ffffffff0f"),
		ex("varuint32", `300`, "ac02"), ex("varuint32", `4294967295`, "ffffffff0f"),
		ex("float32", `"0.10000000149011612"`, "cdcccc3d", `0.1`),
		ex("float64", `"-1.50000000000000000"`, "000000000000f8bf", `-1.5`),
		ex("float64", `"inf"`, "000000000000f07f"), ex("float32", `"-inf"`, "000080ff"),
		ex("float64", `"nan"`, "000000000000f87f"),
		ex("float128", quoted("0x"+times("00", 14)+"ff3f"), times("00", 14)+"ff3f"),
		ex("time_point", `"1970-01-01T00:00:01.500"`, "60e3160000000000", `"1970-01-01T01:00:01.5+01:00"`),
		ex("time_point_sec", `"2106-02-07T06:28:15"`, "ffffffff", `"2106-02-07T06:28:15Z"`),
		ex("block_timestamp_type", `"2000-01-01T00:00:01"`, "02000000", `"2000-01-01T00:00:01.000"`),
		ex("name", `"eosio"`, "0000000000ea3055"), ex("name", `""`, times("00", 8)),
		ex("name", `"zzzzzzzzzzzzj"`, times("ff", 8)), ex("name", `"............1"`, "01"+times("00", 7)),
		ex("bytes", `"00ff"`, "0200ff", `"00FF"`), ex("bytes", `""`, "00"),
		ex("string", `"é\"\\\n"`, "05c3a9225c0a", `"é\"\\\u000a"`),
		ex("checksum160", quoted(times("01", 20)), times("01", 20)),
		ex("checksum256", quoted(times("02", 32)), times("02", 32)),
		ex("checksum512", quoted(times("03", 64)), times("03", 64)),
		ex("public_key", quoted(k1Key), k1KeyHex, `"PUB_K1_6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5BoDq63"`),
		ex("public_key", `"EOS1111111111111111111111111111111114T1Anm"`, times("00", 34)),
		ex("symbol_code", `"ABCDEFG"`, "4142434445464700"), ex("symbol", `"4,EOS"`, "04454f5300000000"),
		ex("asset", `"1.0000 EOS"`, "102700000000000004454f5300000000"),
		ex("asset", `"-0.001 A"`, times("ff", 8)+"0341000000000000"),
		ex("asset", `"7 A"`, "07000000000000000041000000000000"),
		ex("extended_asset", `{"quantity":"0.0 A","contract":"eosio"}`, times("00", 8)+"01410000000000000000000000ea3055"),
		ex("bitset", `"100000010"`, "090201"), ex("bitset", `""`, "00"),

		ex("account", `"eosio"`, "0000000000ea3055"), ex("bytes2[]", `[[1],[]]`, "02010100"),
		ex("uint8[2]", `[1,2]`, "0102"), ex("maybe[]", `[null,5]`, "02000105"), ex("uint8[]?", `[]`, "0100"),
		ex("empty", `{}`, ""), ex("empty[]", `[{},{}]`, "02"),
		ex("point", `{"x":1,"y":null}`, "0100", `{"x":1}`, `[1]`, `[1.0,null]`, `{"x":10e-1}`),
		ex("string", `"12"`, "023132", `12`),
		ex("point3", `{"x":1,"y":2,"z":-1}`, "010102ff", `{"z":-1,"y":2,"x":1}`),
		ex("either", `["uint8",9]`, "0009"), ex("either", `["point",{"x":1,"y":null}]`, "010100"),
		ex("grown", `{"a":1}`, "01"), ex("grown", `{"a":1,"b":2}`, "0102"), ex("grown", `{"a":1,"b":2,"c":null}`, "010200"),
		ex("tree", `{"children":[{"children":[]}]}`, "0100"),
	}
	// cleos checks the text of these. Here they only have to survive the way there and back.
	point, signature := k1KeyHex[2:], "1f"+times("5a", 64)
	for _, k := range []struct{ typ, hex string }{
		{"public_key", "01" + point}, {"public_key", "02" + point + "01" + "03612e62"},
		{"signature", "00" + signature}, {"signature", "01" + signature},
		{"signature", "02" + signature + "25" + times("11", 37) + "027b7d"},
	} {
		all = append(all, ex(k.typ, string(must(typeOf(k.typ).AppendJSON(nil, must(hex.DecodeString(k.hex))))), k.hex))
	}
	return all
}

func TestBothWays(t *testing.T) {
	for _, e := range examples() {
		typ, data := typeOf(e.typ), must(hex.DecodeString(e.hex))
		if got, err := typ.AppendJSON([]byte("x"), data); err != nil || string(got) != "x"+e.json {
			t.Errorf("%s %s: got %s, %v; want %s", e.typ, e.hex, got, err, e.json)
		}
		for _, text := range append(e.also, e.json) {
			if got, err := typ.Encode([]byte(text)); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s %s: got %x, %v; want %s", e.typ, text, got, err, e.hex)
			}
		}
		for size := range len(data) {
			if got, err := typ.AppendJSON([]byte("x"), data[:size]); (err == nil || string(got) != "x") &&
				(e.typ != "grown" || size == 0) {
				t.Errorf("%s: %d bytes of %s give %s, %v", e.typ, size, e.hex, got, err)
			}
		}
	}
}

func TestOneWay(t *testing.T) {
	for _, e := range []example{
		ex("string", quoted("a\ufffdb"), "0361ff62"), ex("bool", `1`, "02"), ex("uint8", `1`, "01ffff"),
		ex("symbol", `"255,\"\u0000A"`, "ff22004100000000"), ex("block_timestamp_type", `"2000-01-01T00:00:01"`, "03000000"),
	} {
		if got, err := typeOf(e.typ).AppendJSON(nil, must(hex.DecodeString(e.hex))); string(got) != e.json {
			t.Errorf("%s %s: got %s, %v; want %s", e.typ, e.hex, got, err, e.json)
		}
	}
	if got, err := typeOf("block_timestamp_type").Encode([]byte(`"2000-01-01T00:00:01.500"`)); err != nil || got[0] != 3 {
		t.Errorf("a half second: %x, %v", got, err)
	}
}

func TestEncodingErrors(t *testing.T) {
	const private = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3" // the well-known development key
	for _, test := range [][3]string{
		{"point3[]", `[{"x":1,"z":1},{"x":256,"z":1}]`, "[1].x: must be a whole number from 0 to 255"},
		{"tree", `{"children":[{"children":[{}]}]}`, "children[0].children[0].children: is missing"},
		{"either", `["point",{"x":-1}]`, "[1].x: must be"},
		{"either", `["name",1]`, "[0]: the variant has no such type (hint: it has uint8, point)"},
		{"either", `1`, `must be ["type", value]`},
		{"point3", `{"x":1,"w":1}`, "w: there is no such field (hint: the ABI has x, y, z)"},
		{"point", `{"\u001b[2J":1}`, `"\x1b[2J": there is no such field`},
		{"point", `{"x":1,"x":2}`, "x: is given twice"},
		{"point", `1`, "must be an object, not a number"}, {"point", `[1,2,3]`, "has 3 values for 2 fields"},
		{"point", `[]`, "x: is missing"}, {"uint64", `9007199254740993.0`, "must be a whole number"},
		{"point", `{"x":1} {}`, "not JSON: more text"}, {"point", `{"x":1`, "not JSON"}, {"point", ``, "not JSON"},
		{"string", "\"\xff\"", "not JSON: invalid UTF-8"},
		{"grown", `{"a":1,"c":1}`, "b: is missing (hint: a binary extension"},
		{"grown[]", `[{"a":1}]`, "[0].b: is missing"},
		{"uint8[2]", `[1]`, "must have 2 elements, not 1"},
		{"nothing", `1`, `the ABI does not define the type "nothing"`},
		{"bool", `2`, "must be true or false"}, {"bool", `null`, "must be true or false"},
		{"int8", `128`, "must be a whole number from -128 to 127"}, {"uint64", `1.5`, "must be a whole number"},
		{"uint128", `"340282366920938463463374607431768211456"`, "must be a whole number"},
		{"varuint32", `4294967296`, "must be a whole number"}, {"uint8", `[]`, "must be a whole number"},
		{"float32", `1e39`, "must be a number"}, {"float128", `"1"`, "must be 0x"},
		{"string", `1.50`, "must be a string, not a number"},
		{"name", `"Alice"`, "must be a name"}, {"name", `"a."`, "must be a name"}, {"name", `"zzzzzzzzzzzzk"`, "must be a"},
		{"bytes", `"abc"`, "must be pairs"}, {"checksum160", `"ab"`, "must have 40 hex digits"},
		{"time_point_sec", `"2030-01-01T00:00:00.5"`, "must be a time in whole multiples of 1s"},
		{"time_point_sec", `"1969-12-31T23:59:59"`, "must be from 1970"},
		{"block_timestamp_type", `"2070-01-01T00:00:00"`, "must be from 2000"}, {"time_point", `"now"`, "must be a time"},
		{"symbol", `"19,EOS"`, "must be a precision"}, {"symbol_code", `"eos"`, "must be up to 7"},
		{"asset", `"1.0000"`, "must be an amount"}, {"asset", `"1. EOS"`, "must be an amount"},
		{"asset", `"4611686018427387904 A"`, "the amount is too large"}, {"bitset", `"012"`, "must consist"},
		{"public_key", quoted(k1Key[:52] + "W"), "has an invalid checksum"},
		{"public_key", quoted(private), "must be a public key"}, {"signature", quoted(k1Key), "must be a signature"},
		{"signature", `"SIG_K1_6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5BoDq63"`, "has the wrong length"},
	} {
		_, err := typeOf(test[0]).Encode([]byte(test[1]))
		if err == nil || !strings.HasPrefix(err.Error(), test[2]) || strings.Contains(err.Error(), private[:8]) {
			t.Errorf("%s %s: %v, want %s", test[0], test[1], err, test[2])
		}
	}
}

func TestDecodingAllocatesNothing(t *testing.T) {
	out := make([]byte, 0, 1024)
	for _, e := range examples() {
		typ, data := typeOf(e.typ), must(hex.DecodeString(e.hex))
		allocs := testing.AllocsPerRun(10, func() { must(typ.AppendJSON(out, data)) })
		if allocs > 0 && !strings.Contains(e.json, "_WA_") {
			t.Errorf("%s: %v allocations", e.typ, allocs)
		}
	}
}

func FuzzEncode(f *testing.F) {
	for _, e := range examples() {
		f.Add(e.typ, e.json)
	}
	f.Fuzz(func(t *testing.T, name, text string) {
		if !json.Valid(fmt.Appendf(nil, "%q", name)) {
			return
		}
		typ := typeOf(name)
		data, err := typ.Encode([]byte(text))
		if err != nil || strings.Contains(name, "empty") { // many empty structs exceed the limit of the output
			return
		}
		if got, err := typ.AppendJSON(nil, data); err != nil || !json.Valid(got) {
			t.Errorf("%x gives %s, %v", data, got, err)
		}
	})
}

func Example() {
	contract, _ := abi.ParseJSON([]byte(`{
		"version": "eosio::abi/1.2",
		"structs": [{"name": "pay", "fields": [{"name": "to", "type": "name"}, {"name": "sum", "type": "asset"}]}],
		"actions": [{"name": "pay", "type": "pay"}]}`))
	pay, _ := contract.Action("pay")
	data, _ := pay.Encode([]byte(`{"sum": "1.50 USD", "to": "alice"}`))
	text, _ := pay.AppendJSON(nil, data)
	_, err := pay.Encode([]byte(`{"to": "alice"}`))
	fmt.Printf("%x\n%s\n%v\n", data, text, err)
	// Output:
	// 0000000000855c3496000000000000000255534400000000
	// {"to":"alice","sum":"1.50 USD"}
	// sum: is missing
}
