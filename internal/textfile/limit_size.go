package textfile

import (
	"fmt"
	"io"
	"os"

	"roundtable/internal/hint"
)

// A huge file would exhaust memory, so it is refused by its size, before it is read. docs/reference/limits.md lists the
// limits.

// MaxSize is the size limit in bytes for text files without a stricter limit.
const MaxSize = 16 << 20

// ErrTooLarge means that the input exceeds MaxSize.
var ErrTooLarge = hint.New(fmt.Sprintf("it is larger than %d MiB, the limit for a text file", MaxSize>>20),
	"check that this is the right file")

// ReadBytes is like os.ReadFile, but fails above MaxSize.
func ReadBytes(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAllBytes(f, name)
}

// ReadAllBytes is like io.ReadAll, but fails above MaxSize. name appears in the error.
func ReadAllBytes(r io.Reader, name string) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if len(text) > MaxSize {
		return nil, fmt.Errorf("%s: %w", name, ErrTooLarge)
	}
	return text, err
}
