package follow

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"sync"
	"testing"
	"time"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/readertest"
	"roundtable/test/kit"
)

// sink is a Sink that can fail, and lose what was not synced.
type sink struct {
	mu                 sync.Mutex
	blocks             []*block.Block
	synced             int
	appendErr, syncErr error
}

func (s *sink) Append(b *block.Block) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.appendErr == nil {
		s.blocks = append(s.blocks, b)
	}
	return s.appendErr
}

func (s *sink) Sync() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.syncErr == nil {
		s.synced = len(s.blocks)
	}
	return s.syncErr
}

// reset forgets the blocks, and sets the errors of later calls.
func (s *sink) reset(appendErr, syncErr error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.blocks, s.appendErr, s.syncErr = nil, appendErr, syncErr
}

func (s *sink) all() []*block.Block {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blocks
}

// fixture is a folder with a manager that rotates, a nodeos that writes, and a Follower.
type fixture struct {
	*Follower
	t      *testing.T
	folder Folder
	chain  readertest.Chain
	sink   sink
	stop   func()
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	return &fixture{t: t, folder: In(t.TempDir()), chain: readertest.Chain{Transactions: 2}}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) create(checkpointBytes int64) {
	var err error
	f.Follower, err = New(Config{
		Folder: f.folder, Sink: &f.sink, CheckpointBytes: checkpointBytes, Log: slog.New(slog.DiscardHandler),
	})
	f.must(err)
}

// start runs a new Follower until stop.
func (f *fixture) start(checkpointBytes int64) {
	f.create(checkpointBytes)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f.Run(ctx) })
	f.stop = func() {
		cancel()
		running.Wait()
	}
	f.t.Cleanup(f.stop)
}

// write appends through the link.
func (f *fixture) write(lines []byte) {
	file, err := os.OpenFile(f.folder.Link(), os.O_WRONLY|os.O_APPEND, 0)
	f.must(err)
	defer file.Close()
	_, err = file.Write(lines)
	f.must(err)
}

// piece rotates and writes.
func (f *fixture) piece(lines ...[]byte) {
	f.must(f.folder.Rotate())
	f.write(bytes.Join(lines, nil))
}

func (f *fixture) await(what string, done func() bool) {
	f.t.Helper()
	kit.AwaitValue(f.t, time.Minute, what, f.Status, func(Status) bool { return done() })
}

func (f *fixture) awaitBlock(number uint32) {
	f.t.Helper()
	f.await("a block", func() bool {
		blocks := f.sink.all()
		return len(blocks) > 0 && blocks[len(blocks)-1].Number() == number
	})
}

func (f *fixture) awaitFailure() *Failure {
	f.t.Helper()
	f.await("a failure", func() bool { return f.Status().Failure != nil })
	return f.Status().Failure
}

func (f *fixture) awaitRecovery() {
	f.t.Helper()
	f.await("the recovery", func() bool { return f.Status().Failure == nil })
}

func (f *fixture) awaitNeedsRestart() {
	f.t.Helper()
	f.await("the request for a restart", func() bool { return f.Status().NeedsRestart })
}

// expect waits for the blocks of some ranges, and checks that the sink got exactly those, correctly decoded.
func (f *fixture) expect(ranges ...[2]uint32) {
	f.t.Helper()
	var want []*block.Block
	for _, r := range ranges {
		want = append(want, readertest.Decode(f.t, f.chain.Run(r[0], r[1]))...)
	}
	f.awaitBlock(want[len(want)-1].Number())
	got := f.sink.all()
	for i, b := range want {
		if i == len(got) || got[i].Header != b.Header || !bytes.Equal(got[i].Payload, b.Payload) {
			f.t.Fatalf("entry %d of %d is not block %d", i, len(got), b.Number())
		}
	}
	f.awaitRecovery()
	if f.Status().NeedsRestart {
		f.t.Error("it still asks for a restart")
	}
}
