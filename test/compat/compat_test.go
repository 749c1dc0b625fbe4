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

const addedHeader = "# Exported since this release, and why it cannot be private. One line each: NAME: REASON\n"

// intendedBreaks are the incompatible changes for which docs/reference/upgrading.md has a step.
var intendedBreaks = []string{
	"api/wire.PlanRequest.Tries: changed from int to *int", // 0 could not be sent
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReleasesStillCompile(t *testing.T) {
	current, err := snapshot(*tree)
	must(t, err)
	lists, _ := filepath.Glob("testdata/*.added") // the pattern is valid
	if len(lists) != 1 {
		t.Fatalf("only the newest release must have a list of new exports, but found %q", lists)
	}
	list := lists[0]
	if *freeze != "" {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(current)
		must(t, errors.Join(err, w.Close()))
		must(t, os.WriteFile("testdata/"+*freeze+".go.gz", packed.Bytes(), 0o644))
		must(t, os.Remove(list))
		must(t, os.WriteFile("testdata/"+*freeze+".added", []byte(addedHeader), 0o644))
		return
	}
	files, _ := filepath.Glob("testdata/*.go.gz") // the pattern is valid
	if !slices.Contains(files, strings.TrimSuffix(list, ".added")+".go.gz") {
		t.Fatalf("the release of %s is not frozen", list)
	}
	for _, file := range files {
		release := strings.TrimSuffix(file, ".go.gz")
		t.Run(filepath.Base(release), func(t *testing.T) {
			found, err := compare(*tree, unpack(t, file), current)
			must(t, err)
			for _, change := range found.breaks {
				if isPromised(change) && !slices.Contains(intendedBreaks, change) {
					t.Errorf("incompatible: %s", change)
				}
			}
			if release+".added" == list {
				added := slices.DeleteFunc(found.added, func(name string) bool { return !isPromised(name) })
				for _, problem := range checkAdded(added, readLines(t, list)) {
					t.Errorf("test/compat/%s: %s", list, problem)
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

// readLines returns the lines of a file, without comments.
func readLines(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool {
		return line == "" || line[0] == '#'
	})
}

// TestChangesAreFound compares the modules in before/ and after/ of an archive. The comments in after/ that begin with
// "break:" are the expected messages, and those with "new:" list the expected exports.
func TestChangesAreFound(t *testing.T) {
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
	got, err := compare(dir+"/after", before, after)
	must(t, err)
	var breaks, added []string
	for line := range strings.Lines(string(txtar.Format(archive))) {
		if _, message, ok := strings.Cut(line, "// break: "); ok {
			breaks = append(breaks, strings.TrimSpace(message))
		}
		if _, names, ok := strings.Cut(line, "// new: "); ok {
			added = append(added, strings.Fields(names)...)
		}
	}
	expectSet(t, got.breaks, breaks)
	expectSet(t, got.added, added)
}

func expectSet(t *testing.T, got, want []string) {
	t.Helper()
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("found:\n%s\n\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestEveryNewExportNeedsAReason(t *testing.T) {
	added := []string{"a.Bare", "a.Blank", "a.Listed", "a.Listed.Field", "a.Twice"}
	lines := []string{"a.Bare", "a.Blank: ", "a.Listed: see: why", "a.Stale: why", "a.Twice: why", "a.Twice: why"}
	expectSet(t, checkAdded(added, lines), []string{
		"a.Bare is listed without a reason",
		"a.Blank is listed without a reason",
		"a.Listed.Field is a new export: make it private, or list it with its reason",
		"a.Stale is not a new export: remove its line",
		"a.Twice is listed twice",
	})
}
