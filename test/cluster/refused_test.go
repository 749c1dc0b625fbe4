package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/security"
	"roundtable/test/box"
)

// foreign issues a member's certificate with the caller's CA, valid for the given time from now.
func (b *sandbox) foreign(ca *security.CA, member string, life time.Duration) *security.CertManager {
	b.T.Helper()
	return b.made(time.Now(), ca, member, life)
}

// made is foreign at another time.
func (b *sandbox) made(at time.Time, ca *security.CA, member string, life time.Duration) *security.CertManager {
	b.T.Helper()
	f := security.InHome(b.T.TempDir())
	key, request, err := security.NewRequest(member, nil)
	box.Must(b.T, err)
	cert, err := ca.Sign(request, member, life, at)
	box.Must(b.T, err)
	for file, text := range map[string][]byte{f.Key: key, f.Cert: cert, f.CA: ca.Cert()} {
		box.Must(b.T, durable.Write(file, text))
	}
	k, err := security.Open(security.Config{Files: f, Member: member})
	box.Must(b.T, err)
	return k
}

// TestWhoIsRefused: certificates that have expired, come from another CA or are missing; a missing or invalid token, one of a lesser role; a
// used invite. Each is refused, counted, and changes nothing.
func TestWhoIsRefused(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := start(t, drill.Options{Secure: true})
	m := b.Members[1]
	member := box.CertificateOf(t, b.Members[2])
	elsewhere, err := security.NewCA("sandbox", time.Now())
	box.Must(t, err)
	counted := func(name, label string) float64 {
		t.Helper()
		n, err := box.Metric(t.Context(), m, name, label)
		box.Must(t, err)
		return n
	}
	counts := func(name, label string, before float64) { // the peer can see a refusal before it is counted
		t.Helper()
		b.Eventually(10*time.Second, name+" "+label, func(context.Context) error {
			if now := counted(name, label); now != before+1 {
				return fmt.Errorf("it is %v, and was %v", now, before)
			}
			return nil
		})
	}
	short := b.foreign(b.CA(), "m3", time.Second) // valid when it was issued
	time.Sleep(time.Until(short.Status().NotAfter))
	raft, web := b.raftAddress(m), strings.TrimPrefix(m.API, "https://")
	for name, tc := range map[string]struct {
		shown  *security.CertManager
		raft   string // the reason for the refusal
		api    string
		metric string
	}{
		"a member":             {shown: member},
		"nobody":               {raft: security.ReasonNone},
		"expired":              {shown: short, raft: security.ReasonExpired, api: security.ReasonExpired},
		"of a foreign CA":      {shown: b.foreign(elsewhere, "m3", time.Hour), raft: security.ReasonForeign, api: security.ReasonForeign},
		"of the CA, a stray's": {shown: b.foreign(b.CA(), "stray", time.Hour)},
	} {
		for _, side := range []struct{ at, metric, address, reason string }{
			{"raft", "roundtable_raft_handshakes_refused_total", raft, tc.raft}, {"the API", "roundtable_api_refused_total", web, tc.api},
		} {
			label := fmt.Sprintf("reason=%q", side.reason)
			before := counted(side.metric, label)
			if err := admits(t.Context(), side.address, box.Trusting(member, tc.shown), side.reason == ""); err != nil {
				t.Errorf("%s at %s: %v", name, side.at, err)
			}
			if side.reason != "" {
				counts(side.metric, label, before)
			}
		}
	}

	// A stray has a certificate of the CA but is not a member: raft sees its name and refuses it, and a renewal of its certificate is refused.
	stray := b.foreign(b.CA(), "stray", time.Hour)
	a, err := b.Direct(client.Config{Servers: []string{b.Members[0].API}, TLS: box.Trusting(member, stray)}).
		Do(t.Context(), http.MethodPost, "/cluster/certificate", wire.CertificateRequest{CSR: csr(t, "stray")})
	box.Must(t, err)
	if err := a.Err(); !box.IsRefusal(err, http.StatusNotFound, fsm.ErrMember.Rule) {
		t.Errorf("a stray's new certificate: %v", err)
	}

	unknown, _, _ := security.NewToken()
	for name, tc := range map[string]struct {
		method, path, body, token string
		status                    int
		reason                    string
	}{
		"no token":        {http.MethodGet, "/cluster", "", "", http.StatusUnauthorized, "no_token"},
		"an unknown one":  {http.MethodGet, "/cluster", "", unknown, http.StatusUnauthorized, "bad_token"},
		"metrics":         {http.MethodGet, "/metrics", "", "", http.StatusUnauthorized, "no_token"},
		"health":          {http.MethodGet, "/health/live", "", "", http.StatusOK, ""},
		"reading":         {http.MethodGet, "/cluster", "", b.Token(fsm.RoleRead), http.StatusOK, ""},
		"read, acting":    {http.MethodPost, "/cluster/handoff", "{}", b.Token(fsm.RoleRead), http.StatusForbidden, "role"},
		"operate, tokens": {http.MethodGet, "/cluster/tokens", "", b.Token(fsm.RoleOperate), http.StatusForbidden, "role"},
		"admin, tokens":   {http.MethodGet, "/cluster/tokens", "", b.Token(fsm.RoleAdmin), http.StatusOK, ""},
	} {
		before := counted("roundtable_api_refused_total", fmt.Sprintf("reason=%q", tc.reason))
		if status := b.StatusOf(m, tc.token, tc.method, tc.path, tc.body); status != tc.status {
			t.Errorf("%s: %d, not %d", name, status, tc.status)
		}
		if tc.reason != "" && counted("roundtable_api_refused_total", fmt.Sprintf("reason=%q", tc.reason)) != before+1 {
			t.Errorf("%s is not counted as %s", name, tc.reason)
		}
	}
	b.joins(m)
	b.CheckSlots(false)
}

// joins invites a member through m, which has no CA, adds it with the real command, and replays the join.
func (b *sandbox) joins(m *drill.Member) {
	b.T.Helper()
	invited := box.Call(b.T, m.APIClient().InviteMember, wire.InviteRequest{ID: "m4"})
	home := filepath.Join(b.Dir, "m4")
	if _, err := b.Command("init", "--home", home, "--join", invited.Join, "--advertise", "127.0.0.1", "--witness"); err != nil {
		b.T.Fatal(err)
	}
	if _, err := b.Command("certificate", "show", "--home", home); err != nil {
		b.T.Error(err)
	}
	// A former m4 has a certificate that is still valid.
	before, member := b.made(time.Now().Add(-30*time.Minute), b.CA(), "m4", time.Hour), box.CertificateOf(b.T, b.Members[2])
	now, err := security.Open(security.Config{Files: security.InHome(home), Member: "m4"})
	box.Must(b.T, err)
	for _, address := range []string{b.raftAddress(m), strings.TrimPrefix(m.API, "https://")} {
		for k, ok := range map[*security.CertManager]bool{now: true, before: false} {
			if err := admits(b.T.Context(), address, box.Trusting(member, k), ok); err != nil {
				b.T.Errorf("m4 by its invite: %v; at %s: %v", ok, address, err)
			}
		}
	}
	out, err := b.Command("init", "--home", home+"-again", "--join", invited.Join, "--advertise", "127.0.0.1", "--witness")
	if err == nil || !strings.Contains(err.Error(), "invite.used") || strings.Contains(out, invited.Join) {
		b.T.Errorf("a replayed join: %v", err)
	}
	// The same by hand, on the member with the CA: an idempotency key does not make it harmless.
	join, err := security.ParseJoin(invited.Join)
	box.Must(b.T, err)
	body, err := json.Marshal(wire.JoinRequest{ID: "m4", Invite: join.Invite, CSR: csr(b.T, "m4")})
	box.Must(b.T, err)
	if status := b.StatusOf(b.Members[0], "", http.MethodPost, "/cluster/join", string(body)); status != http.StatusConflict {
		b.T.Errorf("a replayed join at the founder: %d", status)
	}
	b.Eventually(10*time.Second, "a line in the history", func(ctx context.Context) error {
		history, err := m.APIClient().History(ctx, 0)
		if err != nil {
			return err
		}
		kinds := map[string]int{}
		for _, e := range history {
			kinds[e.Kind+" "+e.Subject]++
		}
		if kinds["member.invited m4"] != 1 || kinds["member.admitted m4"] != 1 || kinds["alarm.join m4"] == 0 {
			return fmt.Errorf("%v", kinds)
		}
		return nil
	})
}

func csr(t *testing.T, member string) string {
	t.Helper()
	_, text, err := security.NewRequest(member, nil)
	box.Must(t, err)
	return string(text)
}
