package secrets

import (
	"bytes"
	"context"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"log"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/test/box"
	"roundtable/test/fakes"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// TestOutputOfJobsAndHooksStaysOnItsHost lets every kind of program print random secrets that no manager knows, in
// random encodings and lines, and then fail. Only `logs` and `job logs` may show them.
func TestOutputOfJobsAndHooksStaysOnItsHost(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true, LogLevel: "debug"})
	p := &printers{sandbox: b, random: rand.New(rand.NewPCG(kit.Seed(t), 0)), secrets: map[string][]string{}}
	settings := &leaks{sandbox: b}
	gossipAddress := box.Configured(t, b.Members[0], "gossip")
	chat := new(recording)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(chat, r.Body)
	}))
	t.Cleanup(webhook.Close)
	jobs := []string{aJob, "price", "feed", "report"}
	for _, m := range b.Members {
		settings.set(m, "notify.webhook_file", kit.WriteFile(t, filepath.Join(m.Home, "webhook"), webhook.URL))
		settings.set(m, "notify.on_event", p.program(m.Home, "notify.on_event"))
		settings.set(m, "upgrade.hook", p.program(m.Home, "upgrade.hook"))
		kit.WriteFile(t, filepath.Join(m.Home, "versions", "v1.2.2", "run.toml"), fmt.Sprintf(
			"name = \"v1.2.2\"\n[node]\nbinary = %q\n", filepath.Join(built, "simnodeos")))
		for _, job := range jobs {
			folder := filepath.Join(m.Home, "jobs.d")
			p.program(folder, job)
			kit.WriteFile(t, filepath.Join(folder, job+".toml"), "retries = 0\n[command]\nrun = [\"./"+job+"\"]\n")
		}
	}
	b.Up()
	gossip := b.listenToGossip(gossipAddress)
	b.RunOperation(box.Backup(wire.BackupRequest{Kind: "snapshot"}), time.Minute) // for the paths of the API
	box.Call(t, b.API().CreatePlan, wire.PlanRequest{ID: aPlan, Kind: "data", Every: "7d"})

	for _, job := range jobs {
		b.Eventually(time.Minute, job+" is known", func(ctx context.Context) error {
			_, err := b.API().Job(ctx, job)
			return err
		})
		_, _ = b.Command("job", "run", job, "--home", b.Members[0].Home) // it fails
		p.awaitShown(job, "job", "logs", job)
	}
	standby := b.Other(b.View().Holder())
	showsLog := []string{"logs", standby.ID, "--lines", "100000"}
	for _, key := range []string{"backup.pre_hook", "backup.post_hook", "backup.volume_driver"} {
		if key == "backup.volume_driver" && setup.IsCustom() {
			continue // a volume driver needs the default folders
		}
		settings.setLive(standby, key, p.program(standby.Home, key))
		backup := box.Backup(wire.BackupRequest{Kind: "data", Member: standby.ID, Queue: "1m"})
		b.AwaitOperation(b.StartOperation(backup), 2*time.Minute)
		p.awaitShown(key, showsLog...)
		settings.setLive(standby, key, nil)
	}
	upgrade := box.Upgrade(wire.UpgradeRequest{Tag: "v1.2.2", Members: []string{standby.ID}, Queue: "1m"})
	b.AwaitOperation(b.StartOperation(upgrade), 2*time.Minute)
	p.awaitShown("upgrade.hook", showsLog...)

	b.Stop(standby)
	box.Must(t, box.DeleteData(standby))
	settings.set(standby, "bootstrap.script", p.program(standby.Home, "bootstrap.script"))
	box.Must(t, b.StartMember(standby))
	p.awaitShown("bootstrap.script", showsLog...)
	gossip.await(b, "gossip", "bootstrap.script", "notify.on_event")
	chat.await(b, "the chat", "price", "bootstrap.script")

	places := map[string][]byte{"the support archive": b.supportBundle(b.Other(standby.ID))}
	for _, m := range b.Members {
		maps.Copy(places, b.answersTo(m, "a read token", b.Token(fsm.RoleRead)))
		maps.Copy(places, b.answersTo(m, "no token", ""))
	}
	for _, m := range b.Members {
		b.Stop(m)
		places["the journal of "+m.ID] = []byte(kit.ReadFile(t, filepath.Join(m.Home, "manager.log")))
		places["the raft folder of "+m.ID] = readTree(t, filepath.Join(m.Home, "raft"))
	}
	places["gossip"] = gossip.bytes()
	places["the chat"] = chat.bytes()
	for _, where := range slices.Sorted(maps.Keys(places)) {
		if leaked := p.leakedIn(places[where]); len(leaked) > 0 {
			t.Errorf("%s has secrets of %v", where, leaked)
		}
	}
}

// printers writes programs that print secrets and fail.
type printers struct {
	*sandbox
	random  *rand.Rand
	secrets map[string][]string // by program, as they are printed
}

// encodings are ways in which a program may print a secret.
var encodings = []func(secret []byte) string{
	hex.EncodeToString, base64.StdEncoding.EncodeToString, base32.StdEncoding.EncodeToString,
	func(secret []byte) string { return url.QueryEscape(string(secret)) },
	func(secret []byte) string { return strings.Trim(fmt.Sprintf("%d", secret), "[]") },
	func(secret []byte) string { // plain words
		var words []byte
		for i, c := range secret {
			words = append(words, 'a'+c%26)
			if i%5 == 4 {
				words = append(words, ' ')
			}
		}
		return strings.TrimSpace(string(words))
	},
}

// secretLines are lines in which it may appear.
var secretLines = []string{
	"%s", "+ curl -H %s", "API_KEY=%s", "curl: (22) %s was refused", `{"login": "%s"`,
	`CalledProcessError: Command ["curl", "-H", "Authorization: Basic %s"] returned 52`,
}

// program writes a program that prints a secret in each encoding. The file has them only in octal, so that reading it
// does not reveal them. Members get different secrets.
func (p *printers) program(dir, name string) string {
	script := "#!/bin/sh\n"
	for _, i := range p.random.Perm(len(encodings)) {
		secret := make([]byte, 30)
		for j := range secret {
			secret[j] = byte(p.random.UintN(256))
		}
		text := encodings[i](secret)
		p.secrets[name] = append(p.secrets[name], text)
		var octal strings.Builder
		for _, c := range fmt.Appendf(nil, secretLines[p.random.IntN(len(secretLines))]+"\n", text) {
			fmt.Fprintf(&octal, `\%03o`, c)
		}
		script += fmt.Sprintf("printf '%[1]s' >&2\nprintf '%[1]s' >&%d\n", octal.String(), 1+p.random.IntN(2))
	}
	endings := []string{"exit 1", "exit 52", "kill -KILL $$"}
	return kit.WriteFileMode(p.T, filepath.Join(dir, name), script+endings[p.random.IntN(len(endings))]+"\n", 0o700)
}

// leakedIn returns the programs of whose secrets text has either end. A cut or a packet's boundary may hide the other.
func (p *printers) leakedIn(text []byte) (programs []string) {
	const end = 16
	isFound := func(secret string) bool {
		return bytes.Contains(text, []byte(secret[:end])) || bytes.Contains(text, []byte(secret[len(secret)-end:]))
	}
	for _, name := range slices.Sorted(maps.Keys(p.secrets)) {
		if slices.ContainsFunc(p.secrets[name], isFound) {
			programs = append(programs, name)
		}
	}
	return programs
}

// awaitShown waits until a command shows an operator what a program has printed.
func (p *printers) awaitShown(program string, command ...string) {
	p.T.Helper()
	p.Eventually(time.Minute, "the output of "+program, func(context.Context) error {
		shown, err := p.Command(append(command, "--home", p.Members[0].Home)...)
		if err == nil && !slices.Contains(p.leakedIn([]byte(shown)), program) {
			return fmt.Errorf("%v does not show it", command)
		}
		return err
	})
}

// recording collects the bytes that arrive at one place. It is safe for concurrent use.
type recording struct {
	mu   sync.Mutex
	data []byte
}

func (r *recording) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.data = append(r.data, b...)
	return len(b), nil
}

func (r *recording) bytes() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.data)
}

// await waits until the failures of these programs have arrived, since only then could their output have leaked.
func (r *recording) await(b *sandbox, place string, programs ...string) {
	b.T.Helper()
	b.Eventually(2*time.Minute, "the failures reach "+place, func(context.Context) error {
		for _, program := range programs {
			if !bytes.Contains(r.bytes(), []byte(program)) {
				return fmt.Errorf("it has no word of %s", program)
			}
		}
		return nil
	})
}

// gossipListener records the messages that the members send to it.
type gossipListener struct {
	fakes.Gossiper
	heard *recording
}

func (l gossipListener) NotifyMsg(b []byte) { _, _ = l.heard.Write(b) }

// listenToGossip joins the gossip with the cluster's key. It acknowledges no document, so it gets each again and again.
func (b *sandbox) listenToGossip(address string) *recording {
	keys, err := security.ParseGossipKeys([]byte(kit.ReadFile(b.T, b.Members[0].Files().GossipKey)))
	box.Must(b.T, err)
	heard := new(recording)
	mc := memberlist.DefaultLANConfig()
	mc.Name, mc.Label, mc.BindAddr, mc.BindPort, mc.AdvertisePort = "listener", "sandbox", "127.0.0.1", 0, 0
	mc.SecretKey = keys[0]
	mc.Logger = log.New(io.Discard, "", 0)
	mc.Delegate = gossipListener{fakes.Gossiper{Meta: []byte(`{"r":"127.0.0.1:1"}`)}, heard}
	list, err := memberlist.Create(mc)
	box.Must(b.T, err)
	_, err = list.Join([]string{address})
	box.Must(b.T, err)
	var beats sync.WaitGroup
	b.T.Cleanup(func() {
		beats.Wait()
		_ = list.Shutdown()
	})
	beats.Go(func() {
		for b.T.Context().Err() == nil {
			for _, member := range list.Members() {
				_ = list.SendBestEffort(member, []byte(`{"id":"listener","h":[0,0,0]}`))
			}
			time.Sleep(time.Second)
		}
	})
	return heard
}

// answersTo returns a member's answers to every GET request with a token, which may be empty, refusals included.
func (b *sandbox) answersTo(m *drill.Member, who, token string) map[string][]byte {
	b.T.Helper()
	transport := &http.Transport{TLSClientConfig: box.Trusting(box.CertificateOf(b.T, m), nil)}
	defer transport.CloseIdleConnections()
	answers := map[string][]byte{}
	for _, path := range append(b.paths(m), "/cluster/jobs/price", "/cluster/jobs/feed", "/cluster/jobs/report") {
		limit := 10 * time.Second
		if strings.HasPrefix(path, "/cluster/events") { // never ends
			limit = 2 * time.Second
		}
		request, err := http.NewRequestWithContext(b.T.Context(), http.MethodGet, m.API+path, nil)
		box.Must(b.T, err)
		if token != "" {
			request.Header.Set("Authorization", "Bearer "+token)
		}
		response, err := (&http.Client{Transport: transport, Timeout: limit}).Do(request)
		box.Must(b.T, err)
		body, _ := io.ReadAll(response.Body) // the stream of events is cut off
		response.Body.Close()
		isOpen := path == "/health" || (token != "" && slices.Contains([]string{"/cluster", "/metrics"}, path))
		if isOpen && response.StatusCode != http.StatusOK {
			b.T.Errorf("GET %s of %s with %s: got %s, want 200", path, m.ID, who, response.Status)
		}
		answers[fmt.Sprintf("GET %s of %s with %s", path, m.ID, who)] = body
	}
	return answers
}

// readTree returns the content of all files below dir.
func readTree(t *testing.T, dir string) (all []byte) {
	t.Helper()
	box.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			all = append(all, kit.ReadFile(t, path)...)
		}
		return err
	}))
	return all
}
