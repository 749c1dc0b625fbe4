package blocktime

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"net/url"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/node/nodeapi"
)

var genesis = chain.SlotAt(time.Date(2018, 6, 8, 0, 0, 0, 0, time.UTC).UnixMilli())

// fakeChain is a chain that is stored as its gaps.
type fakeChain struct {
	earliest, head uint32
	gaps           []gap
	calls          int
	change         func(*nodeapi.BlockInfo) error // if set, it is applied to every answer
}

// gap says that missed slots were missed in all before block num.
type gap struct{ num, missed uint32 }

func (c *fakeChain) miss(beforeNum, slots uint32) {
	if len(c.gaps) > 0 {
		slots += c.gaps[len(c.gaps)-1].missed
	}
	c.gaps = append(c.gaps, gap{beforeNum, slots})
}

func (c *fakeChain) slot(num uint32) chain.Slot {
	slot := genesis + chain.Slot(num-1)
	if i := sort.Search(len(c.gaps), func(i int) bool { return c.gaps[i].num > num }); i > 0 {
		slot += chain.Slot(c.gaps[i-1].missed)
	}
	return slot
}

func timeOf(s chain.Slot) nodeapi.Time { return nodeapi.Time{Time: time.UnixMilli(s.UnixMilli())} }

func (c *fakeChain) Info(context.Context) (nodeapi.Info, error) {
	c.calls++
	return nodeapi.Info{HeadNum: c.head, HeadTime: timeOf(c.slot(c.head)), LIBNum: c.head - 2, Earliest: c.earliest}, nil
}

func (c *fakeChain) BlockInfo(_ context.Context, num uint32) (b nodeapi.BlockInfo, err error) {
	c.calls++
	if num < max(c.earliest, 1) || num > c.head {
		return b, nodeapi.ErrUnknownBlock
	}
	b = nodeapi.BlockInfo{Num: num, ID: fmt.Sprint("id", num), Time: timeOf(c.slot(num)), Producer: "bp"}
	if c.change != nil {
		err = c.change(&b)
	}
	return b, err
}

// search checks the result for one slot, and returns the number of calls, get_info included.
func (c *fakeChain) search(t *testing.T, slot chain.Slot) int {
	t.Helper()
	c.calls = 0
	info, _ := c.Info(t.Context())
	found, err := Search(t.Context(), c, info, slot)
	num := found.Block.Num
	switch {
	case err != nil:
		t.Fatalf("slot %d: %v", slot, err)
	case c.slot(num) > slot || num < c.head && c.slot(num+1) <= slot:
		t.Fatalf("slot %d: got block %d, of slot %d", slot, num, c.slot(num))
	case (found.Next != nil) != (c.slot(num) < slot) || found.Next != nil && found.Next.Num != num+1:
		t.Fatalf("slot %d: block %d of slot %d is followed by %+v", slot, num, c.slot(num), found.Next)
	case c.calls > 3+2*bits.Len32(c.head):
		t.Fatalf("slot %d: %d calls", slot, c.calls)
	}
	return c.calls
}

func TestEverySlotOfSmallChains(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		c := &fakeChain{head: 3 + r.Uint32N(100)}
		c.earliest = r.Uint32N(c.head + 1)
		for num := 2 + r.Uint32N(5); num <= c.head; num += 1 + r.Uint32N(uint32(1+seed%30)) {
			c.miss(num, 1+r.Uint32N(1<<r.IntN(8)))
		}
		for slot := c.slot(max(c.earliest, 1)); slot <= c.slot(c.head); slot++ {
			c.search(t, slot)
		}
	}
}

func TestAChainWithoutGapsNeedsOneBlock(t *testing.T) {
	c := &fakeChain{earliest: 1, head: 450_000_000}
	if calls := c.search(t, c.slot(12345)); calls != 2 {
		t.Errorf("%d calls", calls)
	}
}

// The chain has 450 million blocks, calm and troubled months, single missed slots, missed windows, and halts.
func TestCallsOnAMainNet(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	c := &fakeChain{earliest: 1, head: 450_000_000}
	c.miss(2, 200_000) // the genesis block is older than the launch
	for num, apart := uint32(3), uint32(5000); num < c.head; num += 1 + r.Uint32N(2*apart) {
		if r.Uint32N(5_000_000) < apart {
			apart = []uint32{250, 2000, 5000, 50_000}[r.IntN(4)]
		}
		switch kind := r.IntN(100_000); {
		case kind < 2:
			c.miss(num, 7200+r.Uint32N(30_000))
		case kind < 30_000:
			c.miss(num, chain.WindowSlots)
		default:
			c.miss(num, 1+r.Uint32N(3))
		}
	}
	span := uint64(c.slot(c.head) - genesis)
	t.Logf("%d gaps, %.2f%% of the slots missed", len(c.gaps), 100-100*float64(c.head)/float64(span))
	for _, test := range []struct {
		name          string
		slot          func() chain.Slot
		median, worst int
	}{
		{"any time", func() chain.Slot { return genesis + chain.Slot(r.Uint64N(span)) }, 7, 35},
		{"the last day", func() chain.Slot { return c.slot(c.head) - chain.Slot(r.IntN(172_800)) }, 5, 12},
		{"a missed slot", func() chain.Slot { return c.slot(c.gaps[r.IntN(len(c.gaps))].num) - 1 }, 8, 35},
	} {
		calls := make([]int, 10_000)
		for i := range calls {
			calls[i] = c.search(t, test.slot())
		}
		slices.Sort(calls)
		median, worst := calls[len(calls)/2], calls[len(calls)-1]
		t.Logf("%s: median %d calls, 99th percentile %d, worst %d", test.name, median, calls[len(calls)*99/100], worst)
		if median > test.median || worst > test.worst {
			t.Errorf("%s: want at most %d and %d", test.name, test.median, test.worst)
		}
	}
}

func TestSearchEndsWhateverTheNodeAnswers(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	c := &fakeChain{earliest: 1, head: 1_000_000}
	c.miss(500_000, 100_000)
	c.change = func(b *nodeapi.BlockInfo) error {
		b.Time = timeOf(slotOf(*b) + chain.Slot(r.IntN(2000)) - 1000)
		return nil
	}
	inconsistent := 0
	for range 1000 {
		c.calls = 0
		info, _ := c.Info(t.Context())
		_, err := Search(t.Context(), c, info, genesis+2000+chain.Slot(r.IntN(1_000_000)))
		if errors.Is(err, errInconsistent) {
			inconsistent++
		}
		if c.calls > 64 {
			t.Fatalf("%d calls", c.calls)
		}
	}
	if inconsistent == 0 {
		t.Error("no answer was found inconsistent")
	}
}

func lookUp(t *testing.T, local Node, query string) (wire.BlockLookup, error) {
	t.Helper()
	values, err := url.ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	return newService("m1", local, func() time.Time { return timeOf(genesis).Add(time.Hour) }).lookUp(t.Context(), values)
}

// shortChain has the blocks 11 (00:00:05) to 100 (00:00:55.5), and no block from 00:00:10 to 00:00:15.5.
func shortChain() *fakeChain {
	c := &fakeChain{earliest: 11, head: 100}
	c.miss(21, 12)
	return c
}

func TestLookups(t *testing.T) {
	for query, want := range map[string]string{
		"num=11":                           "11 at 00:00:05.000 true",
		"num=99":                           "99 at 00:00:55.000 false",
		"at=2018-06-08T00:00:05Z":          "11 at 00:00:05.000 true",
		"at=2018-06-08T00:00:09.999":       "20 at 00:00:09.500 true",
		"at=2018-06-08T02:00:16%2B02:00":   "21 at 00:00:16.000 true",
		"at=2018-06-08+00:00:16+UTC":       "21 at 00:00:16.000 true",
		"at=2018-06-08T00:00:55.700Z":      "100 at 00:00:55.500 false",
		"at=2018-06-08+00:00:10Z":          "20 at 00:00:09.500 true, 12 missed before 21",
		"at=2018-06-08T00:00:15.999Z":      "20 at 00:00:09.500 true, 12 missed before 21",
		"at=2018-06-07T19:00:12.000-05:00": "20 at 00:00:09.500 true, 12 missed before 21",
	} {
		c := shortChain()
		v, err := lookUp(t, c, query)
		if err != nil {
			t.Errorf("%s: %v", query, err)
			continue
		}
		got := fmt.Sprintf("%d at %s %v", v.Block.Num, v.Block.Time[11:23], v.Block.Irreversible)
		if v.Gap != nil {
			got += fmt.Sprintf(", %d missed before %d", v.Gap.MissedSlots, v.Gap.Next.Num)
		}
		if got != want || v.Calls != c.calls || v.Member != "m1" || (v.At != "") != strings.HasPrefix(query, "at") {
			t.Errorf("%s: %s after %d calls, want %s: %+v", query, got, c.calls, want, v)
		}
	}
}

func TestRefusals(t *testing.T) {
	broken := shortChain()
	broken.change = func(*nodeapi.BlockInfo) error { return errors.New("connection refused") }
	const early = "before the earliest block on m1: block 11 at 2018-06-08T00:00:05.000Z"
	for _, test := range []struct {
		node              Node
		query, code, text string
	}{
		{shortChain(), "", wire.CodeBadInput, "either"},
		{shortChain(), "at=2018-06-08&num=1", wire.CodeBadInput, "either"},
		{shortChain(), "num=1&num=2", wire.CodeBadInput, "once"},
		{shortChain(), "num=0", wire.CodeBadInput, "not a block number"},
		{shortChain(), "num=4294967296", wire.CodeBadInput, "not a block number"},
		{shortChain(), "at=", wire.CodeBadInput, "not a time"},
		{shortChain(), "at=2018-06-08T02:00:16+02:00", wire.CodeBadInput, "not a time"},
		{shortChain(), "num=10", wire.CodeBlockTooEarly, early},
		{shortChain(), "at=2018-06-08T00:00:04.999Z", wire.CodeBlockTooEarly, early},
		{shortChain(), "at=0001-01-01", wire.CodeBlockTooEarly, early},
		{shortChain(), "num=101", wire.CodeBlockNotYet, "after the newest block on m1: block 100"},
		{shortChain(), "at=2018-06-08T00:00:56Z", wire.CodeBlockNotYet, "after the newest block"},
		{shortChain(), "at=9999-12-31", wire.CodeBlockNotYet, "in the future"},
		{shortChain(), "at=2018-06-09", wire.CodeBlockNotYet, "the estimate is block 172"},
		{nil, "num=1", wire.CodeBlockUnavailable, "witness"},
		{broken, "at=2018-06-08T00:00:30Z", wire.CodeBlockUnavailable, "connection refused"},
	} {
		_, err := lookUp(t, test.node, test.query)
		e, ok := errors.AsType[*wire.Error](err)
		if !ok || e.Code != test.code || !strings.Contains(e.Message, test.text) || e.Hint == "" {
			t.Errorf("%s: %#v, want %s: %s", test.query, err, test.code, test.text)
		}
	}
}

func TestAFutureTimeIsEstimatedOnRequest(t *testing.T) {
	info, _ := shortChain().Info(t.Context())
	got, err := lookUp(t, shortChain(), "estimate=true&at="+wire.FormatTime(info.HeadTime.Add(24*time.Hour)))
	if want := info.HeadNum + 172_800; err != nil || got.Estimate != want || got.Block.Num != 0 {
		t.Errorf("got %+v and error %v, want only the estimate %d", got, err, want)
	}
	if got, err := lookUp(t, shortChain(), "estimate=true&at=9999-12-31"); err == nil {
		t.Errorf("got %+v, want an error for a time beyond the last block number", got)
	}
}
