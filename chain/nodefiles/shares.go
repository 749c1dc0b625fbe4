package nodefiles

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/internal/fsutil"
)

// shareTypes are the file systems that a server answers for, besides those of FUSE.
var shareTypes = strings.Fields(`9p afs autofs beegfs ceph cifs fuse gfs2 gpfs lustre nfs nfs4 ocfs2 smb3 virtiofs`)

// IsShare reports whether the mount depends on a server, so that any access to it may hang.
func (m Mount) IsShare() bool {
	kind, _, _ := strings.Cut(m.Type, ".") // as in fuse.sshfs
	return slices.Contains(shareTypes, kind)
}

// ResolveUntilShare is like [Resolve] for an absolute path, but touches no share. If the path leads into one, share is
// its mount point, and the rest of the path is taken by name. The root never counts as a share.
func (all Mounts) ResolveUntilShare(path string) (resolved, share string) {
	resolved, _ = fsutil.FollowLinks("/", path, func(at string) error { // a link that leads nowhere is taken by name
		if mount, _ := all.Of(at); mount.Point == at && at != "/" && mount.IsShare() {
			share = at
			return fs.SkipAll
		}
		return nil
	})
	return resolved, share
}

// ShareOf returns the mount point of the share that an absolute path leads into, or "". It touches no share.
func (all Mounts) ShareOf(path string) string {
	if !filepath.IsAbs(path) {
		return ""
	}
	_, share := all.ResolveUntilShare(path)
	return share
}
