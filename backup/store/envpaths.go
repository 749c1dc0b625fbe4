package store

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"roundtable/internal/fsutil"
)

// fileVariable matches the variables of a credentials file that name another file.
var fileVariable = regexp.MustCompile(`_FILE$|_PATH$|^AWS_CA_BUNDLE$|^GOOGLE_APPLICATION_CREDENTIALS$`)

// resolveFiles makes the relative paths in a credentials file start in its folder. A value that names no file there
// stays as it is, since it may be a secret that was pasted by mistake.
func resolveFiles(env []string, envFile string) {
	dir, err := fsutil.Abs(filepath.Dir(envFile))
	if err != nil {
		return
	}
	for i, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		if !fileVariable.MatchString(name) || filepath.IsAbs(value) {
			continue
		}
		if found := fsutil.PathInFileOrHere(dir, value, isFile); isFile(found.Path) {
			env[i] = name + "=" + found.Path
		}
	}
}

// isFile reports whether a path names a file. On error it returns false, and the value is passed on unchanged.
func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}
