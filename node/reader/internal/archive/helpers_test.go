package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// tester is what testing.T and rapid.T have in common.
type tester interface {
	Helper()
	Fatalf(format string, args ...any)
	Context() context.Context
}

func must(t tester, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func equal[T any](t tester, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}

func wantError(t tester, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func idOf(branch string, number uint32) block.ID {
	id := block.ID(sha256.Sum256(fmt.Append(nil, branch, number)))
	binary.BigEndian.PutUint32(id[:], number)
	return id
}

// child returns a block on a named branch.
func child(parent block.ID, branch string, lib uint32) *block.Block {
	id := idOf(branch, parent.Number()+1)
	at := time.Unix(1_700_000_000, 0).Add(time.Duration(id.Number()) * 500 * time.Millisecond).UTC()
	return &block.Block{
		Header:  block.Header{ID: id, Parent: parent, LIB: lib, Time: at},
		Payload: bytes.Repeat(id[:], 4),
	}
}

// blocksOf returns a part of a named chain whose LIB is two blocks behind.
func blocksOf(name string, first, last uint32) (blocks []*block.Block) {
	for number := first; number <= last; number++ {
		blocks = append(blocks, child(idOf(name, number-1), name, number-2))
	}
	return blocks
}

func mainChain(first, last uint32) []*block.Block { return blocksOf("main", first, last) }

// fork returns blocks that leave the main chain after a number, and never make themselves final.
func fork(name string, after uint32, length int) (blocks []*block.Block) {
	for parent := idOf("main", after); len(blocks) < length; parent = blocks[len(blocks)-1].ID {
		blocks = append(blocks, child(parent, name, after-1))
	}
	return blocks
}

func fileOf(t tester, blocks []*block.Block) []byte {
	t.Helper()
	data, err := encodeBlocks(blocks...)
	must(t, err)
	return data
}

var errAway = errors.New("the store is away")

// memoryStore is a store that can be away.
type memoryStore struct {
	mu       sync.Mutex
	objects  map[string][]byte
	away     bool
	replaces bool // it ignores the condition of a write
	gets     int
}

func newStore() *memoryStore { return &memoryStore{objects: map[string][]byte{}} }

// storeWith returns a store with the bundles of some blocks.
func storeWith(t tester, blocks ...[]*block.Block) *memoryStore {
	s := newStore()
	s.putBundles(t, slices.Concat(blocks...))
	return s
}

func (s *memoryStore) putBundles(t tester, blocks []*block.Block) {
	bundles := map[string][]*block.Block{}
	for _, b := range blocks {
		name := dbin.Bundles + dbin.BundleName(b.Number())
		bundles[name] = append(bundles[name], b)
	}
	for name, blocks := range bundles {
		must(t, s.Put(t.Context(), name, fileOf(t, blocks)))
	}
}

func (s *memoryStore) do(f func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.away {
		return errAway
	}
	return f()
}

func (s *memoryStore) setAway(away bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away = away
}

func (s *memoryStore) Put(_ context.Context, name string, body []byte) error {
	return s.do(func() error {
		if _, ok := s.objects[name]; ok && !s.replaces {
			return backup.ErrExists
		}
		s.objects[name] = bytes.Clone(body)
		return nil
	})
}

func (s *memoryStore) Get(_ context.Context, name string) (body []byte, err error) {
	err = s.do(func() error {
		s.gets++
		if body = bytes.Clone(s.objects[name]); body == nil {
			return backup.ErrNotFound
		}
		return nil
	})
	return body, err
}

func (s *memoryStore) Stream(ctx context.Context, name string) (io.ReadCloser, error) {
	body, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(body)), nil
}

func (s *memoryStore) Delete(_ context.Context, name string) error {
	return s.do(func() error { delete(s.objects, name); return nil })
}

func (s *memoryStore) List(_ context.Context, prefix string) iter.Seq2[backup.Object, error] {
	return func(yield func(backup.Object, error) bool) {
		if err := s.do(func() error { return nil }); err != nil {
			yield(backup.Object{}, err)
			return
		}
		for name, body := range s.below(prefix) {
			if !yield(backup.Object{Name: name, Size: int64(len(body))}, nil) {
				return
			}
		}
	}
}

func (s *memoryStore) below(prefix string) map[string][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	objects := maps.Clone(s.objects)
	maps.DeleteFunc(objects, func(name string, _ []byte) bool { return !strings.HasPrefix(name, prefix) })
	return objects
}

func (s *memoryStore) names(prefix string) []string { return slices.Sorted(maps.Keys(s.below(prefix))) }

// wantBundles checks that the store has exactly the bundles of these blocks, byte for byte.
func (s *memoryStore) wantBundles(t tester, blocks ...[]*block.Block) {
	t.Helper()
	want := storeWith(t, blocks...)
	equal(t, "bundles", s.names(dbin.Bundles), want.names(""))
	if !maps.EqualFunc(s.below(dbin.Bundles), want.objects, bytes.Equal) {
		t.Fatalf("the bundles have other bytes than expected")
	}
}

func oneBlockNames(folder, suffix string, blocks ...[]*block.Block) (names []string) {
	for _, b := range slices.Concat(blocks...) {
		names = append(names, folder+dbin.OneBlockName(b.Header, suffix))
	}
	slices.Sort(names)
	return names
}

func (s *memoryStore) config(dir string) Config {
	openStore := func(context.Context) (backup.Store, error) { return s, nil }
	return Config{Dir: dir, segmentSize: 16 << 10, openStore: openStore}
}

func open(t *testing.T, config Config) *Archive {
	t.Helper()
	a, err := Open(config)
	must(t, err)
	t.Cleanup(func() { must(t, a.Close()) })
	return a
}

func reopen(t *testing.T, a *Archive) *Archive {
	t.Helper()
	must(t, a.Close())
	return open(t, a.config)
}

// kill ends an archive as SIGKILL would.
func kill(a *Archive) {
	a.failed = ErrClosed
	a.journal.close()
	a.lock.Close()
}

// run runs an archive until the test ends.
func run(t *testing.T, a *Archive) {
	var group sync.WaitGroup
	group.Go(func() { _ = a.Run(t.Context()) })
	t.Cleanup(group.Wait)
}

// catchUp does at once what Run would do in time.
func catchUp(t tester, a *Archive) {
	t.Helper()
	for range 2 {
		a.survey.next = time.Time{}
		must(t, a.attempt(t.Context(), a.packer, a.pack))
		must(t, a.attempt(t.Context(), a.uploader, a.syncWithStore))
	}
}

func feed(t tester, a *Archive, blocks ...[]*block.Block) {
	t.Helper()
	for _, b := range slices.Concat(blocks...) {
		must(t, a.Append(b))
	}
}

func wantSpan(t tester, a *Archive, first, final, head uint32) {
	t.Helper()
	span, _ := a.Span()
	equal(t, "first, final and head", []uint32{span.First, span.Final.Number(), span.Head.Number()},
		[]uint32{first, final, head})
}

func wantGaps(t tester, a *Archive, gaps ...Range) {
	t.Helper()
	equal(t, "gaps", a.Status().Gaps, gaps)
}

func same(a, b *block.Block) bool { return a.Header == b.Header && bytes.Equal(a.Payload, b.Payload) }

// wantFinal checks that Final yields exactly these blocks from the first of them on, and then an error or none.
func wantFinal(t tester, a *Archive, want []*block.Block, wantErr error) {
	t.Helper()
	var got []*block.Block
	var last error
	for b, err := range a.Final(t.Context(), want[0].Number()) {
		if last = err; err == nil {
			got = append(got, b)
		}
	}
	wantError(t, "Final", last, wantErr)
	if !slices.EqualFunc(got, want, same) {
		t.Fatalf("Final yields %d blocks, which are not the %d expected", len(got), len(want))
	}
}

func wantByID(t tester, a *Archive, blocks ...*block.Block) {
	t.Helper()
	for _, want := range blocks {
		if got, err := a.ByID(t.Context(), want.ID); err != nil || !same(got, want) {
			t.Fatalf("ByID of block %d: %v, %v", want.Number(), got, err)
		}
	}
}

func errorOfNumber(t tester, a *Archive, number uint32) error {
	_, err := a.ByNumber(t.Context(), number)
	return err
}
