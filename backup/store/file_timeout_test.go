package store

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/stuck"
	"roundtable/internal/stuck/stucktest"
)

func TestAReadThatHangsEnds(t *testing.T) {
	tests := map[string]struct {
		stall, timeout time.Duration
		want           error
	}{
		"at the store's limit": {100 * time.Millisecond, time.Hour, Stalled},
		"with its context":     {time.Hour, 100 * time.Millisecond, context.DeadlineExceeded},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			pipe := filepath.Join(dir, "object") // opening it waits for a writer
			if err := unix.Mkfifo(pipe, 0o600); err != nil {
				t.Fatal(err)
			}
			b, err := Open(t.Context(), "file://"+dir, Options{})
			if err != nil {
				t.Fatal(err)
			}
			b.driver = timedFolder{folder: &folder{root: dir}, limit: tt.stall}
			ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
			defer cancel()
			if _, err := b.Get(ctx, "object"); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			if writer, err := os.OpenFile(pipe, os.O_RDWR, 0); err == nil {
				_ = writer.Close()
			}
		})
	}
}

func TestASlowFolderIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := untilStalled(t.Context(), "/slow", time.Minute, func(ctx context.Context) (int, error) {
			for range 10 {
				time.Sleep(50 * time.Second)
				noteProgress(ctx)
			}
			return 0, ctx.Err()
		})
		if err != nil {
			t.Errorf("got %v, want no error", err)
		}
	})
}

func TestAShareThatHangsIsNamed(t *testing.T) {
	dir := t.TempDir()
	stucktest.Mount(t, dir)
	_, err := Open(t.Context(), "file://"+dir+"/backups", Options{Stall: time.Second, Patience: -1})
	if !errors.Is(err, Stalled) || Hint(err) != stuck.Hint {
		t.Errorf("got %v with the hint %q, want %q with %q", err, Hint(err), Stalled, stuck.Hint)
	}
}
