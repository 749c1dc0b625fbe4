package unpack_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

func wantBytesOf(t *testing.T, w *unpack.Writer, m proto.Message) {
	t.Helper()
	if want, err := proto.Marshal(m); err != nil || !bytes.Equal(w.Buf, want) {
		t.Errorf("%v\n got %.60x (%d)\nwant %.60x (%d)", err, w.Buf, len(w.Buf), want, len(want))
	}
}

func TestScalarsHaveTheBytesOfTheGeneratedCode(t *testing.T) {
	when := time.Unix(-5, 7)
	var w unpack.Writer
	w.Bool(field.ActionTrace_ContextFree, true)
	w.Int(field.ActionTrace_Elapsed, -1)
	w.Text(field.ActionTrace_Console, []byte("é\xff\xe2\x82!"))
	w.Hex(field.ActionTrace_TransactionId, []byte{0, 0xab})
	w.Uint(field.ActionTrace_BlockNum, 1<<63)
	w.Time(field.ActionTrace_BlockTime, when)
	w.Element(field.ActionTrace_AccountRamDeltas, nil)
	w.String(field.ActionTrace_Receiver, "a")
	w.Bytes(field.ActionTrace_RawReturnValue, []byte{0})
	wantBytesOf(t, &w, &antelope.ActionTrace{
		ContextFree: true, Elapsed: -1, Console: "é\ufffd\ufffd\ufffd!", TransactionId: "00ab", BlockNum: 1 << 63,
		BlockTime: timestamppb.New(when), AccountRamDeltas: []*antelope.AccountRAMDelta{{}}, Receiver: "a",
		RawReturnValue: []byte{0},
	})
}

func TestZerosAreLeftOut(t *testing.T) {
	var w unpack.Writer
	for _, f := range []unpack.Field{1, 16, 5000} {
		w.Bool(f, false)
		w.Int(f, 0)
		w.Text(f, nil)
		w.Hex(f, nil)
		w.String(f, "")
		w.Bytes(f, nil)
		w.EndString(w.Begin(f))
	}
	if len(w.Buf) > 0 {
		t.Errorf("%x", w.Buf)
	}
}

func TestNestedLengthsOfEveryWidth(t *testing.T) {
	var w unpack.Writer
	for _, edge := range []int{0, 1 << 7, 1 << 14, 1 << 21} {
		for size := max(edge-6, 0); size <= edge+1; size++ {
			text := strings.Repeat("abc", size)[:size]
			w.Reset()
			action := w.Begin(field.ActionTrace_Action)
			json := w.Begin(field.Action_JsonData)
			w.Buf = append(w.Buf, text...)
			w.EndString(json)
			w.End(action)
			wantBytesOf(t, &w, &antelope.ActionTrace{Action: &antelope.Action{JsonData: text}})
		}
	}
}
