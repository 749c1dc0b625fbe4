package node

import (
	"errors"
	"os"
	"testing"
)

func TestOnlyAnUnwrittenBlockLogIsDeleted(t *testing.T) {
	for indexBytes, wantDeleted := range map[int]bool{0: true, 8: false} {
		l := DefaultLayout(t.TempDir())
		err := errors.Join(os.Mkdir(l.Blocks, 0o700), os.WriteFile(l.log(), nil, 0o600),
			os.WriteFile(l.index(), make([]byte, indexBytes), 0o600))
		if err == nil {
			_, err = l.JoinBlockLog()
		}
		if _, gone := os.Stat(l.log()); err != nil || (gone != nil) != wantDeleted {
			t.Errorf("an index of %d bytes: got deleted %t and the error %v, want %t", indexBytes, gone != nil, err, wantDeleted)
		}
	}
}
