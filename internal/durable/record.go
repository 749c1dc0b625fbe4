package durable

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// ErrDamaged means that a record's file could be read, but not decoded.
var ErrDamaged = errors.New("is damaged")

// Load reads a record, which is a small JSON file. A missing file is no error, and found is then false.
//
// A decoder that fails may have filled in some fields, so on any error Load returns the zero value. The error names the
// file. The caller decides what an unreadable record means.
func Load[T any](path string) (record T, found bool, err error) {
	var zero T
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return zero, false, nil
	}
	if err != nil {
		return zero, false, err
	}
	if err := json.Unmarshal(text, &record); err != nil {
		return zero, false, fmt.Errorf("%s %w: %w", path, ErrDamaged, err)
	}
	return record, true, nil
}

// Save replaces a record, as Write does. A caller that saves only changes must treat the record as unsaved after an
// error, or else the write is never repeated.
func Save(path string, record any) error {
	text, err := json.MarshalIndent(record, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return Write(path, append(text, '\n'))
}
