package unpack

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"

	"roundtable/internal/textutil"
)

// maxVariantDepth is nodeos' nesting limit for JSON.
const maxVariantDepth = 200

// variantKind is the type of an fc::variant, numbered as in nodeos.
type variantKind uint8

const (
	variantNull variantKind = iota
	variantInt
	variantUint
	variantDouble
	variantBool
	variantString
	variantArray
	variantObject
	variantBlob
)

// variant is an fc::variant, nodeos' dynamic value. It stays in its binary form, so that a list of a million nulls
// costs no memory. The zero variant is null.
type variant struct {
	kind    variantKind
	content []byte // what follows the kind
}

type member struct {
	key   []byte
	value variant
}

// variant reads and validates a value recursively.
func (r *Reader) variant(depth int) variant {
	if depth > maxVariantDepth {
		r.Fail(fmt.Errorf("a value is nested more than %d deep", maxVariantDepth))
	}
	kind := variantKind(r.Uint8())
	rest := r.Rest()
	switch kind {
	case variantNull:
	case variantInt, variantUint, variantDouble:
		r.Take(8)
	case variantBool:
		r.Bool()
	case variantString, variantBlob:
		r.Bytes()
	case variantArray, variantObject:
		for n := r.Count(1); n > 0 && r.err == nil; n-- {
			if kind == variantObject {
				r.Bytes()
			}
			r.variant(depth + 1)
		}
	default:
		r.Fail(fmt.Errorf("a value has the unknown type %d", kind))
	}
	if r.err != nil {
		return variant{}
	}
	return variant{kind, r.since(rest)}
}

// members returns the entries of an object, sorted by key. For duplicate keys, the last one wins.
func (v variant) members() []member {
	var all []member
	r := NewReader(v.content)
	for n := r.Count(2); n > 0; n-- {
		all = append(all, member{r.Bytes(), r.variant(0)})
	}
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b member) int { return bytes.Compare(a.key, b.key) })
	return slices.CompactFunc(all, func(a, b member) bool { return bytes.Equal(a.key, b.key) })
}

// appendJSON appends the value as encoding/json would write it from maps and slices, to match other Firehose
// readers. The protobuf field holds bytes, so key order and escapes matter.
func (v variant) appendJSON(dst []byte) []byte {
	r := NewReader(v.content)
	switch v.kind {
	case variantInt:
		n := r.Int64()
		return appendInteger(dst, strconv.FormatInt(n, 10), n > math.MaxUint32 || n < -math.MaxUint32)
	case variantUint:
		n := r.Uint64()
		return appendInteger(dst, strconv.FormatUint(n, 10), n > math.MaxUint32)
	case variantDouble:
		return appendDouble(dst, math.Float64frombits(r.Uint64()))
	case variantBool:
		return strconv.AppendBool(dst, r.Bool())
	case variantString:
		return textutil.AppendStableJSONString(dst, r.Bytes())
	case variantBlob:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), r.Bytes()), '"')
	case variantArray:
		dst = append(dst, '[')
		for i := range r.Count(1) {
			dst = r.variant(0).appendJSON(appendComma(dst, i))
		}
		return append(dst, ']')
	case variantObject:
		dst = append(dst, '{')
		for i, m := range v.members() {
			dst = m.value.appendJSON(append(textutil.AppendStableJSONString(appendComma(dst, i), m.key), ':'))
		}
		return append(dst, '}')
	default:
		return append(dst, "null"...)
	}
}

func appendComma(dst []byte, index int) []byte {
	if index == 0 {
		return dst
	}
	return append(dst, ',')
}

func appendInteger(dst []byte, digits string, quoted bool) []byte {
	if quoted {
		return strconv.AppendQuote(dst, digits)
	}
	return append(dst, digits...)
}

func appendDouble(dst []byte, v float64) []byte {
	text, err := json.Marshal(v)
	if err != nil { // JSON has no number for NaN and the infinities
		return strconv.AppendQuote(dst, strconv.FormatFloat(v, 'g', -1, 64))
	}
	return append(dst, text...)
}
