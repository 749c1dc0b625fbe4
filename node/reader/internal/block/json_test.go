package block

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"
	"pgregory.net/rapid"

	"roundtable/node/reader/internal/pb/antelope"
)

// populate sets some fields of m, so that every field of the schema is reached over many runs.
func populate(t *rapid.T, m protoreflect.Message, depth int) {
	if stamp, ok := m.Interface().(*timestamppb.Timestamp); ok {
		unit := rapid.SampledFrom([]time.Duration{time.Second, time.Millisecond, time.Microsecond, 1}).Draw(t, "unit")
		proto.Merge(stamp, timestamppb.New(time.Unix(0, rapid.Int64().Draw(t, "time")).Truncate(unit)))
		return
	}
	fields := m.Descriptor().Fields()
	for range min(depth, 5) {
		f := fields.Get(rapid.IntRange(0, fields.Len()-1).Draw(t, "field"))
		switch {
		case f.IsList() && f.Message() != nil:
			populate(t, m.Mutable(f).List().AppendMutable().Message(), depth-1)
		case f.IsList():
			m.Mutable(f).List().Append(scalar(t, f.Kind()))
		case f.Message() == nil:
			m.Set(f, scalar(t, f.Kind()))
		case f.ContainingOneof() == nil || depth%2 == 0:
			m.Clear(f)
			populate(t, m.Mutable(f).Message(), depth-1)
		}
	}
}

func scalar(t *rapid.T, kind protoreflect.Kind) protoreflect.Value {
	n := rapid.Int64().Draw(t, "number")
	return protoreflect.ValueOf(map[protoreflect.Kind]any{
		protoreflect.BoolKind: n%2 == 0, protoreflect.EnumKind: protoreflect.EnumNumber(n % 9),
		protoreflect.Int32Kind: int32(n), protoreflect.Uint32Kind: uint32(n),
		protoreflect.Int64Kind: n, protoreflect.Uint64Kind: uint64(n),
		protoreflect.StringKind: rapid.String().Draw(t, "string"),
		protoreflect.BytesKind:  rapid.SliceOf(rapid.Byte()).Draw(t, "bytes"),
	}[kind])
}

func TestEqualsProtojson(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b antelope.Block
		populate(t, b.ProtoReflect(), 6)
		payload, err := proto.Marshal(&b)
		if err != nil {
			t.Fatal(err)
		}
		ours, err := AppendJSON(nil, payload)
		if err != nil {
			t.Fatal(err)
		}
		var got, want any
		if err := json.Unmarshal(ours, &got); err != nil {
			t.Fatalf("%v: %s", err, ours)
		}
		if err := json.Unmarshal([]byte(protojson.Format(&b)), &want); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestFieldsInAnyOrder(t *testing.T) {
	var payload []byte
	for _, part := range []*antelope.Block{
		{ConfirmCount: []uint32{1, 0}, Header: &antelope.BlockHeader{Producer: "a"}, Number: 1},
		{Id: "\x1b[2J\u009b\u202eé\"", Header: &antelope.BlockHeader{Confirmed: 3}},
		{ConfirmCount: []uint32{2}, Number: 7},
	} {
		encoded, err := proto.Marshal(part)
		if err != nil {
			t.Fatal(err)
		}
		payload = append(payload, encoded...)
	}
	const unknownField, zeroVersion = "\xf8\x7f\x01", "\x18\x00"
	got, err := AppendJSON([]byte("> "), append(payload, unknownField+zeroVersion...))
	want := `> {"id":"\u001b[2J\u009b\u202eé\"","number":7,"header":{"producer":"a","confirmed":3},` +
		`"confirmCount":[1,0,2]}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

func TestDamagedPayload(t *testing.T) {
	for _, payload := range []string{"\x0a\x05ab", "\x10", "\x22\x02\x22\x7f", "\x7a\x01\x80", "\x00"} {
		got, err := AppendJSON([]byte("kept"), []byte(payload))
		if err == nil || !strings.Contains(err.Error(), "not valid protobuf") || string(got) != "kept" {
			t.Errorf("%q: got %q, %v", payload, got, err)
		}
	}
}
