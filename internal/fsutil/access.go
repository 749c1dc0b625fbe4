package fsutil

import (
	"fmt"
	"io/fs"
	"os"
	"slices"

	"roundtable/internal/hint"
)

// Other users must not be able to read a secret. This file decides whether a file's mode is safe for one. It never
// reads a file or changes its mode.

// CheckPrivate refuses a file that grants anything to a group or to other users, unless IsMountedSecret holds.
func CheckPrivate(path string, info fs.FileInfo) error {
	mode := info.Mode().Perm()
	if mode&0o077 == 0 || IsMountedSecret(path) {
		return nil
	}
	if mode&0o007 == 0 && hasPrivateACL(path) {
		return nil
	}
	return hint.Withf(fmt.Errorf("others may read %s (mode %04o)", path, mode), "chmod 600 %s", hint.Quote(path))
}

// hasPrivateACL reports whether a file has an ACL that admits only root and this process's user. systemd gives a
// service its credentials that way.
func hasPrivateACL(path string) bool {
	grants, ok := ReadACL(path)
	return ok && !slices.ContainsFunc(grants, func(g ACLGrant) bool {
		isTrusted := g.Tag == ACLUser && (g.ID == 0 || int(g.ID) == os.Geteuid())
		return g.Permissions != 0 && !isTrusted
	})
}

// IsMountedSecret reports whether a path is on a container's read-only mount, such as a Kubernetes Secret. The mount
// controls access to such a file, whose mode cannot be changed. On error it returns false, so the file's mode is
// checked.
func IsMountedSecret(path string) bool {
	readOnly, err := ReadOnly(path)
	return err == nil && readOnly && !InService()
}

// InService reports whether systemd started this process. A unit's read-only mounts apply only to that service, so
// other users can still reach those paths.
func InService() bool { return os.Getenv("INVOCATION_ID") != "" }
