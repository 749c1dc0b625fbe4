package block

import (
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"roundtable/node/reader/internal/pb/antelope"
)

// message holds a message's fields, indexed by number.
type message []*field

// field returns nil for an unknown number.
func (m message) field(number protowire.Number) *field {
	if int(number) >= len(m) {
		return nil
	}
	return m[number]
}

// field caches data from a descriptor, whose methods are too slow to call for every value.
type field struct {
	number   protowire.Number
	key      string // with quotes and colon
	kind     protoreflect.Kind
	wireType protowire.Type
	repeated bool
	message  message // nil for a google.protobuf.Timestamp
	enum     protoreflect.EnumValueDescriptors
}

var blockSchema = sync.OnceValue(func() message {
	known := map[protoreflect.FullName]message{"google.protobuf.Timestamp": nil}
	return compile(new(antelope.Block).ProtoReflect().Descriptor(), known)
})

func compile(descriptor protoreflect.MessageDescriptor, known map[protoreflect.FullName]message) message {
	if m, ok := known[descriptor.FullName()]; ok {
		return m
	}
	fields := descriptor.Fields()
	var highest protowire.Number
	for i := range fields.Len() {
		highest = max(highest, fields.Get(i).Number())
	}
	m := make(message, highest+1)
	known[descriptor.FullName()] = m
	for i := range fields.Len() {
		d := fields.Get(i)
		f := &field{number: d.Number(), key: `"` + d.JSONName() + `":`, kind: d.Kind(), repeated: d.IsList()}
		switch f.kind {
		case protoreflect.MessageKind:
			f.wireType, f.message = protowire.BytesType, compile(d.Message(), known)
		case protoreflect.StringKind, protoreflect.BytesKind:
			f.wireType = protowire.BytesType
		case protoreflect.EnumKind:
			f.wireType, f.enum = protowire.VarintType, d.Enum().Values()
		default:
			f.wireType = protowire.VarintType
		}
		m[f.number] = f
	}
	return m
}
