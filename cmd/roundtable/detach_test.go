package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
)

func TestDetachNamesOnlyTheKeysThatAreKept(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"":                           {"config.toml": "text", "keys": "", "tls/ca.pem": "text"},
		"tls/ca.key tls/key.pem":     {"tls/ca.key": "text", "tls/key.pem": "text", "tls/cert.pem": "text"},
		"tls/ca.key.last":            {"tls/ca.key.last": "text"},
		"replaced/tls.1/key.pem":     {"replaced/tls.1/key.pem": "text", "replaced/tls.1/cert.pem": "text"},
		"replaced/tls.1/ca.key.next": {"replaced/tls.1/ca.key.next": "text"},
		"keys finalizer-key.ini":     {"keys": "text", "finalizer-key.ini": "text"},
	} {
		home := filepath.Join(t.TempDir(), "home[1]")
		for name, text := range files {
			file := filepath.Join(home, name)
			err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600))
			if err != nil {
				t.Fatal(err)
			}
		}
		if got := strings.Join(keyFilesIn(home), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDetachSaysWhenItTakesTheOnlyCAKey(t *testing.T) {
	for holder, want := range map[string]bool{"m1": true, "m2": false} {
		o := wire.Overview{
			Member: "m1", Members: []wire.Member{{ID: "m1"}, {ID: "m2"}},
			HostLosses: []wire.HostLoss{{Member: holder, Risks: []wire.Risk{{Need: hostloss.CA}}}},
		}
		if got := describeCAKeyLoss(o); (len(got) > 0) != want {
			t.Errorf("only %s has the key: got %q, want a warning: %t", holder, got, want)
		}
	}
}
