package config

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"roundtable/internal/fsutil"
	"roundtable/test/kit"
)

// filled parses a home's config.toml, and fills in its defaults.
func filled(t *testing.T, home, text string, environ ...string) *Config {
	t.Helper()
	c, err := Parse(filepath.Join(home, "config.toml"), []byte(text), environ, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.fill()
	return c
}

func wantWarnings(t *testing.T, c *Config, want ...string) {
	t.Helper()
	var got []string
	for _, p := range Problems(c.Warnings()) {
		got = append(got, p.Key)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the warnings %v, want those for %q", c.Warnings(), want)
	}
}

func symlink(t *testing.T, target, name string) string {
	t.Helper()
	if err := os.Symlink(target, name); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestNodePathIsRelativeToTheHome(t *testing.T) {
	home, service := t.TempDir(), t.TempDir()
	inHome := kit.WriteFileMode(t, filepath.Join(home, "bin/nodeos"), "#!/bin/sh\n", 0o755)
	kit.WriteFileMode(t, filepath.Join(service, "bin/nodeos"), "#!/bin/sh\n", 0o755)
	for name, c := range map[string]struct {
		folder, path, want string
		warnings           []string
	}{
		"a bare name":                       {home, "nodeos", "nodeos", nil},
		"run in the home":                   {home, "bin/nodeos", inHome, nil},
		"run elsewhere":                     {t.TempDir(), "./bin/nodeos", inHome, nil},
		"it runs from the service's folder": {service, "bin/nodeos", "bin/nodeos", []string{"node.path"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(c.folder)
			got := filled(t, home, "node.path = '"+c.path+"'")
			if got.Node.Path != c.want {
				t.Errorf("got %s, want %s", got.Node.Path, c.want)
			}
			wantWarnings(t, got, c.warnings...)
		})
	}
}

func TestARelativeHome(t *testing.T) {
	folder, service := t.TempDir(), t.TempDir()
	kit.Mkdir(t, service, "in-use", "raft")
	t.Chdir(service)
	for name, c := range map[string]struct {
		text, variable, want string
		warnings             []string
	}{
		"in the file":   {text: "manager.home = 'm1'", want: folder + "/m1"},
		"in a variable": {variable: "ROUNDTABLE_MANAGER_HOME=m1", want: service + "/m1"},
		"in use":        {text: "manager.home = 'in-use'", want: service + "/in-use", warnings: []string{"manager.home"}},
	} {
		got := filled(t, folder, c.text, c.variable)
		if got.Manager.Home != c.want {
			t.Errorf("%s: got %s, want %s", name, got.Manager.Home, c.want)
		}
		wantWarnings(t, got, c.warnings...)
	}
}

func TestDataBesideALinkedHomeStaysInUse(t *testing.T) {
	top := fsutil.Resolve(t.TempDir())
	home := symlink(t, kit.Mkdir(t, top, "disk", "home"), top+"/home")
	const text = "node.data_dir = '../data'"
	if got, want := filled(t, home, text).Node.DataDir, top+"/disk/data"; got != want {
		t.Errorf("got %s for a new member, want %s", got, want)
	}
	want := kit.Mkdir(t, top, "data")
	c := filled(t, home, text)
	if c.Node.DataDir != want {
		t.Errorf("got %s, want %s", c.Node.DataDir, want)
	}
	wantWarnings(t, c, "node.data_dir")
}

func TestPathsThatCannotWorkAreIneffective(t *testing.T) {
	top := fsutil.Resolve(t.TempDir())
	disk := kit.Mkdir(t, top, "disk")
	home := symlink(t, disk, top+"/home")
	for text, want := range map[string][]string{
		repository:                      nil,
		repository + "read_only = true": nil,
		"backup.repository = 'main'\n" + repository + "read_only = true":          {"backup.repository"},
		"bootstrap.genesis = 'genesis.json'":                                      nil,
		"bootstrap.genesis = 'https://example.org/genesis.json'":                  {"bootstrap.genesis"},
		"jobs.dir = '" + disk + "'":                                               {"jobs.dir"},
		"backup.repositories.a.url = 'file://" + disk + "/node/data/b'":           {"backup.repositories.a.url"},
		"manager.reader = true\nreader.store = 'file://" + disk + "/node/data/b'": {"reader.store"},
	} {
		wantIneffective(t, filled(t, home, text), want...)
	}
}
