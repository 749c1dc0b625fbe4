package stored

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"roundtable/test/kit"
)

// The entry versions of the first releases that stored these things.
const (
	attachSince       = 5
	jobsSince         = 6 // and readers
	relaySince        = 8
	finalizerKeySince = 9
	exportSince       = 10
)

// members are the homes of the producing cluster.
var members = []string{"m1", "m2", "m3"}

// release is an unpacked archive.
type release struct {
	EntryVersion uint32    `json:"entry_version"`
	Frozen       time.Time `json:"frozen"`

	dir string
}

// forEachRelease runs a parallel subtest for each archive.
func forEachRelease(t *testing.T, test func(t *testing.T, commit string)) {
	t.Helper()
	archives, err := filepath.Glob("testdata/*.tar.zst")
	must(t, err)
	if len(archives) == 0 {
		t.Fatal("testdata has no archive")
	}
	for _, archive := range archives {
		commit := strings.TrimSuffix(filepath.Base(archive), ".tar.zst")
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			test(t, commit)
		})
	}
}

// unpack extracts a commit's archive into an empty folder.
func unpack(t *testing.T, commit, dir string) release {
	t.Helper()
	packed := kit.ReadFile(t, filepath.Join("testdata", commit+".tar.zst"))
	plain, err := zstd.NewReader(strings.NewReader(packed))
	must(t, err)
	defer plain.Close()
	archive := tar.NewReader(plain)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		extract(t, header, archive, filepath.Join(dir, filepath.Clean(header.Name)))
	}
	r := release{dir: dir}
	must(t, json.Unmarshal([]byte(kit.ReadFile(t, r.path("release.json"))), &r))
	return r
}

func extract(t *testing.T, header *tar.Header, content io.Reader, path string) {
	t.Helper()
	mode := header.FileInfo().Mode().Perm()
	switch header.Typeflag {
	case tar.TypeDir:
		must(t, os.MkdirAll(path, mode))
	case tar.TypeSymlink:
		must(t, os.Symlink(header.Linkname, path))
	case tar.TypeReg:
		data, err := io.ReadAll(content)
		must(t, err)
		must(t, os.WriteFile(path, bytes.TrimRight(data, "\x00"), mode)) // a node's state ends in a large hole
		must(t, os.Truncate(path, header.Size))
		must(t, os.Chtimes(path, header.ModTime, header.ModTime))
	default:
		t.Fatalf("%s has the unexpected type %q", header.Name, header.Typeflag)
	}
}

func (r release) path(elem ...string) string { return filepath.Join(r.dir, filepath.Join(elem...)) }

// homes returns the members, and the homes of the release's other clusters.
func (r release) homes() []string {
	list := slices.Clone(members)
	if r.EntryVersion >= attachSince {
		list = append(list, "attached")
	}
	if r.EntryVersion >= relaySince {
		list = append(list, "relay")
	}
	return list
}

// token returns the text of one of the cluster's tokens.
func (r release) token(t *testing.T, name string) string {
	t.Helper()
	return strings.TrimSpace(kit.ReadFile(t, r.path("tokens", name+".token")))
}

// reported decodes an answer of the released program, such as "m1/plans".
func reported[T any](t *testing.T, r release, name string) (answer T) {
	t.Helper()
	must(t, json.Unmarshal([]byte(kit.ReadFile(t, r.path("reported", name+".json"))), &answer))
	return answer
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
