package setup

import (
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"roundtable/chain/k1"
	"roundtable/node/local"
	"roundtable/test/kit"
)

func newKey(t *testing.T) *k1.PrivateKey {
	t.Helper()
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

const binarySnapshot = "\x50\x05\x51\x30\x01\x00\x00\x00"

func TestAUsableFileIsNotReplacedByAnUnusableOne(t *testing.T) {
	key := newKey(t)
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	const block = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"
	for name, c := range map[string]struct{ good, better, bad string }{
		"webhook":      {"https://example.com/a", "https://example.com/b", "\n"},
		"jobs.d/claim": {key.Export(), newKey(t).Export(), key.Public().String()},
		"backup.key":   {identity.String(), identity.String() + " \n", identity.Recipient().String()},
		"tls/ca.key":   {block, block + block, block[:33]},
		"config.toml":  {"a = 1", "a = 2", "[a"},
		"genesis.json": {"{}", `{"a": 1}`, "<html>"},
		TemplateFile:   {"max-clients = 1", "# none", "<html>"},
		SnapshotFile:   {binarySnapshot, binarySnapshot + "\x00", "<html>404</html>"},
	} {
		home := t.TempDir()
		path := filepath.Join(home, name)
		for _, text := range []string{c.bad, c.good} { // a new file and a repair are never refused
			if err := Put(home, name, Text(text)); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		err := Put(home, name, Text(c.bad))
		if got, _ := os.ReadFile(path); err == nil || string(got) != c.good {
			t.Errorf("%s: got %v and %q, want a refusal and the file unchanged", name, err, got)
		}
		if left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ".*.new")); len(left) > 0 {
			t.Errorf("%s: got the leftovers %q", name, left)
		}
		if err := Put(home, name, Text(c.better)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestARerunWithOneBadInputReplacesNoFile(t *testing.T) {
	key := newKey(t)
	for name, spoil := range map[string]func(*Inputs){
		"a public key":          func(in *Inputs) { in.Keys = Text(key.Public().String()) },
		"keys without the old":  func(in *Inputs) { in.Keys = Text(newKey(t).Export()) },
		"an older template":     func(in *Inputs) { in.Template = Text("net-threads = 2\n") },
		"no key on stdin":       func(in *Inputs) { in.Keys = Text("") },
		"an empty template":     func(in *Inputs) { in.Template = Text("") },
		"a malformed template":  func(in *Inputs) { in.Template = Text("<html>") },
		"a page for a snapshot": func(in *Inputs) { in.Snapshot = Text("<html>") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFounder(t)
			install := func(in Inputs) error {
				host := Host{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard, Now: time.Now}
				return Install(t.Context(), host, f.opts, in, func() error { return nil })
			}
			first := Inputs{Keys: Text(key.Export()), Template: Text("max-clients = 1\n"), Snapshot: Text(binarySnapshot)}
			if err := install(first); err != nil {
				t.Fatal(err)
			}
			f.run()
			if err := local.FinishFirstStart(f.opts.Home); err != nil {
				t.Fatal(err)
			}
			contents := func() string {
				return kit.ReadFile(t, f.path(KeysFile)) + kit.ReadFile(t, f.path(TemplateFile)) +
					kit.ReadFile(t, f.path(SnapshotFile))
			}
			before := contents()
			good := Inputs{
				Keys: Text(key.Export() + "\n" + newKey(t).Export()), Template: Text("max-clients = 2\n"),
				Snapshot: Text(binarySnapshot + "2"),
			}
			bad := good
			spoil(&bad)
			if err := install(bad); err == nil || contents() != before {
				t.Errorf("got %v and changed files: %t; want a refusal that changes none", err, contents() != before)
			}
			if err := install(good); err != nil || contents() == before {
				t.Errorf("with good inputs: got %v, want the files replaced", err)
			}
		})
	}
}
