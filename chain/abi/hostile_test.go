package abi_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"roundtable/chain/abi"
	"roundtable/node/nodeapi"
)

// binaryABI has every section: the action act of the struct s, and the table rows and act's result of the variant v.
func binaryABI(fieldType string) (whole, beforeVariants []byte) {
	var p nodeapi.Packer
	one := func(texts ...string) {
		p.Len(1)
		for _, text := range texts {
			if name, ok := strings.CutPrefix(text, "@"); ok {
				p.Name(nodeapi.Name(name))
			} else {
				p.String(text)
			}
		}
	}
	p.String("eosio::abi/1.2")
	one("alias", fieldType)
	one("s", "")
	one("f", "alias")
	one("@act", "s", "a contract")
	one("@rows", "i64")
	one("key")
	one("uint64")
	p.String("v")
	one("clause", "text")
	one("@code", "message")
	p.Len(1)
	p.Uint16(7)
	p.String("extension")
	beforeVariants, _ = p.Bytes()
	one("v")
	one("s")
	one("@act", "v")
	whole, _ = p.Bytes()
	return whole, beforeVariants
}

func TestParse(t *testing.T) {
	whole, old := binaryABI("uint8")
	contract := must(abi.Parse(append(whole, "a later section"...)))
	action, _ := contract.Action("act")
	result, _ := contract.Result("act")
	table, _ := contract.Table("rows")
	var got []byte
	for _, typ := range []abi.Type{action, result, table} {
		got = must(typ.AppendJSON(got, []byte{0, 5}))
	}
	if string(got) != `{"f":0}["s",{"f":5}]["s",{"f":5}]` {
		t.Errorf("%s", got)
	}
	none, ok := must(abi.Parse(old)).Result("act")
	if _, err := none.AppendJSON(nil, nil); ok || err == nil {
		t.Errorf("an ABI without results has one: %v", err)
	}
	for size := range len(old) {
		if _, err := abi.Parse(old[:size]); err == nil {
			t.Errorf("the first %d bytes are an ABI", size)
		}
	}
	for _, text := range []string{`{"version":"eosio::abi/2.0"}`, `{}`, `[]`, ``} {
		if _, err := abi.ParseJSON([]byte(text)); err == nil {
			t.Errorf("%s is an ABI", text)
		}
	}
	if _, err := abi.Parse([]byte("\x0eeosio::abi/1.0\xff\xff\xff\xff\x0f")); err == nil {
		t.Error("four billion aliases in no bytes")
	}
}

func repeat(n int, f func(i int) string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = f(i)
	}
	return strings.Join(parts, ",")
}

// Without its limit, each of these would take years or all memory.
func TestHostileABIs(t *testing.T) {
	const huge, deep, large = "ffffffff0f", "nested more than", "too large"
	doubling := repeat(60, func(i int) string {
		return fmt.Sprintf(`{"name":"s%d","fields":[{"name":"a","type":"s%d"},{"name":"a","type":"s%[2]d"}]}`, i, i+1)
	}) + `,{"name":"s60"}`
	extensions := repeat(20_000, func(int) string { return `{"name":"a","type":"uint8$"}` })
	for name, test := range map[string]struct{ definitions, typ, hex, json, want string }{
		"an alias of itself": {`"types":[{"new_type_name":"a","type":"a"}]`, "a", "00", "0", "only to other aliases"},
		"a loop of aliases": {
			`"types":[{"new_type_name":"a","type":"b"},{"new_type_name":"b","type":"a"}]`, "b", "00", "0", "other aliases",
		},
		"an optional of itself": {`"types":[{"new_type_name":"a","type":"a?"}]`, "a", strings.Repeat("01", 999), "0", deep},
		"a struct in itself":    {`"structs":[{"name":"s","fields":[{"name":"a","type":"s"}]}]`, "s", "", "", deep},
		"its own base":          {`"structs":[{"name":"s","base":"s"}]`, "s", "", "{}", deep},
		"a number as a base":    {`"structs":[{"name":"s","base":"uint8"}]`, "s", "00", "{}", "not a struct"},
		"endless suffixes":      {`"types":[]`, "uint8" + strings.Repeat("[]", 100_000), "00", "[]", deep},
		"deep JSON": {
			`"types":[{"new_type_name":"a","type":"a[]"}]`, "a", strings.Repeat("01", 999), strings.Repeat("[", 999), deep,
		},
		"many empty structs":  {`"structs":[{"name":"s"}]`, "s[]", huge, "", large},
		"nested fixed arrays": {`"structs":[{"name":"s"}]`, "s[999][999][999][999][999]", "", "", large},
		"many bytes":          {`"types":[]`, "bytes", huge, "", "ends too early"},
		"many bits":           {`"types":[]`, "bitset", huge, "", "ends too early"},
		"a long varint":       {`"types":[]`, "varuint32", "ffffffffff01", "", "more than 32 bits"},
		"no alternative":      {`"variants":[{"name":"v"}]`, "v", "00", "", "does not have"},
		"doubling": {
			`"structs":[` + doubling + `]`, "s0", "", strings.Repeat(`{"a":`, 60) + "{}" + strings.Repeat("}", 60), large,
		},
		"many absent extensions": {
			`"structs":[{"name":"s","fields":[` + extensions + `]}]`, "s[999][999][999]", "", "", large,
		},
		"a long field name": {
			`"structs":[{"name":"s","fields":[{"name":"` + strings.Repeat("a", 100_000) + `","type":"bool"}]}]`,
			"s[]", "7f" + strings.Repeat("00", 127), "", large,
		},
		"a long key": {`"types":[]`, "public_key", "02" + strings.Repeat("ff", 34) + "8040" + strings.Repeat("ff", 8192),
			"", "more than 4096 bytes"},
	} {
		text := fmt.Sprintf(`{"version":"eosio::abi/1.2",%s,"actions":[{"name":"a","type":%q}]}`, test.definitions, test.typ)
		typ, _ := must(abi.ParseJSON([]byte(text))).Action("a")
		out, err := typ.AppendJSON(nil, must(hex.DecodeString(test.hex)))
		if err == nil || !strings.Contains(err.Error(), test.want) || len(out) > 0 || cap(out) > 64<<10 {
			t.Errorf("%s: decoding: %d bytes, %v", name, cap(out), err)
		}
		_, err = typ.Encode([]byte(test.json))
		if test.json != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s: encoding: %v", name, err)
		}
	}
}

func TestAnOlderContractMayHaveItsOwnBitset(t *testing.T) {
	typ, _ := must(abi.ParseJSON([]byte(`{"version":"eosio::abi/1.0",
		"types":[{"new_type_name":"bitset","type":"uint8"}],"actions":[{"name":"a","type":"bitset"}]}`))).Action("a")
	if got, err := typ.AppendJSON(nil, []byte{9}); string(got) != "9" {
		t.Errorf("%s, %v", got, err)
	}
}

func checkDecoding(t *testing.T, typ abi.Type, data []byte) {
	t.Helper()
	out, err := typ.AppendJSON(nil, data)
	if err != nil {
		return
	}
	if !json.Valid(out) || !bytes.Equal(out, bytes.ToValidUTF8(out, nil)) || len(out) > 16<<10+128*len(data) {
		t.Errorf("%d bytes: %.500q", len(out), out)
	}
	_, _ = typ.Encode(out) // it may refuse, but must return
}

func FuzzBinaryABI(f *testing.F) {
	for _, e := range examples() {
		whole, _ := binaryABI(e.typ)
		f.Add(whole, must(hex.DecodeString(e.hex)))
	}
	for _, recursive := range []string{"alias", "s", "s[]", "v?", "alias[9]"} {
		whole, _ := binaryABI(recursive)
		f.Add(whole, []byte{1, 0, 1, 0, 0})
	}
	f.Fuzz(func(t *testing.T, binary, data []byte) {
		if contract, err := abi.Parse(binary); err == nil {
			action, _ := contract.Action("act")
			table, _ := contract.Table("rows")
			checkDecoding(t, action, data)
			checkDecoding(t, table, data)
		}
	})
}

func FuzzJSONABI(f *testing.F) {
	for _, e := range examples() {
		f.Add(fmt.Sprintf(`{%s],"actions":[{"name":"a","type":%q}]}`, definitions, e.typ), must(hex.DecodeString(e.hex)))
	}
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		if contract, err := abi.ParseJSON([]byte(text)); err == nil {
			action, _ := contract.Action("a")
			checkDecoding(t, action, data)
		}
	})
}
