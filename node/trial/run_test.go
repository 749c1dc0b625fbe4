package trial

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/node"
)

// TestTrialStaysInItsFolder regardless of the real node's arguments.
func TestTrialStaysInItsFolder(t *testing.T) {
	got := temporaryArgs([]string{"--genesis-json", "/g", "--state-dir", "/fast/state", "--blocks-dir=/b", "--p2p-peer-address", "a:1", "--p2p-peer-address=b:2", "-e",
		"--plugin", "eosio::state_history_plugin", "--state-history-endpoint", "0.0.0.0:8080", "--sim-schedule", "bp", "--http-threads", "4", "--wasm-runtime=eos-vm-jit",
		"--blocks-l", "5", "--snap", "/s", "--state", "/x", "--deep-mind", "--database-map-mode", "heap", "--chain-state-db-size-mb", "64", "--snapshots-dir"}, false)
	if text := strings.Join(got, " "); text != "--sim-schedule bp --wasm-runtime=eos-vm-jit" {
		t.Error(text)
	}
	for _, key := range []string{"producer-name", "p2p-peer-address", "state-dir", "chain-state-db-size-mb"} {
		if _, err := Run(t.Context(), Config{Program: node.Program{Path: "/nonexistent"}, Dir: t.TempDir(), Settings: []node.Setting{{Key: key, Value: "x"}}}); !node.IsConfigError(err) {
			t.Error(key, err)
		}
	}
}

// TestReadsStateOfANodeos: a real nodeos reads its own state, but not that of the same program with another compiler's name in it.
func TestReadsStateOfANodeos(t *testing.T) {
	path := os.Getenv("ROUNDTABLE_TEST_NODEOS")
	if path == "" {
		t.Skip("ROUNDTABLE_TEST_NODEOS names no nodeos")
	}
	code := must[[]byte](t)(os.ReadFile(path))
	version := regexp.MustCompile(`(?:GCC: \([^)]*\)|clang version) (\d+(\.\d+\.\d+))`).FindSubmatch(code)
	if version == nil {
		t.Skip("it does not say what compiled it")
	}
	other := filepath.Join(t.TempDir(), "nodeos")
	changed := bytes.ReplaceAll(code, version[1], slices.Concat(bytes.Repeat([]byte("9"), len(version[1])-len(version[2])), version[2]))
	if err := os.WriteFile(other, changed, 0o700); err != nil {
		t.Fatal(err)
	}
	for next, want := range map[string]bool{path: true, other: false} {
		began := time.Now()
		if reads, err := ReadsState(t.Context(), Config{Program: node.Program{Path: path}, Dir: t.TempDir()}, node.Program{Path: next}); err != nil || reads != want {
			t.Errorf("%s: %v, %v", next, reads, err)
		}
		t.Logf("it took %s", time.Since(began))
	}
}

func TestATrialDropsAPeerKeyWithItsRestriction(t *testing.T) {
	got := temporaryArgs([]string{"--allowed-connection=specified", "--peer-key", "KEY", "--chain-threads=2"}, false)
	if want := []string{"--chain-threads=2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// nodeos loads the snapshot before it listens, and refuses a snapshot if it has a state (fact 20).
func TestATrialLoadsItsSnapshotAgainAfterLosingItsPort(t *testing.T) {
	dir := t.TempDir()
	script := `#!/bin/sh
cd "$TRIAL" || exit 9
if [ -e data/state/shared_memory.bin ]; then
	echo "Snapshot can only be used to initialize an empty database" >&2
	exit 254
fi
if [ ! -e tried ]; then
	mkdir -p data/state && echo state > data/state/shared_memory.bin && touch tried
	echo "bind: Address already in use" >&2
	exit 254
fi
echo "the snapshot is loaded again" >&2
exit 7
`
	program := node.Program{Path: filepath.Join(dir, "nodeos"), Env: append(os.Environ(), "TRIAL="+dir)}
	if err := os.WriteFile(program.Path, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	_, err := Run(t.Context(), Config{Program: program, Dir: dir, Snapshot: "/s.bin"})
	if want := "the snapshot is loaded again"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
