package update

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/test/noderig"
)

func TestHashOfAConfiguration(t *testing.T) {
	all := []configuration{
		{}, {Template: "a = 1"}, {Template: "a = 1\na = 2"}, {Template: "a = 2\na = 1"}, {Template: "[s]\na = 1"}, {Template: "no line"}, {Template: "no  line"}, {Overlay: "a = 1"}, {Logging: "a = 1"}, {Args: []string{"a", "b"}}, {Args: []string{"a b"}}, {Args: []string{"b", "a"}},
		{Env: map[string]string{"a": "b"}}, {Env: map[string]string{"b": "a"}}, {Peers: []string{"a", "b"}},
	}
	seen := map[string]int{}
	for i, c := range all {
		hash := c.hash()
		if before, ok := seen[hash]; ok || len(hash) != 16 {
			t.Errorf("%d and %d: %s", i, before, hash)
		}
		seen[hash] = i
	}
	// Configurations that are equivalent for nodeos have the same hash.
	for _, same := range [][2]configuration{
		{{Template: "a = 1\nb = 2"}, {Template: "# made at 12:34\n\n b=2 # two\r\na =1\n"}},
		{{Overlay: "a = 2\na = 1\nb = 1"}, {Overlay: "a = 2\nb = 1\na = 1"}},
		{{Logging: `{"loggers": []}`}, {Logging: "{\"loggers\":\n[]}\n"}},
	} {
		if a, b := same[0].hash(), same[1].hash(); a != b {
			t.Errorf("%+v: %s and %s", same, a, b)
		}
	}
	// Hashes on disk and in the cluster's state must still match in the next release.
	if got := (configuration{Template: "a = 1", Overlay: "b = 2", Logging: "{}", Args: []string{"c"}, Env: map[string]string{"d": "e", "f": "g"}, Peers: []string{"h:1"}}).hash(); got != "d764e748eb0051aa" {
		t.Errorf("the hash of a configuration changed: %s", got)
	}
}

func TestConfigsAreKept(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "configs")
	c := noderig.Must[*configs](t)(openConfigs(dir))
	var all []string
	for i := range 12 {
		hash := noderig.Must[string](t)(c.put(configuration{Template: "a = " + strconv.Itoa(i)}))
		at := time.Now().Add(time.Duration(i-12) * time.Hour)
		if err := os.Chtimes(c.path(hash), at, at); err != nil {
			t.Fatal(err)
		}
		all = append(all, hash)
	}
	for _, hash := range []string{all[0], all[1], all[1]} { // repeating it changes nothing
		if err := c.adopt(hash); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.prune(all[3]); err != nil {
		t.Fatal(err)
	}
	c = noderig.Must[*configs](t)(openConfigs(dir))
	if c.Adopted != all[1] || c.Before != all[0] {
		t.Errorf("after a restart: %+v", c.configIndex)
	}
	for i, hash := range all {
		conf, err := c.get(hash)
		if want := i < 2 || i == 3 || i >= 12-maxRecentConfigs; (err == nil) != want || want && conf.hash() != hash {
			t.Errorf("%d: %v, wanted: %v", i, err, want)
		}
	}
	info, err := os.Stat(c.path(all[0]))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("it may hold keys: %v %v", info.Mode(), err)
	}
	if err := os.WriteFile(c.path(all[0]), []byte(`{"template":"a = 99"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, hash := range []string{all[0], "", "../configs/" + all[1], "kept"} {
		if _, err := c.get(hash); !errors.Is(err, errNoConfig) {
			t.Errorf("%q: %v", hash, err)
		}
	}
	if again := noderig.Must[string](t)(c.put(configuration{Template: "a = 0"})); again != all[0] {
		t.Errorf("put again: %s", again)
	}
	if _, err := c.get(all[0]); err != nil {
		t.Errorf("a damaged file was not written anew: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, keptFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := openConfigs(dir); err == nil {
		t.Error("a damaged kept.json is taken for an empty one")
	}
}

func TestAHomeWithBracketsIsCleanedUp(t *testing.T) {
	home := filepath.Join(t.TempDir(), "bp[1]")
	c := noderig.Must[*configs](t)(openConfigs(filepath.Join(home, configsFolder)))
	for i := range maxRecentConfigs + 2 {
		noderig.Must[string](t)(c.put(configuration{Revision: i}))
	}
	if err := c.prune(); err != nil {
		t.Fatal(err)
	}
	if got := len(noderig.Must[[]os.DirEntry](t)(os.ReadDir(c.dir))); got != maxRecentConfigs {
		t.Errorf("got %d configurations, want %d", got, maxRecentConfigs)
	}

	u := new(Updater)
	u.conf.Store(noderig.Config(home, "", "", ""))
	stale := noderig.Must[string](t)(u.trialFolder())
	noderig.Must[string](t)(u.trialFolder())
	if fsutil.IsPresent(stale) {
		t.Errorf("got %s, want it removed", stale)
	}
}

// Another hash would restart the node after an upgrade of its manager.
func TestALatin1ValueKeepsTheHashThatReleasesGaveIt(t *testing.T) {
	const want = "e777423ea22317d0"
	c := configuration{Template: "agent-name = Caf\xe9\n"}
	if got := c.hash(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A stored configuration is found by its hash.
func TestPastedCharactersKeepTheHashThatReleasesGaveThem(t *testing.T) {
	clean := configuration{Overlay: "p2p-peer-address = a:1\n"}
	marked := configuration{Overlay: "\ufeff" + clean.Overlay}
	pasted := configuration{Overlay: "p2p-peer-address = a:1\u00a0\n"}
	if marked.hash() != clean.hash() || pasted.hash() == clean.hash() {
		t.Errorf("got %s with a mark and %s with a no-break space, and %s without", marked.hash(), pasted.hash(), clean.hash())
	}
}

func TestOnlyAnEditIsRefusedForAWrongCharacter(t *testing.T) {
	wrong := configuration{Template: "p2p-peer-address = a–b:1\n"}
	if err := new(Updater).checkEditedCharacters(wrong); err == nil || !strings.Contains(err.Error(), "U+2013") {
		t.Errorf("got %v for an edit, want the character", err)
	}
	if err := (&Updater{adopted: wrong}).checkEditedCharacters(wrong); err != nil {
		t.Errorf("got %v for the node's own template, want no error", err)
	}
}

func TestAStoredConfigurationKeepsBytesThatAreNotUTF8(t *testing.T) {
	for name, want := range map[string]configuration{
		"Latin-1":         {Template: "agent-name = Caf\xe9\n"},
		"mixed encodings": {Template: "agent-name = Caf\xe9 ☕\n", Overlay: "p2p-peer-address = bücher.example:9876\n"},
		"in logging.json": {Template: "agent-name = Café\n", Logging: "{\"host\": \"caf\xe9\"}"},
	} {
		stored := configs{dir: t.TempDir()}
		hash := noderig.Must[string](t)(stored.put(want))
		got, err := stored.get(hash)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v and %v, want %#v", name, got, err, want)
		}
	}
}

func TestALatin1CommentIsStoredAsEarlierReleasesReadIt(t *testing.T) {
	c := configuration{Template: "# Caf\xe9\nagent-name = Café\n"}
	if got, want := string(encodeStored(c)), string(c.encode()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
