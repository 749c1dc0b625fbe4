package attach

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestThePlanTriesToSetTheConfigAside(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	m := newMachine(t, producerINI)
	m.plan()
	must(t, os.Chown(m.dir, 4242, 4242)) // root's folder, below a user's
	m.refuses("cannot replace DIR/etc/config.ini", "the owner of DIR/etc")
}

func TestAReadOnlyConfigComesBackPaused(t *testing.T) {
	model(t, setup{Role: "ordered"}, 0, func(w *world) {
		dir := filepath.Join(w.dir, "etc")
		file := filepath.Join(dir, "config.ini")
		must(w.t, os.Chmod(w.dir, 0o755), os.Mkdir(dir, 0o755), os.Rename(w.config, file), os.Chmod(file, 0o400))
		if os.Geteuid() == 0 {
			must(w.t, os.Chown(dir, 4242, 4242), os.Chown(file, 4242, 4242))
		}
		before, err := os.Stat(file)
		must(w.t, err)
		w.do(func() { w.config = file })
		w.expect(w.attach(fault{}), true, "")
		w.expect(w.detach(fault{}), true, "is not signing")
		after, err := os.Stat(file)
		must(w.t, err)
		wantUID, _ := ownerOf(before)
		if uid, _ := ownerOf(after); uid != wantUID || after.Mode() != before.Mode() {
			w.t.Errorf("got owner %d and mode %v, want %d and %v", uid, after.Mode(), wantUID, before.Mode())
		}
	})
}

// A second name of the file shows whether it was rewritten in place, which a full disk would cut short.
func TestTheOnlyConfigIsNotRewrittenInPlace(t *testing.T) {
	const text = "producer-name = mybp\n"
	dir := t.TempDir()
	r := &Record{Home: "/home", Config: filepath.Join(dir, "config.ini"), Paused: true}
	must(t, os.WriteFile(r.Config, []byte(text), 0o600), os.Link(r.Config, filepath.Join(dir, "witness")))
	must(t, r.installGuard(), r.restoreConfig())
	restored, _ := os.ReadFile(r.Config)
	witness, _ := os.ReadFile(filepath.Join(dir, "witness"))
	if string(witness) != text || !strings.HasPrefix(string(restored), text+"pause-on-startup = true") {
		t.Errorf("got the original %q and the new file %q, want only the new one paused", witness, restored)
	}
}

func TestAConfigThatWasRewrittenWhileAttachedIsKept(t *testing.T) {
	for name, replace := range map[string]func(*Record) error{
		"detach": (*Record).restoreConfig, "a repeated attach": (*Record).installGuard,
	} {
		r := &Record{Home: "/home", Config: filepath.Join(t.TempDir(), "config.ini")}
		must(t, os.WriteFile(r.Config, []byte("a = old\n"), 0o600), r.installGuard())
		must(t, os.WriteFile(r.Config, []byte("a = new\n"), 0o600), replace(r))
		kept, _ := filepath.Glob(r.Config + ".rewritten-*")
		if len(kept) != 1 {
			t.Fatalf("%s: got the copies %v, want one", name, kept)
		}
		if got, _ := os.ReadFile(kept[0]); string(got) != "a = new\n" {
			t.Errorf("%s: got %q, want the rewritten file", name, got)
		}
	}
}
