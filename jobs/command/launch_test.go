package command

import (
	"errors"
	"io"
	"strings"
	"testing"

	"roundtable/internal/panics"
)

func TestAPanicInTheOutputReachesTheHandler(t *testing.T) {
	var caught any
	ctx := panics.WithHandler(t.Context(), func(value any, _ []byte) { caught = value })
	if n, err := io.WriteString(recoveringWriter{ctx, new(strings.Builder)}, "ok"); n != 2 || err != nil {
		t.Errorf("an ordinary write: %d, %v", n, err)
	}
	_, err := io.WriteString(recoveringWriter{ctx, nil}, "lost")
	if caught == nil || !errors.Is(err, errPanicked) {
		t.Errorf("the handler got %v, and the write returned %v", caught, err)
	}
}
