package nodedirs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// shareTypes are the file systems that a server answers for, besides those of FUSE.
var shareTypes = strings.Fields(`9p afs autofs beegfs ceph cifs fuse gfs2 gpfs lustre nfs nfs4 ocfs2 smb3 virtiofs`)

// IsShare reports whether the mount depends on a server, so that any access to it may hang.
func (m Mount) IsShare() bool {
	kind, _, _ := strings.Cut(m.Type, ".") // as in fuse.sshfs
	return slices.Contains(shareTypes, kind)
}

// maxLinks is how many symbolic links the kernel follows in one path.
const maxLinks = 40

// ResolveUntilShare is like [Resolve] for an absolute path, but touches no share. If the path leads into one, share is
// its mount point, and the rest of the path is taken by name. The root never counts as a share.
func (all Mounts) ResolveUntilShare(path string) (resolved, share string) {
	resolved = "/"
	rest := strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(resolved, rest[0])
		rest = rest[1:]
		if mount, _ := all.Of(next); mount.Point == next && next != "/" && mount.IsShare() {
			return filepath.Join(next, filepath.Join(rest...)), next
		}
		target, err := os.Readlink(next)
		if err != nil || links == maxLinks { // not a link, or one that leads nowhere
			resolved = next
			continue
		}
		links++
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return resolved, ""
}

// ShareOf returns the mount point of the share that an absolute path leads into, or "". It touches no share.
func (all Mounts) ShareOf(path string) string {
	if !filepath.IsAbs(path) {
		return ""
	}
	_, share := all.ResolveUntilShare(path)
	return share
}
