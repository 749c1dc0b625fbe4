package secrets

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// misplaced returns wrong ways to write a secret: in place of its file's name, or else into a malformed URL.
func misplaced(secret string, isFile bool) []string {
	if isFile {
		return []string{"https://127.0.0.1:1/hook/" + secret, secret}
	}
	return []string{
		"127.0.0.1:1/" + secret + "/file", "user:" + secret + "@127.0.0.1:1/file",
		"https:/127.0.0.1:1/file?token=" + secret, "https://user:" + secret, "https:///user:" + secret + "@127.0.0.1:1",
		"//user:" + secret + "@127.0.0.1:1/?to=a://b", "https://127.0.0.1:1/file&token=" + secret,
	}
}

func allSecretKeys() map[string]reflect.StructField {
	return secretKeys(reflect.TypeFor[config.Config](), "", map[string]reflect.StructField{})
}

// checkCommand runs a command, which may fail, and looks for the markers in its output.
func (l *leaks) checkCommand(args ...string) string {
	l.T.Helper()
	out, _ := l.Command(args...)
	l.check(strings.Join(args, " "), []byte(out))
	return out
}

// TestMisplacedSecretsAreNotTold writes a marker into the wrong place of every key that is tagged secret, and of flags.
func TestMisplacedSecretsAreNotTold(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true, Keosd: true, LogLevel: "debug", Readers: 1})
	b.Up()
	l := newLeaks(b)
	m, reader := b.Members[2], b.Readers[0]
	l.misplaceInFlags()
	b.Stop(m)
	b.Stop(reader)
	box.Must(t, box.DeleteData(m)) // so that [bootstrap] applies
	l.set(m, "backup.repositories.far.url", "file://"+t.TempDir())
	l.set(m, "last_resort", map[string]any{
		"missed_rounds": 100, "chain_id": strings.Repeat("a", 64), "permission": l.producer + "@unreg",
		"apis": []string{l.server.URL}, "key_file": b.KeyFile(),
	})

	keys := allSecretKeys()
	for key, field := range keys {
		if strings.HasPrefix(key, "reader.") {
			l.misplaceInKey(reader, key, field)
		} else {
			l.misplaceInKey(m, key, field)
		}
	}

	// The member runs with every mistake that does not keep it from starting.
	file := filepath.Join(m.Home, "config.toml")
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		before := kit.ReadFile(t, file)
		l.set(m, key, misplaced(l.marker(key), keys[key].Tag.Get("secret") == "file")[0])
		if _, err := config.Load(file, nil, nil); err != nil {
			kit.WriteFile(t, file, before)
		}
	}
	box.Must(t, b.StartMember(m))
	journal := filepath.Join(m.Home, "manager.log")
	const reported = "notify.webhook_file bootstrap.archive bootstrap.snapshot bootstrap.script bootstrap.genesis"
	for key := range strings.FieldsSeq(reported) {
		want := regexp.MustCompile(key + ": (the program cannot be run: )?no such file")
		b.Eventually(time.Minute, "an error about "+key, func(context.Context) error {
			said := l.checkCommand("status", "--home", m.Home) + kit.ReadFile(t, journal)
			if !want.MatchString(strings.Join(strings.Fields(said), " ")) {
				return fmt.Errorf("got a status and a log without it, want %q", want)
			}
			return nil
		})
		for _, line := range []string{"doctor", "notify test", "backup check", "history", "logs " + m.ID} {
			l.checkCommand(append(strings.Fields(line), "--home", m.Home)...)
		}
		l.check("the support bundle", l.supportBundle(m))
		l.set(m, key, nil)
	}
	b.Stop(m)
	l.check("the log", []byte(kit.ReadFile(t, journal)))
	l.check("the raft log", []byte(kit.ReadFile(t, filepath.Join(m.Home, "raft", "raft.db"))))
}

// misplaceInKey checks a stopped member's configuration with each mistake in one key.
func (l *leaks) misplaceInKey(m *drill.Member, key string, field reflect.StructField) {
	file := filepath.Join(m.Home, "config.toml")
	defer kit.WriteFile(l.T, file, kit.ReadFile(l.T, file))
	for _, wrong := range misplaced(l.marker(key), field.Tag.Get("secret") == "file") {
		l.set(m, key, map[reflect.Kind]any{
			reflect.String: wrong, reflect.Slice: []string{wrong}, reflect.Map: map[string]string{"A": wrong},
		}[field.Type.Kind()])
		l.checkCommand("config", "check", "--home", m.Home)
	}
	l.checkCommand("certificate", "show", "--home", m.Home) // which puts up with an invalid file
}

func (l *leaks) misplaceInFlags() {
	dir := l.T.TempDir()
	found := "init --cluster c --producers bp --advertise 127.0.0.1 --home " + filepath.Join(dir, "home")
	for _, line := range []string{
		found + " --key-file", found + " --snapshot", "status --server https://127.0.0.1:1 --token-file",
		"backup check --url", "backup list --url", "backup list --url file://" + dir + " --key-file",
		"backup check --url file://" + dir + " --env-file",
	} {
		for _, wrong := range misplaced(l.marker(line), strings.HasSuffix(line, "-file")) {
			l.checkCommand(append(strings.Fields(line), wrong)...)
		}
	}
}
