package attach

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"roundtable/internal/hint"
	"roundtable/internal/instance"
)

// uidMismatchError explains how to fix a folder that the service's user does not own.
func (s *System) uidMismatchError(ctx context.Context, f allowedFolder) *Problem {
	name := instance.Of(f.home)
	text := fmt.Sprintf("%s belongs to %s, but %s runs as %s; members that share a folder need the same UID",
		f.dir, describeUID(f.owner), name.Unit(), describeUID(f.service))
	// An attached member's UID cannot change: the unit specifies it, and the old node's files belong to it.
	_, recordErr := os.Lstat(filepath.Join(f.home, RecordName))
	if recordErr != nil && f.service != 0 && !s.idExists(ctx, "passwd", f.owner) {
		return &Problem{text, fmt.Sprintf("change the service's user to that UID, and repeat this command. "+
			"If it has folders outside its home, add them to the chown command:\n"+
			"  systemctl stop %[1]s && usermod -u %[2]d %[3]s && chown -hR --from=%[4]d %[2]d %[5]s && systemctl start %[1]s",
			name.Service(), f.owner, name.User(), f.service, hint.Quote(f.home+"/"))}
	}
	remedy := fmt.Sprintf("this host's service cannot use that UID. Choose another folder; or let the share map all "+
		"hosts to that UID (NFS: all_squash,anonuid=%d), and repeat this command", f.owner)
	if f.service != 0 {
		remedy += fmt.Sprintf(".\nOr make this host's UID the folder's owner. "+
			"The other hosts then cannot use it until you run this command on them and follow its hint:\n"+
			"  chown -hR --from=%d %d %s", f.owner, f.service, hint.Quote(f.dir+"/"))
	}
	return &Problem{text, remedy}
}

func describeUID(uid int) string {
	number := strconv.Itoa(uid)
	if name := userName(uid); name != number {
		return "UID " + number + " (" + name + ")"
	}
	return "UID " + number
}
