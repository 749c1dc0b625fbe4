package nodefiles

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/chain/nodeargs"
)

// changeOfBlocksDir fills a data folder, and returns its stores before and after blocks-dir becomes "new".
func changeOfBlocksDir(t *testing.T, paths string) (last, next Stores) {
	t.Helper()
	data := t.TempDir()
	for path := range strings.FieldsSeq(paths) {
		folder, file := filepath.Split(path)
		err := os.MkdirAll(filepath.Join(data, folder), 0o700)
		if err == nil && file != "" {
			err = os.WriteFile(filepath.Join(data, path), []byte("content"), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	settings := []nodeargs.Setting{{Key: "blocks-dir", Value: "new"}}
	return StoresOf(DirsOf(data, data, nil)), StoresOf(DirsOf(data, data, settings))
}

func whatMoves(moves []Move) string {
	var kinds []string
	for _, move := range moves {
		kinds = append(kinds, move.What)
	}
	return strings.Join(kinds, ", ")
}

func TestAMistypedBlocksDirLosesTheForkDatabaseOfANodeWithoutALog(t *testing.T) {
	const state = "state/shared_memory.bin "
	for name, c := range map[string]struct{ paths, want string }{
		"mistyped":            {state + "neu/reversible/fork_db.dat", "fork database"},
		"moved":               {state + "new/reversible/fork_db.dat", ""},
		"moved after a crash": {state + "new/reversible/", ""},
		"not moved yet":       {state + "blocks/reversible/", ""},
		"no state":            {"neu/reversible/fork_db.dat", ""},
	} {
		t.Run(name, func(t *testing.T) {
			last, next := changeOfBlocksDir(t, c.paths)
			if got := whatMoves(last.LostTo(next, []string{"state-dir"})); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestWhatAChangeOfBlocksDirLeavesBehind(t *testing.T) {
	const state = "state/shared_memory.bin "
	for name, c := range map[string]struct{ paths, want string }{
		"a block log":                {state + "blocks/reversible/fork_db.dat blocks/blocks.log", "block log"},
		"no block log":               {state + "blocks/reversible/fork_db.dat", "fork database"},
		"no block log, running":      {state + "blocks/reversible/", "fork database"},
		"only the log was moved":     {state + "blocks/reversible/fork_db.dat new/blocks.log", "fork database"},
		"copied":                     {state + "blocks/reversible/fork_db.dat new/reversible/fork_db.dat", ""},
		"moved after a crash":        {state + "blocks/reversible/ new/blocks.log", ""},
		"no state that would use it": {"blocks/reversible/fork_db.dat", ""},
	} {
		t.Run(name, func(t *testing.T) {
			last, next := changeOfBlocksDir(t, c.paths)
			if got := whatMoves(last.MovesTo(next)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
