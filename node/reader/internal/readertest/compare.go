package readertest

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/testing/protocmp"

	"roundtable/node/reader/internal/pb/antelope"
)

// Message parses a block's payload.
func Message(t testing.TB, payload []byte) *antelope.Block {
	t.Helper()
	b := &antelope.Block{}
	if err := proto.Unmarshal(payload, b); err != nil {
		t.Fatalf("parse a block: %v", err)
	}
	return b
}

// Reference parses expected blocks in protobuf JSON: one array, or one block per line.
func Reference(t testing.TB, text []byte) []*antelope.Block {
	t.Helper()
	var items []json.RawMessage
	if bytes.HasPrefix(text, []byte("[")) {
		if err := json.Unmarshal(text, &items); err != nil {
			t.Fatalf("parse the reference: %v", err)
		}
	} else {
		for line := range bytes.Lines(text) {
			items = append(items, line)
		}
	}
	blocks := make([]*antelope.Block, len(items))
	for i, item := range items {
		blocks[i] = &antelope.Block{}
		if err := protojson.Unmarshal(item, blocks[i]); err != nil {
			t.Fatalf("parse block %d of the reference: %v", i+1, err)
		}
	}
	return blocks
}

// Diff returns how our block differs from the one produced by Firehose's own reader, or "". All fields must be
// equal, except that:
//
//   - JSON is compared by value;
//   - elapsed times, and the host, thread and time of an exception, are ignored;
//   - so are validated, action_mroot_savanna and decoded_header_extensions, which the reference lacks;
//   - the reference may have extra feature activations, which nodeos repeats at a restart.
func Diff(reference, ours *antelope.Block) string {
	reference, ours = proto.CloneOf(reference), proto.CloneOf(ours)
	dropRepeatedFeatures(reference)
	normalize(reference)
	normalize(ours)
	if proto.Equal(reference, ours) {
		return ""
	}
	return "(-reference +ours)\n" + cmp.Diff(reference, ours, protocmp.Transform())
}

// dropRepeatedFeatures removes the activations that the block's header does not announce.
func dropRepeatedFeatures(b *antelope.Block) {
	if len(b.UnfilteredTransactionTraces) == 0 {
		return
	}
	const activationExtension = 0
	announced := 0
	for _, extension := range b.GetHeader().GetHeaderExtensions() {
		if extension.Type == activationExtension {
			announced = len(extension.Data) / 32 // a count, then the digests
		}
	}
	first := b.UnfilteredTransactionTraces[0]
	activations := slices.IndexFunc(first.FeatureOps, func(op *antelope.FeatureOp) bool { return op.Kind != "ACTIVATE" })
	if activations < 0 {
		activations = len(first.FeatureOps)
	}
	first.FeatureOps = first.FeatureOps[max(activations-announced, 0):]
}

func normalize(b *antelope.Block) {
	// The callback never fails, so neither does Range.
	_ = protorange.Range(b.ProtoReflect(), func(path protopath.Values) error {
		value, ok := path.Index(-1).Value.Interface().(protoreflect.Message)
		if !ok {
			return nil
		}
		switch m := value.Interface().(type) {
		case *antelope.Block:
			m.Validated = false
			m.ActionMrootSavanna = nil
		case *antelope.BlockHeader:
			m.DecodedHeaderExtensions = nil
		case *antelope.TransactionTrace:
			m.Elapsed = 0
		case *antelope.ActionTrace:
			m.Elapsed, m.JsonReturnValue = 0, canonical(m.JsonReturnValue)
		case *antelope.Action:
			m.JsonData = canonical(m.JsonData)
		case *antelope.DBOp:
			m.OldDataJson, m.NewDataJson = canonical(m.OldDataJson), canonical(m.NewDataJson)
		case *antelope.Exception_LogContext:
			m.Hostname = ""
			m.ThreadName = ""
			m.Timestamp = nil
		}
		return nil
	})
}

// canonical sorts JSON keys and normalizes escapes. It returns non-JSON input unchanged.
func canonical(text string) string {
	if !json.Valid([]byte(text)) {
		return text
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return text
	}
	sorted, err := json.Marshal(value)
	if err != nil {
		return text
	}
	return string(sorted)
}
