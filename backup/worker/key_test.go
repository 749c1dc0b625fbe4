package worker

import (
	"testing"
	"time"

	"roundtable/test/files"
)

func TestKeyAsUsersSaveIt(t *testing.T) {
	text, _, err := NewKey(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for form, saved := range files.AsSaved(string(text)) {
		if keys, _, err := (Repository{Key: saved}).keys(); err != nil || len(keys) != 1 {
			t.Errorf("%s: got %d keys and %v, want one key", form, len(keys), err)
		}
	}
}
