package nodefiles

import (
	"os"
	"path/filepath"
	"testing"
)

func TestResolveUntilShare(t *testing.T) {
	root := Resolve(t.TempDir())
	in := func(name string) string { return root + "/" + name }
	for _, dir := range []string{"nfs", "disk/deep"} {
		if err := os.MkdirAll(in(dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	links := map[string]string{"nfs/out": in("disk"), "backups": "nfs/repo", "deep": in("disk/deep"), "loop": "loop"}
	for name, target := range links {
		if err := os.Symlink(target, in(name)); err != nil {
			t.Fatal(err)
		}
	}
	mounts := Mounts{{Point: "/", Type: "nfs"}, {Point: in("nfs"), Type: "fuse.sshfs"}, {Point: in("disk"), Type: "ext4"}}
	tests := []struct{ path, want, share string }{
		{"backups/packs", "nfs/repo/packs", in("nfs")},
		{"nfs/out/file", "nfs/out/file", in("nfs")},
		{"deep/../missing/file", "disk/missing/file", ""},
		{"nfs-old", "nfs-old", ""},
		{"loop/file", "loop/file", ""},
	}
	for _, tt := range tests {
		if got, share := mounts.ResolveUntilShare(in(tt.path)); got != filepath.Clean(in(tt.want)) || share != tt.share {
			t.Errorf("%s: got %s on %q, want %s on %q", tt.path, got, share, in(tt.want), tt.share)
		}
	}
}
