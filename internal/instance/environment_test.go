package instance

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestParseEnvironment(t *testing.T) {
	for text, want := range map[string][]string{
		"# A=1\n; B=2\n\nexport C=3\nnothing": nil,
		" A = one two \r\nB=\n":               {"A=one two", "B="},
		`A="x \" \n $y" 'z\'`:                 {`A=x " \n $yz\`},
		`A=["a", "b"] # stays`:                {`A=["a", "b"] # stays`},
		`A=one\  `:                            {"A=one "},
		"A=one\\\ntwo\nB='x\nC=y'":            {"A=onetwo", "B=x\nC=y"},
	} {
		if got := parseEnvironment(text); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestEnvironmentIsThatOfTheHomesService(t *testing.T) {
	root := t.TempDir()
	for _, name := range []Name{Default, "test"} {
		file := filepath.Join(root, name.EnvironmentFile())
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte("OF="+name.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for home, want := range map[string][]string{
		DefaultHome: {"OF=default"}, Name("test").Home(): {"OF=test"}, Name("other").Home(): nil, "/srv/home": nil,
	} {
		if got, err := Environment(root, filepath.Join(root, home)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v; want %q", home, got, err, want)
		}
	}
}

func TestAHomeIsKnownByAnyOfItsPaths(t *testing.T) {
	root := t.TempDir()
	disk := kit.Mkdir(t, root, "disk")
	home := filepath.Join(kit.Mkdir(t, root, HomesDir), "test")
	if err := os.Symlink(disk, home); err != nil {
		t.Fatal(err)
	}
	kit.WriteFile(t, filepath.Join(root, Name("test").EnvironmentFile()), "OF=test")
	t.Chdir(disk)
	for path, want := range map[string]string{home: home, home + "/": home, disk: home, ".": home, root: root, "": ""} {
		if got := ServiceHome(root, path); got != want {
			t.Errorf("%q: got %s, want %s", path, got, want)
		}
	}
	if got, err := Environment(root, disk); err != nil || !slices.Equal(got, []string{"OF=test"}) {
		t.Errorf("got %q and %v, want the environment of the instance", got, err)
	}
}

func TestEnvironmentOfANamedInstanceWithAMovedHome(t *testing.T) {
	root := t.TempDir()
	name := Name("test")
	kit.Mkdir(t, root, name.Home())
	kit.WriteFile(t, filepath.Join(root, name.EnvironmentFile()), "OF=test")
	kit.WriteFile(t, filepath.Join(root, "etc", name.DropInDir(), "override.conf"),
		"[Service]\nExecStart=\nExecStart=/usr/bin/roundtable run --home /srv/%i\n")
	want := []string{"OF=test"}
	if got, err := Environment(root, filepath.Join(root, "srv/test")); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestALineThatSystemdIgnoresIsReported(t *testing.T) {
	for text, want := range map[string]string{
		"A=\u00a0b\n# \u00a0B=c": "<nil>", "export A=b": "export", "A=b\n\u00a0B=c": "U+00A0",
	} {
		if err := checkIgnoredLines(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+q: got %v, want %s", text, err, want)
		}
	}
}
