package abi

type kind uint8

const (
	kindBroken kind = iota
	kindAlias       // exists only during compilation
	kindStruct
	kindVariant
	kindArray
	kindFixedArray
	kindOptional

	// Only ParseFirehose creates these.
	kindExtension     // its element, or nothing if the data has ended
	kindObjectVariant // a variant of structs, which can be a base
	kindNull

	kindBool
	kindInt
	kindUint
	kindVarint
	kindVaruint
	kindFloat
	kindFloat128
	kindTimePoint
	kindTimePointSec
	kindBlockTimestamp
	kindName
	kindBytes
	kindString
	kindChecksum
	kindPublicKey
	kindSignature
	kindSymbol
	kindSymbolCode
	kindAsset
	kindBitset
)

// node is a compiled type. Nodes may form cycles.
type node struct {
	kind   kind
	size   uint64  // bytes of a number or a checksum; elements of a fixed array
	elem   *node   // the element, the base of a struct, or the target of an alias
	fields []field // a struct's fields, or a variant's alternatives
	err    error   // set for kindBroken
}

type field struct {
	name      string
	label     string // JSON prefix of the value: `"name":` in a struct; `["name",` or nothing in a variant
	typ       *node
	extension bool // it may be absent at the end of the data
	canEnd    bool // it and all later fields are extensions
}

func newField(name string, typ *node) field {
	return field{name: name, label: string(appendString(nil, []byte(name))) + ":", typ: typ}
}

func newAlternative(name string, typ *node) field {
	return field{name: name, label: string(appendString([]byte("["), []byte(name))) + ",", typ: typ}
}

var builtIn = map[string]*node{
	"bool":                 {kind: kindBool},
	"int8":                 {kind: kindInt, size: 1},
	"int16":                {kind: kindInt, size: 2},
	"int32":                {kind: kindInt, size: 4},
	"int64":                {kind: kindInt, size: 8},
	"int128":               {kind: kindInt, size: 16},
	"uint8":                {kind: kindUint, size: 1},
	"uint16":               {kind: kindUint, size: 2},
	"uint32":               {kind: kindUint, size: 4},
	"uint64":               {kind: kindUint, size: 8},
	"uint128":              {kind: kindUint, size: 16},
	"varint32":             {kind: kindVarint, size: 4},
	"varuint32":            {kind: kindVaruint, size: 4},
	"float32":              {kind: kindFloat, size: 4},
	"float64":              {kind: kindFloat, size: 8},
	"float128":             {kind: kindFloat128, size: 16},
	"time_point":           {kind: kindTimePoint, size: 8},
	"time_point_sec":       {kind: kindTimePointSec, size: 4},
	"block_timestamp_type": {kind: kindBlockTimestamp, size: 4},
	"name":                 {kind: kindName},
	"bytes":                {kind: kindBytes},
	"string":               {kind: kindString},
	"checksum160":          {kind: kindChecksum, size: 20},
	"checksum256":          {kind: kindChecksum, size: 32},
	"checksum512":          {kind: kindChecksum, size: 64},
	"public_key":           {kind: kindPublicKey},
	"signature":            {kind: kindSignature},
	"symbol":               {kind: kindSymbol},
	"symbol_code":          {kind: kindSymbolCode},
	"asset":                {kind: kindAsset},
	"bitset":               {kind: kindBitset},
	"extended_asset": {kind: kindStruct, fields: []field{
		newField("quantity", &node{kind: kindAsset}), newField("contract", &node{kind: kindName}),
	}},
}
