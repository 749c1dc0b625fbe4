package node

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"

	"roundtable/test/kit"
)

// smallLog returns a block log that begins at block first, and its index.
func smallLog(first uint32, blocks int) (log, index []byte) {
	log = binary.LittleEndian.AppendUint32([]byte{3, 0, 0, 0}, first)
	log = append(append(log, bytes.Repeat([]byte{9}, 32)...), headerEnd...)
	for range blocks {
		at := uint64(len(log))
		log = binary.LittleEndian.AppendUint64(append(log, bytes.Repeat([]byte{7}, 100)...), at)
		index = binary.LittleEndian.AppendUint64(index, at)
	}
	return log, index
}

func TestSyncBlocksCountsOnlyCompleteBlocks(t *testing.T) {
	log, index := smallLog(11, 5)
	header, _ := smallLog(11, 0)
	for name, c := range map[string]struct {
		files map[string][]byte
		want  uint32
	}{
		"complete":           {map[string][]byte{"blocks.log": log, "blocks.index": index}, 15},
		"during an append":   {map[string][]byte{"blocks.log": log[:len(log)-30], "blocks.index": index}, 14},
		"only in the index":  {map[string][]byte{"blocks.log": log[:len(log)-108], "blocks.index": index}, 14},
		"no header yet":      {map[string][]byte{"blocks.log": nil}, 0},
		"after a stride":     {map[string][]byte{"blocks.log": header, "blocks-1-10.log": nil}, 10},
		"between two logs":   {map[string][]byte{"blocks-1-10.log": nil}, 10},
		"it keeps no blocks": {nil, math.MaxUint32},
	} {
		l := DefaultLayout(t.TempDir())
		for file, content := range c.files {
			put(t, l, "blocks/"+file, content)
		}
		if got, err := l.SyncBlocks(0); got != c.want || err != nil {
			t.Errorf("%s: got block %d and the error %v, want block %d", name, got, err, c.want)
		}
	}
}

func TestABlankIndexOfANewLogIsRebuilt(t *testing.T) {
	for name, c := range map[string]struct{ blocks, torn, indexBytes, want int }{
		"one block":    {blocks: 1, want: 1},
		"many blocks":  {blocks: 60, want: 60},
		"zeros":        {blocks: 60, indexBytes: 480, want: 60},
		"a torn block": {blocks: 60, torn: 30, want: 59},
		"no block":     {},
	} {
		log, _ := smallLog(1, c.blocks)
		l := DefaultLayout(t.TempDir())
		put(t, l, "blocks/blocks.log", log[:len(log)-c.torn])
		put(t, l, "blocks/blocks.index", make([]byte, c.indexBytes))
		change := must[string](t)(l.JoinBlockLog())
		wantLog, wantIndex := smallLog(1, c.want)
		if kit.ReadFile(t, l.log()) != string(wantLog) || kit.ReadFile(t, l.index()) != string(wantIndex) {
			t.Errorf("%s: got %q, want a sound log of %d blocks", name, change, c.want)
		}
	}
}
