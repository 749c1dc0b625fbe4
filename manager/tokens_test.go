package manager

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/security"
)

func newInitialToken() fsm.Token {
	_, id, hash := security.NewToken()
	return fsm.Token{ID: id, Name: "admin", Role: fsm.RoleAdmin, Hash: hash}
}

// runWithTokensFile runs a manager until it has removed tokens.json. It returns the cluster's tokens at that moment,
// and then revokes them.
func runWithTokensFile(t *testing.T, c *config.Config) map[string]fsm.Token {
	t.Helper()
	m, stop := startWith(t, c, Options{})
	defer stop()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		_, err := os.Stat(filepath.Join(c.Manager.Home, tokensFile))
		if errors.Is(err, fs.ErrNotExist) && m.cluster.Barrier(t.Context()) == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s is still there, or the cluster has no leader", tokensFile)
		}
	}
	state, _ := m.cluster.View()
	for id := range state.Tokens {
		if _, err := m.control.Change(t.Context(), fsm.RemoveToken{ID: id}, ""); err != nil {
			t.Fatal(err)
		}
	}
	return state.Tokens
}

func TestInitialTokensAreStoredOnlyAtTheFounding(t *testing.T) {
	c := witnessConfig(t)
	home := c.Manager.Home
	first := newInitialToken()
	if err := errors.Join(KeepTokens(home, []fsm.Token{first}), PermitFounding(home)); err != nil {
		t.Fatal(err)
	}
	if got := runWithTokensFile(t, c); got[first.ID].Hash != first.Hash {
		t.Fatalf("the new cluster has the tokens %v", got)
	}

	// The files of the seed are back, with one more token.
	seed := []fsm.Token{first, newInitialToken()}
	if err := errors.Join(KeepTokens(home, seed), PermitFounding(home)); err != nil {
		t.Fatal(err)
	}
	if got := runWithTokensFile(t, c); len(got) != 0 {
		t.Fatalf("an existing cluster got the tokens %v", got)
	}

	// The founder was interrupted after the first token, which has been revoked since.
	mark := filepath.Join(c.RaftDir(), tokensDueFile)
	if err := errors.Join(KeepTokens(home, seed), durable.Write(mark, nil)); err != nil {
		t.Fatal(err)
	}
	if got := runWithTokensFile(t, c); len(got) != 1 || got[seed[1].ID].Hash != seed[1].Hash {
		t.Errorf("after an interrupted founding the cluster has %v, want only %s", got, seed[1].ID)
	}
}
