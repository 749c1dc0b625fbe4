package backfill

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/chain/snapshotfile"
	"roundtable/test/kit"
)

// wholeSnapshot is a chain snapshot with one section of four bytes.
const wholeSnapshot = snapshotfile.Magic + "\x01\x00\x00\x00" + "\x04\x00\x00\x00\x00\x00\x00\x00" + "data" +
	"\xff\xff\xff\xff\xff\xff\xff\xff"

// runScript runs a range with a nodeos that is a shell script in dir, and returns the range's error.
func runScript(t *testing.T, dir string, r Range, script string) error {
	t.Helper()
	nodeos := filepath.Join(dir, "nodeos")
	text := "#!/bin/sh\n[ \"$1\" = --config-dir ] || exit 0\ncd " + dir + "\n" + script + "\n"
	if err := os.WriteFile(nodeos, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	r.First = 100
	r.Last = 199
	return Job{
		Range: r, Store: "file://" + t.TempDir(), WorkDir: dir, Nodeos: nodeos, Peers: []string{"127.0.0.1:9"},
		Say: t.Logf,
	}.Run(t.Context())
}

func TestNodeosGetsNoToken(t *testing.T) {
	t.Setenv("ROUNDTABLE_TOKEN", "made-up-token")
	dir := t.TempDir()
	r := Range{Genesis: kit.WriteFile(t, filepath.Join(dir, "genesis.json"), "{}")}
	err := runScript(t, dir, r, "env > env; echo gave up >&2; exit 1")
	if err == nil || !strings.Contains(err.Error(), "gave up") {
		t.Fatalf("got %v, want the end of nodeos' log", err)
	}
	if env := kit.ReadFile(t, filepath.Join(dir, "env")); strings.Contains(env, "made-up-token") {
		t.Error("got the token in nodeos' environment, want it removed")
	}
}

func TestARangeStartsAgainAfterLosingItsPort(t *testing.T) {
	dir := t.TempDir()
	r := Range{Snapshot: kit.WriteFile(t, filepath.Join(dir, "s.bin"), wholeSnapshot)}
	err := runScript(t, dir, r, `mkdir "$4" || exit 9
if mkdir tried 2>/dev/null; then echo 'bind: Address already in use' >&2; exit 254; fi
echo a second start without data >&2; exit 1`)
	if want := "a second start without data"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestNodeosStartsOnlyFromAFileThatCanBeTrusted(t *testing.T) {
	t.Setenv("NO_PROXY", "*")
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write([]byte(wholeSnapshot))
	_ = w.Close()
	published := map[string]string{
		"/whole": wholeSnapshot, "/packed": packed.String(), "/cut": wholeSnapshot[:20], "/page": "<html>",
		"/other": "\x00\x01 some other file",
	}
	var remote string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, remote+"/whole", http.StatusFound)
			return
		}
		_, _ = w.Write([]byte(published[r.URL.Path]))
	}))
	defer server.Close()
	local := server.URL
	remote = strings.Replace(local, "127.0.0.1", "0.0.0.0", 1) // the same server, but not a loopback address
	sum := fmt.Sprintf("%x", sha256.Sum256(packed.Bytes()))
	path := kit.WriteFile(t, filepath.Join(t.TempDir(), "s.bin.gz"), packed.String())
	for name, c := range map[string]struct {
		Range
		refusal string
	}{
		"this host":                    {Range{Snapshot: local + "/whole"}, ""},
		"a file URL":                   {Range{Snapshot: "file://" + path}, ""},
		"another host with a checksum": {Range{Snapshot: remote + "/packed", SHA256: sum}, ""},
		"another host":                 {Range{Snapshot: remote + "/whole?key=SECRET"}, "--checksums"},
		"a genesis of another host":    {Range{Genesis: remote + "/whole"}, "without TLS or a checksum"},
		"a redirect to another host":   {Range{Snapshot: local + "/moved"}, "redirects"},
		"a download with another sum":  {Range{Snapshot: local + "/whole", SHA256: sum}, "has SHA-256"},
		"a file with another sum":      {Range{Snapshot: path, SHA256: strings.Repeat("0", 64)}, "has SHA-256"},
		"a part of a snapshot":         {Range{Snapshot: local + "/cut"}, "cut off"},
		"a web page":                   {Range{Snapshot: local + "/page"}, "web page"},
		"another kind of file":         {Range{Snapshot: local + "/other"}, "not a chain snapshot"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			got := fmt.Sprint(runScript(t, dir, c.Range, `cp "$6" loaded; exit 1`))
			loaded, err := os.ReadFile(filepath.Join(dir, "loaded"))
			switch {
			case c.refusal == "" && string(loaded) != wholeSnapshot:
				t.Errorf("nodeos got %q (%s), want the snapshot", loaded, got)
			case c.refusal != "" && (err == nil || !strings.Contains(got, c.refusal) || strings.Contains(got, "SECRET")):
				t.Errorf("got %s, want no start, no secret, and %q", got, c.refusal)
			}
		})
	}
}
