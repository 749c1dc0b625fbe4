package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/test/kit"
)

func TestKeygenMakesBothKinds(t *testing.T) {
	for flag, want := range map[string]struct{ recipient, identity string }{
		"--classic=false": {`^age1pq1\w+\n$`, "\nAGE-SECRET-KEY-PQ-1"},
		"--classic":       {`^age1\w{58}\n$`, "\nAGE-SECRET-KEY-1"},
	} {
		file := filepath.Join(t.TempDir(), "backup.key")
		got := mustRun(t, "backup", "keygen", flag, file)
		if !regexp.MustCompile(want.recipient).MatchString(got) {
			t.Errorf("%s: got the recipient %.70q, want %s", flag, got, want.recipient)
		}
		if text := kit.ReadFile(t, file); !strings.Contains(text, want.identity) || !strings.Contains(text, got) {
			t.Errorf("%s: the file lacks its recipient, or a key that begins with %q", flag, want.identity)
		}
	}
}

func TestKeygenEndsWithTheAdviceToKeepThePrivateKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup.key")
	var screen strings.Builder
	run([]string{"backup", "keygen", file}, machine{stdout: &screen, stderr: &screen, getenv: os.Getenv, now: time.Now})
	_, afterPublicKey, _ := strings.Cut(screen.String(), "age1")
	if want := "Keep a copy of the private key, " + file; !strings.Contains(afterPublicKey, want) {
		t.Errorf("got %q, want %q after the public key", screen.String(), want)
	}
}
