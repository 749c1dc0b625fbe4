package abi

import (
	"encoding/hex"
	"errors"
	"strconv"
)

var (
	errBase        = errors.New("the base of a struct in the ABI is not a struct")
	errAlternative = errors.New("the data selects an alternative that the variant does not have")
)

// decoder turns binary data into JSON. Every step consumes data, writes output or lowers the limit, so the output limit
// also bounds the running time.
type decoder struct {
	reader
	out   []byte
	limit int // maximum len(out)

	firehose bool
}

// fits reports whether there is no error so far and n more bytes may be written.
func (d *decoder) fits(n int) bool {
	if len(d.out)+n > d.limit {
		d.fail(errTooLarge)
	}
	return d.err == nil
}

func (d *decoder) write(text string) {
	if d.fits(len(text)) {
		d.out = append(d.out, text...)
	}
}

func (d *decoder) value(n *node, depth int) {
	if depth > maxDepth {
		d.fail(errDepth)
	}
	if !d.fits(0) {
		return
	}
	switch n.kind {
	case kindBroken:
		d.fail(n.err)
	case kindStruct:
		d.out = append(d.out, '{')
		d.fields(n, depth, len(d.out))
		d.out = append(d.out, '}')
	case kindVariant, kindObjectVariant:
		chosen := d.alternative(n)
		d.write(chosen.label)
		d.value(chosen.typ, depth+1)
		if chosen.label != "" {
			d.out = append(d.out, ']')
		}
	case kindExtension:
		d.limit-- // charge for a step that writes nothing
		d.value(n.elem, depth+1)
	case kindNull:
		d.write("null")
	case kindArray:
		d.elements(n.elem, d.varuint(), depth)
	case kindFixedArray:
		d.elements(n.elem, n.size, depth)
	case kindOptional:
		if d.uint(1) == 0 {
			d.write("null")
		} else {
			d.value(n.elem, depth+1)
		}
	default:
		d.scalar(n)
	}
}

var noAlternative = field{typ: &node{err: errAlternative}}

func (d *decoder) alternative(variant *node) *field {
	if i := uint32(d.varuint()); uint64(i) < uint64(len(variant.fields)) {
		return &variant.fields[i]
	}
	return &noAlternative
}

// fields writes the fields of a struct and of its bases into the object whose content begins at out[start].
func (d *decoder) fields(n *node, depth, start int) {
	if base := n.elem; base != nil {
		d.limit-- // charge for the step, since a base may write nothing
		if base.kind == kindObjectVariant {
			base = d.alternative(base).typ
		}
		switch {
		case base.kind == kindBroken:
			d.fail(base.err)
		case base.kind != kindStruct:
			d.fail(errBase)
		case depth >= maxDepth:
			d.fail(errDepth)
		default:
			d.fields(base, depth+1, start)
		}
	}
	for i := range n.fields {
		f := &n.fields[i]
		if d.err != nil || (f.canEnd && len(d.data) == 0) {
			return
		}
		if f.typ.kind == kindExtension && len(d.data) == 0 {
			d.limit--
			d.fits(0)
			continue
		}
		if len(d.out) > start {
			d.out = append(d.out, ',')
		}
		d.write(f.label)
		d.value(f.typ, depth+1)
	}
}

func (d *decoder) elements(elem *node, count uint64, depth int) {
	if count > uint64(max(d.limit, 0)) {
		d.fail(errTooLarge)
	}
	d.out = append(d.out, '[')
	for i := uint64(0); i < count && d.err == nil; i++ {
		if i > 0 {
			d.out = append(d.out, ',')
		}
		d.value(elem, depth+1)
	}
	d.out = append(d.out, ']')
}

func (d *decoder) scalar(n *node) {
	switch n.kind {
	case kindBool:
		d.out = append(d.out, '0'+byte(min(d.uint(1), 1)))
	case kindInt, kindUint:
		d.integer(n)
	case kindVaruint:
		d.out = strconv.AppendUint(d.out, uint64(uint32(d.varuint())), 10)
	case kindVarint:
		zigzag := d.varuint()
		d.out = strconv.AppendInt(d.out, int64(int32(zigzag>>1^-(zigzag&1))), 10)
	case kindString:
		if b := d.blob(); d.fits(len(b)) {
			d.out = appendString(d.out, b)
		}
	default:
		d.out = append(d.out, '"')
		if !d.firehose || !d.firehoseText(n) {
			d.text(n)
		}
		d.out = append(d.out, '"')
	}
}

func (d *decoder) integer(n *node) {
	switch {
	case n.size == 16:
		low := d.uint(8)
		high := d.uint(8)
		d.out = appendInt128(d.out, high, low, n.kind == kindInt)
	case n.kind == kindUint:
		d.out = appendInteger(d.out, d.uint(n.size), false)
	default:
		v := d.int(n.size)
		d.out = appendInteger(d.out, magnitude(v), v < 0)
	}
}

// text writes a built-in type whose JSON is a string, without the quotes.
func (d *decoder) text(n *node) {
	switch n.kind {
	case kindName:
		d.out = AppendName(d.out, d.uint(8))
	case kindAsset:
		amount := d.int(8)
		d.out = appendAsset(d.out, amount, d.uint(8))
	case kindSymbol:
		d.out = appendSymbol(d.out, d.uint(8))
	case kindSymbolCode:
		d.out = appendSymbolCode(d.out, d.uint(8))
	case kindFloat:
		d.out = appendFloat(d.out, d.uint(n.size), n.size)
	case kindFloat128:
		d.out = hex.AppendEncode(append(d.out, "0x"...), d.take(n.size))
	case kindChecksum:
		d.out = hex.AppendEncode(d.out, d.take(n.size))
	case kindBytes:
		if b := d.blob(); d.fits(2 * len(b)) {
			d.out = hex.AppendEncode(d.out, b)
		}
	case kindTimePoint, kindTimePointSec, kindBlockTimestamp:
		d.out = appendTime(d.out, n.kind, int64(d.uint(n.size)))
	case kindPublicKey:
		d.out = publicKeys.appendText(d.out, &d.reader, maxKeySize)
	case kindSignature:
		d.out = signatures.appendText(d.out, &d.reader, maxKeySize)
	case kindBitset:
		bits := d.varuint()
		if b := d.take((bits + 7) / 8); d.fits(8 * len(b)) {
			d.out = appendBitset(d.out, b, bits)
		}
	}
}
