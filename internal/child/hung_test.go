package child

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/internal/stuck"
	"roundtable/internal/stuck/stucktest"
)

func TestHelpersOnAShareThatHangs(t *testing.T) {
	const unkillable = "does not exit after SIGKILL"
	tests := map[string]struct {
		run  func(ctx context.Context, path string) error
		want string
	}{
		"hook": {func(ctx context.Context, path string) error {
			return runHook(ctx, "/bin/cat", path)
		}, unkillable},
		"worker": {func(ctx context.Context, path string) error {
			return (Helper{Path: "/bin/cat", Args: []string{path}, Patience: time.Second}).Run(ctx)
		}, unkillable},
		"program": {func(ctx context.Context, path string) error {
			return runHook(ctx, path)
		}, stuck.ErrNoAnswer.Error()},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			share := t.TempDir()
			stucktest.Mount(t, share)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if err := tt.run(ctx, filepath.Join(share, "file")); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}
