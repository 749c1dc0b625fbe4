package node

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/redact"
	"roundtable/test/kit"
)

func TestAPasswordThatIsNewAtAStartIsHidden(t *testing.T) {
	const password = "Zq7-new-password"
	dir := t.TempDir()
	settings := filepath.Join(dir, "settings")
	redact.Follow(func() redact.Secrets {
		text, _ := os.ReadFile(settings) // it is missing before the start
		return redact.Secrets{NodeSettings: []string{string(text)}}
	})
	t.Cleanup(func() { redact.Follow(func() redact.Secrets { return redact.Secrets{} }) })
	const script = "#!/bin/sh\necho 'cannot log in with " + password + "' >&2\nexit 254\n"
	r := newRig(t, "ok", func(c *Config) {
		c.Path = kit.WriteFileMode(t, filepath.Join(dir, "nodeos"), script, 0o700)
		c.Prepare = func(context.Context, Program) error { return os.WriteFile(settings, []byte(password), 0o600) }
	})
	st := r.until("nodeos exits", func(st Status) bool { return st.LastExit != nil })
	if got, want := strings.Join(st.LastExit.Lines, "\n"), "cannot log in with ***"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
