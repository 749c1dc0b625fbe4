package secrets

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// secret is a text that may occur only in certain files.
type secret struct {
	name  string
	forms []string // its possible encodings
	in    []string // suffixes of the files that may contain it
}

// Secrets added to those that every cluster has.
const (
	plantedPassword = "planted-password-7f3a"
	plantedEnv      = "planted-environment-91bc"
	plantedArg      = "planted-argument-c04d"
	plantedStoreKey = "planted-store-key-5e2b"

	aPlan = "weekly"
	aJob  = "index"
)

// TestNoSecretIsTold runs a cluster with TLS and searches for its secrets wherever they could be read: in every log and file, every member's
// response to every GET request, the command's output, and the errors for invalid input.
func TestNoSecretIsTold(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true, Keosd: true, LogLevel: "debug", Readers: 1})
	b.plant()
	b.Up()
	box.Must(t, b.SettleReaders(t.Context()))
	secrets := b.secrets()
	for _, s := range secrets {
		if len(s.in) > 0 && len(b.holding(s)) == 0 { // otherwise the test could never find it
			t.Fatalf("%s is in none of %v", s.name, s.in)
		}
	}

	// Everything that passes secrets to the managers: valid and invalid tokens, an invite, a join, a handoff.
	holder := b.View().Holder()
	b.HandOver(b.Other(holder), b.Other(holder).ID)
	b.AwaitHealthy()
	b.RunOperation(box.Backup(wire.BackupRequest{Kind: "snapshot"}), time.Minute)
	box.Call(t, b.API().CreatePlan, wire.PlanRequest{ID: aPlan, Kind: "data", Every: "7d"})
	box.Call(t, b.API().AddJob, wire.JobRequest{ID: aJob, TOML: "[worker]\n"})
	secrets = append(secrets, b.handedOut()...)

	told := func(where string, text []byte) {
		t.Helper()
		for _, s := range secrets {
			for _, form := range s.forms {
				if bytes.Contains(text, []byte(form)) {
					t.Errorf("%s tells %s", where, s.name)
				}
			}
		}
	}
	for _, m := range b.Managers() {
		for where, text := range b.everything(m) {
			told(where+" of "+m.ID, text)
		}
	}
	for _, m := range b.Members {
		node, err := b.NodePID(m)
		box.Must(t, err)
		for _, pid := range []int{m.PID(), node} {
			if limit := box.CoreLimit(t, pid); limit != "0 0" {
				t.Errorf("%s: the limit of core dumps of process %d is %s", m.ID, pid, limit)
			}
		}
	}
	for where, text := range b.commands() {
		told(where, text)
	}
	for where, text := range b.mistakes() {
		told(where, text)
	}
	if err := b.StopManager(t.Context(), b.Members[2]); err != nil { // includes the output at shutdown
		t.Error(err)
	}
	for _, s := range secrets {
		for _, file := range b.holding(s) {
			kept := slices.Contains(s.in, keptConfigs) && strings.Contains(file, keptConfigs) && private(t, file) && private(t, filepath.Dir(file))
			if !kept && !slices.ContainsFunc(s.in, func(end string) bool { return strings.HasSuffix(file, end) }) {
				t.Errorf("%s stands in %s", s.name, file)
			}
		}
	}
	b.CheckSlots(true)
}

// keptConfigs are the configurations that a member keeps for a rollback, which include the node's settings from config.toml.
const keptConfigs = "/configs/"

// private reports whether only the owner can read a file or a folder.
func private(t *testing.T, file string) bool {
	t.Helper()
	info, err := os.Stat(file)
	box.Must(t, err)
	return info.Mode().Perm()&0o077 == 0
}

// plant adds secrets to the configuration.
func (b *sandbox) plant() {
	m1, m2 := b.Members[0], b.Members[1]
	kit.WriteFile(b.T, filepath.Join(b.Readers[0].Home, "store.env"), "AWS_SECRET_ACCESS_KEY="+plantedStoreKey+"\n")
	box.EditConfig(b.T, b.Readers[0], map[string]string{`(?m)^\[reader\]`: "[reader]\nenv_file = \"store.env\""})
	box.EditConfig(b.T, m1, map[string]string{`(?m)^url = "http://`: `url = "http://signer:` + plantedPassword + `@`})
	box.EditConfig(b.T, m2, map[string]string{`(?ms)^kind = "keosd".*`: fmt.Sprintf("kind = \"file\"\nkey_file = %q\n", b.KeyFile())})
	for _, m := range b.Members {
		box.EditConfig(b.T, m, map[string]string{`(?m)^stop_timeout`: fmt.Sprintf("env = { PLANTED = %q }\nstop_timeout", plantedEnv)})
		box.EditConfig(b.T, m, map[string]string{
			`(?m)^args = \[`: fmt.Sprintf(`args = ["--peer-private-key", %q, `, plantedArg),
		})
	}
}

// secrets returns those that exist at the start.
func (b *sandbox) secrets() []secret {
	b.T.Helper()
	read := func(file string) string { return strings.TrimSpace(setup.Load(b.T, file)) }
	founder := b.Members[0].Files()
	gossip, err := base64.StdEncoding.DecodeString(read(founder.GossipKey))
	box.Must(b.T, err)
	list := []secret{
		{"the producer's key", []string{read(b.KeyFile())}, []string{"/producer.key"}},
		{"the gossip key", append(written(gossip), read(founder.GossipKey)), []string{"/tls/gossip.key"}},
		{"the CA's key", b.private(founder.CAKey), []string{"/tls/ca.key"}},
		{"the signer's password", []string{plantedPassword}, []string{"/m1/config.toml"}},
		{"the key of the reader's store", []string{plantedStoreKey}, []string{"/r1/store.env"}},
		{"the node's environment", []string{plantedEnv}, []string{"/config.toml", keptConfigs}},
		{"the node's arguments", []string{plantedArg}, []string{"/config.toml", keptConfigs}},
	}
	for _, m := range b.Managers() {
		list = append(list, secret{"the key of " + m.ID, b.private(m.Files().Key), []string{m.ID + "/tls/key.pem"}})
	}
	for _, role := range []string{fsm.RoleRead, fsm.RoleOperate, fsm.RoleAdmin} {
		list = append(list, secret{"the token " + role, secretOf(b.Token(role)), nil})
	}
	return list
}

// secretOf returns the secret part of a token, an invite or a join string, without the id before it.
func secretOf(text string) []string { return []string{text[strings.LastIndexByte(text, '_')+1:]} }

// written returns the possible encodings of bytes.
func written(b []byte) []string {
	return []string{string(b), hex.EncodeToString(b), strings.ToUpper(hex.EncodeToString(b)), base64.StdEncoding.EncodeToString(b), base64.RawURLEncoding.EncodeToString(b)}
}

// private returns a key's PEM, line by line, and its number.
func (b *sandbox) private(file string) []string {
	b.T.Helper()
	text, err := os.ReadFile(file)
	box.Must(b.T, err)
	block, _ := pem.Decode(text)
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	box.Must(b.T, err)
	number, err := parsed.(interface{ Bytes() ([]byte, error) }).Bytes()
	box.Must(b.T, err)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return append(written(number), lines[2:len(lines)-1]...) // the first line is the same for all keys of a type
}

// holding finds the sandbox's files that contain a secret in any encoding.
func (b *sandbox) holding(s secret) (files []string) {
	b.T.Helper()
	for _, form := range s.forms {
		for _, file := range box.Grep(b.T, b.Dir, form) {
			if !slices.Contains(files, file) {
				files = append(files, file)
			}
		}
	}
	return files
}

// handedOut creates a token, an invite and a member with it, and sends the managers an invalid token, a used invite and garbage. It returns
// the secrets in all of these.
func (b *sandbox) handedOut() []secret {
	b.T.Helper()
	m := b.Members[1]
	token := box.Call(b.T, m.APIClient().CreateToken, wire.TokenRequest{Name: "planted", Role: "read"})
	invited := box.Call(b.T, m.APIClient().InviteMember, wire.InviteRequest{ID: "m4"})
	join, err := security.ParseJoin(invited.Join)
	box.Must(b.T, err)
	home := filepath.Join(b.Dir, "m4")
	for i, want := range []string{"", "invite.used"} {
		_, err := b.Command("init", "--home", home+fmt.Sprint(i), "--join", invited.Join, "--advertise", "127.0.0.1", "--witness")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			b.T.Fatalf("joining: %v", err)
		}
	}
	unknown, _, _ := security.NewToken()
	for token, want := range map[string]int{unknown: http.StatusUnauthorized, "rt1_" + plantedPassword: http.StatusUnauthorized, token.Token: http.StatusOK} {
		if status := b.StatusOf(m, token, http.MethodGet, "/cluster", ""); status != want {
			b.T.Errorf("status %d, not %d", status, want)
		}
	}
	for _, body := range []string{`{"id":"m4","invite":"` + join.Invite + `","csr":"` + plantedPassword + `"}`, `{"id":"m4","invite":"` + join.Invite + `x"`, `{"invite":["` + plantedPassword + `"]}`} {
		if status := b.StatusOf(m, "", http.MethodPost, "/cluster/join", body); status/100 != 4 {
			b.T.Errorf("a bad join: status %d", status)
		}
	}
	return []secret{
		{"a new token", secretOf(token.Token), nil},
		{"an unknown token", secretOf(unknown), nil},
		{"an invite", secretOf(join.Invite), nil},
		{"a join string", []string{invited.Join[len(invited.Join)-60:]}, nil},
	}
}

// everything returns a member's responses to all GET requests of the API description, with permission to read everything.
func (b *sandbox) everything(m *drill.Member) map[string][]byte {
	b.T.Helper()
	answers := map[string][]byte{}
	for _, path := range b.paths(m) {
		ctx, cancel := context.WithTimeout(b.T.Context(), 10*time.Second)
		if strings.HasPrefix(path, "/cluster/events") { // never ends
			cancel()
			ctx, cancel = context.WithTimeout(b.T.Context(), 2*time.Second)
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, m.API+path, nil)
		box.Must(b.T, err)
		resp, err := m.Client().Do(req)
		if err != nil {
			b.T.Fatalf("GET %s of %s: %v", path, m.ID, err)
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		cancel()
		if resp.StatusCode >= 400 && !strings.Contains(path, "/health") || err != nil && !strings.HasPrefix(path, "/cluster/events") {
			b.T.Errorf("GET %s of %s: %s %v", path, m.ID, resp.Status, err)
		}
		answers["GET "+path] = append(text, fmt.Sprint(resp.Header)...)
	}
	return answers
}

// paths returns all readable paths in the API description.
func (b *sandbox) paths(m *drill.Member) (list []string) {
	b.T.Helper()
	a, err := m.APIClient().Do(b.T.Context(), http.MethodGet, "/openapi.yaml", nil)
	box.Must(b.T, err)
	backup := b.Operations(fsm.KindBackup)[0]
	path := ""
	for line := range strings.Lines(string(a.Body)) {
		switch {
		case strings.HasPrefix(line, "  /"):
			path = strings.TrimRight(strings.TrimSpace(line), ":")
		case strings.HasPrefix(line, "    get:"):
			switch path {
			case "/cluster/members/{id}", "/cluster/members/{id}/logs", "/cluster/members/{id}/support":
				list = append(list, strings.Replace(path, "{id}", m.ID, 1))
			case "/cluster/operations/{id}":
				list = append(list, "/cluster/operations/"+backup.ID)
			case "/cluster/backups/{id}":
				list = append(list, "/cluster/backups/"+backup.Backup)
			case "/cluster/plans/{id}":
				list = append(list, "/cluster/plans/"+aPlan)
			case "/cluster/jobs/{id}", "/cluster/jobs/{id}/items", "/cluster/jobs/{id}/logs":
				list = append(list, strings.Replace(path, "{id}", aJob, 1))
			case "/cluster/blocks":
				list = append(list, path+"?num=2")
			case "/v1/reader":
				if slices.Contains(b.Readers, m) {
					list = append(list, path)
				}
			case "/health/{role}":
				list = append(list, "/health/live", "/health/ready", "/health/holder")
			case "/page/{name}":
				list = append(list, "/page/app.js")
			case "/cluster/events":
				list = append(list, "/cluster/events?since=1")
			case "/cluster/raft":
				list = append(list, path, path+"?all=true")
			case "/debug/pprof/{name}":
				for _, name := range []string{"cmdline", "heap?debug=1", "goroutine?debug=2", "allocs?debug=1", "profile?seconds=1", "trace?seconds=1", "symbol"} {
					list = append(list, "/debug/pprof/"+name)
				}
			default:
				list = append(list, path)
			}
		}
	}
	if len(list) < 20 {
		b.T.Fatalf("only %d paths: %v", len(list), list)
	}
	return list
}

// commands returns the output of an operator's commands.
func (b *sandbox) commands() map[string][]byte {
	b.T.Helper()
	said := map[string][]byte{}
	home := b.Members[0].Home
	for _, line := range []string{
		"status", "members", "raft --all", "lease", "round", "operations", "history", "config get", "token list", "version", "certificate show",
		"events --since 1h", "job list", "job show " + aJob, "reader status", "logs m2 --lines 10000",
	} {
		for _, output := range []string{"table", "json", "yaml"} {
			args := append(strings.Fields(line), "--home", home, "--output", output)
			out, err := b.Command(args...)
			if err != nil && !strings.HasPrefix(line, "events") {
				b.T.Errorf("%v", err)
			}
			said["roundtable "+line+" -o "+output] = []byte(out)
		}
	}
	file := filepath.Join(b.T.TempDir(), "report.tar.gz")
	out, err := b.Command("support", "--home", home, "--file", file)
	box.Must(b.T, err)
	unpacked, err := gzip.NewReader(strings.NewReader(kit.ReadFile(b.T, file)))
	box.Must(b.T, err)
	archive, err := io.ReadAll(unpacked)
	box.Must(b.T, err)
	if !bytes.Contains(archive, []byte("member-m2/config.ini")) {
		b.T.Errorf("the archive is incomplete: %s", out)
	}
	said["roundtable support"] = append(archive, out...)
	return said
}

// mistakes returns the errors for invalid input that contains secrets, from the command and from a manager that does not start.
func (b *sandbox) mistakes() map[string][]byte {
	b.T.Helper()
	said := map[string][]byte{}
	token := b.Token(fsm.RoleAdmin)
	fails := func(what string, args ...string) {
		out, err := b.Command(args...)
		if err == nil {
			b.T.Errorf("%s is no mistake", what)
		}
		said[what] = []byte(out)
	}
	fails("a token in the place of a server", "status", "--server", token)
	fails("a token in a URL", "status", "--server", "https://"+token+":x@127.0.0.1:1")
	fails("a token for a member", "handoff", "--to", token, "--home", b.Members[0].Home)
	fails("half a token", "status", "--server", b.Members[0].API, "--ca", b.Members[0].Files().CA, "--token", token[:len(token)-1])
	fails("a token in the place of a join string", "init", "--home", filepath.Join(b.Dir, "x"), "--join", token)
	fails("a token as an argument too many", "status", token)
	home := filepath.Join(b.Dir, "broken")
	box.Must(b.T, os.MkdirAll(home, 0o700))
	whole := box.ReadConfig(b.T, b.Members[0])
	for what, spoil := range map[string]func(string) string{
		"a signer in the open":      func(s string) string { return strings.Replace(s, "@127.0.0.1", "@10.1.2.3", 1) },
		"a signer of no kind":       func(s string) string { return strings.Replace(s, `url = "http://`, `url = "ftp://`, 1) },
		"arguments of no kind":      func(s string) string { return strings.Replace(s, "args = [", "args = [1, ", 1) },
		"an environment of no kind": func(s string) string { return strings.Replace(s, "env = {", "env = { A = 1,", 1) },
		"a quote too few":           func(s string) string { return strings.Replace(s, plantedArg+`"`, plantedArg, 1) },
		"an unknown key":            func(s string) string { return strings.Replace(s, "env = {", "envs = {", 1) },
		"a second signer": func(s string) string {
			return strings.Replace(s, "args = [", `args = ["--signature-provider=EOS1=KEY:`+plantedArg+`", `, 1)
		},
	} {
		kit.WriteFile(b.T, filepath.Join(home, "config.toml"), spoil(whole))
		fails(what, "run", "--home", home)
	}
	box.Must(b.T, os.RemoveAll(home))
	return said
}
