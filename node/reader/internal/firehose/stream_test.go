package firehose

import (
	"errors"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/bstream"
)

func TestStartAndStop(t *testing.T) {
	c := newChain("main", 100, 0)
	for name, test := range map[string]struct {
		req  Request
		want string
	}{
		"all":                      {Request{}, "+10..100"},
		"raised to the first":      {Request{Start: 3, Stop: 11}, "+10 +11 end"},
		"one block":                {Request{Start: 20, Stop: 20}, "+20 end"},
		"back from the head":       {Request{Start: -2}, "+98 +99 +100"},
		"back beyond the first":    {Request{Start: math.MinInt64, Stop: 10}, "+10 end"},
		"final":                    {Request{Start: 50, FinalOnly: true}, "=50..98"},
		"final with a stop":        {Request{Start: 50, Stop: 98, FinalOnly: true}, "=50..98 end"},
		"stop is not yet final":    {Request{Start: 98, Stop: 99, FinalOnly: true}, "=98"},
		"stop beyond 32 bits":      {Request{Start: 100, Stop: 1<<32 + 100}, "+100"},
		"after the head":           {Request{Start: 101}, ""},
		"after the stop":           {Request{Start: 21, Stop: 20}, "invalid_argument"},
		"raised to after the stop": {Request{Start: 2, Stop: 9}, "invalid_argument"},
		"relative, after the stop": {Request{Start: -1, Stop: 98}, "invalid_argument"},
		"start beyond 32 bits":     {Request{Start: 1<<32 + 20}, "invalid_argument"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				watch(t, serveInBubble(t, Config{Source: newMemory(c[10:]...)}).Client, test.req).expect(test.want)
			})
		})
	}
}

func TestStreamWaitsForTheFirstBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		w := watch(t, serveInBubble(t, Config{Source: m}).Client, Request{})
		time.Sleep(time.Hour) // no timeout may end a stream that has nothing to send
		w.expect("")
		m.add(newChain("main", 8, 0)[7:]...)
		w.expect("+7 +8")
	})
}

func TestForksAroundStartAndStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		main := newChain("main", 20, 0)
		lost := main.fork("lost", 11, 13)
		m := newMemory(lost[2:13]...)
		r := serveInBubble(t, Config{Source: m})
		fromLost := watch(t, r.Client, Request{Start: 12})
		toLost := watch(t, r.Client, Request{Start: 10, Stop: 13})
		beyond := watch(t, r.Client, Request{Start: 10, Stop: 14})
		final := watch(t, r.Client, Request{Start: 10, Stop: 13, FinalOnly: true})
		m.add(lost[13])
		fromLost.expect("+12 +13")
		toLost.expect("+10..13 end")
		beyond.expect("+10..13")
		final.expect("")

		m.add(main[11]) // the head goes back
		fromLost.expect("-13 -12")
		beyond.expect("-13 -12 -11 +11")
		afterUndo := fromLost.cursor()
		m.add(main[12:]...)
		fromLost.expect("+12..20")
		beyond.expect("+12 +13 +14 end")
		final.expect("=10..13 end")
		if final.events[3].ID != main[13].ID {
			t.Error("the final-only stream has the lost stop block")
		}

		watch(t, r.Client, Request{Cursor: afterUndo, Start: 3, Stop: 12}).expect("+12 end")
		again := watch(t, r.Client, Request{Cursor: toLost.cursor(), Stop: 13})
		again.expect("-13 -12 -11 +11 +12 +13 end")
		watch(t, r.Client, Request{Cursor: again.cursor(), Stop: 13}).expect("end")
		watch(t, r.Client, Request{Cursor: again.cursor(), Stop: 12}).expect("invalid_argument")
	})
}

func TestGap(t *testing.T) {
	for name, gap := range map[string]uint32{"in history": 40, "near the head": 97} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newChain("main", 120, 0)
				m := newMemory(c[2:101]...)
				m.gap[gap] = true
				r := serveInBubble(t, Config{Source: m})
				first := watch(t, r.Client, Request{Start: int64(gap) - 1})
				first.expect(describe([]Event{{Block: c[gap-1], Step: New}}))
				for _, b := range c[101:] { // new blocks must not renew the timeout
					m.add(b)
					time.Sleep(time.Second)
				}
				first.expect("unavailable")
				wantError(t, first.err, connect.CodeUnavailable, "gap")

				second := watch(t, r.Client, Request{Cursor: first.cursor(), Stop: uint64(gap)})
				second.expect("")
				m.change(func() { clear(m.gap) })
				second.expect(describe([]Event{{Block: c[gap], Step: New}}) + " end")
			})
		})
	}
}

func TestSourceErrorIsNeitherNotFoundNorShown(t *testing.T) {
	c := newChain("main", 100, 0)
	m := newMemory(c[2:]...)
	m.failure = errors.New("s3://private-bucket is away")
	r := serve(t, Config{Source: m})
	_, old := collect(t.Context(), r.Client, Request{})
	_, recent := collect(t.Context(), r.Client, Request{Start: -1})
	_, fetched := r.ByID(t.Context(), c[5].ID)
	for _, err := range []error{old, recent, fetched} {
		wantError(t, err, connect.CodeUnavailable, "retry")
		if errors.Is(err, block.ErrNotFound) || strings.Contains(err.Error(), "private-bucket") {
			t.Errorf("got %v", err)
		}
	}
}

// relayer reads sf.bstream.v1.BlockStream. The function that it returns checks the next blocks.
func relayer(t *testing.T, c *Client, burst int64) func(...*block.Block) {
	t.Helper()
	stream, err := connect.NewClient[bstream.BlockRequest, bstream.Block](authClient{c}, c.url+relayPath,
		connect.WithGRPC()).
		CallServerStream(t.Context(), connect.NewRequest(&bstream.BlockRequest{Burst: burst, Requester: "test"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = stream.Close() })
	stream.ResponseHeader() // waits until the start is fixed
	return func(blocks ...*block.Block) {
		t.Helper()
		for _, want := range blocks {
			if !stream.Receive() {
				t.Fatal(stream.Err())
			}
			got, number := stream.Msg(), uint64(want.Number())
			if got.Id != want.ID.String() || got.ParentId != want.Parent.String() || got.Number != number ||
				got.ParentNum != number-1 || got.LibNum != uint64(want.LIB) || !got.Timestamp.AsTime().Equal(want.Time) ||
				got.Payload.TypeUrl != block.TypeURL || string(got.Payload.Value) != string(want.Payload) {
				t.Fatalf("got %v, want %+v", got, want.Header)
			}
		}
	}
}

func TestRelayerBurst(t *testing.T) {
	c := newChain("main", 101, 0)
	for burst, first := range map[int64]int{
		0: 101, 1: 100, 60: 41, 1000: 10, math.MaxInt64: 10, -1: 98, -50: 50, -3: 10, -500: 101, math.MinInt64: 101,
	} {
		m := newMemory(c[10:101]...)
		expect := relayer(t, serve(t, Config{Source: m}).Client, burst)
		m.add(c[101])
		expect(c[first:]...)
	}
}

func TestRelayerGetsParentsFirst(t *testing.T) {
	main := newChain("main", 16, 0)
	lost := main.fork("lost", 11, 14)
	m := newMemory(lost[2:]...)
	r := serve(t, Config{Source: m})
	withBurst, without := relayer(t, r.Client, 1), relayer(t, r.Client, 0)
	withBurst(lost[14])
	m.add(main[11:]...)
	withBurst(main[11:]...)
	without(main[11:]...)
}

func TestRelayerGetsWhatItMissedDuringARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 131, 0)
		m := newMemory(c[2:101]...)
		r := serveInBubble(t, Config{Source: m, Restarted: true})
		m.add(c[101:131]...)
		relayer(t, r.Client, 0)(c[98-recentBlocks : 131]...)

		time.Sleep(2 * relayerRetention)
		newcomer := relayer(t, r.Client, 0)
		m.add(c[131])
		newcomer(c[131])
	})
}

func TestHistoryWaitsForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 52, 0)
		cursor := cursorAt(t, serveInBubble(t, Config{Source: newMemory(c[2:]...)}).Client, 30)
		m := newMemory(c[50:]...)
		m.span.Earliest, m.span.Searching = block.First, true
		r := serveInBubble(t, Config{Source: m})
		expectHealth := func(want grpchealth.Status) {
			t.Helper()
			got, err := healthChecker{r.Server}.Check(t.Context(), &grpchealth.CheckRequest{})
			if err != nil || got.Status != want {
				t.Errorf("the health is %v, %v; want %v", got, err, want)
			}
		}
		expectHealth(grpchealth.StatusNotServing)
		watch(t, r.Client, Request{Start: 51}).expect("+51 +52")
		impatient := []*watcher{watch(t, r.Client, Request{Start: 20}), watch(t, r.Client, Request{Cursor: cursor})}
		time.Sleep(r.limits.GapTimeout)
		for _, w := range impatient {
			w.expect("unavailable")
		}

		first, old := watch(t, r.Client, Request{}), watch(t, r.Client, Request{Start: 20})
		resumed := watch(t, r.Client, Request{Cursor: cursor})
		m.change(func() {
			for _, b := range c[10:50] {
				m.branch[b.Number()] = b
			}
			m.span.First, m.span.Earliest, m.span.Searching = 10, 0, false
		})
		first.expect("+10..52")
		old.expect("+20..52")
		resumed.expect("+31..52")
		expectHealth(grpchealth.StatusServing)
	})
}
