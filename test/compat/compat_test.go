package compat

import (
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

var (
	freeze = flag.String("freeze", "", "store the API of the tree as this release")
	tree   = flag.String("tree", "../..", "the folder of the module")
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReleasesStillCompile(t *testing.T) {
	current, err := snapshot(*tree)
	must(t, err)
	if *freeze != "" {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(current)
		must(t, errors.Join(err, w.Close()))
		must(t, os.WriteFile("testdata/"+*freeze+".go.gz", packed.Bytes(), 0o644))
		return
	}
	files, _ := filepath.Glob("testdata/*.go.gz") // the pattern is valid
	if len(files) == 0 {
		t.Fatal("no release is frozen in testdata")
	}
	for _, file := range files {
		release := strings.TrimSuffix(file, ".go.gz")
		t.Run(filepath.Base(release), func(t *testing.T) {
			found, err := breaks(*tree, unpack(t, file), current)
			must(t, err)
			accepted := acceptedBreaks(t, release+".breaks")
			for _, change := range found {
				// Every new log format raises the version.
				if !slices.Contains(accepted, change) && !strings.HasPrefix(change, "fsm.EntryVersion: value changed") {
					t.Errorf("incompatible: %s", change)
				}
			}
			for _, change := range accepted {
				if !slices.Contains(found, change) {
					t.Errorf("remove from %s.breaks: %s", release, change)
				}
			}
		})
	}
}

func unpack(t *testing.T, file string) []byte {
	t.Helper()
	packed, err := os.ReadFile(file)
	must(t, err)
	r, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	source, err := io.ReadAll(r)
	must(t, err)
	return source
}

// acceptedBreaks returns the lines of a file, without comments.
func acceptedBreaks(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool {
		return line == "" || line[0] == '#'
	})
}

// TestBreaksAreFound compares the modules in before/ and after/ of an archive. The comments in after/ that begin with
// "break:" are the expected messages.
func TestBreaksAreFound(t *testing.T) {
	archive, err := txtar.ParseFile("testdata/changes.txtar")
	must(t, err)
	files, err := txtar.FS(archive)
	must(t, err)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, files))
	before, err := snapshot(dir + "/before")
	must(t, err)
	after, err := snapshot(dir + "/after")
	must(t, err)
	got, err := breaks(dir+"/after", before, after)
	must(t, err)
	var want []string
	for line := range strings.Lines(string(txtar.Format(archive))) {
		if _, message, ok := strings.Cut(line, "// break: "); ok {
			want = append(want, strings.TrimSpace(message))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("found:\n%s\n\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
