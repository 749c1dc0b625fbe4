package versions

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"
)

// downloadedDaysAgo creates a version that was downloaded some days ago.
func downloadedDaysAgo(t *testing.T, h *Home, tag string, days int) {
	t.Helper()
	version(t, h, tag)
	note, at := filepath.Join(h.folder(tag), stagedName), time.Now().AddDate(0, 0, -days)
	write(t, note, []byte("{}"), 0o600)
	if err := os.Chtimes(note, at, at); err != nil {
		t.Fatal(err)
	}
}

func listed(t *testing.T, h *Home) (list []string) {
	t.Helper()
	all, err := h.List()
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range all {
		list = append(list, v.Tag)
	}
	return list
}

func TestRetain(t *testing.T) {
	h := home(t)
	for i := 1; i <= 6; i++ {
		downloadedDaysAgo(t, h, "v1."+strconv.Itoa(i), 10-i) // higher numbers are newer
	}
	version(t, h, "v0.1")
	if err := h.Switch("v1.1"); err != nil {
		t.Fatal(err)
	}
	removed, err := h.Retain(2, "v1.2")
	if err != nil || !slices.Equal(removed, []string{"v1.4", "v1.3"}) {
		t.Errorf("removed %v, %v", removed, err)
	}
	if got := listed(t, h); !slices.Equal(got, []string{"genesis", "v0.1", "v1.1", "v1.2", "v1.5", "v1.6"}) {
		t.Errorf("left %v", got)
	}
	if removed, err := h.Retain(0); err != nil || len(removed) != 3 {
		t.Errorf("removed %v, %v", removed, err)
	}
	if got := listed(t, h); !slices.Equal(got, []string{"genesis", "v0.1", "v1.1"}) {
		t.Errorf("left %v", got)
	}
}

func TestLink(t *testing.T) {
	h := home(t)
	elsewhere := home(t)
	version(t, elsewhere, "mine")
	version(t, elsewhere, "other")
	folder := elsewhere.folder("mine")
	for range 2 {
		if err := h.Link("v2.0.0", folder); err != nil {
			t.Fatal(err)
		}
		if v, err := h.Load("v2.0.0"); err != nil || v.Tag != "v2.0.0" || v.Binary != filepath.Join(h.folder("v2.0.0"), "nodeos") {
			t.Errorf("%+v %v", v, err)
		}
	}
	if err := h.Link("v2.0.0", elsewhere.folder("other")); err != nil {
		t.Error("another folder for a version that does not run:", err)
	}
	if err := h.Switch("v2.0.0"); err != nil {
		t.Fatal(err)
	}
	if v, err := h.Current(); err != nil || v.Tag != "v2.0.0" {
		t.Errorf("%+v %v", v, err)
	}
	version(t, h, "v3.0.0")
	for what, c := range map[string]struct {
		tag, folder string
		want        error
	}{
		"the current one":   {"v2.0.0", folder, ErrInUse},
		"a folder is there": {"v3.0.0", folder, ErrInUse},
		"genesis":           {Genesis, folder, ErrInUse},
		"no such folder":    {"v4.0.0", folder + "no", ErrUnknown},
		"a file":            {"v4.0.0", filepath.Join(folder, runName), ErrUnknown},
		"no tag":            {"../v4", folder, ErrTag},
	} {
		if err := h.Link(c.tag, c.folder); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if err := h.Switch(Genesis); err != nil {
		t.Fatal(err)
	}
	if err := h.Remove("v2.0.0"); err != nil {
		t.Fatal(err)
	}
	if _, err := elsewhere.Load("mine"); err != nil {
		t.Error("what a link leads to was removed with it:", err)
	}
	if _, err := elsewhere.Load("other"); err != nil {
		t.Error("what a link leads to was removed with it:", err)
	}
}

func TestRetainKeepsADownloadThatAnotherVersionUses(t *testing.T) {
	for _, name := range []string{"by its path", "through a link"} {
		t.Run(name, func(t *testing.T) {
			h := home(t)
			for _, tag := range []string{"v1.2.1", "v1.2.2"} {
				req := put(t, "nodeos", nodeos(tag))
				req.Tag = tag
				if _, err := h.Stage(t.Context(), req, nil); err != nil {
					t.Fatal(err)
				}
			}
			binary := filepath.Join(h.folder("v1.2.2"), "nodeos")
			if name == "through a link" {
				link := filepath.Join(t.TempDir(), "nodeos")
				if err := os.Symlink(binary, link); err != nil {
					t.Fatal(err)
				}
				binary = link
			}
			write(t, filepath.Join(h.folder("v1.2.2+args"), runName), fmt.Appendf(nil, "node.binary = %q\n", binary), 0o644)
			removed, err := h.Retain(0)
			if want := []string{"v1.2.1"}; err != nil || !slices.Equal(removed, want) {
				t.Errorf("got %q removed and error %v, want %q", removed, err, want)
			}
		})
	}
}

func TestACopyOfADownloadBelongsToTheOperator(t *testing.T) {
	h := home(t)
	if _, err := h.Stage(t.Context(), put(t, "nodeos", nodeos("v1.2.2")), nil); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(h.folder("v1.2.2+tuned"), os.DirFS(h.folder("v1.2.2"))); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(h.folder("v1.2.2+tuned"), runName), []byte("node.binary = \"nodeos\"\n"), 0o644)
	if origin, err := h.Origin("v1.2.2+tuned"); err != nil || origin.SHA256 != "" {
		t.Errorf("got origin %+v and error %v, want no checksum", origin, err)
	}
	removed, err := h.Retain(0)
	if want := []string{"v1.2.2"}; err != nil || !slices.Equal(removed, want) {
		t.Errorf("got %q removed and error %v, want %q", removed, err, want)
	}
}

func TestLinkAcceptsAnotherNameOfTheVersionsFolder(t *testing.T) {
	h := home(t)
	elsewhere := home(t)
	version(t, h, "real")
	version(t, elsewhere, "mine")
	must(t, h.Link("linked", elsewhere.folder("mine")))
	must(t, h.Link("running", elsewhere.folder("mine")))
	must(t, h.Switch("running"))
	alias := filepath.Join(t.TempDir(), "alias")
	must(t, os.Symlink(elsewhere.folder("mine"), alias))
	for tag, folder := range map[string]string{"real": h.folder("real"), "linked": h.folder("linked"), "running": alias} {
		if err := h.Link(tag, folder); err != nil {
			t.Errorf("%s: got %v, want it accepted", tag, err)
		}
		if _, err := h.Load(tag); err != nil {
			t.Errorf("%s: got %v, want it still installed", tag, err)
		}
	}
}

func TestRetainKeepsADownloadThatTheNodeMayUse(t *testing.T) {
	for name, c := range map[string]struct {
		run      string // the current version's run.toml; %s is a file in the download
		nodePath bool
	}{
		"as node.path":           {run: "# %s", nodePath: true},
		"as an argument":         {run: `node.args = ["--genesis-json", "%s"]`},
		"as an option's value":   {run: `node.args = ["--genesis-json=%s"]`},
		"in a mistyped run.toml": {run: "node.binary = \"%s\"\nnode.arg = []"},
	} {
		t.Run(name, func(t *testing.T) {
			h := home(t)
			downloadedDaysAgo(t, h, "v1.1", 1)
			file := filepath.Join(h.folder("v1.1"), "nodeos")
			write(t, filepath.Join(h.folder(Genesis), runName), fmt.Appendf(nil, c.run, file), 0o644)
			var needed []string
			if c.nodePath {
				needed = []string{file}
			}
			if removed, err := h.Retain(0, needed...); err != nil || len(removed) != 0 {
				t.Errorf("got %q removed and error %v, want neither", removed, err)
			}
		})
	}
}
