package cluster

import (
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/chain"
	"roundtable/cluster/health"
)

// maxPayload is what an MTU of 1,280 leaves after IPv6, UDP, and memberlist's label, encryption, checksum and type.
const maxPayload = 1280 - 40 - 8 - (2 + longestName) - 29 - 5 - 1

const longestName = 63 // of a cluster or a member

// fill gives every field its longest encoding. Texts have no limit, so they are longer than a packet.
func fill(v reflect.Value) {
	switch v.Kind() { //nolint:exhaustive // a report has no other kinds
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				fill(v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.String:
		v.SetString(strings.Repeat("x", 1300))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(math.MinInt64 >> (64 - v.Type().Bits()))
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(math.MaxUint64 >> (64 - v.Type().Bits()))
	}
}

// largestReport has every field at its largest. Only the texts that are listed here have a bounded length.
func largestReport() (r health.Report) {
	fill(reflect.ValueOf(&r).Elem())
	r.Incarnation, r.Chain, r.Node = strings.Repeat("f", 32), strings.Repeat("f", 16), "restarting"
	r.Foreign.Producer = strings.Repeat("z", 13)
	for _, b := range []*chain.Block{&r.Head, &r.Signed, &r.Confirmed} {
		b.ID = strings.Repeat("f", 64)
	}
	return r
}

func TestEveryPacketFitsTheSmallestMTU(t *testing.T) {
	var b beat
	fill(reflect.ValueOf(&b).Elem())
	liveness, _ := splitReport(largestReport())
	b.ID, b.Liveness = strings.Repeat("m", longestName), &liveness
	b.Group = recoveredGroup(randomHex()+".998."+randomHex()+"/m", b.ID)
	b.Has = make([]uint32, numDocuments)
	for i := range b.Has {
		b.Has[i] = math.MaxUint32
	}
	b.Current = versionsOf([numDocuments]document{})
	// Unix ms have 13 digits until the year 2286, and slots and counters grow more slowly.
	const largest = 9_999_999_999_999
	b.Serial, liveness.At, liveness.OffsetMs = largest, largest, -largest
	b.Applied = largest
	liveness.LeaseEnd, liveness.NodeSince = largest, largest
	liveness.Head.Slot, liveness.Signed.Slot, liveness.Confirmed.Slot = largest, largest, largest
	const largestEpoch = 9_999_999_999 // a new lease in every slot for 150 years
	liveness.Epoch, liveness.NextEpoch = largestEpoch, largestEpoch
	packet, err := json.Marshal(b)
	if err != nil || len(packet) > maxPayload {
		t.Errorf("got a heartbeat of %d bytes and error %v, want at most %d bytes: %s", len(packet), err, maxPayload, packet)
	}
	if got := len(newDocument(make([]byte, maxDocumentSize)).packets(b.ID, docDetails)[0]); got > maxPayload {
		t.Errorf("got a chunk of %d bytes, want at most %d", got, maxPayload)
	}
	t.Logf("the largest heartbeat has %d of %d bytes", len(packet), maxPayload)
}

func TestSplittingAReportLosesNothing(t *testing.T) {
	want := largestReport()
	want.Told = nil
	if diff := cmp.Diff(want, joinReport(splitReport(want))); diff != "" {
		t.Errorf("the joined report differs (-want +got):\n%s", diff)
	}
}

func TestTheHeartbeatOverridesOldDetails(t *testing.T) {
	_, details := splitReport(health.Report{Reason: "the node is starting", NodeSince: 10, LogProblem: "the disk is full"})
	liveness, _ := splitReport(health.Report{Fit: true, NodeSince: 90, Sealed: "somebody else signs"})
	want := health.Report{Fit: true, NodeSince: 90, Sealed: textPending}
	if diff := cmp.Diff(want, joinReport(liveness, details)); diff != "" {
		t.Errorf("the joined report differs (-want +got):\n%s", diff)
	}
}

func FuzzChunks(f *testing.F) {
	f.Add(newDocument([]byte("{}")).packets("m1", docDetails)[0])
	f.Add([]byte{chunkMarker, 0, 0, 0, 0, 0, 200, 201, 255})
	f.Fuzz(func(t *testing.T, packet []byte) {
		if c, ok := parseChunk(packet); ok {
			if d, complete := new(assembly).add(c); complete && (c.count != 1 || d.sum != c.sum) {
				t.Errorf("got a document from the chunk %+v, want none", c)
			}
		}
	})
}
