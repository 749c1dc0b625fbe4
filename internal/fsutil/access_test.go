package fsutil

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAnACLIsJudgedByItsEntriesAndNotByItsMask(t *testing.T) {
	const owner, others, noID = 0x01, 0x20, 0xffffffff
	self := uint32(os.Geteuid())
	stranger := self + 4711
	for name, c := range map[string]struct {
		user, group, namedGroup, world uint16
		id                             uint32
		private                        bool
	}{
		"a credential from systemd": {user: 4, id: self, private: true},
		"another user":              {user: 4, id: stranger},
		"another user's write":      {user: 2, id: stranger, private: true}, // the mask allows only reading
		"the file's group":          {user: 4, id: self, group: 4},
		"a named group":             {user: 4, id: self, namedGroup: 4},
		"everybody":                 {user: 4, id: self, world: 4},
	} {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, nil, 0o400); err != nil {
			t.Fatal(err)
		}
		acl := binary.LittleEndian.AppendUint32(nil, 2)
		for _, e := range []ACLGrant{
			{owner, 4, noID}, {ACLUser, c.user, c.id}, {ACLOwningGroup, c.group, noID}, {ACLGroup, c.namedGroup, stranger},
			{aclMask, 4, noID}, {others, c.world, noID},
		} {
			acl, _ = binary.Append(acl, binary.LittleEndian, e)
		}
		if err := unix.Setxattr(file, "system.posix_acl_access", acl, 0); err != nil {
			t.Skip("no ACLs here:", err)
		}
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := CheckPrivate(file, info); (err == nil) != c.private {
			t.Errorf("%s (mode %04o): got %v, want private = %t", name, info.Mode().Perm(), err, c.private)
		}
	}
}
