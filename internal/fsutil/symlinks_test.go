package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestResolveStaysBelowItsRoot(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, "disk/deep"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, target := range map[string]string{"abs": "/disk/deep", "up": "../../disk", "loop": "loop", "to": "stop/a"} {
		if err := os.Symlink(target, filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		path, want, visits string
		err                error
	}{
		{"/abs/../new/file", "/disk/new/file", "/ /abs / /disk /disk/deep /disk /disk/new /disk/new/file", nil},
		{"/up/deep", "/disk/deep", "/ /up / /disk /disk/deep", nil},
		{"/to/b", "/stop/a/b", "/ /to / /stop", fs.SkipAll},
		{"/loop", "/loop", "/ /loop" + strings.Repeat(" / /loop", MaxLinks), syscall.ELOOP},
	} {
		var visited []string
		got, err := FollowLinks(root, c.path, func(at string) error {
			visited = append(visited, at)
			if at == "/stop" {
				return fs.SkipAll
			}
			return nil
		})
		visits := strings.Join(slices.Compact(visited), " ")
		if got != c.want || visits != c.visits || !errors.Is(err, c.err) {
			t.Errorf("%s: got %s by %q and %v, want %+v", c.path, got, visits, err, c)
		}
	}
}
