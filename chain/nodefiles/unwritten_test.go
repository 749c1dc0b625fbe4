package nodefiles

import (
	"path/filepath"
	"slices"
	"testing"

	"roundtable/test/kit"
)

func TestUnwritten(t *testing.T) {
	zeros := make([]byte, 10_000)
	for name, ofNodeos := range map[string]bool{
		"config/protocol_features/BUILTIN-SAVANNA.json":     true,
		"data/state/chain_head.dat":                         true,
		"data/blocks/reversible/fork_db.dat":                true,
		"data/snapshots/snapshot-schedule.json":             true,
		"data/traces/trace_index_0000000000-0000010000.log": true,
		"data/finalizers/safety.dat":                        false,
		"data/state/notes.txt":                              false,
		"config/protocol_features/mine.json":                false,
	} {
		for _, content := range [][]byte{nil, zeros, append(zeros, '{')} {
			home := t.TempDir()
			kit.WriteFile(t, filepath.Join(home, name), content)
			var want []string
			if ofNodeos && len(content) <= len(zeros) {
				want = []string{filepath.Join(home, name)}
			}
			if got := Unwritten(DirsOf(home+"/config", home+"/data", nil)); !slices.Equal(got, want) {
				t.Errorf("%s with %d bytes: got %v, want %v", name, len(content), got, want)
			}
		}
	}
}
