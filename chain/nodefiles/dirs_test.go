package nodefiles

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"roundtable/chain/nodeargs"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestOptionsPlaceTheFolders(t *testing.T) {
	for args, change := range map[string]func(*Dirs){
		"":                                  func(*Dirs) {},
		"--snapshot /s.bin":                 func(*Dirs) {},
		`--state-d="/ram" --snapshots ../s`: func(d *Dirs) { d.State, d.Snapshots = "/ram", "/s" },
		"--blocks-dir /b":                   func(d *Dirs) { d.Blocks, d.RetainedBlocks = "/b", "/b" },
		"--blocks-log-stride 10":            func(d *Dirs) { d.ArchivedBlocks = "/d/blocks/archive" },
		`--blocks-r old --blocks-a ""`:      func(d *Dirs) { d.RetainedBlocks = "/d/blocks/old" },
		"--protocol-f f --trace-d t --finalizers /f": func(d *Dirs) {
			d.ProtocolFeatures, d.Traces, d.Finalizers = "/c/f", "/d/t", "/f"
		},
		"--state-history-dir /h --state-history-stride 10": func(d *Dirs) {
			d.StateHistory, d.RetainedHistory, d.ArchivedHistory = "/h", "/h/retained", "/h/archive"
		},
	} {
		got := DirsOf("/c", "/d", nodeargs.Parse(strings.Fields(args)).Settings())
		want := Dirs{
			Data: "/d", Config: "/c", Blocks: "/d/blocks", RetainedBlocks: "/d/blocks", State: "/d/state",
			Finalizers: "/d/finalizers", Snapshots: "/d/snapshots", StateHistory: "/d/state-history", Traces: "/d/traces",
			ProtocolFeatures: "/c/protocol_features", optionFolders: got.optionFolders,
		}
		if change(&want); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %+v\nwant %+v", args, got, want)
		}
	}
}

func TestLoad(t *testing.T) {
	config := t.TempDir()
	check := func(state string, wantError bool) {
		t.Helper()
		d, err := LoadDirs(config, "/d", []string{"--blocks-d", "/args"})
		if d.Blocks != "/args" || d.State != state || (err != nil) != wantError {
			t.Errorf("blocks in %s, state in %s, error %v", d.Blocks, d.State, err)
		}
	}
	check("/d/state", false)
	must(t, os.WriteFile(config+"/config.ini", []byte("blocks-dir = /file\nstate-dir = \"/my disk\"\n"), 0o600))
	check("/my disk", false)
	must(t, os.WriteFile(config+"/config.ini", []byte("state-dir /my\n"), 0o600))
	check("/d/state", true)
}

func TestRealFollowsLinks(t *testing.T) {
	root := Resolve(t.TempDir())
	for _, dir := range []string{"data", "fast", "slow", "cold", "docs"} {
		must(t, os.Mkdir(filepath.Join(root, dir), 0o700))
	}
	must(t, os.WriteFile(root+"/cold/blocks.log", nil, 0o600), os.WriteFile(root+"/docs/notes", nil, 0o600),
		os.Symlink("data", root+"/current"), os.Symlink("../fast", root+"/data/state"),
		os.Symlink("../cold/blocks.log", root+"/slow/blocks.log"), os.Symlink("../docs/notes", root+"/data/notes"))
	var got []string
	settings := []nodeargs.Setting{{Key: "blocks-dir", Value: "../slow"}}
	for _, dir := range DirsOf(root+"/config", root+"/current", settings).Real() {
		got = append(got, strings.TrimPrefix(dir, root+"/"))
	}
	want := strings.Fields("cold data data/finalizers data/snapshots data/state-history data/traces fast slow")
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestStartup(t *testing.T) {
	const standard = "/h/.local/share/eosio/nodeos/"
	for args, want := range map[string]string{
		"":                           standard + "config/config.ini " + standard + "data",
		"--config-d c -d /d -cx.ini": "/w/c/x.ini /d",
		"--config /x.ini --data-d d": "/x.ini /w/d",
	} {
		s := Startup{Args: nodeargs.Parse(strings.Fields(args)), WorkDir: "/w", Home: "/h"}
		if got := s.ConfigFile() + " " + s.DataDir(); got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}

func TestMounts(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mountinfo")
	must(t, os.WriteFile(file, []byte(`1 0 8:1 / / rw - ext4 /dev/sda1 rw
2 1 8:2 /chain /my\040disk rw shared:1 - xfs /dev/sdb rw
3 1 8:3 / /state rw - ext4 /dev/sdc rw
4 3 0:9 / /state rw - tmpfs tmpfs rw
`), 0o600))
	mounts, err := ReadMounts(file)
	must(t, err)
	for path, device := range map[string]string{"/my disk/blocks": "8:2", "/state": "0:9", "/state-history": "8:1"} {
		if m, found := mounts.Of(path); !found || m.Device != device || m.InMemory() != (path == "/state") {
			t.Errorf("%s is on %+v", path, m)
		}
	}
}

func TestDevice(t *testing.T) {
	dir := t.TempDir()
	existing, err := Device(dir)
	planned, err2 := Device(dir + "/not/yet")
	must(t, err, err2, os.Symlink("/proc", dir+"/link"))
	if planned != existing {
		t.Errorf("a missing folder is on device %d, its parent on %d", planned, existing)
	}
	if !SameDevice(dir, dir) || SameDevice(dir, dir+"/link") || SameDevice(dir, dir+"/not") {
		t.Error("SameDevice must follow links, and be false for a missing path")
	}
}
