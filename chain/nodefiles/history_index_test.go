package nodefiles

import (
	"slices"
	"testing"

	"roundtable/test/kit"
)

func TestDropBadIndexes(t *testing.T) {
	log, index := historyLog(5, 9)
	zeroed := func(b []byte) []byte { return slices.Concat(b[:len(b)-8], make([]byte, 8)) }
	for name, c := range map[string]struct {
		log, index []byte
		filesLeft  int
	}{
		"sound":              {log, index, 2},
		"zeros in the index": {log, zeroed(index), 1},
		"zeros in the log":   {zeroed(log), index, 2},
		"a torn log":         {log[:len(log)-3], index, 2},
		"an empty log":       {nil, index, 2},
	} {
		dir := t.TempDir()
		kit.WriteFile(t, dir+"/trace_history.log", c.log)
		kit.WriteFile(t, dir+"/trace_history.index", c.index)
		_, err := DropBadIndexes(dir)
		if got := kit.FileNames(t, dir); err != nil || len(got) != c.filesLeft || !slices.Contains(got, "trace_history.log") {
			t.Errorf("%s: got %v and the error %v, want the log among %d files", name, got, err, c.filesLeft)
		}
	}
}
