package fsutil

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// Tags of a POSIX ACL's entries, from linux/posix_acl.h. x/sys/unix does not define them; they are the same on all
// architectures.
const (
	ACLUser        = 0x02
	ACLOwningGroup = 0x04
	ACLGroup       = 0x08
	aclMask        = 0x10
)

// ACLGrant is what an ACL allows a named user, a named group or the file's group, after its mask.
type ACLGrant struct {
	Tag         uint16
	Permissions uint16
	ID          uint32 // of the user or the named group
}

// ReadACL returns the grants of a file's ACL. With an ACL, the mode's group bits are only its mask, and say nothing
// about the group. ok is false if there is none or it cannot be read, so that the mode counts.
func ReadACL(path string) (grants []ACLGrant, ok bool) {
	acl := make([]byte, 4096)
	n, err := unix.Getxattr(path, "system.posix_acl_access", acl)
	if err != nil {
		return nil, false
	}
	return ParseACL(acl[:n]), true
}

// ParseACL decodes a version (4 bytes) followed by entries of a tag (2 bytes), permissions (2 bytes) and an ID
// (4 bytes).
func ParseACL(acl []byte) (grants []ACLGrant) {
	mask := uint16(0o7)
	for b := acl[min(4, len(acl)):]; len(b) >= 8; b = b[8:] {
		entry := ACLGrant{binary.LittleEndian.Uint16(b), binary.LittleEndian.Uint16(b[2:]), binary.LittleEndian.Uint32(b[4:])}
		switch entry.Tag {
		case aclMask:
			mask = entry.Permissions
		case ACLUser, ACLOwningGroup, ACLGroup:
			grants = append(grants, entry)
		}
	}
	for i := range grants {
		grants[i].Permissions &= mask
	}
	return grants
}
