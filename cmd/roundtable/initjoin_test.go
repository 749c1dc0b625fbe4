package main

import (
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/internal/security"
)

// joinServer is a member that accepts join requests.
type joinServer struct {
	*httptest.Server
	certs    *security.CertManager
	join     security.Join
	requests []wire.JoinRequest
	answer   func(wire.JoinRequest) (int, any)
}

func newJoinServer(t *testing.T) *joinServer {
	t.Helper()
	files := security.InHome(t.TempDir())
	clock := func() time.Time { return testNow }
	ca, gossip, err := security.Found(files, "prod", testNow)
	if err == nil {
		err = ca.Admit(files, "m1", nil, gossip, testNow)
	}
	must(t, err)
	d := &joinServer{}
	if d.certs, err = security.Open(security.Config{Files: files, Member: "m1", Now: clock}); err != nil {
		t.Fatal(err)
	}
	d.answer = func(r wire.JoinRequest) (int, any) {
		issued, err := d.certs.Sign([]byte(r.CSR), r.ID)
		if err != nil {
			t.Error(err)
		}
		return http.StatusOK, wire.Joined{
			ID: r.ID, Cluster: "prod", Producers: []string{"bp"}, Certificate: string(issued.Cert), CA: string(issued.CA),
			GossipKey: string(gossip), Join: []string{"h1:9060"}, P2P: []string{"h1:9876"},
		}
	}
	d.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body wire.JoinRequest
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil || r.URL.Path != "/cluster/join" {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		d.requests = append(d.requests, body)
		status, answer := d.answer(body)
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(answer)
	}))
	d.TLS = d.certs.API(func(string) {})
	d.StartTLS()
	t.Cleanup(d.Close)
	invite, _, _ := security.NewInvite()
	d.join = security.Join{Member: "m4", APIs: []string{d.URL}, CAs: d.certs.CAs(), Invite: invite}
	return d
}

// TestInitJoin: a member's home from an invite, with the string kept out of the command line.
func TestInitJoin(t *testing.T) {
	d := newJoinServer(t)
	d.join.APIs = []string{"https://127.0.0.1:1", d.URL} // the first one does not answer
	home := filepath.Join(t.TempDir(), "m4")
	args := []string{"init", "--home", home, "--join", "-", "--advertise", "bp4.example.org", "--nodeos", "/bin/true"}
	code, out, errs := commandWithInput(d.join.Text()+"\n", args...)
	if code != exit.OK {
		t.Fatalf("exit %d: %s", code, errs)
	}
	writeFile(t, filepath.Join(home, "keys"), producerKey)
	c, err := config.Load(filepath.Join(home, "config.toml"), nil, nil)
	must(t, err)
	if c.Manager.ID != "m4" || c.Cluster.Name != "prod" || !slices.Equal(c.Manager.Join, []string{"h1:9060"}) ||
		!slices.Equal(c.Node.Peers, []string{"h1:9876"}) || c.APIURL() != "https://bp4.example.org:9080" {
		t.Errorf("%+v", c)
	}
	if _, err := security.Open(security.Config{
		Files: security.InHome(home), Member: "m4", Now: func() time.Time { return testNow },
	}); err != nil {
		t.Error(err)
	}
	files := tree(t, home)
	if len(files) != 8 || strings.Contains(out, d.join.Invite) { // config, keys, four of TLS, the first version and the link to it
		t.Errorf("%d files: %s", len(files), out)
	}
	if code, _, errs := commandWithInput(d.join.Text(), args...); code != exit.Failed || len(d.requests) != 1 {
		t.Errorf("again: exit %d, %d requests: %s", code, len(d.requests), errs)
	}
}

// TestInitJoinRefused: a server outside the cluster never sees the invitation, and an invalid response is not used.
func TestInitJoinRefused(t *testing.T) {
	foreign := newJoinServer(t)
	for name, tc := range map[string]struct {
		change   func(d *joinServer)
		code     int
		want     string
		requests int
	}{
		"an impostor": {func(d *joinServer) { d.join.APIs = []string{foreign.URL} }, exit.Unreachable, "does not belong to the cluster", 0},
		"used": {func(d *joinServer) {
			d.answer = func(wire.JoinRequest) (int, any) {
				return 409, wire.ErrorBody{Error: &wire.Error{Code: "invite.used", Message: "the invite was already used", Hint: "ask for a new one"}}
			}
		}, exit.Failed, "invite.used", 1},
		"no leader": {func(d *joinServer) {
			d.answer = func(wire.JoinRequest) (int, any) {
				return 503, wire.ErrorBody{Error: &wire.Error{Code: "no_leader", Message: "no leader"}}
			}
		}, exit.Unreachable, "no_leader", 1},
		"another's certificate": {func(d *joinServer) {
			sign := d.answer
			d.answer = func(r wire.JoinRequest) (int, any) { r.ID = "m5"; return sign(r) }
		}, exit.Failed, "belongs to member", 1},
		"a foreign CA's": {func(d *joinServer) {
			d.answer = foreign.answer
		}, exit.Failed, "signed by unknown authority", 1},
		"no gossip key": {func(d *joinServer) {
			sign := d.answer
			d.answer = func(r wire.JoinRequest) (int, any) {
				status, a := sign(r)
				j := a.(wire.Joined)
				j.GossipKey = "x"
				return status, j
			}
		}, exit.Failed, "gossip key", 1},
	} {
		d := newJoinServer(t)
		tc.change(d)
		home := filepath.Join(t.TempDir(), "m4")
		code, out, errs := command("init", "--home", home, "--join", d.join.Text(), "--advertise", "h4", "--witness")
		if code != tc.code || !strings.Contains(errs, tc.want) || strings.Contains(out+errs, d.join.Invite) {
			t.Errorf("%s: exit %d: %s%s", name, code, out, errs)
		}
		if len(d.requests)+len(foreign.requests) != tc.requests {
			t.Errorf("%s: %d requests, the impostor %d", name, len(d.requests), len(foreign.requests))
		}
		if _, err := os.Stat(filepath.Join(home, "config.toml")); err == nil {
			t.Errorf("%s: config.toml was written", name)
		}
	}
}

// TestInitJoinInterrupted: the invitation works only once, so the response is kept until the home is complete.
func TestInitJoinInterrupted(t *testing.T) {
	d := newJoinServer(t)
	whole := filepath.Join(t.TempDir(), "m4")
	args := func(home string) []string {
		return []string{"init", "--home", home, "--join", d.join.Text(), "--advertise", "h4", "--witness"}
	}
	mustRun(t, args(whole)...)
	_, answer := d.answer(d.requests[0])
	text, err := json.Marshal(answer)
	must(t, err)
	home := filepath.Join(t.TempDir(), "m4")
	writeFile(t, filepath.Join(home, "tls", "key.pem"), tree(t, whole)["tls/key.pem"])
	writeFile(t, filepath.Join(home, "joined.json"), string(text))
	mustRun(t, args(home)...)
	if len(d.requests) != 1 {
		t.Errorf("%d requests", len(d.requests))
	}
	if _, err := config.Load(filepath.Join(home, "config.toml"), nil, nil); err != nil {
		t.Error(err)
	}
	if files := tree(t, home); files["joined.json"] != "" {
		t.Error("joined.json was not removed")
	}
}

// TestCertificateCommands: shows a home's certificate and renews it, both with the CA's key and through the member that
// has it.
func TestCertificateCommands(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "homes")
	mustRun(t, "init", "--dir", dir, "--members", "m1=h1,m2=h2", "--witnesses", "m1,m2", "--cluster", "prod", "--producers", "bp")
	m1, m2 := filepath.Join(dir, "m1"), filepath.Join(dir, "m2")
	show := func(home string) (v certificateView) {
		t.Helper()
		must(t, json.Unmarshal([]byte(mustRun(t, "certificate", "show", "--home", home, "-o", "json")), &v))
		return v
	}
	first := show(m1)
	if first.Member != "m1" || !first.CAKey || first.Problem != "" || len(first.CAs) != 1 ||
		first.Issuer != first.CAs[0].Fingerprint || first.NotAfter != "2027-02-19T12:00:00Z" || first.RenewAt != "2027-01-20T11:58:20Z" {
		t.Errorf("%+v", first)
	}
	if out := mustRun(t, "certificate", "show", "--home", m2); !strings.Contains(out, "hosts     m2, localhost, h2, 127.0.0.1, ::1") {
		t.Error(out)
	}
	mustRun(t, "certificate", "renew", "--home", m1)
	if show(m1).Serial == first.Serial {
		t.Error("not renewed")
	}
	if code, _, errs := command("certificate", "renew", "--home", m2); code != exit.Failed || !strings.Contains(errs, "--server") {
		t.Errorf("without the CA's key: exit %d: %s", code, errs)
	}
	k, err := security.Open(security.Config{Files: security.InHome(m1), Member: "m1", Now: func() time.Time { return testNow }})
	must(t, err)
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body wire.CertificateRequest
		_ = json.NewDecoder(r.Body).Decode(&body)
		issued, err := k.Sign([]byte(body.CSR), security.Peer(r.TLS))
		if err != nil {
			t.Error(err)
		}
		_ = json.NewEncoder(w).Encode(wire.Certificate{Certificate: string(issued.Cert), CA: string(issued.CA)})
	}))
	srv.TLS = k.API(func(string) {})
	srv.StartTLS()
	defer srv.Close()
	before := show(m2)
	mustRun(t, "certificate", "renew", "--home", m2, "--server", srv.URL)
	if after := show(m2); after.Serial == before.Serial || after.Problem != "" {
		t.Errorf("%+v", after)
	}
	writeFile(t, filepath.Join(m2, "tls", "ca.pem"), string(newJoinServer(t).caPEM(t)))
	if v := show(m2); !strings.Contains(v.Problem, "unknown authority") || v.Issuer != "" {
		t.Errorf("of another CA: %+v", v)
	}
}

// caPEM returns the CA from the server's handshake.
func (d *joinServer) caPEM(t *testing.T) []byte {
	t.Helper()
	c, err := tls.Dial("tcp", d.Listener.Addr().String(), &tls.Config{InsecureSkipVerify: true})
	must(t, err)
	defer func() { _ = c.Close() }()
	certs := c.ConnectionState().PeerCertificates
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certs[len(certs)-1].Raw})
}
