package nodedirs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/antelope/nodeargs"
)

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
			data := t.TempDir()
			for path := range strings.FieldsSeq(c.paths) {
				folder, file := filepath.Split(path)
				err := os.MkdirAll(filepath.Join(data, folder), 0o700)
				if err == nil && file != "" {
					err = os.WriteFile(filepath.Join(data, path), []byte("content"), 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			next := StoresOf(Of(data, data, []nodeargs.Setting{{Key: "blocks-dir", Value: "new"}}))
			var left []string
			for _, move := range StoresOf(Of(data, data, nil)).MovesTo(next) {
				left = append(left, move.What)
			}
			if got := strings.Join(left, ", "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
