package textfile

import (
	"errors"
	"strings"
	"testing"
)

func TestReadLineStopsAtTheLimit(t *testing.T) {
	if got, err := ReadLine(strings.NewReader("yes\nmore")); got != "yes\n" || err != nil {
		t.Errorf("got %q and %v, want the first line", got, err)
	}
	endless := strings.NewReader(strings.Repeat("x", 3*MaxLine))
	if _, err := ReadLine(endless); !errors.Is(err, ErrLongLine) || endless.Len() == 0 {
		t.Errorf("got %v with %d bytes unread, want ErrLongLine before the end", err, endless.Len())
	}
}
