package backup_test

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

func TestAnUnreadableBackupHidesNoOther(t *testing.T) {
	tests := map[string]error{
		"a bad sector":        errors.Join(backup.ErrUnreadable, errors.New("input/output error")),
		"another user's file": fs.ErrPermission,
		"a newer format":      backup.ErrNewer,
	}
	for name, cause := range tests {
		t.Run(name, func(t *testing.T) {
			r := withUnreadableManifest(t, cause, "bad", "good")
			list, err := r.List(t.Context())
			damages := backup.Damages(fmt.Errorf("list: %w", err))
			if len(list) != 1 || list[0].ID != "good" || len(damages) != 1 || damages[0].Backup != "bad" {
				t.Errorf("got %v and the damages %v of %v, want good listed and bad named", list, damages, err)
			}
		})
	}
}

func TestAFaultOfTheWholeStoreFailsTheList(t *testing.T) {
	outage := errors.New("connection refused")
	tests := map[error][]string{outage: {"bad", "good"}, fs.ErrPermission: {"bad"}}
	for cause, ids := range tests {
		list, err := withUnreadableManifest(t, cause, ids...).List(t.Context())
		if len(list) != 0 || !errors.Is(err, cause) || len(backup.Damages(err)) != 0 {
			t.Errorf("got %v and %v, want no backups and the error %q", list, err, cause)
		}
	}
}

// withUnreadableManifest returns a repository in which reading the backup "bad" fails with cause.
func withUnreadableManifest(t *testing.T, cause error, ids ...string) *backup.Repository {
	t.Helper()
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true})
	for _, id := range ids {
		commitBackup(t, r, id, backup.Source{Dir: tiny(t), Meta: meta("a")})
	}
	s.Hook(func(operation, name string) error {
		if operation == "get" && (name == "manifests/bad" || name == "summaries/bad") {
			return cause
		}
		return nil
	})
	return r
}
