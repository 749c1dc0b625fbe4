package fsutil

import (
	"os"
	"path/filepath"
	"testing"

	"roundtable/test/kit"
)

// linkedHome returns a folder in which "home" is a link to disk/home.
func linkedHome(t *testing.T) string {
	t.Helper()
	top := Resolve(t.TempDir())
	link(t, kit.Mkdir(t, top, "disk", "home"), top+"/home")
	return top
}

func link(t *testing.T, target, name string) {
	t.Helper()
	if err := os.Symlink(target, name); err != nil {
		t.Fatal(err)
	}
}

func TestAFlagStartsInTheCurrentFolder(t *testing.T) {
	top := linkedHome(t)
	kit.WriteFile(t, top+"/only-by-name", "")
	kit.WriteFile(t, top+"/both", "")
	kit.WriteFile(t, top+"/disk/both", "")
	t.Chdir(top + "/home")
	for path, want := range map[string]string{
		"keys": "home/keys", ".": "home", "../home": "home", "../new": "disk/new", "../both": "disk/both",
		"../only-by-name": "only-by-name",
	} {
		if got, err := Abs(path); err != nil || got != filepath.Join(top, want) {
			t.Errorf("%s: got %s and %v, want %s", path, got, err, want)
		}
	}
}

func TestAPathInAFileStartsInItsBase(t *testing.T) {
	top := linkedHome(t)
	kit.Mkdir(t, top, "in-use")
	for path, want := range map[string]FoundPath{
		"":          {},
		"/etc/keys": {Path: "/etc/keys"},
		"keys":      {Path: top + "/home/keys"},
		"../new":    {Path: top + "/disk/new"},
		"../in-use": {Path: top + "/in-use", Meant: top + "/disk/in-use"},
	} {
		if got := PathInFile(top+"/home", path); got != want {
			t.Errorf("%q: got %+v, want %+v", path, got, want)
		}
	}
}

func TestInside(t *testing.T) {
	top := linkedHome(t)
	link(t, kit.Mkdir(t, top, "disk/home/jobs"), top+"/jobs")
	link(t, kit.Mkdir(t, top, "elsewhere"), top+"/disk/home/out")
	link(t, "jobs", top+"/disk/home/alias")
	for _, c := range []struct{ dir, path, want string }{
		{"home", "home/a", "a"},
		{"home", "disk/home", "."},
		{"home", "disk/home/a/b", "a/b"},
		{"disk/home", "home/a", "a"},
		{"home", "jobs/a", "jobs/a"},
		{"home", "disk/home/out/a", "out/a"},
		{"home", "disk/home/alias/a", "alias/a"},
		{"home", "elsewhere/a", ""},
		{"home", "disk/home2", ""},
	} {
		got, inside := Inside(filepath.Join(top, c.dir), filepath.Join(top, c.path))
		if !inside {
			got = ""
		}
		if got != c.want {
			t.Errorf("%s in %s: got %q, want %q", c.path, c.dir, got, c.want)
		}
	}
}

func TestWhichLinksAreFollowed(t *testing.T) {
	top := Resolve(t.TempDir())
	if err := os.Mkdir(top+"/disk", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("disk", top+"/link"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		dir, path             string
		byLinks, byLinksOfDir bool
	}{
		{"/link", "/link/file", true, true},
		{"/link", "/disk/file", true, true},
		{"/disk", "/link/file", true, false},
		{"/disk", "/other/file", false, false},
	} {
		if got := InsideByLinks(top+c.dir, top+c.path); got != c.byLinks {
			t.Errorf("InsideByLinks(%q, %q) = %v", c.dir, c.path, got)
		}
		if got := InsideByLinksOfDir(top+c.dir, top+c.path); got != c.byLinksOfDir {
			t.Errorf("InsideByLinksOfDir(%q, %q) = %v", c.dir, c.path, got)
		}
	}
}
