package page_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// screenState is what a person reads on the page.
type screenState struct {
	Tone, Headline, Summary, Now string
	Holders                      []string          // members that are shown as the holder
	Members                      map[string]string // status text by member
}

const readScript = `
const members = [...document.querySelectorAll('.member')]
const text = (e, part) => e.querySelector(part).textContent
return {
  Tone: document.documentElement.dataset.tone, Headline: text(document, '#headline'), Summary: text(document, '#summary'),
  Now: document.querySelector('.seat.now text')?.textContent ?? '',
  Holders: members.filter(m => m.dataset.tone === 'holder').map(m => text(m, '.id')),
  Members: Object.fromEntries(members.map(m => [text(m, '.id'), text(m, '.words')]))
}`

var digits = regexp.MustCompile(`\d+`)

// normalize removes what may differ between an alert and its summary: case, the period, and numbers that count
// seconds.
func normalize(text string) string {
	return digits.ReplaceAllString(strings.ToLower(strings.TrimSuffix(text, ".")), "#")
}

// differs compares the screen with an overview, and returns "" if they agree.
func differs(s screenState, o drill.Overview) string {
	holder, tone, summary := o.Holder(), "calm", fine
	if len(o.Alerts) > 0 || o.Production.Verdict != wire.VerdictProducing {
		summary = ""
	}
	isCause := func(a wire.Alert) bool { return a.Cause == "" && a.Severity != wire.Info }
	if i := slices.IndexFunc(o.Alerts, isCause); i >= 0 {
		tone, summary = o.Alerts[i].Severity, o.Alerts[i].Summary
	}
	switch {
	case o.Production.Verdict == wire.VerdictOut:
		tone = wire.Critical
	case o.Production.Verdict == wire.VerdictUnknown && tone == "calm":
		tone = wire.Warning
	}
	var wrong []string
	mismatch := func(what string, got, want any) {
		wrong = append(wrong, fmt.Sprintf("%s: %q on the screen, the API has %q", what, got, want))
	}
	if s.Tone != tone {
		mismatch("color", s.Tone, tone)
	}
	if got := strings.Join(s.Holders, ", "); got != holder {
		mismatch("holder", got, holder)
	}
	if s.Headline != o.Production.Text {
		mismatch("headline", s.Headline, o.Production.Text)
	}
	if normalize(s.Summary) != normalize(summary) {
		mismatch("summary", s.Summary, summary)
	}
	if o.Round.Now != nil && s.Now != o.Round.Now.Producer {
		mismatch("current producer", s.Now, o.Round.Now.Producer)
	}
	for _, m := range o.Members {
		if words, shown := s.Members[m.ID]; !shown || strings.HasPrefix(words, "no contact") == m.Alive {
			mismatch("member "+m.ID, words, fmt.Sprintf("alive: %v", m.Alive))
		}
	}
	return strings.Join(wrong, "; ")
}

// TestCluster drives the page through a handoff, the loss of the holder, the loss of the member that the page talks to,
// which also costs the quorum, and the recovery.
func TestCluster(t *testing.T) {
	b := openBrowser(t)
	programs := kit.BuildPrograms(t, "cmd/roundtable", "cmd/simnodeos")
	c := box.New(t, programs, drill.Options{Producers: 21, Secure: true})
	c.Up()
	to := c.Other(c.View().Holder())
	b.open(dashboard(t, filepath.Join(programs, "roundtable"), c, to))

	// agree waits until the cluster is in a state and the screen shows it.
	agree := func(what string, reached func(o drill.Overview) bool) {
		t.Helper()
		b.await(what, func() string {
			var s screenState
			b.eval(readScript, &s)
			o, err := c.Overview(t.Context())
			if err != nil || !reached(o) {
				return fmt.Sprintf("holder %q, alerts %v, error %v", o.Holder(), o.Alerts, err)
			}
			return differs(s, o)
		})
		b.picture("cluster-"+strings.ReplaceAll(what, " ", "-"), laptop, "dark")
	}
	allFit := func(o drill.Overview) bool {
		unfit := slices.ContainsFunc(o.Members, func(m wire.Member) bool { return !m.Fit })
		return o.Holder() != "" && len(o.Members) == 3 && !unfit
	}
	kill := func(m *drill.Member) {
		t.Helper()
		if err := c.KillMember(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	agree("healthy", allFit)

	to = c.Other(c.View().Holder()) // on a busy machine, the lease may have moved while the page loaded
	b.click("Hand over", to.ID)
	b.awaitText("question", "over to "+to.ID+"?")
	b.awaitText("consequence", "Cluster "+c.View().Cluster)
	b.picture("question", laptop, "dark")
	b.picture("question", phone, "light")
	b.click("Hand over to "+to.ID, "")
	agree("handoff", func(o drill.Overview) bool { return o.Holder() == to.ID })
	b.awaitText("outcome", to.ID+" is the holder now")
	b.click("Close", "")
	testDetails(t, b, c, to.ID)

	kill(to)
	agree("killed", func(o drill.Overview) bool { return o.Holder() != "" && o.Holder() != to.ID })

	// The dashboard command hedges its requests, so either survivor may be the one that answers.
	second := c.Other(to.ID)
	if !strings.HasSuffix(b.text("seen"), "seen by "+second.ID) {
		second = c.Other(to.ID, second.ID)
	}
	kill(second)
	agree("no quorum", func(o drill.Overview) bool { return o.Holder() == "" && o.Leader == "" })

	for _, m := range []*drill.Member{to, second} {
		if err := c.StartMember(m); err != nil {
			t.Fatal(err)
		}
	}
	agree("back", allFit)
	testLogin(t, b, c)
}

// testDetails opens each kind of view through the dashboard command, after a handoff to holder.
func testDetails(t *testing.T, b *browser, c *box.Box, holder string) {
	t.Helper()
	handoff := c.Operations("handoff")[0]
	b.awaitText("timeline", "handoff from "+handoff.From+" to "+holder)
	for _, tc := range []struct{ view, id, want string }{
		{"member/" + holder, "sections", "handoff from " + handoff.From},
		{"operations", "sections", "handoff " + handoff.ID},
		{"operation/" + handoff.ID, "sections", "await window"},
		{"backups", "details-note", "No backups yet."},
		{"job/none", "details-note", "no job with this name"},
	} {
		b.visit(tc.view)
		b.awaitText(tc.id, tc.want)
	}
	b.visit("")
}

// testLogin uses the page that a manager serves itself.
func testLogin(t *testing.T, b *browser, c *box.Box) {
	t.Helper()
	b.open(c.Members[0].API)
	logIn := func(token string) {
		t.Helper()
		b.awaitText("login-form", "Token")
		b.eval(`document.getElementById('token').value = arguments[0]`, nil, token)
		b.click("Log in", "")
	}
	logIn("rt1_aaaaaaaa_aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")
	b.awaitText("login-why", "Login failed: ")
	logIn(c.Token("read"))
	b.awaitText("cluster", c.View().Cluster)
	b.awaitText("logout", "Log out") // the role is known from here on
	b.expectNone("a read-only user has buttons",
		`return [...document.querySelectorAll('.card button')].filter(b => b.checkVisibility()).map(b => b.textContent)`)
	var cookies []struct{ Name string }
	b.call(http.MethodGet, "/cookie", nil, &cookies)
	if len(cookies) > 0 {
		t.Errorf("the browser sends the cookies %v to the host's other ports", cookies)
	}
	b.open(c.Members[1].API) // another port of the same host
	b.awaitText("login-why", "Log in with a token")
	b.open(c.Members[0].API)
	b.awaitText("logout", "Log out")
	b.click("Log out", "")
	b.awaitText("login-why", "Log in with a token")
	b.expectNone("the tab keeps something after the logout", `return Object.keys(sessionStorage)`)
}

// dashboard runs the command, which knows one member and learns the others, and returns the address that it prints.
func dashboard(t *testing.T, program string, c *box.Box, m *drill.Member) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, "dashboard", "--listen", "127.0.0.1:0", "--output", "json",
		"--server", m.API, "--ca", m.Files().CA)
	cmd.Env = []string{"ROUNDTABLE_TOKEN=" + c.Token("operate"), "HOME=" + t.TempDir()}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has ended it
	var answer struct{ Address string }
	if err := json.NewDecoder(out).Decode(&answer); err != nil {
		t.Fatal(err)
	}
	return answer.Address
}
