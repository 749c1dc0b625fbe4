package backup_test

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// streamingStore counts the downloads of packs, and may damage each pack that it stores.
type streamingStore struct {
	backuptest.Memory
	damage          func(pack []byte)
	stored, fetched atomic.Int32
}

func (s *streamingStore) Put(ctx context.Context, name string, body []byte) error {
	if strings.HasPrefix(name, "packs/") {
		body = slices.Clone(body)
		if s.stored.Add(1); s.damage != nil {
			s.damage(body)
		}
	}
	return s.Memory.Put(ctx, name, body)
}

func (s *streamingStore) Get(ctx context.Context, name string) ([]byte, error) {
	if strings.HasPrefix(name, "packs/") {
		s.fetched.Add(1)
	}
	return s.Memory.Get(ctx, name)
}

func (s *streamingStore) Stream(ctx context.Context, name string) (io.ReadCloser, error) {
	body, err := s.Get(ctx, name)
	return io.NopCloser(bytes.NewReader(body)), err
}

func TestEachPackIsReadBackOnce(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		s := new(streamingStore)
		o.Cache, o.PackBytes = t.TempDir(), 2<<20
		r := open(t, s, o)
		_, err := r.Backup(t.Context(), "one", backup.Source{Dir: node(t, 1), Meta: meta("m1"), ReadBack: true}, nil)
		if err != nil || s.fetched.Load() == 0 {
			t.Fatalf("got %d downloads during the upload and error %v, want some and no error", s.fetched.Load(), err)
		}
		for _, want := range []int32{s.stored.Load(), 2 * s.stored.Load()} {
			if err := open(t, s, o).Readback(t.Context(), "one", nil); err != nil || s.fetched.Load() != want {
				t.Errorf("got %d downloads and error %v, want %d and no error", s.fetched.Load(), err, want)
			}
			o.Cache = t.TempDir() // without the journal, all packs are read again
		}
	})
}

func TestAnEarlyReadbackHidesNoDamage(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		for _, percent := range []int{0, 50, 100} {
			s := &streamingStore{damage: func(pack []byte) { pack[(len(pack)-1)*percent/100] ^= 1 }}
			o.Cache = t.TempDir()
			_, err := all(t.Context(), open(t, s, o), "one", backup.Source{Dir: node(t, 1), Meta: meta("m1"), ReadBack: true})
			if len(backup.Damages(err)) == 0 {
				t.Errorf("a wrong bit at %d%% of a pack: got %v, want damage", percent, err)
			}
		}
	})
}
