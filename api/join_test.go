package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/security"
)

// authority is a CertManager with a gossip key, and records alarms.
type authority struct {
	*security.CertManager
	mu   sync.Mutex
	rung []string
}

func (a *authority) Gossip() (string, []string) {
	return "the gossip key\n", []string{"a:9060", "b:9060"}
}

func (a *authority) Alarm(name, subject, text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rung = append(a.rung, name+" "+subject+": "+text)
}

func (a *authority) raised() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.rung)
}

// tlsCluster is a cluster whose members serve their APIs over TLS.
type tlsCluster struct {
	*world
	ca      *security.CA
	gossip  []byte
	servers map[string]*httptest.Server
	apis    map[string]*Server
	keys    map[string]*authority
	refused map[string]int
	mu      sync.Mutex
}

// newTLSCluster starts member a, which has the CA's key, and the others, which do not.
func newTLSCluster(t *testing.T, others ...string) *tlsCluster {
	t.Helper()
	e := &tlsCluster{world: newWorld(t), servers: map[string]*httptest.Server{}, apis: map[string]*Server{},
		keys: map[string]*authority{}, refused: map[string]int{}}
	dir := t.TempDir()
	var err error
	if e.ca, e.gossip, err = security.Found(security.InHome(filepath.Join(dir, "a")), "demo", now.Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	for _, id := range append([]string{"a"}, others...) {
		e.serve(t, dir, id)
	}
	return e
}

func (e *tlsCluster) keeper(t *testing.T, dir, id string) *security.CertManager {
	t.Helper()
	files := security.InHome(filepath.Join(dir, id))
	if err := e.ca.Admit(files, id, nil, e.gossip, now); err != nil {
		t.Fatal(err)
	}
	k, err := security.Open(security.Config{Files: files, Member: id, Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func (e *tlsCluster) serve(t *testing.T, dir, id string) {
	t.Helper()
	e.keys[id] = &authority{CertManager: e.keeper(t, dir, id)}
	client := &http.Client{Transport: e.keys[id].Transport(func(address string) (string, bool) {
		for member, srv := range e.servers {
			if srv.Listener.Addr().String() == address {
				return member, true
			}
		}
		return "", false
	})}
	s, err := New(Config{Self: id, Cluster: e.world, Control: e.world, Operations: e.world, Now: func() time.Time { return now },
		Log:     slog.New(slog.DiscardHandler),
		Overlay: anyOverlay, Client: client, CAs: e.keys[id].CAs, Authority: e.keys[id]})
	if err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewUnstartedServer(s)
	srv.TLS = e.keys[id].API(func(reason string) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.refused[reason]++
	})
	srv.StartTLS()
	t.Cleanup(func() {
		client.CloseIdleConnections()
		srv.Close()
	})
	e.servers[id], e.apis[id] = srv, s
	e.change(func(w *world) { m := w.State.Members[id]; m.API = srv.URL; w.State.Members[id] = m })
}

// post sends a request to a member, with from's certificate unless from is nil.
func (e *tlsCluster) post(t *testing.T, to, path string, from *security.CertManager, body, into any) *wire.Error {
	t.Helper()
	conf := security.Introduction(e.keys["a"].CAs(), func() time.Time { return now })
	if from != nil {
		conf = from.Client(to)
	}
	transport := &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}
	err := AskMember(t.Context(), &http.Client{Transport: transport}, e.servers[to].URL, path, body, into)
	if err == nil {
		return nil
	}
	if apiErr, ok := err.(*wire.Error); ok { //nolint:errorlint // it is never wrapped
		return apiErr
	}
	return &wire.Error{Code: "transport", Message: err.Error()}
}

// invite puts an invite for a member into the state.
func (e *tlsCluster) invite(t *testing.T, member string, life time.Duration) (text, id string) {
	t.Helper()
	text, id, hash := security.NewInvite()
	if _, err := e.Change(context.Background(), fsm.PutInvite{Invite: fsm.Invite{ID: id, Member: member, Hash: hash,
		Expires: now.Add(life).UnixMilli()}}, ""); err != nil {
		t.Fatal(err)
	}
	return text, id
}

// csr returns a key and a certificate request for it.
func csr(t *testing.T, member string, hosts ...string) (key, request []byte) {
	t.Helper()
	key, request, err := security.NewRequest(member, hosts)
	if err != nil {
		t.Fatal(err)
	}
	return key, request
}

// A host that lost its power before it had saved the response asks again, with the key that it had saved before.
func TestTheSameHostMayRepeatItsJoin(t *testing.T) {
	e := newTLSCluster(t)
	text, _ := e.invite(t, "d", time.Hour)
	key, _ := csr(t, "d")
	otherKey, _ := csr(t, "d")
	join := func(key []byte) *wire.Error {
		request, err := security.RequestFor(key, "d", []string{"d.example"})
		if err != nil {
			t.Fatal(err)
		}
		return e.post(t, "a", "/cluster/join", nil, wire.JoinRequest{ID: "d", Invite: text, CSR: string(request)}, &wire.Joined{})
	}
	for i := range 3 {
		if err := join(key); err != nil {
			t.Fatalf("request %d: %+v", i+1, err)
		}
	}
	if alarms := e.keys["a"].raised(); len(alarms) > 0 {
		t.Errorf("got the alarms %q, want none", alarms)
	}
	if err := join(otherKey); err == nil || err.Code != "invite.used" {
		t.Errorf("another host: got %+v, want invite.used", err)
	}
}

func TestJoin(t *testing.T) {
	e := newTLSCluster(t)
	text, id := e.invite(t, "d", time.Hour)
	key, request := csr(t, "d", "d.example")
	body := wire.JoinRequest{ID: "d", Invite: text, CSR: string(request)}
	var j wire.Joined
	if err := e.post(t, "a", "/cluster/join", nil, body, &j); err != nil {
		t.Fatal(err)
	}
	if err := (security.Issued{Cert: []byte(j.Certificate), CA: []byte(j.CA)}).Check(key, "d", e.keys["a"].CAs(), now); err != nil {
		t.Error(err)
	}
	if j.ID != "d" || j.Cluster != "demo" || !slices.Equal(j.Producers, []string{"alice"}) || j.GossipKey != "the gossip key\n" ||
		len(j.Join) != 2 || !slices.Contains(j.P2P, "b:9876") {
		t.Errorf("%+v", j)
	}
	state, _ := e.View()
	last := state.History[len(state.History)-1]
	if last.Kind != "member.admitted" || last.Subject != "d" || last.Actor != "invite:"+id {
		t.Errorf("history: %+v", last)
	}

	for range 3 { // a replay is refused, even with the same idempotency key
		if err := e.post(t, "a", "/cluster/join", nil, body, &j); err == nil || err.Status != http.StatusConflict ||
			err.Code != "invite.used" || err.Hint == "" {
			t.Errorf("a replay: %+v", err)
		}
	}
	if n := e.apis["a"].Refused()["invite"]; n != 3 {
		t.Errorf("%d counted", n)
	}
	if rung := e.keys["a"].raised(); len(rung) != 1 || !strings.Contains(rung[0], "join d: ") || strings.Contains(rung[0], text) {
		t.Errorf("rung: %q", rung)
	}
}

// Such a member is a nonvoter until promoted from a host; no token or certificate can do it.
func TestInvitedWithAToken(t *testing.T) {
	e := newTLSCluster(t, "b", "c", "w")
	e.change(func(w *world) { w.voteless = []string{"d"} })
	s := e.apis["a"]
	token := e.token(t, "thief", fsm.RoleAdmin, 0)
	as := func(method, path, body string, tls *tls.ConnectionState) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, path, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		if r.TLS = tls; tls == nil {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		got := httptest.NewRecorder()
		s.ServeHTTP(got, r)
		return got
	}
	join := func(answer *httptest.ResponseRecorder) (v wire.Invited) {
		t.Helper()
		if err := json.Unmarshal(answer.Body.Bytes(), &v); err != nil || answer.Code != http.StatusCreated {
			t.Fatalf("%d %s, %v", answer.Code, answer.Body, err)
		}
		text, err := security.ParseJoin(v.Join)
		if err != nil {
			t.Fatal(err)
		}
		_, request := csr(t, v.ID)
		if err := e.post(t, "a", "/cluster/join", nil, wire.JoinRequest{ID: v.ID, Invite: text.Invite, CSR: string(request)}, new(wire.Joined)); err != nil {
			t.Fatal(err)
		}
		e.apply(t, fsm.PutMember{Member: fsm.Member{ID: v.ID, Incarnation: strings.Repeat(v.ID, 32), API: "https://" + v.ID, EntryVersion: fsm.EntryVersion}})
		return v
	}
	votes := func(id string) bool { state, _ := e.View(); return !state.Members[id].Nonvoter }

	if v := join(as(http.MethodPost, "/cluster/members", `{"id":"d"}`, nil)); votes("d") || v.Confirm != "roundtable members promote d" {
		t.Errorf("invited with a token, it votes: %v; %+v", votes("d"), v)
	}
	if v := join(s.onHost(http.MethodPost, "/cluster/members", `{"id":"f"}`)); !votes("f") || v.Confirm != "" {
		t.Errorf("invited on a host, it votes: %v; %+v", votes("f"), v)
	}
	unsure := slices.DeleteFunc(s.Alerts(), func(a wire.Alert) bool { return a.Code != wire.AlertMemberUnconfirmed })
	if len(unsure) != 1 || unsure[0].Member != "d" || unsure[0].Hint != "roundtable members promote d" {
		t.Errorf("%+v", unsure)
	}
	const vote = `{"voter":true}`
	if got := as(http.MethodPatch, "/cluster/members/d", vote, nil); got.Code != http.StatusConflict ||
		!strings.Contains(got.Body.String(), "member.unconfirmed") || votes("d") {
		t.Errorf("by a token: %d %s", got.Code, got.Body)
	}
	cert := &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: "b"}, NotAfter: now.Add(time.Hour)}}}
	if got := as(http.MethodPatch, "/cluster/members/d", vote, cert); got.Code != http.StatusForbidden || votes("d") {
		t.Errorf("by another member: %d %s", got.Code, got.Body)
	}
	if got := s.onHost(http.MethodPatch, "/cluster/members/d", vote); got.Code != http.StatusOK || !votes("d") {
		t.Errorf("on a host: %d %s", got.Code, got.Body)
	}
	for _, body := range []string{`{"voter":false}`, vote} { // a token can still do this to a confirmed member
		if got := as(http.MethodPatch, "/cluster/members/f", body, nil); got.Code != http.StatusOK {
			t.Errorf("%s by a token: %d %s", body, got.Code, got.Body)
		}
	}
}

func TestJoinCannotBeReplayedWithItsKey(t *testing.T) {
	e := newTLSCluster(t)
	text, _ := e.invite(t, "d", time.Hour)
	_, request := csr(t, "d")
	body, err := json.Marshal(wire.JoinRequest{ID: "d", Invite: text, CSR: string(request)})
	if err != nil {
		t.Fatal(err)
	}
	srv := e.servers["a"]
	srv.Client().Transport.(*http.Transport).TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	for _, want := range []int{http.StatusOK, http.StatusConflict} {
		if resp := call(t, srv, http.MethodPost, "/cluster/join", string(body), nil, "Idempotency-Key", "k"); resp.StatusCode != want {
			t.Errorf("%d, not %d", resp.StatusCode, want)
		}
	}
	srv.Client().CloseIdleConnections()
}

func TestRefusedJoinKeepsTheInvite(t *testing.T) {
	e := newTLSCluster(t)
	text, _ := e.invite(t, "d", time.Hour)
	late, _ := e.invite(t, "f", time.Millisecond)
	other, _, _ := security.NewInvite()
	_, request := csr(t, "d")
	_, asB := csr(t, "d", "b")
	good := wire.JoinRequest{ID: "d", Invite: text, CSR: string(request)}
	with := func(change func(*wire.JoinRequest)) wire.JoinRequest { r := good; change(&r); return r }
	before, _ := e.View()
	at := now
	e.apis["a"].cfg.Now = func() time.Time { return at }
	for name, tc := range map[string]struct {
		body  wire.JoinRequest
		after time.Duration
		code  string
	}{
		"no invite":         {body: with(func(r *wire.JoinRequest) { r.Invite = "" }), code: "bad_input"},
		"a token":           {body: with(func(r *wire.JoinRequest) { r.Invite, _, _ = security.NewToken() }), code: "bad_input"},
		"unknown":           {body: with(func(r *wire.JoinRequest) { r.Invite = other }), code: "invite.unknown"},
		"guessed":           {body: with(func(r *wire.JoinRequest) { r.Invite = text[:len(text)-1] + swap(text[len(text)-1]) }), code: "invite.mismatch"},
		"for somebody else": {body: with(func(r *wire.JoinRequest) { r.ID = "z" }), code: "invite.mismatch"},
		"expired":           {body: with(func(r *wire.JoinRequest) { r.ID, r.Invite = "f", late }), after: time.Second, code: "invite.expired"},
		"no request":        {body: with(func(r *wire.JoinRequest) { r.CSR = "" }), code: "bad_input"},
		"a key instead":     {body: with(func(r *wire.JoinRequest) { k, _ := csr(t, "d"); r.CSR = string(k) }), code: "bad_input"},
		"nothing fits":      {body: with(func(r *wire.JoinRequest) { r.Invite, r.CSR = other, "" }), code: "invite.unknown"},
		// the invite is checked before the CSR
		"another's id":       {body: with(func(r *wire.JoinRequest) { r.CSR = string(asB) }), code: "join.host"},
		"an id that is none": {body: with(func(r *wire.JoinRequest) { r.ID = "../d" }), code: "bad_input"},
	} {
		at = now.Add(tc.after)
		var j wire.Joined
		err := e.post(t, "a", "/cluster/join", nil, tc.body, &j)
		if err == nil || err.Code != tc.code || err.Hint == "" || j.GossipKey != "" {
			t.Errorf("%s: %+v", name, err)
		}
		if err != nil && strings.Contains(err.Message+err.Hint, text) {
			t.Errorf("%s shows the invite: %s", name, err.Message)
		}
	}
	if after, _ := e.View(); after.Index != before.Index {
		t.Error("something was proposed")
	}
	at = now
	if err := e.post(t, "a", "/cluster/join", nil, good, &wire.Joined{}); err != nil {
		t.Errorf("the good one: %+v", err)
	}
}

// swap returns a different letter.
func swap(c byte) string {
	if c == 'a' {
		return "b"
	}
	return "a"
}

func TestJoinIsForwardedOneHop(t *testing.T) {
	e := newTLSCluster(t, "b", "c")
	text, _ := e.invite(t, "d", time.Hour)
	key, request := csr(t, "d")
	body := wire.JoinRequest{ID: "d", Invite: text, CSR: string(request)}
	if err := e.post(t, "c", "/cluster/join", e.keys["b"].CertManager, body, &wire.Joined{}); err == nil || err.Code != wire.CodeJoinNoCA {
		t.Errorf("what a member asks for is passed on: %+v", err)
	}
	var j wire.Joined
	if err := e.post(t, "b", "/cluster/join", nil, body, &j); err != nil {
		t.Fatalf("%+v", err)
	}
	if err := (security.Issued{Cert: []byte(j.Certificate), CA: []byte(j.CA)}).Check(key, "d", nil, now); err != nil {
		t.Error(err)
	}
	if err := e.post(t, "b", "/cluster/join", nil, body, &j); err == nil || err.Code != "invite.used" {
		t.Errorf("a replay through another member: %+v", err)
	}
	text, _ = e.invite(t, "d2", time.Hour)
	e.servers["a"].CloseClientConnections()
	e.servers["a"].Listener.Close()
	_, request = csr(t, "d2")
	if err := e.post(t, "b", "/cluster/join", nil, wire.JoinRequest{ID: "d2", Invite: text, CSR: string(request)},
		&j); err == nil || err.Code != wire.CodeJoinNoCA || err.Status != http.StatusServiceUnavailable || err.Hint == "" {
		t.Errorf("nobody has the CA: %+v", err)
	}
}

func TestJoinWithoutTLSIsRefused(t *testing.T) {
	w := newWorld(t)
	var apiErr wire.ErrorBody
	if resp := call(t, listen(t, w.server(t)), http.MethodPost, "/cluster/join", `{"id":"d","invite":"x","csr":"x"}`,
		&apiErr); resp.StatusCode != http.StatusConflict || apiErr.Error.Code != "join.plain" {
		t.Errorf("%d %+v", resp.StatusCode, apiErr.Error)
	}
}

func TestOnlyMembersRenewCertificates(t *testing.T) {
	e := newTLSCluster(t, "b")
	key, request := csr(t, "b", "b.example")
	body := wire.CertificateRequest{CSR: string(request)}
	var c wire.Certificate
	if err := e.post(t, "a", "/cluster/certificate", e.keys["b"].CertManager, body, &c); err != nil {
		t.Fatalf("%+v", err)
	}
	if err := (security.Issued{Cert: []byte(c.Certificate), CA: []byte(c.CA)}).Check(key, "b", e.keys["a"].CAs(), now); err != nil {
		t.Error(err)
	}
	stranger := e.keeper(t, t.TempDir(), "x") // signed by the CA, but not a member
	removed := e.keeper(t, t.TempDir(), "c")
	e.apply(t, fsm.RemoveMember{ID: "c", Ban: true})
	for name, tc := range map[string]struct {
		to   string
		from *security.CertManager
		csr  []byte
		code string
	}{
		"nobody":               {"a", nil, request, "unauthenticated"},
		"no member":            {"a", stranger, request, fsm.ErrMember.Rule},
		"a removed member":     {"a", removed, request, "unauthenticated"},
		"no request":           {"a", e.keys["b"].CertManager, nil, "bad_input"},
		"without the CA's key": {"b", e.keys["b"].CertManager, request, wire.CodeJoinNoCA},
	} {
		var c wire.Certificate
		if err := e.post(t, tc.to, "/cluster/certificate", tc.from, wire.CertificateRequest{CSR: string(tc.csr)}, &c); err == nil ||
			err.Code != tc.code || c.Certificate != "" {
			t.Errorf("%s: %+v", name, err)
		}
	}
	_, asW := csr(t, "b", "w")
	if err := e.post(t, "a", "/cluster/certificate", e.keys["b"].CertManager, wire.CertificateRequest{CSR: string(asW)},
		&c); err == nil || err.Code != "join.host" {
		t.Errorf("another member's id as a host: %+v", err)
	}
}

func TestForeignCertificateIsRefusedAndCounted(t *testing.T) {
	e, foreign := newTLSCluster(t), newTLSCluster(t, "b")
	conf := e.keys["a"].Client("a")
	conf.GetClientCertificate = foreign.keys["b"].Client("").GetClientCertificate
	transport := &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, e.servers["a"].URL+"/health/live", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err == nil {
		resp.Body.Close()
		t.Fatalf("answered %s", resp.Status)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.refused[security.ReasonForeign] != 1 {
		t.Errorf("counted: %v (%v)", e.refused, err)
	}
}
