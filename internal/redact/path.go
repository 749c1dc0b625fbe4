package redact

import (
	"errors"
	"os"
)

// CheckPath fails if path does not name a file. The error omits the path, which may really be a secret or a malformed
// URL. Call it before opening a file named by a setting that can hold a secret, and name the setting in the error. A
// path that passes is safe to print.
func CheckPath(path string) error {
	_, err := os.Stat(path)
	return errors.Unwrap(err)
}
