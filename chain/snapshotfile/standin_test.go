package snapshotfile

import (
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestAnEarlySandboxsSnapshotIsAcceptedButNoOtherJSON(t *testing.T) {
	for start, want := range map[string]bool{`{"magic":"SIMSNAP1","genesis":`: true, `{"snapshots":`: false} {
		content := start + strings.Repeat(" ", headSize) + "{}}"
		path := kit.WriteFile(t, filepath.Join(t.TempDir(), "snapshot.bin"), content)
		got := [3]bool{CheckFormat([]byte(content)) == nil, Check(path) == nil, Readable(path)}
		if got != [3]bool{want, want, want} {
			t.Errorf("%s: accepted by CheckFormat, Check and Readable: got %v, want %v", start, got, want)
		}
	}
}
