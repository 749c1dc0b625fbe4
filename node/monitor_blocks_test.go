package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

// fakeChain is a node's best chain, which may switch forks and become shorter.
type fakeChain struct {
	blocks []nodeapi.BlockInfo // the block at index i has number i+1
	next   int
}

func (c *fakeChain) grow() {
	n, prev := uint32(len(c.blocks)+1), ""
	if n > 1 {
		prev = c.blocks[n-2].ID
	}
	c.next++
	c.blocks = append(c.blocks, nodeapi.BlockInfo{Num: n, ID: fmt.Sprintf("%08x-%d", n, c.next), Previous: prev, Producer: "eosio",
		Time: nodeapi.Time{Time: time.UnixMilli(chain.Slot(c.next + 1000).UnixMilli())}})
}

func (c *fakeChain) get(_ context.Context, num uint32) (nodeapi.BlockInfo, error) {
	if num == 0 || int(num) > len(c.blocks) {
		return nodeapi.BlockInfo{}, &nodeapi.APIError{Name: "unknown_block_exception"}
	}
	return c.blocks[num-1], nil
}

func (c *fakeChain) info() nodeapi.Info {
	b := c.blocks[len(c.blocks)-1]
	return nodeapi.Info{HeadNum: b.Num, HeadID: b.ID, HeadTime: b.Time}
}

// TestFollowerReportsTheBestChain: after enough polls the last report for each number since the first is the block on the chain, and no block
// is reported twice in a row for its number.
func TestFollowerReportsTheBestChain(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &fakeChain{}
		for range rapid.IntRange(1, 50).Draw(t, "before") {
			c.grow()
		}
		first := len(c.blocks)
		last := map[uint32]string{}
		f := &follower{get: c.get, maxGap: 240, report: func(info nodeapi.BlockInfo) {
			b, producer := info.Block(), info.Producer
			if last[b.Num] == b.ID || producer != "eosio" || b.Slot == 0 {
				t.Fatalf("%+v again, or incomplete", b)
			}
			last[b.Num] = b.ID
		}}
		poll := func() {
			if err := f.follow(context.Background(), c.info()); err != nil {
				t.Fatal(err)
			}
		}
		poll()
		for range rapid.IntRange(0, 40).Draw(t, "steps") {
			if back := rapid.IntRange(0, 12).Draw(t, "fork"); back < 6 {
				c.blocks = c.blocks[:max(first, len(c.blocks)-back)]
			}
			for range rapid.IntRange(0, 20).Draw(t, "grow") {
				c.grow()
			}
			poll()
		}
		c.grow()
		for range 100 {
			poll()
		}
		for i, b := range c.blocks {
			if i+1 >= first && last[b.Num] != b.ID {
				t.Fatalf("#%d: reported %q last, on the chain is %q (began at %d)", b.Num, last[b.Num], b.ID, first)
			}
		}
	})
}

func TestFollowerSkipsLongGaps(t *testing.T) {
	c := &fakeChain{}
	c.grow()
	n := 0
	f := &follower{get: c.get, maxGap: 100, report: func(nodeapi.BlockInfo) { n++ }}
	if err := f.follow(t.Context(), c.info()); err != nil || n != 1 {
		t.Fatal(n, err)
	}
	for range 5000 {
		c.grow()
	}
	var calls int
	for calls = 0; f.tip < 5001; calls++ {
		if err := f.follow(t.Context(), c.info()); err != nil {
			t.Fatal(err)
		}
	}
	if n != 101 || f.skipped != 4900 || calls != 4 || len(f.seen) > maxRememberedBlocks {
		t.Errorf("%d reports, %d skipped, %d calls", n, f.skipped, calls)
	}
	_, err := f.get(t.Context(), 0)
	if err == nil {
		t.Error("no block 0")
	}
}

func TestStalled(t *testing.T) {
	now := time.UnixMilli(chain.Slot(12 * 1000).UnixMilli()) // the first slot of a window
	at := func(slots int) time.Time { return now.Add(time.Duration(slots) * 500 * time.Millisecond) }
	head := func(slots int) chain.Slot { return chain.Slot(12*1000 + slots) }
	one, three := []string{"us"}, []string{"us", "b", "c"} // window 1000 is b's: 1000 % 3 == 1
	for _, c := range []struct {
		name     string
		schedule []string
		head     chain.Slot
		since    time.Time
		now      time.Time
		want     bool
	}{
		{"head is fresh", one, head(-1), at(-100), at(0), false},
		{"five slots missed", one, head(-6), at(-100), at(0), false},
		{"six slots missed", one, head(-7), at(-100), at(0), true},
		{"just resumed on an old head", one, head(-1000), at(-3), at(0), false},
		{"resumed and nothing came", one, head(-1000), at(-9), at(0), true},
		{"pause state unknown", one, head(-1000), time.Time{}, at(0), false},
		{"the others' windows", three, head(-1), at(-100), at(23), false},
		{"ours after theirs", three, head(23), at(-100), at(31), true},
		{"one lap and more", three, head(-5000), at(-6000), at(0), true},
		{"no schedule", nil, head(-5000), at(-6000), at(0), false},
	} {
		if got := stalled(c.schedule, []string{"us"}, c.head, c.since, c.now, 6); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// TestFollowerLooksBack: the blocks before the first head are also reported, if the node has them.
func TestFollowerLooksBack(t *testing.T) {
	for _, c := range []struct {
		name                  string
		back, earliest, lacks uint32
		want                  uint32 // first number reported
	}{
		{name: "as many as wanted", back: 40, want: 60},
		{name: "no more than the chain has", back: 200, want: 1},
		{name: "the node began with a chain snapshot", back: 40, earliest: 90, want: 90},
		{name: "it does not say so", back: 40, lacks: 90, want: 100},
		{name: "none", want: 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := &fakeChain{}
			for range 100 {
				all.grow()
			}
			var got []uint32
			f := &follower{maxGap: 240, back: c.back, report: func(b nodeapi.BlockInfo) { got = append(got, b.Num) }}
			f.get = func(ctx context.Context, num uint32) (nodeapi.BlockInfo, error) {
				if num <= c.lacks {
					num = 0
				}
				return all.get(ctx, num)
			}
			info := all.info()
			info.Earliest = c.earliest
			for range 2 {
				if err := f.follow(t.Context(), info); err != nil {
					t.Fatal(err)
				}
			}
			if len(got) != int(100-c.want+1) || got[0] != c.want || got[len(got)-1] != 100 {
				t.Errorf("reported %v", got)
			}
		})
	}
}

func TestFollowerSkipsBlocksThatAreGone(t *testing.T) {
	c, newest := &fakeChain{}, uint32(0)
	info := func() nodeapi.Info { // of a node without a block log
		i := c.info()
		i.LIBNum, i.Earliest = i.HeadNum-2, i.HeadNum-1
		return i
	}
	f := &follower{maxGap: 264, report: func(b nodeapi.BlockInfo) { newest = b.Num }}
	f.get = func(ctx context.Context, num uint32) (nodeapi.BlockInfo, error) {
		if num < info().Earliest {
			return nodeapi.BlockInfo{}, nodeapi.ErrUnknownBlock
		}
		return c.get(ctx, num)
	}
	for range 2 {
		for range 60 {
			c.grow()
		}
		if err := f.follow(t.Context(), info()); err != nil || newest != info().HeadNum {
			t.Errorf("got block %d and error %v, want the head %d", newest, err, info().HeadNum)
		}
	}
}
