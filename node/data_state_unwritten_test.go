package node

import (
	"bytes"
	"errors"
	"os"
	"testing"
)

func TestOnlyAnUnwrittenStateIsDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		content []byte
		want    bool
	}{
		"only a hole":                       {nil, true},
		"a header":                          {[]byte("CHAINB01"), false},
		"data behind a header that is lost": {append(make([]byte, 8), bytes.Repeat([]byte("data"), 1<<18)...), false},
	} {
		l := DefaultLayout(t.TempDir())
		err := errors.Join(os.Mkdir(l.State, 0o700), os.WriteFile(l.stateFile(), c.content, 0o600), os.Truncate(l.stateFile(), 1<<24))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := l.dropUnwrittenState(); got != c.want || err != nil {
			t.Errorf("%s: got deleted %t and the error %v, want %t", name, got, err, c.want)
		}
	}
}

func TestAStateWithoutASizeIsDeleted(t *testing.T) {
	l := DefaultLayout(t.TempDir())
	put(t, l, "state/shared_memory.bin", nil)
	if got, err := l.dropUnwrittenState(); !got || err != nil {
		t.Errorf("got deleted %t and the error %v, want true", got, err)
	}
}
