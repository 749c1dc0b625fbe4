package attach

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/node/attach/running"
)

// share is a folder of another user, and a host whose service is to write there.
type share struct {
	attached, uidTaken bool
	writesAs           string // the owner that the service's new files get; "": it cannot write
	proc               running.Proc
}

const shareUID, homeUID = 54321, 54322

func ownedFolder(t *testing.T, uid int) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can give folders away")
	}
	dir := filepath.Join(t.TempDir(), "folder")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.Chown(dir, uid, uid)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// allow also returns the drop-ins that remain.
func (c share) allow(t *testing.T, dir string) (dropIns []string, err error) {
	t.Helper()
	home := ownedFolder(t, homeUID)
	if c.attached {
		if err := os.WriteFile(filepath.Join(home, RecordName), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := &System{Proc: cmp.Or(c.proc, "/proc"), Etc: t.TempDir()}
	s.Run = func(_ context.Context, program string, args ...string) (string, error) {
		switch {
		case program == "getent" && !c.uidTaken, program == "systemd-run" && c.writesAs == "":
			return "", errors.New("exit status 1\nPermission denied")
		case program == "systemd-run":
			return "-rw------- 1 " + c.writesAs + " 100 0 Jan  3 12:00 tmp.x\n", nil
		case slices.Contains(args, "cat"):
			return "[Service]\nUser=roundtable\n", nil
		}
		return "", nil
	}
	err = s.Allow(t.Context(), home, dir)
	dropIns, _ = filepath.Glob(filepath.Join(s.Etc, "systemd/system/*/allow-*"))
	return dropIns, err
}

func TestAShareOfAnotherUserIsRefusedWithItsCure(t *testing.T) {
	for name, tc := range map[string]struct {
		share
		want, not string
	}{
		"a new host":       {share{}, "usermod -u 54321 ", "chown -hR --from=54321"},
		"all may write":    {share{writesAs: "54322"}, "usermod -u 54321 ", "chown -hR --from=54321"},
		"an attached host": {share{attached: true}, "chown -hR --from=54321 54322 ", "usermod"},
		"the UID is taken": {share{uidTaken: true}, "all_squash,anonuid=54321", "usermod"},
	} {
		dir := ownedFolder(t, shareUID)
		dropIns, err := tc.allow(t, dir)
		p, ok := errors.AsType[*Problem](err)
		if !ok || !strings.Contains(p.Text, "UID 54321") || !strings.Contains(p.Text, "UID 54322") ||
			!strings.Contains(p.Hint, tc.want) || strings.Contains(p.Hint, tc.not) {
			t.Errorf("%s: got %v, want both UIDs, and a hint with %q and without %q", name, err, tc.want, tc.not)
		}
		info, _ := os.Stat(dir)
		if owner, _ := ownerOf(info); owner != shareUID || len(dropIns) > 0 {
			t.Errorf("%s: got the owner %d and the drop-ins %q, want no change", name, owner, dropIns)
		}
	}
}

func TestAShareThatMapsItsUsersIsAllowed(t *testing.T) {
	dropIns, err := share{writesAs: "54321"}.allow(t, ownedFolder(t, shareUID))
	if err != nil || len(dropIns) != 1 {
		t.Errorf("got %v and the drop-ins %q, want no error and one drop-in", err, dropIns)
	}
}

func TestTheServiceWaitsForTheMountOfAnAllowedFolder(t *testing.T) {
	dir := ownedFolder(t, homeUID)
	proc := t.TempDir()
	mounts := "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 9:1 / " + dir + " rw - nfs4 server:/backups rw\n"
	must(t, os.Mkdir(proc+"/self", 0o700), os.WriteFile(proc+"/self/mountinfo", []byte(mounts), 0o600))
	dropIns, err := share{writesAs: "54322", proc: running.Proc(proc)}.allow(t, dir)
	must(t, err)
	text, err := os.ReadFile(dropIns[0])
	must(t, err)
	if !strings.HasPrefix(string(text), "[Unit]\nAfter=") || !strings.Contains(string(text), "-folder.mount\n[Service]") {
		t.Errorf("got the drop-in %q, want one that orders the service after the mount", text)
	}
}

func TestNothingBelowAnotherUsersFolderIsAllowed(t *testing.T) {
	parent := ownedFolder(t, shareUID)
	theirs := filepath.Join(parent, "theirs")
	if err := errors.Join(os.Mkdir(theirs, 0o755), os.Chown(theirs, shareUID, shareUID)); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{theirs, filepath.Join(parent, "new")} {
		dropIns, err := share{writesAs: "54321"}.allow(t, dir)
		if err == nil || !strings.Contains(err.Error(), parent+" does not belong to root") || len(dropIns) > 0 {
			t.Errorf("%s: got %v and the drop-ins %q, want a refusal that names %s", dir, err, dropIns, parent)
		}
	}
}
