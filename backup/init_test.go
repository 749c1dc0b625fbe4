package backup_test

import (
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// TestMadeMeanwhile: if another process creates the repository first, Open uses that one.
func TestMadeMeanwhile(t *testing.T) {
	for _, operation := range []string{"list", "put"} {
		s := &backuptest.Memory{}
		var other *backup.Repository
		s.Hook(func(o, _ string) error {
			if o == operation {
				s.Hook(nil)
				other = open(t, s, backup.Options{Create: true})
			}
			return nil
		})
		if r := open(t, s, backup.Options{Create: true}); r.ID() != other.ID() {
			t.Errorf("before %s: two repositories, %s and %s", operation, r.ID(), other.ID())
		}
	}
}
