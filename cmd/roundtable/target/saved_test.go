package target

import (
	"path/filepath"
	"testing"
	"time"

	"roundtable/internal/security"
	"roundtable/test/kit"
)

func TestContextsAsUsersSaveThem(t *testing.T) {
	dir := t.TempDir()
	environ := func(string) string { return dir }
	for form, saved := range kit.AsSaved("current = 'a'\n[contexts.a]\nhome = '/srv/a'\n") {
		kit.WriteFile(t, filepath.Join(dir, "roundtable", "contexts.toml"), saved)
		all, err := LoadContexts(environ)
		if err != nil || all.Contexts["a"].Home != "/srv/a" {
			t.Errorf("%s: got %v, want the context a", form, err)
		}
	}
}

func TestCAAsUsersSaveIt(t *testing.T) {
	ca, err := security.NewCA("t", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for form, saved := range kit.AsSaved(string(ca.Cert())) {
		if _, err := TLSConfig(kit.WriteFile(t, filepath.Join(t.TempDir(), "ca.pem"), saved)); err != nil {
			t.Errorf("%s: got %v, want the CA to be trusted", form, err)
		}
	}
}
