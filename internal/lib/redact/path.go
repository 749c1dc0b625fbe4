package redact

import (
	"errors"
	"os"
)

// CheckPath returns an error, without the path in it, if a path does not name a file. Call it before opening the file
// of a setting that can hold a secret, and name that setting in the error: such a path may be the secret itself, or a
// malformed URL. A path that passes may be printed.
func CheckPath(path string) error {
	_, err := os.Stat(path)
	return errors.Unwrap(err)
}
