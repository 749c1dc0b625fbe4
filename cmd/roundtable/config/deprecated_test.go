package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestForwarders(t *testing.T) {
	text := []byte("[manager]\nno_such_key = 1\n")
	file := filepath.Join(t.TempDir(), "config.toml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	_, loaded := Load(file, nil, nil)
	_, parsed := Parse(file, text, nil, nil)
	for _, err := range []error{loaded, parsed} {
		if len(Problems(err)) == 0 || !strings.Contains(Words(err, 1), "no_such_key") {
			t.Errorf("an unknown key: %v", err)
		}
	}
	if _, err := ReadKey(file + ".missing"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing key: %v", err)
	}
	if Default().Upgrade.Rollout != RolloutAuto {
		t.Errorf("default rollout: %q", Default().Upgrade.Rollout)
	}
}
