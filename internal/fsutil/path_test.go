package fsutil

import (
	"errors"
	"os"
	"testing"
)

// linkedTree returns a folder in which data/blocks is a link to disk/blocks.
func linkedTree(t *testing.T) string {
	t.Helper()
	root := Resolve(t.TempDir())
	err := errors.Join(
		os.MkdirAll(root+"/data/state", 0o755),
		os.MkdirAll(root+"/disk/blocks", 0o755),
		os.Symlink("../disk/blocks", root+"/data/blocks"),
	)
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func TestUnderLeavesALinkAsTheKernelDoes(t *testing.T) {
	root := linkedTree(t)
	for _, c := range []struct{ dir, path, want string }{
		{"/data", "blocks/old", "/data/blocks/old"},
		{"/data/blocks", "", "/data/blocks"},
		{"/data/blocks", "../retained", "/disk/retained"},
		{"/data/blocks", "old/../../retained", "/disk/retained"},
		{"/data/state", "../retained", "/data/retained"},
		{"/data/missing", "../a..b", "/data/a..b"},
		{"/elsewhere", root + "/data/blocks/..", "/disk"},
	} {
		if got := Under(root+c.dir, c.path); got != root+c.want {
			t.Errorf("%q in %s: got %s, want %s", c.path, c.dir, got, root+c.want)
		}
	}
}

func TestSamePathComparesWhatPathsName(t *testing.T) {
	root := linkedTree(t)
	t.Chdir(root)
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"data/blocks", root + "/disk/blocks/", true},
		{"data/blocks/new", "disk/blocks/new", true},
		{"data/blocks/../new", "disk/new", true},
		{"data/blocks/../new", "data/new", false},
		{"data/state", "data/blocks", false},
		{"", ".", false},
	} {
		if got := SamePath(c.a, c.b); got != c.want {
			t.Errorf("%q and %q: got %v, want %v", c.a, c.b, got, c.want)
		}
	}
}

func TestInsideByName(t *testing.T) {
	for _, c := range []struct {
		dir, path string
		want      bool
	}{
		{"/data", "/data", true},
		{"/data", "/data/blocks/log", true},
		{"/data/", "/data", true},
		{"/data", "/data/..blocks", true},
		{"/", "/data", true},
		{"data", "data/blocks", true},
		{"/data/blocks", "/data", false},
		{"/data", "/database", false},
		{"/data", "/data/../etc", false},
		{"/data", "data/blocks", false},
		{"", "/data", false},
		{"", "data", false},
		{".", "", false},
	} {
		if got := InsideByName(c.dir, c.path); got != c.want {
			t.Errorf("InsideByName(%q, %q) = %v, want %v", c.dir, c.path, got, c.want)
		}
	}
}
