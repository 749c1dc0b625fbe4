package instance

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestNames(t *testing.T) {
	for _, text := range []string{"", "..", "a/b", "Wax", "wax.test", "4x", "a b", "a\n", "%i", strings.Repeat("a", 21)} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
	for text, unit := range map[string]string{"default": "roundtable.service", "wax-2": "roundtable@wax-2.service"} {
		name, err := Parse(text)
		if err != nil || name.Unit() != unit || Of(name.Home()) != name {
			t.Errorf("%s: unit %s, home %s, error %v", text, name.Unit(), name.Home(), err)
		}
	}
}

func TestConfiguredHome(t *testing.T) {
	const start = "ExecStart=\nExecStart=/usr/bin/roundtable run "
	for dropIn, want := range map[string]string{
		"User=eos":                           HomesDir + "/test",
		"#ExecStart=x run --home /old":       HomesDir + "/test",
		start + "--home /srv/%i":             "/srv/test",
		start + "\\\n  --home=/srv/a":        "/srv/a",
		start + `--home "/srv/a \"b\" $$%%"`: `/srv/a "b" $%`,
	} {
		etc := t.TempDir()
		write(t, etc+"/systemd/system/roundtable@test.service.d/override.conf", "[Service]\n"+dropIn+"\n")
		if got := Name("test").ConfiguredHome(etc); got != want {
			t.Errorf("%q: got %q, want %q", dropIn, got, want)
		}
	}
}

func TestAnInstanceHasTheFilesOfItsTemplate(t *testing.T) {
	const template, own, start = "roundtable@.service", "roundtable@test.service", "ExecStart=roundtable run --home "
	for _, c := range []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{template: start + "/a/%i"}, "/a/test"},
		{map[string]string{template + ".d/override.conf": start + "/a/%i"}, "/a/test"},
		{map[string]string{template: start + "/a", own: start + "/b"}, "/b"},
		{map[string]string{template + ".d/1.conf": start + "/a", own: start + "/b"}, "/a"},
		{map[string]string{template + ".d/2.conf": start + "/a", own + ".d/1.conf": start + "/b"}, "/a"},
		{map[string]string{template + ".d/1.conf": start + "/a", own + ".d/1.conf": "Nice=1"}, HomesDir + "/test"},
	} {
		etc := t.TempDir()
		for name, text := range c.files {
			write(t, etc+"/systemd/system/"+name, "[Service]\n"+text+"\n")
		}
		if got := Name("test").ConfiguredHome(etc); got != c.want {
			t.Errorf("%q: got %q, want %q", c.files, got, c.want)
		}
		if got := Default.ConfiguredHome(etc); got != DefaultHome {
			t.Errorf("%q: the default instance has the home %q", c.files, got)
		}
	}
}

func TestListSkipsEmptyAndDetachedHomes(t *testing.T) {
	root := t.TempDir()
	for _, file := range []string{"test/config.toml", "new/keys", "old.detached-20260101-000000/config.toml"} {
		write(t, filepath.Join(root, HomesDir, file), "")
	}
	write(t, root+"/srv/main/config.toml", "")
	write(t, root+"/etc/systemd/system/roundtable.service.d/attached.conf", "ExecStart=roundtable run --home /srv/main\n")
	got, err := List(root)
	want := []Installed{{Default, root + "/srv/main"}, {"test", root + HomesDir + "/test"}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
