package attach

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestHomeIsRetired: only a folder that is wholly the manager's is renamed. In any other, the manager's files move.
func TestHomeIsRetired(t *testing.T) {
	const kept = "home.detached-20260102-030405"
	for name, c := range map[string]struct {
		prepare func(home string) error
		want    string
		stays   string
	}{
		"plain": {func(string) error { return nil }, kept, ""},
		"link": {
			func(home string) error { return errors.Join(os.Mkdir(home+"2", 0o700), os.Symlink(home+"2", home)) },
			"home/" + kept, ".",
		},
		"own disk":    {func(home string) error { return os.MkdirAll(home+"/lost+found", 0o700) }, "home/" + kept, "lost+found"},
		"data inside": {func(home string) error { return os.MkdirAll(home+"/data/state", 0o700) }, "home/" + kept, "data/state"},
	} {
		dir := t.TempDir()
		home := filepath.Join(dir, "home")
		r := &Record{Version: 1, Home: home, Data: filepath.Join(dir, "data"), Manager: Manager{UID: os.Geteuid()}}
		// An earlier release stopped at this point if it could not rename the home.
		must(t, c.prepare(home), r.makeHome(), r.write(Detached), os.WriteFile(home+"/keys", nil, 0o600))
		s := &Steps{System: &System{Proc: "testdata"}, Now: func() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) }}
		to, err := s.Detach(t.Context(), r, false)
		if err != nil || to != filepath.Join(dir, c.want) {
			t.Errorf("%s: the home is at %s: %v", name, to, err)
		}
		if _, err := os.Stat(filepath.Join(to, "keys")); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := ReadRecord(home); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: the next attach would find a record: %v", name, err)
		}
		if _, err := os.Stat(filepath.Join(home, c.stays)); (err == nil) != (c.stays != "") {
			t.Errorf("%s: what is left of the home: %v", name, err)
		}
	}
}

// TestConfigComesBackUnchanged, however often and far each half has run.
func TestConfigComesBackUnchanged(t *testing.T) {
	const text = "producer-name = mybp\r\n"
	r := &Record{Home: "/home", Config: filepath.Join(t.TempDir(), "config.ini")}
	must(t, os.WriteFile(r.Config, []byte(text), 0o600))
	for name, away := range map[string]func() error{
		"twice":  func() error { return errors.Join(r.installGuard(), r.installGuard()) },
		"killed": func() error { return os.Link(r.Config, savedConfigPath(r.Config)) },
	} {
		must(t, away(), r.restoreConfig(), r.restoreConfig())
		got, _ := os.ReadFile(r.Config)
		if _, err := os.Stat(savedConfigPath(r.Config)); err == nil || string(got) != text {
			t.Errorf("%s: config.ini is %q, and its second name: %v", name, got, err)
		}
	}
	must(t, r.installGuard(), os.Remove(savedConfigPath(r.Config)))
	if err := r.restoreConfig(); err == nil || !strings.Contains(err.Error(), "is missing") {
		t.Errorf("the guard is taken for the old configuration: %v", err)
	}
}
