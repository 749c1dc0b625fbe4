package drill

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// drillWithLedger returns a drill in dir whose only member has signed one block.
func drillWithLedger(t *testing.T, dir string) *drill {
	t.Helper()
	m := &Member{ID: "m1", Home: filepath.Join(dir, "m1")}
	if err := os.MkdirAll(m.Home, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(m.Home, ledgerFile), []byte(`{"slot":1,"node":"m1"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return &drill{Sandbox: &Sandbox{Dir: dir, Producer: "mybp", Members: []*Member{m}}}
}

func TestADrillWhoseChainIsUnreadableDoesNotPass(t *testing.T) {
	var r Report
	err := drillWithLedger(t, t.TempDir()).count(&r, evidence{}, errors.New("no node answers"))
	if err == nil || r.Passed() {
		t.Errorf("got error %v and the verdict %q, want an error and %q", err, r.verdict(), verdictFailed)
	}
}

func TestLedgersAreFoundInAFolderNamedLikeAPattern(t *testing.T) {
	got, err := drillWithLedger(t, filepath.Join(t.TempDir(), "run[1]")).signatures()
	if err != nil || len(got) != 1 {
		t.Errorf("got %d signatures and error %v, want 1", len(got), err)
	}
}
