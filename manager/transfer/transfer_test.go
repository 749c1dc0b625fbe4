package transfer

import (
	"bytes"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/backup/worker"
	"roundtable/chain/k1"
	"roundtable/config"
	"roundtable/internal/security"
	"roundtable/test/kit"
)

const (
	base     = "sandbox = true\n[cluster]\nname = 'demo'\nproducers = ['alice']\n[manager]\nid = 'm1' # my comment\n"
	withNode = "[node]\npath = '/bin/true'\n"
	shared   = `[notify]
webhook_file = "webhook"
on_event = "bin/page"
format = "slack"
[backup.repositories.main]
url = "s3://bucket/prefix?region=eu&endpoint=https://s3.example.com"
env_file = "s3.env"
encryption_key_file = "backup.key"
keep_within = "30d"
[finalizer]
key_file = "switch.key"
`
	webhook = "https://chat.example.com/hunter2\n"
)

type home struct {
	t          *testing.T
	dir        string
	hasBackups bool
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newKey(t *testing.T) string {
	key, err := k1.Generate(rand.Reader)
	check(t, err)
	return key.Export()
}

func newHome(t *testing.T, text string) home {
	dir, err := os.MkdirTemp("", "home") //nolint:usetesting // the paths of sockets must be short
	check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	h := home{t: t, dir: dir}
	h.put("config.toml", base+text)
	h.put("keys", newKey(t))
	return h
}

// newFullHome has notifications, backups, the finalizer's switch and jobs, with fresh keys.
func newFullHome(t *testing.T, manager string) home {
	h := newHome(t, manager+withNode+shared)
	key, _, err := worker.NewKey(time.Now())
	check(t, err)
	h.put("backup.key", string(key))
	h.put("webhook", webhook)
	h.put("s3.env", "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY="+rand.Text())
	h.put("switch.key", newKey(t))
	h.put("jobs.d/claim.key", newKey(t))
	kit.WriteFileMode(t, h.path("bin/page"), "#!/bin/sh\n", 0o700)
	return h
}

func (h home) path(name string) string { return filepath.Join(h.dir, name) }
func (h home) put(name, text string)   { kit.WriteFileMode(h.t, h.path(name), text, 0o600) }
func (h home) read(name string) string { return kit.ReadFile(h.t, h.path(name)) }

func (h home) config() *config.Config {
	c, err := config.Load(h.path("config.toml"), os.Environ(), nil)
	check(h.t, err)
	return c
}

func (h home) export() []byte {
	export, err := Export(h.config())
	check(h.t, err)
	return export
}

func (h home) importFrom(source home) *Plan {
	plan, err := Prepare(h.config(), bytes.NewReader(source.export()), func(string) bool { return h.hasBackups })
	check(h.t, err)
	check(h.t, plan.Apply(time.Now()))
	return plan
}

func TestImportMakesTheSettingsEqual(t *testing.T) {
	source, target := newFullHome(t, ""), newHome(t, withNode)
	source.put("jobs.d/local.toml", "member = 'm1'\n[command]\nrun = ['/bin/true']\n")
	plan := target.importFrom(source)
	if diff := cmp.Diff(config.SummarizeShared(source.config()), config.SummarizeShared(target.config())); diff != "" {
		t.Errorf("summary (-source +target):\n%s", diff)
	}
	if got := target.read("config.toml"); !strings.HasPrefix(got, base+withNode) {
		t.Errorf("got config.toml %q, want it to begin with its old text", got)
	}
	if got := fmt.Sprint(kit.FileNames(t, target.path("jobs.d"))); got != "[claim.key]" {
		t.Errorf("got jobs.d %s, want only claim.key", got)
	}
	if got := fmt.Sprint(plan.Changes, plan.Notes); strings.Contains(got, "hunter2") {
		t.Errorf("got %s, want no secret", got)
	}
	if again := target.importFrom(source); len(again.Changes) > 0 || again.Kept != "" {
		t.Errorf("second import: got %v and copies in %q, want neither", again.Changes, again.Kept)
	}
}

func TestImportKeepsWhatItReplacesAndWhatIsDeclared(t *testing.T) {
	target := newFullHome(t, "own_settings = ['backup_credentials']\n")
	key, credentials := target.read("backup.key"), target.read("s3.env")
	plan := target.importFrom(newFullHome(t, ""))
	if kit.ReadFile(t, filepath.Join(plan.Kept, "backup.key")) != key || target.read("backup.key") == key {
		t.Error("want the backup key replaced, and the old one kept")
	}
	if target.read("s3.env") != credentials {
		t.Error("got the source's credentials, want the host's own")
	}
}

func TestAWitnessTakesAndGivesOnlyNotifications(t *testing.T) {
	source, witness := newFullHome(t, ""), newHome(t, "witness = true\n")
	witness.importFrom(source)
	check(t, os.RemoveAll(witness.path("replaced")))
	if got, want := fmt.Sprint(kit.FileNames(t, witness.dir)), "[bin bin/page config.toml keys webhook]"; got != want {
		t.Errorf("got files %s, want %s", got, want)
	}
	if got := source.importFrom(witness).Changes; len(got) > 0 {
		t.Errorf("copying back: got %v, want no change", got)
	}
}

func TestImportAvoidsALinkOutOfTheHome(t *testing.T) {
	target, outside := newHome(t, withNode), t.TempDir()
	check(t, os.Symlink(outside, target.path("bin")))
	target.importFrom(newFullHome(t, ""))
	if got := kit.FileNames(t, outside); len(got) > 0 {
		t.Errorf("got %v outside the home, want nothing", got)
	}
}

func TestARefusedImportChangesNothing(t *testing.T) {
	source := newFullHome(t, "")
	good := source.export()
	sealed := func(cluster string, b bundle) []byte {
		c := source.config()
		c.Cluster.Name = cluster
		export, err := b.seal(c)
		check(t, err)
		return export
	}
	withJob := func(path string) []byte { return sealed("demo", bundle{Jobs: []file{{Path: path, Content: good}}}) }
	source.put("webhook", "not a URL")
	for want, export := range map[string][]byte{
		"is empty":             nil,
		"not an export":        []byte(base),
		"incomplete":           good[:len(good)/2],
		"damaged":              append(bytes.Clone(good[:400]), good[465:]...),
		"another cluster":      sealed("other", bundle{}),
		"more than a URL":      source.export(),
		"outside the home":     withJob("../../escaped"),
		"signer.key_file uses": withJob("../keys"),
		"the manager uses":     withJob("../raft/raft.db"),
		"not a shared setting": sealed("demo", bundle{Settings: []setting{{Key: "manager.id", Value: []byte(`"x"`)}}}),
	} {
		target := newHome(t, withNode)
		before := kit.FileTree(t, target.dir)
		if _, err := Prepare(target.config(), bytes.NewReader(export), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got error %v, want %q", err, want)
		}
		if diff := cmp.Diff(before, kit.FileTree(t, target.dir)); diff != "" {
			t.Errorf("%s: the home changed:\n%s", want, diff)
		}
	}
	t.Setenv("ROUNDTABLE_NOTIFY_FORMAT", "discord")
	_, err := Prepare(newHome(t, withNode).config(), bytes.NewReader(good), nil)
	if want := "does not change notify.format"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("with a variable: got error %v, want %q", err, want)
	}
}

func TestOnlyTheGossipKeyOpensAnExport(t *testing.T) {
	withKeys := func(keys ...[]byte) *config.Config {
		path := kit.WriteFile(t, filepath.Join(t.TempDir(), "gossip.key"), bytes.Join(keys, []byte("\n")))
		return &config.Config{TLS: config.TLS{GossipKey: path}}
	}
	ours, theirs := security.NewGossipKey(), security.NewGossipKey()
	export, err := new(bundle).seal(withKeys(ours))
	check(t, err)
	if _, err := readBundle(withKeys(theirs), bytes.NewReader(export)); !strings.Contains(fmt.Sprint(err), "same name") {
		t.Errorf("with another key: got error %v, want one about another cluster", err)
	}
	if _, err := readBundle(withKeys(theirs, ours), bytes.NewReader(export)); err != nil {
		t.Errorf("during a key rotation: got error %v, want none", err)
	}
}

func TestExportRefusesTheKeysOfAHost(t *testing.T) {
	source := newFullHome(t, "")
	source.put("ca.key", rand.Text())
	source.put("ca.key.last", rand.Text())
	source.put("key.pem.next", rand.Text())
	previousCert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(rand.Text())})
	previousKey := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte(rand.Text())})
	secondKey := pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: []byte(rand.Text())})
	source.put("previous.key", string(previousCert)+string(previousKey)+string(secondKey))
	c := source.config()
	c.TLS.CAKey = source.path("ca.key")
	c.TLS.Key = source.path("key.pem")
	for want, content := range map[string]string{
		"a block-signing key": "KEY=" + source.read("keys"),
		"BLS key":             "PVT_BLS_" + rand.Text(),
		"the CA key":          source.read("ca.key"),
		"previous CA key":     source.read("ca.key.last"),
		"next TLS key":        source.read("key.pem.next"),
		"previous TLS key":    string(previousKey),
		"previous TLS":        string(secondKey),
	} {
		source.put("jobs.d/notes", content)
		if _, err := Export(c); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got error %v, want %q", err, want)
		}
	}
}

func TestInUse(t *testing.T) {
	h := newFullHome(t, "")
	for name, want := range map[string]bool{
		"s3.env": true, "jobs.d/new.toml": true, "finalizer-key.ini": true, "keys": true, "s3-new.env": false,
		"halted": true, "attached.invitation": true, "tls/previous.key": true,
	} {
		if got := InUse(h.config(), h.path(name)); got != want {
			t.Errorf("InUse(%s) = %t, want %t", name, got, want)
		}
	}
}

func TestImportKeepsTheKeyOfExistingBackupsInUse(t *testing.T) {
	source, target := newFullHome(t, ""), newFullHome(t, "")
	target.hasBackups = true
	target.importFrom(source)
	if got := target.importFrom(source).Changes; len(got) > 0 {
		t.Errorf("second import: got %v, want no change", got)
	}
	source.importFrom(target)
	if got := strings.Count(source.read("backup.key"), "AGE-SECRET-KEY-"); got != 2 {
		t.Errorf("got %d keys after copying back, want 2", got)
	}
}

func TestImportTurnsNothingOff(t *testing.T) {
	source := newHome(t, withNode+"[notify]\nheartbeat_file = 'beat'\n[backup.repositories.main]\nurl = 'file:///x'\n")
	source.put("beat", webhook)
	target := newFullHome(t, "")
	target.importFrom(source)
	for _, want := range []string{"webhook_file", "slack", "on_event", "env_file", "encryption_key_file", "beat"} {
		if got := target.read("config.toml"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %s in it", got, want)
		}
	}
}

func TestExportOfOneGroup(t *testing.T) {
	source := newFullHome(t, "")
	check(t, os.Chtimes(source.path("s3.env"), time.Time{}, time.Now().Add(-time.Hour)))
	export, err := Export(source.config(), "backup_credentials")
	check(t, err)
	plan, err := Prepare(newFullHome(t, "").config(), bytes.NewReader(export), nil)
	check(t, err)
	if got := fmt.Sprint(plan.Changes); len(plan.Changes) != 1 || !strings.Contains(got, "replace s3.env with an OLDER") {
		t.Errorf("got %s, want only s3.env, replaced with an older file", got)
	}
}

// The file is an export of newFullHome by that release. Never write it again.
func TestImportOfAReleasedExport(t *testing.T) {
	target := newHome(t, withNode)
	export := strings.NewReader(kit.ReadFile(t, "testdata/ef01500.export"))
	plan, err := Prepare(target.config(), export, func(string) bool { return false })
	check(t, err)
	check(t, plan.Apply(time.Now()))
	for name, want := range map[string]string{
		"webhook": webhook, "bin/page": "#!/bin/sh\n", "s3.env": "AWS_ACCESS_KEY_ID=id\n", "backup.key": "AGE-SECRET-KEY-",
		"switch.key": "5JzQwroJ", "jobs.d/claim.key": "5KKspYpV", "config.toml": "s3://bucket/prefix",
	} {
		if got := target.read(name); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want it to contain %q", name, got, want)
		}
	}
}

func TestACopyMakesNoOlderFileWin(t *testing.T) {
	const old, corrected = "every = \"9h\"\n[worker]\n", "every = \"5h\"\n[worker]\n"
	source, target, then := newFullHome(t, ""), newFullHome(t, ""), time.Now().Add(-time.Hour)
	for _, name := range []string{"jobs.d/pay.toml", "jobs.d/new.toml"} {
		source.put(name, old)
		check(t, os.Chtimes(source.path(name), time.Time{}, then))
	}
	target.put("jobs.d/pay.toml", corrected)
	target.put("jobs.d/renamed.toml", old)
	warnings := strings.Join(target.importFrom(source).Warnings, "\n")
	if got := target.read("jobs.d/pay.toml"); got != corrected {
		t.Errorf("got %q, want the newer file to stay", got)
	}
	if info, err := os.Stat(target.path("jobs.d/new.toml")); err != nil || !info.ModTime().Equal(then) {
		t.Errorf("got %+v and error %v, want a file of %s", info, err, then)
	}
	for _, want := range []string{"pay.toml is newer here", "renamed.toml is not on"} {
		if !strings.Contains(warnings, want) {
			t.Errorf("got the warnings %q, want %q among them", warnings, want)
		}
	}
}

func TestImportNamesMissingCredentials(t *testing.T) {
	export, err := Export(newFullHome(t, "own_settings = [\"backup_credentials\"]\n").config(), "backups")
	check(t, err)
	plan, err := Prepare(newHome(t, withNode).config(), bytes.NewReader(export), nil)
	check(t, err)
	if got := fmt.Sprint(plan.Warnings); !strings.Contains(got, "comes without credentials") {
		t.Errorf("got the warnings %s, want one about credentials", got)
	}
}

func TestImportDoesNotReplaceAnUnreadableKeyOfExistingBackups(t *testing.T) {
	source, target := newFullHome(t, ""), newFullHome(t, "")
	c := target.config()
	check(t, os.Remove(target.path("backup.key")))
	check(t, os.Symlink("/proc/self/mem", target.path("backup.key"))) // reading its start gives EIO
	_, err := Prepare(c, bytes.NewReader(source.export()), func(string) bool { return true })
	if err == nil || !strings.Contains(err.Error(), "may need this host's key") {
		t.Errorf("got %v, want a refusal that names the key", err)
	}
}

func TestAScriptInALinkedSubfolderIsExported(t *testing.T) {
	const script = "#!/bin/sh\n"
	source := newFullHome(t, "")
	check(t, os.Symlink(t.TempDir(), source.path("jobs.d/bin")))
	kit.WriteFileMode(t, source.path("jobs.d/bin/report"), script, 0o700)
	source.put("jobs.d/report.toml", fmt.Sprintf("[command]\nrun = [%q]\n", source.path("jobs.d/bin/report")))
	plain, linked := newHome(t, withNode), newFullHome(t, "")
	check(t, os.Symlink(source.path("jobs.d/bin"), linked.path("jobs.d/bin")))
	for _, target := range []home{plain, linked} {
		target.importFrom(source)
		if got := target.read("jobs.d/bin/report"); got != script {
			t.Errorf("got the script %q, want %q", got, script)
		}
	}
}
