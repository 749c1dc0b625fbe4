package trial

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// A nodeos with EOS VM OC maps a state file as executable, so it does not start on a file system that is mounted
// noexec, as /tmp often is. This file chooses the folder for a trial run of nodeos accordingly.

const (
	trialDirPrefix         = ".roundtable-trial-"
	trialDirAbandonedAfter = 24 * time.Hour // far longer than any trial run on an empty chain
)

// Places returns the usual parent folders for a trial run, best first. home may be empty, or not exist yet.
func Places(home string) []string {
	places := []string{os.TempDir()}
	if home != "" {
		places = append(places, home, filepath.Dir(home))
	}
	own, _ := os.UserHomeDir()
	return append(places, "/var/tmp", own)
}

// ChoosePlace returns the first place that is writable and allows execution. Failing that, it returns the first writable
// one, which suffices for a nodeos without EOS VM OC.
func ChoosePlace(places ...string) string {
	writable := slices.DeleteFunc(slices.Clone(places), func(dir string) bool {
		return unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS) != nil
	})
	if i := slices.IndexFunc(writable, func(dir string) bool { return !noexec(dir) }); i >= 0 {
		return writable[i]
	}
	return append(writable, os.TempDir())[0]
}

// MakeDir creates a private folder in the chosen place, and removes any left there by killed processes. The caller must
// remove the new folder.
func MakeDir(places ...string) (string, error) {
	parent := ChoosePlace(places...)
	for _, dir := range fsutil.Glob(parent, trialDirPrefix+"*") {
		var s unix.Stat_t
		if unix.Lstat(dir, &s) == nil && int(s.Uid) == os.Geteuid() &&
			time.Since(time.Unix(s.Mtim.Unix())) > trialDirAbandonedAfter {
			_ = os.RemoveAll(dir)
		}
	}
	dir, err := os.MkdirTemp(parent, trialDirPrefix)
	if err != nil {
		return "", fmt.Errorf("%w; set TMPDIR to a writable folder", err)
	}
	return filepath.Abs(dir)
}

// PlaceNote returns text to append to nodeos' startup error if the folder may be the cause, or "".
func PlaceNote(dir string) string {
	if !noexec(dir) {
		return ""
	}
	return "; " + filepath.Dir(dir) + " is mounted noexec, which EOS VM OC cannot use: set TMPDIR to another folder"
}

// noexec reports whether a folder is known to forbid execution. On error it returns false, and the trial shows whether
// it does.
func noexec(dir string) bool {
	var fs unix.Statfs_t
	return fsutil.Statfs(dir, &fs) == nil && fs.Flags&unix.ST_NOEXEC != 0
}
