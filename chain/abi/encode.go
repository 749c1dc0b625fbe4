package abi

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"roundtable/internal/hint"
	"roundtable/internal/textfile"
)

type encoder struct {
	out    []byte
	budget int // work left; if an ABI repeats a field name, the same JSON is encoded many times
}

func (e *encoder) spend(work int) error {
	e.budget -= work
	if e.budget < 0 {
		return errTooLarge
	}
	return nil
}

// value encodes v. last is true if nothing follows it; only then may binary extensions be omitted.
func (e *encoder) value(n *node, v *value, depth int, last bool) (err error) {
	if depth > maxDepth {
		return errDepth
	}
	if err := e.spend(1 + len(v.text)); err != nil {
		return err
	}
	switch n.kind {
	case kindBroken:
		return n.err
	case kindStruct:
		return e.structure(n, v, depth, last)
	case kindVariant:
		return e.variant(n, v, depth, last)
	case kindArray, kindFixedArray:
		return e.array(n, v, depth)
	case kindOptional:
		if v.form == formNull {
			e.out = append(e.out, 0)
			return nil
		}
		e.out = append(e.out, 1)
		return e.value(n.elem, v, depth+1, last)
	}
	e.out, err = packScalar(e.out, n, v)
	if err != nil && n.kind != kindString {
		return withWrongCharacter(err, v.text)
	}
	return err
}

// withWrongCharacter adds the first character beyond ASCII to the refusal of a text. A pasted one looks correct.
func withWrongCharacter(refusal error, text string) error {
	if wrong := textfile.CheckASCII(text); wrong != nil {
		return fmt.Errorf("%w: %w", refusal, wrong)
	}
	return refusal
}

// allFields returns the fields of a struct, beginning with those of its bases.
func (e *encoder) allFields(n *node) ([]field, error) {
	var levels [][]field
	for ; n != nil; n = n.elem {
		switch {
		case n.kind == kindBroken:
			return nil, n.err
		case n.kind != kindStruct:
			return nil, errBase
		case len(levels) > maxDepth:
			return nil, errDepth
		}
		if err := e.spend(1 + len(n.fields)); err != nil {
			return nil, err
		}
		levels = append(levels, n.fields)
	}
	slices.Reverse(levels)
	return slices.Concat(levels...), nil
}

func (e *encoder) structure(n *node, v *value, depth int, last bool) error {
	fields, err := e.allFields(n)
	if err == nil && v.form == formArray {
		v, err = byPosition(fields, v)
	}
	if err == nil {
		err = v.expect(formObject)
	}
	if err != nil {
		return err
	}
	if err := e.checkKeys(fields, v); err != nil {
		return err
	}
	end := len(fields)
	for last && end > 0 && fields[end-1].extension && v.members[fields[end-1].name] == nil {
		end--
	}
	for i, f := range fields[:end] {
		switch member := v.members[f.name]; {
		case member != nil:
			err = e.value(f.typ, member, depth+1, last && i == len(fields)-1)
		case f.extension:
			err = hint.New("is missing", "a binary extension can be left out only if nothing follows it")
		case f.typ.kind == kindOptional:
			e.out = append(e.out, 0)
		default:
			err = errors.New("is missing")
		}
		if err != nil {
			return inField(f.name, err)
		}
	}
	return nil
}

// byPosition converts a list of a struct's values, such as ["alice", "bob"], to an object.
func byPosition(fields []field, list *value) (*value, error) {
	if len(list.elements) > len(fields) {
		return nil, hint.New(fmt.Sprintf("has %d values for %d fields", len(list.elements), len(fields)),
			"the ABI has "+listNames(fields))
	}
	object := &value{form: formObject, members: make(map[string]*value, len(list.elements))}
	for i, element := range list.elements {
		if object.members[fields[i].name] != nil {
			return nil, errors.New("must be an object, because the ABI repeats the name of a field")
		}
		object.members[fields[i].name] = element
	}
	return object, nil
}

// checkKeys rejects an object's first unknown field.
func (e *encoder) checkKeys(fields []field, v *value) error {
	known := make(map[string]bool, len(fields))
	for _, f := range fields {
		if err := e.spend(len(f.name) / 16); err != nil { // hashing a long name is work too
			return err
		}
		known[f.name] = true
	}
	for _, key := range v.keys {
		if !known[key] {
			unknown := withWrongCharacter(errors.New("there is no such field"), key)
			return inField(key, hint.New(unknown.Error(), "the ABI has "+listNames(fields)))
		}
	}
	return nil
}

func (e *encoder) variant(n *node, v *value, depth int, last bool) error {
	if len(v.elements) != 2 || v.elements[0].form != formString {
		return hint.New(`must be ["type", value]`, "the types are "+listNames(n.fields))
	}
	name := v.elements[0].text
	if err := e.spend(len(n.fields) * (1 + len(name)/16)); err != nil {
		return err
	}
	i := slices.IndexFunc(n.fields, func(f field) bool { return f.name == name })
	if i < 0 {
		return inElement(0, hint.New("the variant has no such type", "it has "+listNames(n.fields)))
	}
	e.out = binary.AppendUvarint(e.out, uint64(i))
	if err := e.value(n.fields[i].typ, v.elements[1], depth+1, last); err != nil {
		return inElement(1, err)
	}
	return nil
}

func (e *encoder) array(n *node, v *value, depth int) error {
	if err := v.expect(formArray); err != nil {
		return err
	}
	if count := uint64(len(v.elements)); n.kind == kindArray {
		e.out = binary.AppendUvarint(e.out, count)
	} else if count != n.size {
		return fmt.Errorf("must have %d elements, not %d", n.size, count)
	}
	for i, element := range v.elements {
		if err := e.value(n.elem, element, depth+1, false); err != nil {
			return inElement(i, err)
		}
	}
	return nil
}

// packScalar appends the binary form of a built-in type.
func packScalar(dst []byte, n *node, v *value) ([]byte, error) {
	switch n.kind {
	case kindBool:
		return packBool(dst, v.text)
	case kindInt, kindUint, kindVarint, kindVaruint:
		return packInteger(dst, n, v.integer())
	case kindFloat:
		return packFloat(dst, n.size, v.text)
	}
	// Like cleos, accept a boolean or whole number for a string. Fractions are rejected, since cleos would reformat
	// them.
	isWord := v.form == formBoolean || (v.form == formNumber && !strings.ContainsAny(v.text, ".eE"))
	if err := v.expect(formString); err != nil && (!isWord || (n.kind != kindString && n.kind != kindName)) {
		return nil, err
	}
	return packText(dst, n, v.text)
}

// packText appends the binary form of a built-in type whose JSON is a string.
func packText(dst []byte, n *node, text string) ([]byte, error) {
	switch n.kind {
	case kindName:
		return packName(dst, text)
	case kindAsset:
		return packAsset(dst, text)
	case kindSymbol:
		return packSymbol(dst, text)
	case kindSymbolCode:
		return packSymbolCode(dst, text)
	case kindTimePoint, kindTimePointSec, kindBlockTimestamp:
		return packTime(dst, n.kind, text)
	case kindPublicKey:
		return publicKeys.pack(dst, text)
	case kindSignature:
		return signatures.pack(dst, text)
	case kindBitset:
		return packBitset(dst, text)
	case kindBytes:
		return packHex(binary.AppendUvarint(dst, uint64(len(text)/2)), text)
	case kindChecksum:
		if uint64(len(text)) != 2*n.size {
			return nil, fmt.Errorf("must have %d hex digits, not %d", 2*n.size, len(text))
		}
		return packHex(dst, text)
	case kindFloat128:
		digits, ok := strings.CutPrefix(text, "0x")
		if !ok || uint64(len(digits)) != 2*n.size {
			return nil, errors.New("must be 0x and 32 hex digits, the lowest byte first")
		}
		return packHex(dst, digits)
	}
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...), nil
}

func packBool(dst []byte, text string) ([]byte, error) {
	switch text {
	case "false", "0":
		return append(dst, 0), nil
	case "true", "1":
		return append(dst, 1), nil
	}
	return nil, errors.New("must be true or false")
}

func packHex(dst []byte, text string) ([]byte, error) {
	dst, err := hex.AppendDecode(dst, []byte(text))
	if err != nil {
		return nil, errors.New("must be pairs of hex digits")
	}
	return dst, nil
}
