package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/internal/security"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// edit runs config edit with a shell script as the editor.
func (b *sandbox) edit(script string, flags ...string) (string, error) {
	editor := filepath.Join(b.T.TempDir(), "my editor")
	box.Must(b.T, os.WriteFile(editor, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	cmd := cli{b.T, b.Dir}.prepare(append([]string{"config", "edit", "--yes", "--home", b.Members[0].Home}, flags...)...)
	cmd.Env = append(cmd.Env, "VISUAL=", "EDITOR=sh '"+editor+"'", "TMPDIR="+b.T.TempDir())
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestConfigEdit(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Producers: 3})
	b.Configure(nil, func(*drill.Member) string { return "[upgrade]\nmin_ready = \"0s\"\n" })
	b.Up()
	m1 := b.Members[0]
	if out, err := b.edit(`echo 'max-clients = 33' >> "$1"`); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got := b.on(m1, "config", "ini", "m3"); !strings.Contains(got, "max-clients = 33") {
		t.Errorf("after the edit, m3 has:\n%s", got)
	}
	first := strings.Fields(strings.ReplaceAll(b.on(m1, "config", "history"), ",", " "))[1]

	otherEditor := fmt.Sprintf("echo 'max-clients = 44' | '%s' config set --overlay - --home '%s'",
		filepath.Join(built, "roundtable"), b.Members[1].Home)
	out, err := b.edit(otherEditor + `; echo 'max-clients = 55' > "$1"`)
	_, kept, _ := strings.Cut(out, "your version is in ")
	if err == nil || !strings.Contains(out, "somebody else has changed") {
		t.Fatalf("got %v and %q, want a refusal", err, out)
	}
	if text := kit.ReadFile(t, strings.Fields(kept)[0]); !strings.Contains(text, "max-clients = 55") {
		t.Errorf("the refused version was not kept: %q", text)
	}
	out, err = b.edit(`echo 'max-clients = 66' > "$1"; exit 1`)
	_, kept, isKept := strings.Cut(out, "your version is in ")
	if err == nil || b.on(m1, "config", "get", "overlay") != "max-clients = 44\n" {
		t.Errorf("a failed editor: got %v and %q, want nothing changed", err, out)
	}
	if !isKept || kit.ReadFile(t, strings.Fields(kept)[0]) != "max-clients = 66\n" {
		t.Errorf("what a failed editor had saved was not kept: %q", out)
	}

	b.on(m1, "config", "revert", first, "--yes", "--wait=false")
	if got := b.on(m1, "config", "get", "overlay"); got != "max-clients = 33\n" {
		t.Errorf("after the revert, the overlay is %q", got)
	}
	b.CheckSlots(false)
}

func TestNodeStopKeepsTheVoteAndMissesNoSlot(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Secure: true, Producers: 3})
	holder := b.Get(b.View().Holder())
	other := b.Other(holder.ID)
	b.on(holder, "node", "stop")
	if m, err := b.API().Member(t.Context(), holder.ID); err != nil || m.Node != "stopped" || m.Suffrage != "voter" {
		t.Errorf("got %+v, %v, want a voter with a stopped node", m, err)
	}
	c := cli{t, b.Dir}
	c.want(1, "node start "+holder.ID+" --home "+other.Home, "run this on the host of "+holder.ID)
	fromLaptop := fmt.Sprintf(" --server %s --ca %s --token %s", other.API, other.Files().CA, b.Token("operate"))
	c.want(2, "node start"+fromLaptop, "name the member")
	c.want(0, "node start "+holder.ID+fromLaptop, "is running")
	b.AwaitHealthy()
	b.CheckSlots(false)
}

func TestThePageHasTheOperatorsCertificate(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true, Managers: 1})
	home := b.Members[0].Home
	install := func() *x509.CertPool {
		files := security.InHome(t.TempDir())
		ca, gossip, err := security.Found(files, "a public CA", time.Now())
		box.Must(t, err)
		box.Must(t, ca.Admit(files, "page", []string{"bp.example.org"}, gossip, time.Now()))
		kit.WriteFile(t, filepath.Join(home, "page.pem"), kit.ReadFile(t, files.Cert))
		kit.WriteFile(t, filepath.Join(home, "page.key"), kit.ReadFile(t, files.Key))
		trusted := x509.NewCertPool()
		trusted.AppendCertsFromPEM(ca.Cert())
		return trusted
	}
	address := box.FreeAddress(t)
	b.Configure(nil, func(*drill.Member) string {
		return fmt.Sprintf("[page]\nlisten = %q\ncert = \"page.pem\"\nkey = \"page.key\"\n", address)
	})
	wantStatus := func(trusted *x509.CertPool, path string, want int) {
		t.Helper()
		browser := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted, ServerName: "bp.example.org"}}
		defer browser.CloseIdleConnections()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+address+path, nil)
		box.Must(t, err)
		answer, err := browser.RoundTrip(request)
		box.Must(t, err)
		defer answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("%s: got %d, want %d", path, answer.StatusCode, want)
		}
	}
	b.Up() // it produces without the files
	trusted := install()
	wantStatus(trusted, "/", http.StatusOK)
	wantStatus(trusted, "/cluster", http.StatusUnauthorized)
	wantStatus(install(), "/", http.StatusOK)
}
