package firehose

import (
	"context"
	"errors"
	"iter"
	"os"
	"slices"
	"testing"
	"time"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/archive"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/readertest"
)

// openArchive returns a running archive with a store in the given folder.
func openArchive(t testing.TB, store string) *archive.Archive {
	t.Helper()
	return runArchive(t, archive.Config{Dir: t.TempDir(), Store: "file://" + store})
}

func runArchive(t testing.TB, cfg archive.Config) *archive.Archive {
	t.Helper()
	a, err := archive.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ran := make(chan struct{})
	go func() {
		defer close(ran)
		_ = a.Run(ctx) // Finish reports what it could not do
	}()
	t.Cleanup(func() {
		cancel()
		<-ran
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	})
	return a
}

func appendAll(t testing.TB, a *archive.Archive, blocks ...*block.Block) {
	t.Helper()
	for _, b := range blocks {
		if err := a.Append(b); err != nil {
			t.Fatal(err)
		}
	}
}

func finish(t testing.TB, a *archive.Archive) {
	t.Helper()
	if err := a.Finish(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// winningBranch returns the last block's ancestors, and that block.
func winningBranch(accepted []*block.Block) (branch []*block.Block) {
	for _, b := range slices.Backward(accepted) {
		if len(branch) == 0 || branch[len(branch)-1].Parent == b.ID {
			branch = append(branch, b)
		}
	}
	slices.Reverse(branch)
	return branch
}

func TestPublicRecordingWithForks(t *testing.T) {
	recording := readertest.Read(t, readertest.PublicPath(t, "savanna-forks.dmlog.gz"))
	checkForks(t, readertest.Decode(t, recording), []int{5, 1, 2})
}

func TestSyntheticForks(t *testing.T) {
	main := newChain("main", 215, 0)
	checkForks(t, slices.Concat(
		main[90:97], main.fork("across a bundle's end", 97, 103)[97:],
		main[97:150], main.fork("first", 150, 151)[150:], main.fork("second", 150, 150)[150:],
		main[150:200], main.fork("at a bundle's start", 200, 200)[200:],
		main[200:],
	), []int{7, 2, 1, 1})
}

// checkForks streams blocks as they are accepted, and then resumes from every cursor on three readers.
func checkForks(t *testing.T, accepted []*block.Block, wantUndos []int) {
	winner, store := winningBranch(accepted), t.TempDir()
	first, head := winner[0].Number(), winner[len(winner)-1].Number()
	a := openArchive(t, store)
	r := serve(t, Config{Source: a})

	var live, final held
	var events, finalEvents []Event
	var undos []int
	nextLive, nextFinal := pull(t, r.Client, Request{}), pull(t, r.Client, Request{FinalOnly: true})
	for _, b := range accepted {
		appendAll(t, a, b)
		var undone int
		for live.tip() != b.ID {
			e := nextLive()
			live.apply(t, e)
			if events = append(events, e); e.Step == Undo {
				undone++
			}
		}
		if undone > 0 {
			undos = append(undos, undone)
		}
		for span, _ := a.Span(); final.tip() != span.Final.ID; {
			e := nextFinal()
			final.apply(t, e)
			finalEvents = append(finalEvents, e)
		}
	}
	if !slices.Equal(undos, wantUndos) {
		t.Errorf("runs of UNDO: got %v, want %v", undos, wantUndos)
	}
	live.mustEqual(t, winner)
	final.mustEqual(t, winner[:winner[len(winner)-1].LIB-first+1])
	finish(t, a)

	sharing, apart := openArchive(t, store), openArchive(t, t.TempDir())
	for _, other := range []*archive.Archive{sharing, apart} {
		appendAll(t, other, winner...)
		finish(t, other)
	}
	for name, reader := range map[string]reader{
		"same reader":       r,
		"sharing the store": serve(t, Config{Source: sharing}),
		"asking the first":  serve(t, Config{Source: apart, AskPeers: r.ByID}),
	} {
		t.Run(name, func(t *testing.T) {
			for _, stream := range [][]Event{events, finalEvents} {
				var before held
				for i, e := range stream {
					before.apply(t, e)
					// Ten blocks are enough to get past any of the forks, and keep the test's time linear.
					stop := min(e.Number()+10, head)
					if i%25 == 0 || os.Getenv("ROUNDTABLE_FULL") != "" {
						stop = head
					}
					rest, err := collect(t.Context(), reader.Client, Request{Cursor: e.Cursor, Stop: uint64(stop)})
					if err != nil {
						t.Fatalf("after %s: %v", describe([]Event{e}), err)
					}
					after := slices.Clone(before)
					for _, e := range rest {
						after.apply(t, e)
					}
					after.mustEqual(t, winner[:stop-first+1])
				}
			}
		})
	}
}

func TestNoSeamBetweenFilesAndLiveBlocks(t *testing.T) {
	c := newChain("main", 900, 1000)
	a := openArchive(t, t.TempDir())
	appendAll(t, a, c[2:300]...)
	r := serve(t, Config{Source: a})
	type result struct {
		events []Event
		err    error
	}
	results := make(chan result)
	var streams int
	for n := 300; n < len(c); n++ { // while blocks move into bundles, and those to the store
		if n%50 == 0 {
			req := Request{Stop: 898, FinalOnly: n%100 == 0}
			streams++
			go func() {
				events, err := collect(t.Context(), r.Client, req)
				results <- result{events, err}
			}()
		}
		appendAll(t, a, c[n])
	}
	for range streams {
		res := <-results
		if res.err != nil {
			t.Fatal(res.err)
		}
		var got held
		for _, e := range res.events {
			got.apply(t, e)
		}
		got.mustEqual(t, c[2:899])
	}
}

func TestGapIsFilledFromAnotherReader(t *testing.T) {
	main := newChain("main", 320, 0)
	full, holed := openArchive(t, t.TempDir()), openArchive(t, t.TempDir())
	appendAll(t, full, main[2:]...)
	appendAll(t, holed, main.fork("lost", 91, 92)[2:]...)
	peer, r := serve(t, Config{Source: full}), serve(t, Config{Source: holed, Limits: Limits{GapTimeout: time.Hour}})
	var got held
	next := pull(t, r.Client, Request{})
	for len(got) < 91 {
		got.apply(t, next())
	}
	appendAll(t, holed, main[250:]...)

	impatient := serve(t, Config{Source: holed, Limits: Limits{GapTimeout: time.Nanosecond}})
	for _, finalOnly := range []bool{false, true} {
		events, err := collect(t.Context(), impatient.Client, Request{FinalOnly: finalOnly})
		wantError(t, err, connect.CodeUnavailable, "gap")
		for i, e := range events {
			if finalOnly && e.ID != main[i+2].ID {
				t.Errorf("the lost block %d was sent as final", e.Number())
			}
		}
	}

	for _, gap := range holed.Status().Gaps {
		for b, err := range peer.Final(t.Context(), gap.First, gap.Last) {
			if err == nil {
				err = holed.Fill(b)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	for got.tip() != main[320].ID {
		got.apply(t, next())
	}
	got.mustEqual(t, main[2:])
}

func TestReaderWithAStopBlockThatForks(t *testing.T) {
	main := newChain("main", 130, 0)
	a := runArchive(t, archive.Config{Dir: t.TempDir(), Store: "file://" + t.TempDir(), Start: 110, Stop: 120})
	r := serve(t, Config{Source: a})
	appendAll(t, a, main.fork("lost", 119, 123)[100:]...)
	follow := func(req Request) (*held, func() (Event, error, bool)) {
		next, stop := iter.Pull2(r.Stream(t.Context(), req))
		t.Cleanup(stop)
		return &held{}, next
	}
	live, nextLive := follow(Request{})
	final, nextFinal := follow(Request{FinalOnly: true})
	// read applies events until the client has n blocks, or the stream ends.
	read := func(h *held, next func() (Event, error, bool), n int) error {
		for len(*h) < n {
			e, err, _ := next()
			if err != nil {
				return err
			}
			h.apply(t, e)
		}
		return nil
	}
	if err := errors.Join(read(live, nextLive, 11), read(final, nextFinal, 1)); err != nil {
		t.Fatal(err)
	}
	appendAll(t, a, main[119:]...)
	if err := r.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantError(t, read(live, nextLive, 12), connect.CodeUnavailable, "head block 120 and final block 120")
	wantError(t, read(final, nextFinal, 12), connect.CodeUnavailable, "head block 120 and final block 120")
	live.mustEqual(t, main[110:121])
	final.mustEqual(t, main[110:121])
}
