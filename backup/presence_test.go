package backup_test

import (
	"context"
	"errors"
	"iter"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// unmountedStore looks empty for a range of reads, as the mount point of a disk does.
type unmountedStore struct {
	backup.Store
	first, length int64
	reads         atomic.Int64
}

func (s *unmountedStore) visible() backup.Store {
	if n := s.reads.Add(1); n >= s.first && n < s.first+s.length {
		return &backuptest.Memory{}
	}
	return s.Store
}

func (s *unmountedStore) Get(ctx context.Context, name string) ([]byte, error) {
	return s.visible().Get(ctx, name)
}

func (s *unmountedStore) List(ctx context.Context, prefix string) iter.Seq2[backup.Object, error] {
	return s.visible().List(ctx, prefix)
}

func TestAnUnmountedDiskHarmsNoBackup(t *testing.T) {
	whole := &backuptest.Memory{}
	commitBackup(t, open(t, whole, backup.Options{Create: true}), "one", backup.Source{Dir: tiny(t), Meta: meta("a")})
	for name, operation := range map[string]func(*backup.Repository) error{
		"verify": func(r *backup.Repository) error { return r.Verify(t.Context(), "one", nil) },
		"restore": func(r *backup.Repository) error {
			_, err := r.Restore(t.Context(), "one", t.TempDir(), nil)
			return err
		},
		"sweep": func(r *backup.Repository) error {
			_, err := r.Sweep(t.Context(), backup.Keep{Keep: []string{"one"}}, nil)
			return err
		},
	} {
		for _, length := range []int64{1, 2, 1000} {
			for first := int64(2); ; first++ { // the first read opens the repository
				s := &unmountedStore{Store: whole.Clone(), first: first, length: length}
				if err := operation(open(t, s, backup.Options{})); err != nil && !errors.Is(err, backup.ErrVanished) {
					t.Errorf("%s, unmounted at read %d for %d: got %v, want nil or ErrVanished", name, first, length, err)
				}
				if err := open(t, s.Store, backup.Options{}).Verify(t.Context(), "one", nil); err != nil {
					t.Errorf("%s, unmounted at read %d for %d: got %v, want an intact backup", name, first, length, err)
				}
				if s.reads.Load() < first {
					break
				}
			}
		}
	}
}

// unlistedManifests is a store whose listings leave out the manifests.
type unlistedManifests struct{ backup.Store }

func (s unlistedManifests) List(ctx context.Context, prefix string) iter.Seq2[backup.Object, error] {
	if prefix == "manifests/" {
		return new(backuptest.Memory).List(ctx, prefix)
	}
	return s.Store.List(ctx, prefix)
}

func TestASweepSparesTheBaseOfAnUnlistedBackup(t *testing.T) {
	s, dir := &backuptest.Memory{}, tiny(t)
	r := open(t, s, backup.Options{Create: true})
	commitBackup(t, r, "one", backup.Source{Dir: dir, Meta: meta("a")})
	commitBackup(t, r, "two", backup.Source{Dir: dir, Meta: meta("a"), Bases: []string{"one"}})
	sweep(t, open(t, unlistedManifests{s}, backup.Options{}), backup.Keep{Keep: []string{"two"}, Drop: []string{"one"}})
	if err := r.Verify(t.Context(), "two", nil); err != nil {
		t.Errorf("got %v, want an intact backup", err)
	}
}

// unreachableManifests is a store that times out on manifests and their summaries.
type unreachableManifests struct{ backup.Store }

func (s unreachableManifests) Get(ctx context.Context, name string) ([]byte, error) {
	if strings.HasPrefix(name, "manifests/") || strings.HasPrefix(name, "summaries/") {
		return nil, os.ErrDeadlineExceeded
	}
	return s.Store.Get(ctx, name)
}

func TestASweepDoesNotBlameABackupForAnOutage(t *testing.T) {
	s := &backuptest.Memory{}
	commitBackup(t, open(t, s, backup.Options{Create: true}), "one", backup.Source{Dir: tiny(t), Meta: meta("a")})
	r := open(t, unreachableManifests{s}, backup.Options{})
	_, err := r.Sweep(t.Context(), backup.Keep{Keep: []string{"one"}}, nil)
	if !errors.Is(err, os.ErrDeadlineExceeded) || strings.Contains(err.Error(), "remove backup") {
		t.Errorf("got %v, want the timeout without advice to remove a backup", err)
	}
}
