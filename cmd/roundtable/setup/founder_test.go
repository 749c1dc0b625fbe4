package setup

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/security"
	"roundtable/test/kit"
)

func TestARerunReplacesOnlyItsOwnTokenFiles(t *testing.T) {
	host := Host{Stdout: io.Discard}
	home, dir := t.TempDir(), t.TempDir()
	for _, run := range []string{"the interrupted run", "the rerun"} {
		if _, err := createInitialTokens(host, home, dir); err != nil {
			t.Fatalf("%s: %v", run, err)
		}
	}
	tokens := kit.FileTree(t, dir)
	hashes := kit.ReadFile(t, filepath.Join(home, "tokens.json"))
	for _, role := range initialRoles {
		if !strings.Contains(hashes, security.HashToken(strings.TrimSpace(tokens[role+".token"]))) {
			t.Errorf("the home does not know the token in %s.token", role)
		}
	}

	otherHome := t.TempDir()
	for range 2 {
		if _, err := createInitialTokens(host, otherHome, dir); !errors.Is(err, fs.ErrExist) {
			t.Errorf("init of another home: got error %v, want that the file exists", err)
		}
	}
	if !maps.Equal(kit.FileTree(t, dir), tokens) {
		t.Error("init of another home has changed the token files")
	}
}
