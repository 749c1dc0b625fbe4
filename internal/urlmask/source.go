package urlmask

import (
	"errors"
	"os"
	"regexp"
	"strings"
)

// credential matches a password or a query.
var credential = regexp.MustCompile(`:.*@|\?.*=`)

// Source is Mask for a setting that takes a path or a URL. It also hides a URL that was written without its scheme.
func Source(name string) string {
	switch {
	case strings.Contains(name, "://"):
		return Mask(name)
	case CheckPath(name) != nil:
		return Hidden
	}
	return name
}

// CheckPath refuses a path that names no file and looks like a URL with a credential. Call it before opening the
// file, since that error would quote the path.
func CheckPath(path string) error {
	if _, err := os.Stat(path); err != nil && credential.MatchString(path) {
		return errors.New("it is not a readable file, and a URL must start with https://")
	}
	return nil
}
