package abi_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"roundtable/chain/abi"
	"roundtable/node/nodeapi"
)

// packABI returns a binary ABI in which root is the type of the action a and of its result. A definition is
// "alias NAME TYPE", "variant NAME TYPE..." or "struct NAME[:BASE] FIELD:TYPE...".
func packABI(root string, definitions ...string) []byte {
	var p nodeapi.Packer
	section := func(kind string, pack func(name string, rest []string)) {
		var all [][]string
		for _, d := range definitions {
			if words := strings.Fields(d); words[0] == kind {
				all = append(all, words[1:])
			}
		}
		p.Len(len(all))
		for _, words := range all {
			pack(words[0], words[1:])
		}
	}
	pair := func(text string) {
		first, second, _ := strings.Cut(text, ":")
		p.String(first)
		p.String(second)
	}
	p.String("eosio::abi/1.2")
	section("alias", func(name string, rest []string) { pair(name + ":" + rest[0]) })
	section("struct", func(name string, fields []string) {
		pair(name)
		p.Len(len(fields))
		for _, f := range fields {
			pair(f)
		}
	})
	p.Len(1)
	p.Name("a")
	pair(root)
	p.Raw(make([]byte, 4)) // no tables, clauses, error messages or extensions
	section("variant", func(name string, types []string) {
		p.String(name)
		p.Len(len(types))
		for _, typ := range types {
			p.String(typ)
		}
	})
	p.Len(1)
	p.Name("a")
	p.String(root)
	return must(p.Bytes())
}

var firehoseDefinitions = []string{
	"struct point x:uint8", "struct derived:shape z:uint8", "struct aliased:spot z:uint8", "struct far:place",
	"struct grown a:uint8 b:uint8$ c:later d:uint8[]$", "struct gap a:uint8 b:uint8$ c:nothing", "struct nothing",
	"struct checksum160 own:uint8", "struct last a:uint8 b:uint8?$",
	"alias spot point", "alias place spot", "alias small uint8", "alias list uint8[]", "alias later uint8$",
	"variant shape point spot small uint8[] place shape extended_asset",
}

// firehoseExamples has what eos-go gives. The JSON is empty where it fails.
var firehoseExamples = []struct{ kind, typ, hex, json string }{
	{"result", "shape", "0007", `{"x":7}`},
	{"result", "shape", "0107", `{"x":7}`},
	{"result", "shape", "0207", `["uint8",7]`},
	{"result", "shape", "0300", ``},
	{"result", "shape", "0407", ``},
	{"result", "shape", "050007", ``},
	{"result", "shape", "06" + strings.Repeat("00", 24), `["extended_asset",{"quantity":"0 ","contract":""}]`},
	{"result", "shape", "0707", ``},
	{"action", "shape", "0107", `{"x":7}`},
	{"action", "shape", "0207", ``},
	{"action", "spot", "07", ``},
	{"action", "uint8", "07", ``},
	{"result", "place", "07", `{"x":7}`},
	{"action", "derived", "000708", `{"x":7,"z":8}`},
	{"action", "derived", "020708", ``},
	{"action", "aliased", "0708", `{"x":7,"z":8}`},
	{"action", "far", "07", ``},
	{"action", "grown", "01", `{"a":1}`},
	{"action", "grown", "0102030104", `{"a":1,"b":2,"c":3,"d":[4]}`},
	{"action", "gap", "01", `{"a":1,"c":{}}`},
	{"action", "last", "01", `{"a":1}`},
	{"action", "last", "0100", ``},
	{"result", "checksum160", "07", `{"own":7}`},
	{"result", "uint8?[][]", "0102000107", `[[null,7]]`},
	{"result", "uint8[]?", "00", `null`},
	{"result", "uint8[]?", "0100", ``},
	{"result", "list?", "010107", `[7]`},
	{"result", "uint8[1]", "07", ``},
	{"result", "bitset", "00", ``},
	{"result", "null", "00", `null`},
	{"result", "bool", "02", `2`},
	{"result", "float32", "0000807f", `"+Inf"`},
	{"result", "float32", "cdcccc3d", `"0.10000000149011612"`},
	{"result", "float64", "000000000000f07f", `"inf"`},
	{"result", "time_point", "ffffffffffffff7f", `"1969-12-31T23:59:59.999"`},
	{"result", "varuint32", "858080808001", `5`},
	{"result", "varint32", "ffffffffff01", `0`},
	{"result", "symbol_code", "4142434445464748", `"ABCDEFG"`},
	{"result", "symbol_code", "41ffff0000000000", `"A` + "\ufffd" + `"`},
	{"result", "symbol_code", "4122000000000000", ``},
}

func TestFirehosesDialect(t *testing.T) {
	for _, e := range firehoseExamples {
		contract := must(abi.ParseFirehose(packABI(e.typ, firehoseDefinitions...)))
		typ, _ := contract.Action("a")
		if e.kind == "result" {
			typ, _ = contract.Result("a")
		}
		got, err := typ.AppendJSON(nil, must(hex.DecodeString(e.hex)))
		if string(got) != e.json || (err == nil) != (e.json != "") {
			t.Errorf("%s %s %s: %s, %v; want %s", e.kind, e.typ, e.hex, got, err, e.json)
		}
	}
}

func TestFirehoseAcceptsAnyVersionAndDoesNotEncode(t *testing.T) {
	binary := []byte(strings.Replace(string(packABI("uint8")), "abi/1.2", "abi/9.9", 1))
	typ, _ := must(abi.ParseFirehose(binary)).Result("a")
	if data, err := typ.Encode([]byte("1")); err == nil {
		t.Errorf("encoded %x", data)
	}
	if _, err := abi.ParseFirehose(binary[:20]); err == nil {
		t.Error("20 bytes are an ABI")
	}
}
