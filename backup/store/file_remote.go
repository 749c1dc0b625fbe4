package store

import (
	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// meaningOfEIO returns what a failed read says about a file. Only a local disk's EIO is evidence of damage: a soft NFS
// mount, for example, reports a timeout that way.
func meaningOfEIO(path string) Code {
	var st unix.Statfs_t
	if fsutil.Statfs(path, &st) != nil || mayBeRemote(uint32(st.Type)) {
		return Lost
	}
	return Unreadable
}

func mayBeRemote(fileSystem uint32) bool {
	switch fileSystem {
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC,
		unix.V9FS_MAGIC, unix.FUSE_SUPER_MAGIC:
		return true
	}
	return false
}
