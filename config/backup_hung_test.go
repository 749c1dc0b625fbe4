package config

import (
	"path/filepath"
	"testing"

	"roundtable/internal/stuck"
	"roundtable/internal/stuck/stucktest"
)

func TestABackupKeyOnAShareThatHangsIsOnlyMissing(t *testing.T) {
	share := t.TempDir()
	stucktest.Mount(t, share)
	c := &Config{}
	c.Backup.Repositories = map[string]Repository{
		"default": {URL: "file://" + share, EncryptionKeyFile: filepath.Join(share, "backup.key")},
	}
	if got := Problems(c.Missing()); len(got) != 1 || got[0].Hint != stuck.Hint {
		t.Errorf("got the problems %v, want one with the hint %q", got, stuck.Hint)
	}
}
