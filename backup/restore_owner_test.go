package backup_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/internal/durable"
)

func TestARefusedRestoreLeavesNoFolder(t *testing.T) {
	foreign := t.TempDir()
	if os.Geteuid() != 0 || os.Chown(foreign, 65534, 65534) != nil {
		t.Skip("only root can give a folder to another user")
	}
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true})
	commitBackup(t, r, "one", backup.Source{Dir: tiny(t), Meta: meta("a")})
	_, err := r.Restore(t.Context(), "one", filepath.Join(foreign, "data"), nil)
	if left, _ := os.ReadDir(foreign); !errors.Is(err, durable.ErrForeign) || len(left) > 0 {
		t.Errorf("got error %v and the entries %v, want ErrForeign and none", err, left)
	}
}
