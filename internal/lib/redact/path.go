package redact

import (
	"errors"
	"os"
)

// CheckPath returns an error, which omits the path, if path does not name a file. Call it before opening a file named
// by a setting that can hold a secret, and name the setting in the error: the path may be the secret itself, or a
// malformed URL. A path that passes is safe to print.
func CheckPath(path string) error {
	_, err := os.Stat(path)
	return errors.Unwrap(err)
}
