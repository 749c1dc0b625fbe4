package kit

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestWriteAndReadATree(t *testing.T) {
	dir := t.TempDir()
	text := WriteFile(t, filepath.Join(dir, "a/text"), "one")
	program := WriteFileMode(t, filepath.Join(dir, "program"), []byte("two"), 0o777)
	CopyFile(t, text, filepath.Join(Mkdir(t, dir, "b"), "copy"))
	must(t, os.Symlink("missing", filepath.Join(dir, "link")))

	if got := FileTree(t, dir); !maps.Equal(got, map[string]string{"a/text": "one", "b/copy": "one", "program": "two"}) {
		t.Errorf("tree: %v", got)
	}
	if got := FileNames(t, dir); !slices.Equal(got, []string{"a", "a/text", "b", "b/copy", "link", "program"}) {
		t.Errorf("names: %v", got)
	}
	if !Exists(t, filepath.Join(dir, "link")) || Exists(t, filepath.Join(dir, "missing")) {
		t.Error("a dangling link must exist, and its target must not")
	}
	for path, want := range map[string]fs.FileMode{text: 0o600, program: 0o777} {
		info, err := os.Stat(path)
		must(t, err)
		if info.Mode() != want {
			t.Errorf("%s has mode %v, want %v", path, info.Mode(), want)
		}
	}
}

func TestAMissingFolderIsNotAnEmptyOne(t *testing.T) {
	r := &recorder{}
	if FileTree(r, filepath.Join(t.TempDir(), "missing")); !r.failed {
		t.Error("the test did not fail")
	}
}
