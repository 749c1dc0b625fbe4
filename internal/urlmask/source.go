package urlmask

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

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

// CheckPath refuses a path that names no file and may be a URL with a credential. Call it before opening the
// file, since that error would quote the path.
func CheckPath(path string) error {
	if _, err := os.Stat(path); err != nil && strings.ContainsAny(path, "@?") {
		return fmt.Errorf("%w (a URL must start with https://)", errors.Unwrap(err))
	}
	return nil
}
