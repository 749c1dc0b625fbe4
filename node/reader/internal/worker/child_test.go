package worker

import (
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/firehose"
	"roundtable/node/reader/internal/readertest"
)

func newChain() *readertest.Chain { return &readertest.Chain{Transactions: 1} }

// expectServed checks that a reader serves the final blocks of a range.
func expectServed(t *testing.T, client *firehose.Client, first, last uint32) {
	t.Helper()
	var got []*block.Block
	for b, err := range client.Final(t.Context(), first, last) {
		must(t, err)
		got = append(got, b)
	}
	if diff := cmp.Diff(readertest.Decode(t, newChain().Run(first, last)), got); diff != "" {
		t.Fatal(diff)
	}
}

func TestReportsWhatItHasDone(t *testing.T) {
	t.Parallel()
	m, chain := newMember(t, "a"), newChain()
	p := m.start()
	lines := chain.Run(2, 205)
	m.piece(lines)
	expectServed(t, p.client(firehose.ClientConfig{}), 2, 203)
	want := wire.Reader{
		State: wire.ReaderRunning, Head: 205, HeadID: chain.ID(205).String(), HeadTime: "2025-05-08T06:15:02.500Z",
		First: 2, Final: 203, LastBundled: 199, LastUploaded: 199, Store: m.job.Store, Listen: p.address(),
		Counters: wire.ReaderCounters{
			Lines: 4 + 4*204, Bytes: uint64(len(lines)), Blocks: 204, Uploads: 2, Streams: 1, SentBlocks: 202,
		},
	}
	p.await(fmt.Sprintf("%+v", want), func(s wire.Reader) bool {
		want.Counters.SentBytes = max(s.Counters.SentBytes, 1)
		return cmp.Equal(want, s)
	})
	p.stop()
	if _, backlog, err := m.folder().Measure(); err != nil || backlog != 0 {
		t.Errorf("a clean end left a backlog of %d: %v", backlog, err)
	}
}

func TestOneChildPerFolder(t *testing.T) {
	t.Parallel()
	m := newMember(t, "a")
	m.start().awaitState(wire.ReaderRunning)
	second := m.start()
	<-second.done
	if second.cmd.ProcessState.Success() || !strings.Contains(second.stderr.String(), "another reader is using it") {
		t.Errorf("%v: %s", second.cmd.ProcessState, &second.stderr)
	}
}

func TestBadLineStopsOnlyTheReading(t *testing.T) {
	t.Parallel()
	m, chain := newMember(t, "a"), newChain()
	m.piece(slices.Concat(chain.Run(2, 150), []byte("DMLOG NOVELTY\n"), chain.Blocks(151, 160)))
	p := m.start()
	s := p.await("the upload", func(s wire.Reader) bool { return s.State == wire.ReaderFailed && s.LastUploaded == 99 })
	if !strings.Contains(s.Error, "0000000001.dmlog, line 601 ") || !strings.Contains(s.Error, "NOVELTY") || s.Hint == "" {
		t.Errorf("got %q with the hint %q", s.Error, s.Hint)
	}
	expectServed(t, p.client(firehose.ClientConfig{}), 2, 148)

	p.kill()
	p = m.start()
	p.awaitState(wire.ReaderFailed)
	p.mu.Lock()
	if slices.Contains(p.states, wire.ReaderRunning) {
		t.Errorf("after a restart, the manager would have started the node: %v", p.states)
	}
	p.mu.Unlock()

	// The way out that the hint describes, with a replay.
	must(t, os.Remove(filepath.Join(string(m.folder()), "0000000001.dmlog")))
	p.awaitState(wire.ReaderRunning)
	m.piece(chain.Run(161, 210))
	p.await("the gap", func(s wire.Reader) bool { return s.Head == 210 && len(s.Gaps) == 1 })
	m.piece(chain.Run(120, 215))
	p.await("the bundle", func(s wire.Reader) bool { return s.LastUploaded == 199 && s.Gaps == nil && s.Final == 213 })
	expectServed(t, p.client(firehose.ClientConfig{}), 2, 213)
}

func TestReadsWithoutItsPortAndItsStore(t *testing.T) {
	t.Parallel()
	m := newMember(t, "a")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	store := filepath.Join(m.job.Dir, "store")
	m.job.Listen, m.job.Store = taken.Addr().String(), "file://"+store
	m.piece(newChain().Run(2, 150))
	p := m.start()
	s := p.await("both errors", func(s wire.Reader) bool {
		return s.Head == 150 && s.LastBundled == 99 && s.ListenError != "" && s.StoreError != ""
	})
	if s.State != wire.ReaderRunning || s.Listen != "" || s.Spool.Files != 1 ||
		!strings.Contains(s.ListenError, "in use") {
		t.Errorf("got %+v", s)
	}

	must(t, taken.Close())
	must(t, os.Mkdir(store, 0o700))
	p.await("the recovery", func(s wire.Reader) bool {
		return s.LastUploaded == 99 && s.ListenError == "" && s.StoreError == "" && s.Counters.UploadFailures > 0
	})
	expectServed(t, p.client(firehose.ClientConfig{}), 2, 148)
}

func TestWaitsForItsCredentialsFile(t *testing.T) {
	t.Parallel()
	m := newMember(t, "a")
	m.job.EnvFile = filepath.Join(m.job.Dir, "store.env")
	p := m.start()
	s := p.awaitState(wire.ReaderFailed)
	if !strings.Contains(s.Error, "reader.env_file") || strings.Contains(s.Hint, "move") {
		t.Errorf("got %q with the hint %q", s.Error, s.Hint)
	}
	must(t, os.WriteFile(m.job.EnvFile, nil, 0o600))
	if s := p.awaitState(wire.ReaderRunning); s.Error != "" {
		t.Errorf("the error stays: %s", s.Error)
	}
}

func TestDamagedArchive(t *testing.T) {
	t.Parallel()
	m, chain := newMember(t, "a"), newChain()
	m.piece(chain.Run(2, 150))
	p := m.start()
	p.await("the upload", func(s wire.Reader) bool { return s.LastUploaded == 99 && s.Head == 150 })
	p.stop()
	blocks := filepath.Join(m.job.Dir, "blocks")
	must(t, os.WriteFile(filepath.Join(blocks, "checkpoint.json"), []byte("{"), 0o600))
	m.write(chain.Blocks(151, 210))

	// The way out that the hint describes, with a replay.
	m.job.StartBlock = 2
	p = m.start()
	if s := p.awaitState(wire.ReaderFailed); !strings.Contains(s.Hint, blocks) {
		t.Errorf("got %q with the hint %q", s.Error, s.Hint)
	}
	must(t, os.Rename(blocks, blocks+".damaged"))
	p.await("the gap", func(s wire.Reader) bool { return slices.Equal(s.Gaps, []wire.BlockRange{{From: 100, To: 150}}) })
	m.piece(chain.Run(90, 210))
	p.await("the bundle", func(s wire.Reader) bool { return s.LastUploaded == 199 && s.Gaps == nil })
	expectServed(t, p.client(firehose.ClientConfig{}), 2, 208)
}

func TestStopBlock(t *testing.T) {
	t.Parallel()
	m, chain := newMember(t, "a"), newChain()
	store := filepath.Join(m.job.Dir, "store")
	m.job.Store, m.job.StopBlock = "file://"+store, 102
	m.piece(chain.Run(2, 100))
	p := m.start()
	last := uint32(0)
	for event, err := range p.client(firehose.ClientConfig{}).Stream(t.Context(), firehose.Request{Start: 100}) {
		if err != nil {
			break
		}
		if last = event.Number(); last == 100 {
			m.write(chain.Blocks(101, 110))
		}
	}
	if last != 102 {
		t.Errorf("the stream ended after block %d", last)
	}

	// The store is away, so it must not finish, not even after a restart.
	for range 2 {
		p.await("the uploads", func(s wire.Reader) bool { return s.State == wire.ReaderStopping && s.StoreError != "" })
		if p.stop(); slices.Contains(p.states, wire.ReaderFinished) {
			t.Fatalf("states: %v", p.states)
		}
		p = m.start()
	}
	must(t, os.Mkdir(store, 0o700))
	for range 2 {
		p.awaitState(wire.ReaderFinished)
		var numbers []uint32
		files := m.stored()
		for _, name := range slices.Sorted(maps.Keys(files)) {
			numbers = append(numbers, files[name][len(files[name])-1].Number())
		}
		if !slices.Equal(numbers, []uint32{99, 100, 101, 102}) {
			t.Errorf("the store's files end with the blocks %v", numbers)
		}
		p.kill()
		p = m.start()
	}
	p.stop()

	// With a later stop block, it goes on without a replay: it has kept the lines of blocks 103 to 110.
	m.job.StopBlock = 199
	m.piece(chain.Run(111, 210))
	if s := m.start().awaitState(wire.ReaderFinished); s.LastUploaded != 199 {
		t.Errorf("got %+v", s)
	}
}

func TestStopBlockWaitsForAGap(t *testing.T) {
	t.Parallel()
	m, chain := newMember(t, "a"), newChain()
	m.job.StopBlock = 99
	m.piece(chain.Run(2, 40))
	m.piece(chain.Run(60, 120))
	p := m.start()
	p.await("the gap", func(s wire.Reader) bool { return s.Final == 99 && len(s.Gaps) == 1 })
	m.piece(chain.Run(30, 120))
	if s := p.awaitState(wire.ReaderFinished); s.LastUploaded != 99 || s.Gaps != nil {
		t.Errorf("got %+v", s)
	}
}
