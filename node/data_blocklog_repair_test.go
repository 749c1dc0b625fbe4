package node

import (
	"bytes"
	"encoding/binary"
	"os"
	"testing"

	"roundtable/test/kit"
)

// TestJoinBlockLog damages the ends of a block log as a kill between two writes does.
func TestJoinBlockLog(t *testing.T) {
	log, index := logHeader(3, 1), []byte(nil)
	var ends []int // end of each block in the log
	for n := range 5 {
		at := uint64(len(log))
		log = binary.LittleEndian.AppendUint64(append(log, bytes.Repeat([]byte{byte(n + 1)}, 100+n)...), at)
		index = binary.LittleEndian.AppendUint64(index, at)
		ends = append(ends, len(log))
	}
	for _, c := range []struct {
		name       string
		log, index int // bytes present
		blocks     int // blocks left; 0: nothing changes
	}{
		{"whole", len(log), len(index), 0},
		{"one block without its place in the index", len(log), 32, 5},
		{"three of them", len(log), 16, 5},
		{"half a place in the index", len(log), 37, 5},
		{"the index is ahead", ends[3], len(index), 4},
		{"half a block, the index ahead", ends[3] + 50, len(index), 4},
		{"a whole block without its position", ends[4] - 8, len(index), 4},
		{"half a block, the index behind", ends[3] + 50, 32, 3},
		{"the index is far ahead", ends[1] + 3, len(index), 2},
		{"one block, not whole", ends[0] - 1, 8, 0},
		{"no block", len(logHeader(3, 1)), 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := DefaultLayout(t.TempDir())
			put(t, l, "blocks/blocks.log", log[:c.log])
			put(t, l, "blocks/blocks.index", index[:c.index])
			change, err := l.JoinBlockLog()
			if err != nil || (change == "") != (c.blocks == 0) {
				t.Fatalf("%q, %v", change, err)
			}
			wantLog, wantIndex := log[:c.log], index[:c.index]
			if c.blocks > 0 {
				wantLog, wantIndex = log[:ends[c.blocks-1]], index[:8*c.blocks]
			}
			gotLog, gotIndex := must[[]byte](t)(os.ReadFile(l.log())), must[[]byte](t)(os.ReadFile(l.index()))
			if !bytes.Equal(gotLog, wantLog) || !bytes.Equal(gotIndex, wantIndex) {
				t.Errorf("%d bytes of the log and %d of the index are left, want %d and %d", len(gotLog), len(gotIndex), len(wantLog), len(wantIndex))
			}
			if change, err := l.JoinBlockLog(); change != "" || err != nil {
				t.Errorf("again: %q, %v", change, err)
			}
		})
	}

	// Zeros, as left by a power loss, are not positions.
	l := DefaultLayout(t.TempDir())
	put(t, l, "blocks/blocks.log", append(log[:ends[4]:ends[4]], make([]byte, 4096)...))
	put(t, l, "blocks/blocks.index", make([]byte, 40))
	if change, err := l.JoinBlockLog(); change != "" || err != nil {
		t.Errorf("zeros: %q, %v", change, err)
	}

	// After a clean stop, only what a full disk leaves is repaired.
	put(t, l, "blocks/blocks.index", index)
	for _, name := range []string{"state/shared_memory.bin", "state/chain_head.dat", "blocks/reversible/fork_db.dat"} {
		put(t, l, name, []byte("x"))
	}
	for _, c := range []struct {
		log  int
		want string
	}{{ends[1] + 3, ""}, {ends[3] + 50, "50 bytes and 1 blocks cut off"}} {
		put(t, l, "blocks/blocks.log", log[:c.log])
		if got, err := l.JoinBlockLog(); got != c.want || err != nil {
			t.Errorf("%d bytes after a clean stop: got %q and error %v, want %q", c.log, got, err, c.want)
		}
	}
}

func TestJoinAPrunedBlockLog(t *testing.T) {
	le := binary.LittleEndian
	log, index := logHeader(3|logPruned, 11), []byte(nil)
	ends := map[uint32]int{}
	for num := uint32(11); num <= 18; num++ {
		at := uint64(len(log))
		log, index = le.AppendUint64(append(log, bytes.Repeat([]byte{7}, 100)...), at), le.AppendUint64(index, at)
		ends[num] = len(log)
	}
	clear(log[ends[11]+20 : ends[13]+20]) // the hole begins and ends within blocks
	upTo := func(num uint32) []byte { return le.AppendUint32(bytes.Clone(log[:ends[num]]), num-14) }
	for name, c := range map[string]struct {
		log, index []byte
		last       uint32
	}{
		"whole":                              {upTo(18), index, 18},
		"the index is behind":                {upTo(18), index[:48], 18},
		"the index is ahead":                 {upTo(17), index, 17},
		"half a block in place of the count": {log[:ends[17]+50], index, 17},
		"a whole block without the count":    {log, index, 17},
	} {
		l := DefaultLayout(t.TempDir())
		put(t, l, "blocks/blocks.log", c.log)
		put(t, l, "blocks/blocks.index", c.index)
		must[string](t)(l.JoinBlockLog())
		if got := must[Contents](t)(l.Holds()); got.First != 15 || got.Last != c.last || got.Unindexed {
			t.Errorf("%s: got %+v, want the blocks 15 to %d", name, got, c.last)
		}
		if got, want := must[[]byte](t)(os.ReadFile(l.log())), upTo(c.last); !bytes.Equal(got, want) {
			t.Errorf("%s: got the log %x, want %x", name, got, want)
		}
	}
}

func TestJoinBlockLogAfterAPowerLoss(t *testing.T) {
	const blocks, size = 3 * maxTailBlocks, 200
	le := binary.LittleEndian
	build := func(flags uint32, blocks int) (log, index []byte) {
		log = logHeader(3|flags, 1)
		for range blocks {
			at := uint64(len(log))
			log, index = le.AppendUint64(append(log, bytes.Repeat([]byte{7}, size-8)...), at), le.AppendUint64(index, at)
		}
		if flags == logPruned {
			log = le.AppendUint32(log, uint32(blocks))
		}
		return log, index
	}
	for _, c := range []struct{ logZeros, indexZeros, lost int }{
		{900, 0, 5}, {0, 32, 0}, {900, 32, 5}, {900, 4096, 5}, {0, 8 * 2000, 0}, {size*2000 - 50, 32, 2000},
	} {
		for _, flags := range []uint32{0, logPruned} {
			log, index := build(flags, blocks)
			clear(log[len(log)-c.logZeros:])
			clear(index[len(index)-c.indexZeros:])
			l := DefaultLayout(t.TempDir())
			put(t, l, "blocks/blocks.log", log)
			put(t, l, "blocks/blocks.index", index)
			change := must[string](t)(l.JoinBlockLog())
			wantLog, wantIndex := build(flags, blocks-c.lost)
			if kit.ReadFile(t, l.log()) != string(wantLog) || kit.ReadFile(t, l.index()) != string(wantIndex) {
				t.Errorf("%+v, flags %x: got %q, want a sound log of %d blocks", c, flags, change, blocks-c.lost)
			}
		}
	}
}
