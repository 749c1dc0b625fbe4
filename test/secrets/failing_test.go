package secrets

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pelletier/go-toml/v2"

	"roundtable/api/wire"
	"roundtable/chain/k1"
	"roundtable/config"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// TestFailuresTellNoSecret puts a marker into every key that is tagged secret, and into every file that such a key
// names. Each outside service then repeats its request, each hook prints the secret files, and all fail. The long
// names beside the markers must stay readable.
func TestFailuresTellNoSecret(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true, Keosd: true, LogLevel: "debug", Readers: 1})
	b.Up()
	box.Must(t, b.SettleReaders(t.Context()))
	b.RunOperation(box.Backup(wire.BackupRequest{Kind: "snapshot"}), time.Minute) // for the paths of the API
	box.Call(t, b.API().CreatePlan, wire.PlanRequest{ID: aPlan, Kind: "data", Every: "7d"})
	box.Call(t, b.API().AddJob, wire.JobRequest{ID: aJob, TOML: "[worker]\n"})

	l := newLeaks(b)
	m1, m3 := b.Members[0], b.Members[2]
	for _, m := range b.Managers() {
		b.Stop(m)
		l.plant(m, "")
		l.enable(m)
		box.Must(t, b.StartMember(m))
		b.Eventually(time.Minute, m.ID+" follows the chain", func(ctx context.Context) error { return b.CheckHead(ctx, m) })
	}
	b.AwaitHealthy()
	l.await("cluster.outside_apis", "last_resort.apis", "notify.webhook_file", "notify.heartbeat_file", "notify.on_event",
		"reader.env_file")

	run := func(r box.Request, key string) {
		t.Helper()
		b.AwaitOperation(b.StartOperation(r), 2*time.Minute)
		l.await(key)
	}
	standby := b.Other(b.View().Holder())
	hooks := []string{"backup.pre_hook", "backup.post_hook"}
	if !setup.IsCustom() { // a volume driver needs the default folders
		hooks = append(hooks, "backup.volume_driver")
	}
	for _, key := range hooks {
		l.setLive(standby, key, l.hook(standby, key))
		run(box.Backup(wire.BackupRequest{Kind: "data", Member: standby.ID, Queue: "1m"}), key)
		l.setLive(standby, key, nil)
	}
	out, _ := b.Command("backup", "check", "--home", m1.Home)
	l.check("backup check", []byte(out))
	l.await("backup.repositories.far.env_file")
	for _, m := range b.Members {
		kit.WriteFile(t, filepath.Join(m.Home, "versions", "v1.2.2", "run.toml"),
			fmt.Sprintf("name = \"v1.2.2\"\n[node]\nbinary = %q\n", filepath.Join(built, "simnodeos")))
	}
	upgrade := func(tag string) box.Request {
		return box.Upgrade(wire.UpgradeRequest{Tag: tag, Members: []string{standby.ID}, Queue: "1m"})
	}
	run(upgrade("v8"), "upgrade.checksums")
	for _, m := range b.Managers() {
		l.setLive(m, "upgrade.checksums", nil)
	}
	run(upgrade("v8"), "upgrade.source")
	run(upgrade("v1.2.2"), "upgrade.hook")

	b.Stop(m3)
	box.Must(t, box.DeleteData(m3))
	l.plant(m3, "bootstrap")
	l.set(m3, "bootstrap.archive", nil) // the sources of its data take turns
	l.set(m3, "bootstrap.sha256", strings.Repeat("a", 64))
	box.Must(t, b.StartMember(m3))
	l.await("bootstrap.snapshot")
	l.set(m3, "bootstrap.archive", l.secretURL("bootstrap.archive"))
	l.set(m3, "bootstrap.snapshot", nil)
	l.await("bootstrap.archive")
	l.set(m3, "bootstrap.sha256", nil)
	l.set(m3, "bootstrap.archive", nil)
	l.set(m3, "bootstrap.script", l.hook(m3, "bootstrap.script"))
	l.await("bootstrap.script")

	for _, m := range b.Managers() {
		if m != m3 { // whose node is down; the support bundle has its answers
			for where, text := range b.everything(m) {
				l.check(where+" of "+m.ID, text)
			}
		}
		for _, line := range []string{"doctor", "notify test", "status", "history"} {
			out, err := b.Command(append(strings.Fields(line), "--home", m.Home)...)
			l.check(line+" of "+m.ID, fmt.Append([]byte(out), err))
		}
	}
	l.check("the support bundle", l.supportBundle(m1))
	l.check("the chat", []byte(kit.ReadFile(t, l.chat)))
	shown, err := b.Command("logs", standby.ID, "--home", m1.Home, "--lines", "100000")
	box.Must(t, err)
	l.check("logs", []byte(shown))
	if want := longNames + " I know ***"; !strings.Contains(shown, want) {
		t.Errorf("got a log without what the hooks print, want %q", want)
	}
	for _, m := range b.Managers() {
		b.Stop(m)
		for _, file := range []string{filepath.Join(m.Home, "manager.log"), filepath.Join(m.Home, "raft", "raft.db")} {
			l.check(file, []byte(kit.ReadFile(t, file)))
		}
	}
}

// Names that stand beside secrets in the settings.
const (
	longMember = "wax-producer-1" // nodeos gets a member's ID as its agent-name
	longHost   = "wax-public-api-1"
	longBucket = "wax-mainnet-backups"
	longRegion = "ap-southeast-2"
	longNames  = longMember + " " + longHost + " " + longBucket + " " + longRegion
)

// leaks has the markers of a cluster, and the programs and the server that tell them.
type leaks struct {
	*sandbox
	server   *httptest.Server
	producer string
	chat     string // the file with all messages

	mu       sync.Mutex
	markers  map[string][]string // by key
	requests strings.Builder
}

func newLeaks(b *sandbox) *leaks {
	l := &leaks{sandbox: b, chat: filepath.Join(b.T.TempDir(), "chat"), markers: map[string][]string{}}
	overview, err := b.API().Overview(b.T.Context())
	box.Must(b.T, err)
	l.producer = overview.Producers[0]
	l.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		head, _ := httputil.DumpRequest(r, false)
		user, password, _ := r.BasicAuth()
		said := fmt.Sprintf("%s %s %s", head, user, password)
		l.mu.Lock()
		l.requests.WriteString(said)
		l.mu.Unlock()
		if f, err := os.OpenFile(l.chat, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600); err == nil {
			_, _ = io.Copy(f, r.Body)
			f.Close()
		}
		http.Error(w, said, http.StatusForbidden)
	}))
	b.T.Cleanup(l.server.Close)
	return l
}

// secretKeys returns the keys with the tag secret, and their fields. A table of sections gets one, called far.
func secretKeys(t reflect.Type, prefix string, found map[string]reflect.StructField) map[string]reflect.StructField {
	for f := range t.Fields() {
		switch key := prefix + f.Tag.Get("toml"); {
		case f.Tag.Get("secret") != "":
			found[key] = f
		case f.Type.Kind() == reflect.Struct:
			secretKeys(f.Type, key+".", found)
		case f.Type.Kind() == reflect.Map && f.Type.Elem().Kind() == reflect.Struct:
			secretKeys(f.Type.Elem(), key+".far.", found)
		}
	}
	return found
}

// marker returns the marker of a key, which is the same on all members.
func (l *leaks) marker(key string) string {
	if l.markers[key] == nil {
		l.markers[key] = []string{"Marker" + rand.Text()}
	}
	return l.markers[key][0]
}

// plant fills a member's secret keys in one section, or else in all but bootstrap, which would replace its data.
func (l *leaks) plant(m *drill.Member, only string) {
	current, err := config.Load(filepath.Join(m.Home, "config.toml"), nil, nil)
	box.Must(l.T, err)
	inUse := map[string]string{
		"tls.ca_key": current.TLS.CAKey, "tls.key": current.TLS.Key, "tls.gossip_key": current.TLS.GossipKey,
		"signer.key_file": l.KeyFile(), "reader.key": current.TLS.Key,
	}
	for key, field := range allSecretKeys() {
		section, _, _ := strings.Cut(key, ".")
		switch isReader := current.Manager.Reader; {
		case section != only && (only != "" || section == "bootstrap"):
		case field.Tag.Get("secret") == "program": // a program that runs has no secret in its path
		case inUse[key] != "":
			l.noteContent(key, inUse[key])
		case section == "reader" && !isReader, (section == "signer" || section == "finalizer") && isReader:
		default:
			l.set(m, key, l.value(m, current, key, field))
		}
	}
}

// enable adds what the secret keys need to be in use.
func (l *leaks) enable(m *drill.Member) {
	l.set(m, "notify.on_event", l.hook(m, "notify.on_event"))
	l.set(m, "upgrade.hook", l.hook(m, "upgrade.hook"))
	l.set(m, "upgrade.auto_install", true)
	l.set(m, "last_resort.missed_rounds", 100)
	l.set(m, "last_resort.chain_id", strings.Repeat("a", 64))
	l.set(m, "last_resort.permission", l.producer+"@unreg")
}

// noteContent makes a marker of the secret that a file already has, if the member has that file.
func (l *leaks) noteContent(key, file string) {
	text, _ := os.ReadFile(file)
	if lines := strings.Fields(string(text)); len(lines) == 1 {
		l.markers[key] = append(l.markers[key], lines[0])
	} else if len(lines) > 1 && strings.HasPrefix(lines[0], "-----") && key != "signer.key_file" {
		l.markers[key+" of "+file] = []string{strings.Split(string(text), "\n")[2]}
	}
}

// value returns a value with a marker. The cases are the keys that need a special form; a new key gets a URL.
func (l *leaks) value(m *drill.Member, current *config.Config, key string, field reflect.StructField) any {
	inFile := func(text string) string {
		file := filepath.Join(m.Home, key)
		kit.WriteFile(l.T, file, text+"\n")
		return file
	}
	switch name := key[strings.LastIndexByte(key, '.')+1:]; {
	case name == "key_file":
		if l.markers[key] == nil {
			private, err := k1.Generate(rand.Reader)
			box.Must(l.T, err)
			l.markers[key] = []string{private.Export()}
		}
		return inFile(l.marker(key))
	case name == "env_file":
		return inFile("AWS_ACCESS_KEY_ID=" + l.marker(key) + "\nAWS_SECRET_ACCESS_KEY=" + l.marker(key+" again") +
			"\nAWS_REGION=" + longRegion)
	case name == "token_file", name == "encryption_key_file":
		return inFile(l.marker(key))
	case key == "reader.store", key == "backup.repositories.far.url": // these refuse credentials in the URL
		return "s3://" + longBucket + "/prefix?region=" + longRegion + "&use_path_style=true&endpoint=" + l.server.URL
	case key == "signer.url":
		return strings.Replace(current.Signer.URL, "://", "://user:"+l.marker(key)+"@", 1)
	case key == "node.args":
		return append(current.Node.Args, "--http-alias", longHost, "--agent-name", longMember,
			"--peer-private-key", l.marker(key))
	case field.Type.Kind() == reflect.Map:
		return map[string]string{"PLANTED": l.marker(key), "UPLOAD_TO": longBucket, "PUBLIC_HOST": longHost}
	case field.Tag.Get("secret") == "file":
		return inFile(l.server.URL + "/" + l.marker(key))
	case field.Tag.Get("secret") == "url":
		return l.secretURL(key)
	case field.Type.Kind() == reflect.Slice:
		return []string{l.server.URL + "/" + l.marker(key)}
	}
	return l.server.URL + "/" + l.marker(key)
}

func (l *leaks) secretURL(key string) string {
	withLogin := strings.Replace(l.server.URL, "://", "://user:"+l.marker(key)+"@", 1)
	return withLogin + "/file.tar?token=" + l.marker(key+" again")
}

// hook returns a program that prints its member's secret files, and fails.
func (l *leaks) hook(m *drill.Member, key string) string {
	file := filepath.Join(m.Home, key)
	script := fmt.Sprintf("#!/bin/sh\ncd %s\ntouch %s\n", m.Home, l.chat+"."+key)
	if key == "notify.on_event" {
		script += "cat >> " + l.chat + "\n"
	}
	script += `grep -hv AWS_REGION *_file | xargs -n 2 echo ` + longNames + ` I know >&2
tail -qn 2 *.key_file tls/*key* | xargs >&2
exit 1
`
	box.Must(l.T, os.WriteFile(file, []byte(script), 0o700))
	return file
}

// set changes a key of a member's config.toml; nil removes it.
func (l *leaks) set(m *drill.Member, key string, value any) {
	type table = map[string]any
	file, root := filepath.Join(m.Home, "config.toml"), table{}
	box.Must(l.T, toml.Unmarshal([]byte(setup.Load(l.T, file)), &root))
	at, path := root, strings.Split(key, ".")
	for _, section := range path[:len(path)-1] {
		if at[section] == nil {
			at[section] = table{}
		}
		at = at[section].(table)
	}
	if at[path[len(path)-1]] = value; value == nil {
		delete(at, path[len(path)-1])
	}
	text, err := toml.Marshal(root)
	box.Must(l.T, err)
	kit.WriteFile(l.T, file+".new", string(text))
	box.Must(l.T, os.Rename(file+".new", file))
}

// setLive is set, and waits until the running manager has the change.
func (l *leaks) setLive(m *drill.Member, key string, value any) {
	changes := func() int { return strings.Count(kit.ReadFile(l.T, filepath.Join(m.Home, "manager.log")), key) }
	before := changes()
	l.set(m, key, value)
	l.Eventually(20*time.Second, m.ID+" has the new "+key, func(context.Context) error {
		if changes() == before {
			return fmt.Errorf("its log does not name %s", key)
		}
		return nil
	})
}

// await waits until the hook of each key has run, or the server has seen its marker.
func (l *leaks) await(keys ...string) {
	l.T.Helper()
	l.Eventually(time.Minute, fmt.Sprint("the use of ", keys), func(context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, key := range keys {
			_, notRun := os.Stat(l.chat + "." + key)
			isSeen := func(marker string) bool { return strings.Contains(l.requests.String(), marker) }
			if notRun != nil && !slices.ContainsFunc(slices.Concat(l.markers[key], l.markers[key+" again"]), isSeen) {
				return fmt.Errorf("%s has not been used", key)
			}
		}
		return nil
	})
}

func (l *leaks) check(where string, text []byte) {
	l.T.Helper()
	for key, markers := range l.markers {
		for _, marker := range markers {
			if i := bytes.Index(text, []byte(marker)); i >= 0 {
				l.T.Errorf("%s has the secret of %s, after %q", where, key, text[max(0, i-200):i])
			}
		}
	}
}

func (b *sandbox) supportBundle(m *drill.Member) []byte {
	file := filepath.Join(b.T.TempDir(), "support.tar.gz")
	_, err := b.Command("support", "--home", m.Home, "--file", file)
	box.Must(b.T, err)
	archive, err := gzip.NewReader(strings.NewReader(kit.ReadFile(b.T, file)))
	box.Must(b.T, err)
	text, err := io.ReadAll(archive)
	box.Must(b.T, err)
	return text
}
