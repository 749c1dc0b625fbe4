package operations

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// The two versions on every member (drill.Options.Versions).
const (
	now  = "v1.2.2" // the stand-in's own version
	next = "v1.2.3"
)

// tell is the beginning of a script that reports a version of nodeos.
func tell(tag string) string {
	return "#!/bin/sh\ncase \"$1\" in --version|--full-version) echo " + tag + "; exit 0;; esac\n"
}

// good is a working version; its script adds arguments for the stand-in.
func good(tag string, args ...string) string {
	return tell(tag) + fmt.Sprintf("exec '%s' --sim-version %s %s \"$@\"\n", filepath.Join(built, "simnodeos"), tag, strings.Join(args, " "))
}

// exits is a version that exits at once, for example because a library is missing.
func exits(tag string) string {
	return tell(tag) + "echo 'error while loading shared libraries: libfoo.so.7' >&2\nexit 127\n"
}

// deaf is a version that starts but never receives a block.
func deaf(tag string) string { return good(tag, "--sim-never-sync") }

// dies is a version that exits soon after its start.
func dies(tag string) string { return good(tag, "--sim-exit-after", "1500ms") }

// lay installs a version in a member's home like an operator.
func (b *sandbox) lay(m *drill.Member, tag, script string) {
	b.T.Helper()
	dir := filepath.Join(m.Home, "versions", tag)
	box.Must(b.T, os.MkdirAll(dir, 0o700))
	kit.WriteFileMode(b.T, filepath.Join(dir, "nodeos"), script, 0o755)
	kit.WriteFile(b.T, filepath.Join(dir, "run.toml"), fmt.Sprintf("name = %q\n[node]\nbinary = \"nodeos\"\n", tag))
}

// layAll installs it on all members.
func (b *sandbox) layAll(tag string, script func(m *drill.Member) string) {
	b.T.Helper()
	for _, m := range b.Members {
		b.lay(m, tag, script(m))
	}
}

// shelf is an HTTP server with assets.
type shelf struct {
	*httptest.Server
	mu    sync.Mutex
	files map[string][]byte
}

func newShelf(t *testing.T) *shelf {
	s := &shelf{files: map[string][]byte{}}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		body, ok := s.files[r.URL.Path]
		s.mu.Unlock()
		if !ok {
			http.NotFound(w, r)
			return
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
	}))
	t.Cleanup(s.Close)
	return s
}

// put adds a file.
func (s *shelf) put(path string, body []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[path] = body
}

// asset adds a version's archive and its checksum file.
func (s *shelf) asset(tag string, archive []byte) {
	s.put("/"+tag+"/nodeos.zip", archive)
	s.put("/"+tag+"/nodeos.zip.sha256", []byte(sum(archive)+"  nodeos.zip\n"))
}

// source is its value in a member's configuration.
func (s *shelf) source() string { return s.URL + "/{tag}/nodeos.zip" }

func sum(b []byte) string {
	h := sha256.Sum256(b)
	return hex.EncodeToString(h[:])
}

type entry struct{ name, body string }

// archive creates a zip without compression.
func archive(t *testing.T, entries ...entry) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, e := range entries {
		h := &zip.FileHeader{Name: e.name, Method: zip.Store}
		h.SetMode(0o755)
		w, err := z.CreateHeader(h)
		box.Must(t, err)
		if _, err := w.Write([]byte(e.body)); err != nil {
			t.Fatal(err)
		}
	}
	box.Must(t, z.Close())
	return b.Bytes()
}
