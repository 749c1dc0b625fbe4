package node

import (
	"bytes"
	"encoding/binary"
	"os"
	"slices"
	"testing"
)

func TestJoinBlockLogAfterANewStride(t *testing.T) {
	header := slices.Concat(logHeader(3, 11)[:40], bytes.Repeat([]byte{0xff}, 8))
	place := binary.LittleEndian.AppendUint64(nil, uint64(len(header)))
	whole := slices.Concat(header, bytes.Repeat([]byte{7}, 100), place)
	withMore := slices.Concat(whole, bytes.Repeat([]byte{7}, 30))
	for _, c := range []struct {
		name                           string
		log, index, wantLog, wantIndex []byte
	}{
		{"no block yet", header, nil, header, nil},
		{"a whole block", whole, place, whole, place},
		{"a block without its place in the index", whole, nil, whole, place},
		{"half a place in the index", whole, place[:3], whole, place},
		{"half a block", whole[:90], nil, header, nil},
		{"half a block, the index ahead", whole[:90], place, header, nil},
		{"only the index has it", header, place, header, nil},
		{"a whole block is not cut off", withMore, nil, whole, place},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := DefaultLayout(t.TempDir())
			put(t, l, "blocks/blocks-1-10.log", []byte("a stride"))
			put(t, l, "blocks/blocks.log", c.log)
			put(t, l, "blocks/blocks.index", c.index)
			must[string](t)(l.JoinBlockLog())
			log, index := must[[]byte](t)(os.ReadFile(l.log())), must[[]byte](t)(os.ReadFile(l.index()))
			if !bytes.Equal(log, c.wantLog) || !bytes.Equal(index, c.wantIndex) {
				t.Errorf("got %d bytes of log and the index %v, want %d and %v",
					len(log), index, len(c.wantLog), c.wantIndex)
			}
		})
	}
}
