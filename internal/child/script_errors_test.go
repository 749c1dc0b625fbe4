package child

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestAScriptThatCannotStartNamesTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"#!/bin/sh\r\ntrue\r\n":         "Windows line endings",
		"#!/usr/bin/env sh\r\ntrue\r\n": "Windows line endings",
		"\xef\xbb\xbf#!/bin/sh\ntrue\n": "byte order mark",
		"#!/no/such/shell -e\ntrue\n":   `interpreter "/no/such/shell"`,
		"true\n":                        "must begin with a line such as #!/bin/sh",
	} {
		path := filepath.Join(t.TempDir(), "hook")
		syscall.ForkLock.RLock() // a child that inherits the open file would make it "busy"
		err := os.WriteFile(path, []byte(text), 0o700)
		syscall.ForkLock.RUnlock()
		if err != nil {
			t.Fatal(err)
		}
		if err := runHook(t.Context(), path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
