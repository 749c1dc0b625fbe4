package block

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protojson needs a decoded message, is several times slower, and deliberately varies its whitespace between builds. So
// this file converts an encoded block to protobuf's standard JSON itself. Fields are ordered by number, with no
// whitespace.

// AppendJSON appends an encoded sf.antelope.type.v1.Block to dst as one line of JSON, without a newline. Unknown fields
// are omitted.
func AppendJSON(dst, payload []byte) ([]byte, error) {
	e := encoder{out: dst}
	if err := e.message(blockSchema(), payload, protowire.DefaultRecursionLimit); err != nil {
		return dst, fmt.Errorf("the block is not valid protobuf: %w", err)
	}
	return e.out, nil
}

// value is one occurrence of a field on the wire.
type value struct {
	field  *field
	number uint64 // set for a varint
	bytes  []byte // set for a string, bytes or a message
}

type encoder struct {
	out    []byte
	values []value // stack of field values for the messages being encoded
}

func (e *encoder) message(m message, data []byte, depth int) error {
	if depth == 0 {
		return errors.New("messages are nested too deeply")
	}
	base := len(e.values)
	if err := e.collect(m, data); err != nil {
		return err
	}
	// The wire format allows any order, even between the elements of different repeated fields.
	values := e.values[base:]
	slices.SortStableFunc(values, func(a, b value) int { return cmp.Compare(a.field.number, b.field.number) })
	e.out = append(e.out, '{')
	for len(values) > 0 {
		n := 1
		for n < len(values) && values[n].field == values[0].field {
			n++
		}
		if err := e.field(values[:n], depth); err != nil {
			return err
		}
		values = values[n:]
	}
	e.values = e.values[:base]
	e.close('}')
	return nil
}

// collect pushes the values of a message's known fields.
func (e *encoder) collect(m message, data []byte) error {
	for len(data) > 0 {
		number, wireType, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		v := value{field: m.field(number)}
		switch wireType {
		case protowire.VarintType:
			v.number, n = protowire.ConsumeVarint(data)
		case protowire.BytesType:
			v.bytes, n = protowire.ConsumeBytes(data)
		default:
			n = protowire.ConsumeFieldValue(number, wireType, data)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		switch {
		case v.field == nil:
		case wireType == v.field.wireType:
			e.values = append(e.values, v)
		case wireType == protowire.BytesType && v.field.repeated:
			if err := e.collectPacked(v.field, v.bytes); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *encoder) collectPacked(f *field, data []byte) error {
	for len(data) > 0 {
		number, n := protowire.ConsumeVarint(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		e.values = append(e.values, value{field: f, number: number})
		data = data[n:]
	}
	return nil
}

// field writes all occurrences of one field, and a comma.
func (e *encoder) field(values []value, depth int) error {
	last := values[len(values)-1]
	f := last.field
	if f.repeated {
		e.out = append(append(e.out, f.key...), '[')
		for _, v := range values {
			if err := e.value(v, depth); err != nil {
				return err
			}
		}
		e.close(']')
		e.out = append(e.out, ',')
		return nil
	}
	if f.kind != protoreflect.MessageKind {
		if last.number == 0 && len(last.bytes) == 0 {
			return nil
		}
	} else if len(values) > 1 { // occurrences of a message are merged; for a scalar, the last wins
		last.bytes = nil
		for _, v := range values {
			last.bytes = append(last.bytes, v.bytes...)
		}
	}
	e.out = append(e.out, f.key...)
	return e.value(last, depth)
}

// value writes a value and a comma.
func (e *encoder) value(v value, depth int) (err error) {
	switch f := v.field; f.kind {
	case protoreflect.MessageKind:
		if f.message == nil {
			e.out, err = appendTimestamp(e.out, v.bytes)
		} else {
			err = e.message(f.message, v.bytes, depth-1)
		}
	case protoreflect.StringKind:
		e.out = appendString(e.out, v.bytes)
	case protoreflect.BytesKind:
		e.out = append(base64.StdEncoding.AppendEncode(append(e.out, '"'), v.bytes), '"')
	case protoreflect.BoolKind:
		e.out = strconv.AppendBool(e.out, v.number != 0)
	case protoreflect.Int32Kind:
		e.out = strconv.AppendInt(e.out, int64(int32(v.number)), 10)
	case protoreflect.Uint32Kind:
		e.out = strconv.AppendUint(e.out, uint64(uint32(v.number)), 10)
	case protoreflect.Int64Kind:
		e.out = append(strconv.AppendInt(append(e.out, '"'), int64(v.number), 10), '"')
	case protoreflect.Uint64Kind:
		e.out = append(strconv.AppendUint(append(e.out, '"'), v.number, 10), '"')
	case protoreflect.EnumKind:
		if known := f.enum.ByNumber(protoreflect.EnumNumber(v.number)); known != nil {
			e.out = append(append(append(e.out, '"'), known.Name()...), '"')
		} else {
			e.out = strconv.AppendInt(e.out, int64(int32(v.number)), 10)
		}
	default:
		err = fmt.Errorf("fields of type %s are not supported", f.kind)
	}
	e.out = append(e.out, ',')
	return err
}

// close ends an object or an array. The bracket replaces the comma after the last value.
func (e *encoder) close(bracket byte) {
	if last := len(e.out) - 1; e.out[last] == ',' {
		e.out = e.out[:last]
	}
	e.out = append(e.out, bracket)
}
