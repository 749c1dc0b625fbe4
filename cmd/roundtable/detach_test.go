package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDetachNamesOnlyTheKeysThatAreKept(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"":                       {"config.toml": "text", "keys": "", "tls/ca.pem": "text"},
		"tls/ca.key tls/key.pem": {"tls/ca.key": "text", "tls/key.pem": "text", "tls/cert.pem": "text"},
		"keys finalizer-key.ini": {"keys": "text", "finalizer-key.ini": "text"},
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
