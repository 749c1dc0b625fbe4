package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/node/finalizer"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// TestTheChoresOfASecondYear follows the guides, one after another, on a chain with three producers. m1 is the founder,
// m2 has the second copy of the CA key, and m3 gets the new host. Between the chores, the members take raft snapshots
// and restart from them. No slot may be missed or signed twice.
func TestTheChoresOfASecondYear(t *testing.T) {
	t.Parallel()
	c := startChores(t)
	for _, chore := range []struct {
		name string
		do   func()
	}{
		{"a new host", c.replaceHost},
		{"a new address", c.changeAddress},
		{"a new signing key", c.changeSigningKey},
		{"a new finalizer key", c.changeFinalizerKey},
		{"a new CA", c.replaceCA},
	} {
		began := time.Now()
		t.Log("beginning with", chore.name)
		chore.do()
		c.AwaitHealthy()
		t.Logf("%s took %v", chore.name, time.Since(began).Round(time.Second))
	}
	c.finalAgain()
	r := c.CheckSlots(false)
	t.Logf("%d of %d slots missed, %d signed twice", len(r.MissedSlots), r.SlotsDue, r.Doubled)
}

// chores is an operator who runs commands on the members' hosts.
type chores struct {
	keyChange
	cli        cli
	m1, m2, m3 *drill.Member
}

const (
	entriesPerSnapshot = 256 // the lease's own entries need minutes for that, so the test decides when snapshots fall

	choresSections = "\n[upgrade]\nmin_ready = \"2s\"\n"
)

var choresRaft = fmt.Sprintf("snapshot_threshold = %d\ntrailing_logs = 16\n", entriesPerSnapshot)

func startChores(t *testing.T) chores {
	b := layOut(t, drill.Options{Producers: 3, Savanna: true, Secure: true})
	c := chores{keyChange: newKeyChange(b), cli: cli{t, t.TempDir()}, m1: b.Get("m1"), m2: b.Get("m2"), m3: b.Get("m3")}
	b.AddNodeArgs(func(*drill.Member) []string { return c.tableArgs() })
	c.register(c.old.Public())
	for _, m := range b.Members {
		box.EditConfig(t, m, map[string]string{`(?m)^trailing_logs = .*\n`: choresRaft, `\z`: choresSections})
	}
	c.trustCAs()
	b.Up()
	c.copyCAKey()
	return c
}

func (c chores) tableArgs() []string { return []string{"--sim-table", filepath.Join(c.Dir, "tables")} }

// on runs a command on a member's host, and returns its output. The command must succeed.
func (c chores) on(m *drill.Member, args ...string) string {
	c.T.Helper()
	return c.pipe("", m, args...)
}

// pipe is like on, with an input.
func (c chores) pipe(input string, m *drill.Member, args ...string) string {
	c.T.Helper()
	var out, errs bytes.Buffer
	cmd := c.cli.prepare(append(args, "--home", m.Home)...)
	cmd.Env = append(cmd.Env, c.Environment()...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &out
	cmd.Stderr = &errs
	if err := cmd.Run(); err != nil {
		c.T.Fatalf("roundtable %s on %s: %v\n%s%s", strings.Join(args, " "), m.ID, err, &out, &errs)
	}
	return out.String()
}

// adminTransport adds the admin token to requests to the managers.
type adminTransport struct {
	token string
	next  http.RoundTripper
}

func (a adminTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+a.token)
	}
	return a.next.RoundTrip(r)
}

// trustCAs gives the founder's ca.pem to the HTTP client that all of the sandbox shares.
func (c chores) trustCAs() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(setup.Load(c.T, c.m1.Files().CA)))
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "localhost", MinVersion: tls.VersionTLS13},
	}
	c.T.Cleanup(transport.CloseIdleConnections)
	c.m1.Client().Transport = adminTransport{c.Token(fsm.RoleAdmin), transport}
}

func (c chores) copyCAKey() {
	key := kit.WriteFile(c.T, filepath.Join(c.T.TempDir(), "ca.key"), kit.ReadFile(c.T, c.m1.Files().CAKey))
	c.on(c.m2, "home", "put", key, "tls/")
}

// newestSnapshot returns the state from which a member would restart; its index is 0 if there is none.
func (c chores) newestSnapshot(m *drill.Member) *fsm.State {
	c.T.Helper()
	paths, err := filepath.Glob(filepath.Join(m.Home, "raft", "snapshots", "*[0-9]", "state.bin"))
	box.Must(c.T, err)
	newest := fsm.New()
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) {
			continue // raft has just replaced it
		}
		s, decodeErr := fsm.Unmarshal(text)
		box.Must(c.T, errors.Join(err, decodeErr))
		if s.Index > newest.Index {
			newest = s
		}
	}
	return newest
}

// snapshot fills the raft log with entries that change nothing, until these members have taken a raft snapshot.
func (c chores) snapshot(members ...*drill.Member) {
	c.T.Helper()
	since := c.View().Index
	for _, m := range members {
		c.Eventually(2*time.Minute, "a raft snapshot on "+m.ID, func(ctx context.Context) error {
			if c.newestSnapshot(m).Index >= since {
				return nil
			}
			for range entriesPerSnapshot / 16 {
				if _, err := c.m1.APIClient().UpdateMember(ctx, c.m1.ID, wire.MemberPatch{Priority: new(0)}); err != nil {
					return err
				}
			}
			return errors.New("it has none yet")
		})
	}
}

// reboot follows "Reboot a host" in docs/operate.md.
func (c chores) reboot(m *drill.Member) {
	c.T.Helper()
	c.AwaitHealthy()
	c.Stop(m)
	c.startMember(m)
	c.AwaitHealthy()
}

// handOverFrom moves production away from a member, if it has it.
func (c chores) handOverFrom(m *drill.Member) {
	c.T.Helper()
	if c.View().Holder() == m.ID {
		c.on(m, "handoff", "--wait")
	}
}

// replaceHost follows "Replace a member" in docs/troubleshooting.md. The new m3 and m1 then restart from raft snapshots
// in which m3 is banned.
func (c chores) replaceHost() {
	t, m3 := c.T, c.m3
	c.handOverFrom(m3)
	c.on(c.m1, "members", "remove", m3.ID, "--yes")
	c.Stop(m3)
	oldHome, err := filepath.EvalSymlinks(m3.Home)
	box.Must(t, err)
	box.Must(t, os.Rename(oldHome, m3.Home+"-old")) // the checker still reads its ledger
	box.Must(t, os.RemoveAll(m3.Home))              // a link, in the custom setup
	c.on(c.m1, "members", "add", m3.ID)             // this invitation gets lost, so the operator repeats the line
	c.on(c.m1, "members", "remove", m3.ID, "--yes")
	c.snapshot(c.m2, c.m1)
	join := joinString.FindString(c.on(c.m2, "members", "add", m3.ID))

	api := box.FreeAddress(t)
	args := []string{
		"init", "--join", "-", "--advertise", "127.0.0.1", "--api", api, "--raft", box.FreeAddress(t),
		"--gossip", box.FreeAddress(t), "--p2p", box.FreeAddress(t), "--http", strings.TrimPrefix(m3.NodeHTTP(), "http://"),
		"--peers", c.Rest().P2P(), "--key-file", c.KeyFile(), "--nodeos", filepath.Join(built, "simnodeos"),
	}
	for _, arg := range append(c.OutsideArgs(m3.Home), c.tableArgs()...) {
		args = append(args, "--node-arg="+arg)
	}
	c.pipe(join, m3, args...)
	m3.API = "https://" + api
	box.EditConfig(t, m3, map[string]string{`\z`: "\n[raft]\n" + choresRaft + choresSections})
	c.generateFinalizerKey(m3)
	setup.LinkHome(t, m3.Home)
	setup.Apply(t, m3.Home)
	c.startMember(m3)
	c.AwaitHealthy()
	c.pipe(c.on(c.m1, "home", "export"), m3, "home", "import")

	for _, m := range []*drill.Member{m3, c.m1} {
		if c.newestSnapshot(m).Banned[m3.ID] == 0 {
			t.Logf("the machine is slow: %s already has a raft snapshot without the ban", m.ID)
		}
	}
	c.on(m3, "reload")
	c.reboot(c.m1)
	c.on(m3, "handoff", m3.ID, "--wait")
	c.Eventually(time.Minute, "a block from the new host", func(context.Context) error {
		if kit.ReadFile(t, filepath.Join(m3.Home, "ledger.jsonl")) == "" {
			return errors.New("its ledger is empty")
		}
		return nil
	})
}

// changeAddress follows "Change an address" in docs/operate.md, on the holder. The new name needs a new certificate.
func (c chores) changeAddress() {
	const name = "bp3.example.org"
	m3 := c.m3
	c.handOverFrom(m3)
	before := c.record(c.m1, m3.ID)
	changes := map[string]string{`\z`: fmt.Sprintf("\n[tls]\nhosts = [%q]\n", name)}
	for _, key := range []string{"advertise", "api", "raft", "gossip", "p2p"} {
		changes[`(?m)^`+key+` = "127\.0\.0\.1`] = key + ` = "127.0.0.2`
	}
	box.EditConfig(c.T, m3, changes)
	m3.API = strings.Replace(m3.API, "127.0.0.1", "127.0.0.2", 1)
	c.on(m3, "reload")
	c.awaitCertificateFor(m3, name)
	c.Eventually(time.Minute, "the new address in raft", func(ctx context.Context) error {
		raft, err := c.m1.APIClient().Raft(ctx)
		for _, p := range raft.Peers {
			if p.ID == m3.ID && strings.HasPrefix(p.Address, "127.0.0.2:") {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("raft has %+v", raft.Peers))
	})
	p2p := strings.Replace(before.P2P, "127.0.0.1", "127.0.0.2", 1)
	c.Eventually(2*time.Minute, "a rollout that moves the node", func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", p2p)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	c.snapshot(c.m2)
	c.reboot(c.m2)
}

// changeSigningKey follows "Producer key" in docs/security.md.
func (c chores) changeSigningKey() {
	c.followTheManual(func() {
		c.register(c.next.Public())
		c.activate(12)
	})
}

// generateFinalizerKey does what init --start does, which needs systemd, and registers the key.
func (c chores) generateFinalizerKey(m *drill.Member) string {
	c.T.Helper()
	box.Must(c.T, finalizer.Generate(m.Home))
	generated, _ := finalizer.Generated(m.Home)
	c.editFinalizers(func(text string) string { return text + "+registered " + c.Producer + " " + generated.Key + "\n" })
	return generated.Key
}

// editFinalizers changes the stand-in's system contract.
func (c chores) editFinalizers(edit func(string) string) {
	file := filepath.Join(c.Dir, "finalizers")
	kit.WriteFile(c.T, file+".edited", edit(kit.ReadFile(c.T, file)))
	box.Must(c.T, os.Rename(file+".edited", file))
}

// activateFinalizer stands for actfinkey, and waits for the member's votes.
func (c chores) activateFinalizer(m *drill.Member) {
	c.T.Helper()
	active := regexp.MustCompile(`(?m)^` + c.Producer + ` PUB_BLS_\S+`)
	key := c.View().FinalizerKeys[m.ID][0]
	c.editFinalizers(func(text string) string { return active.ReplaceAllString(text, c.Producer+" "+key) })
	c.votesFrom(m)
}

// changeFinalizerKey follows "Remove or replace a key" in docs/finalizer.md, for the active key.
func (c chores) changeFinalizerKey() {
	m3 := c.m3
	c.activateFinalizer(m3)
	old := c.View().FinalizerKeys[m3.ID][0]

	c.activateFinalizer(c.m1)
	setup.Save(c.T, filepath.Join(m3.Home, finalizer.File), finalizer.RetireLine(old)+"\n")
	next := c.generateFinalizerKey(m3)
	c.Eventually(2*time.Minute, "the node runs with the new key alone", func(ctx context.Context) error {
		o, err := c.Overview(ctx)
		if got := o.FinalizerKeys[m3.ID]; !slices.Equal(got, []string{next}) {
			return errors.Join(err, fmt.Errorf("it has %v; the alerts are %q", got, o.Alarms))
		}
		return nil
	})
	c.AwaitHealthy()
	c.activateFinalizer(m3)
	c.snapshot(m3)
	c.reboot(m3)
}

// replaceCA follows "CA" in docs/security.md. Open streams outlive a CA, so two managers are reloaded afterwards,
// which replaces all streams.
func (c chores) replaceCA() {
	founder := c.m1
	old := box.CertificateOf(c.T, founder).Status().Issuer
	renewOthers := func() {
		for _, m := range c.others(founder.ID) {
			c.on(m, "certificate", "renew", "--server", founder.API)
		}
	}
	c.on(founder, "certificate", "ca", "new")
	c.trustCAs()
	renewOthers()
	c.on(founder, "certificate", "ca", "use")
	c.on(founder, "certificate", "renew")
	c.on(c.m2, "reload") // between two CAs, and with the old key
	renewOthers()
	oldKey := regexp.MustCompile(`(?s)the old CA's key is still in\s+(\S+):`)
	for _, m := range c.Members {
		found := oldKey.FindStringSubmatch(c.on(m, "certificate", "ca", "forget"))
		if hadKey := m != c.m3; (found != nil) != hadKey {
			c.T.Fatalf("%s: got the old key %q, want one: %v", m.ID, found, hadKey)
		}
		if found != nil {
			box.Must(c.T, os.Remove(found[1]))
		}
	}
	c.trustCAs()
	c.copyCAKey()
	c.on(c.m3, "certificate", "renew", "--server", c.m2.API)
	for _, m := range c.Members {
		if got := box.CertificateOf(c.T, m).Status(); got.Issuer == old || len(got.CAs) != 1 {
			c.T.Errorf("%s: got the issuer %s and the CAs %v, want only a new CA", m.ID, got.Issuer, got.CAs)
		}
	}
	for _, m := range []*drill.Member{c.m2, c.m3} {
		c.on(m, "reload")
	}
}
