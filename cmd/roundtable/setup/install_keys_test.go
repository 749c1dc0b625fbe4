package setup

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"roundtable/test/kit"
)

func TestAnUnreadableConfigDoesNotCountAsOneWithoutKeys(t *testing.T) {
	home := t.TempDir()
	ini := filepath.Join(kit.Mkdir(t, configDir(home)), "config.ini")
	if err := os.Symlink(ini, ini); err != nil {
		t.Fatal(err)
	}
	if _, err := keepFinalizerKeys(home, "", ""); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v, want %v", err, syscall.ELOOP)
	}
}
