package page_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api"
	"roundtable/drill"
	"roundtable/test/binaries"
	"roundtable/test/box"
)

// agreeTime is how long the page may lag behind the API.
const agreeTime = 2 * time.Second

// screenState is what a person reads on the page.
type screenState struct {
	Tone, Headline, Title, Now string
	Signs                      []string          // members that are said to sign
	Members                    map[string]string // each with its state in words
}

const readScript = `
const members = [...document.querySelectorAll('.member')]
const text = (e, part) => e.querySelector(part).textContent
return {
  Tone: document.documentElement.dataset.tone, Headline: text(document, '#headline'), Title: document.title, Now: document.querySelector('.seat.now text')?.textContent ?? '',
  Signs: members.filter(m => m.dataset.tone === 'signs').map(m => text(m, 'b')), Members: Object.fromEntries(members.map(m => [text(m, 'b'), text(m, '.words')]))
}`

// differs compares the screen with an overview; "" where they say the same.
func differs(s screenState, o api.Overview) string {
	signer := drill.Overview{Overview: o}.Holder()
	tone := "calm"
	if signer == "" {
		tone = "critical"
	}
	headline := calm
	if len(o.Alerts) > 0 {
		headline = "We sign."
	}
	for _, a := range o.Alerts { // the worst first
		if a.Severity != api.Info {
			tone, headline = a.Severity, strings.FieldsFunc(a.Text, func(r rune) bool { return r == ':' || r == ';' })[0]
			break
		}
	}
	var wrong []string
	say := func(what string, got, want any) {
		wrong = append(wrong, fmt.Sprintf("%s: %q on the screen, the API has %q", what, got, want))
	}
	if s.Tone != tone {
		say("colour", s.Tone, tone)
	}
	if got := strings.Join(s.Signs, ", "); got != signer {
		say("who signs", got, signer)
	}
	if digits.ReplaceAllString(strings.ToLower(strings.TrimSuffix(s.Headline, ".")), "#") != digits.ReplaceAllString(strings.ToLower(strings.TrimSuffix(headline, ".")), "#") { // it counts seconds
		say("headline", s.Headline, headline)
	}
	if o.Round.Now != nil && s.Now != o.Round.Now.Producer {
		say("the producer now", s.Now, o.Round.Now.Producer)
	}
	for _, m := range o.Members {
		if words, there := s.Members[m.ID]; !there || strings.HasPrefix(words, "not heard") == m.Alive {
			say("member "+m.ID, words, fmt.Sprintf("alive: %v", m.Alive))
		}
	}
	return strings.Join(wrong, "; ")
}

// TestCluster drives the page through a handoff, the loss of the member that it talks to and that signs, a lost quorum and its return.
func TestCluster(t *testing.T) {
	b := openBrowser(t)
	programs := binaries.Build(t, "cmd/roundtable", "cmd/simnodeos")
	c := box.New(t, programs, drill.Options{Producers: 21, Secure: true})
	c.Up()
	holder := c.View().Holder()
	to := c.Other(holder) // the page talks to this one, which is to sign and then to die
	b.use(laptop, "dark")
	b.open(dashboard(t, filepath.Join(programs, "roundtable"), c, to))

	// agree waits until the cluster is in a state, then for the screen to say the same.
	agree := func(what string, reached func(o drill.Overview) bool) {
		t.Helper()
		c.Eventually(30*time.Second, what, func(ctx context.Context) error {
			o, err := c.Overview(ctx)
			if err == nil && !reached(o) {
				err = fmt.Errorf("signs: %q, alerts: %v", o.Holder(), o.Alarms)
			}
			return err
		})
		begun := time.Now()
		await(t, what, agreeTime, func() string {
			var s screenState
			b.eval(readScript, &s)
			o, err := c.Overview(t.Context())
			if err != nil {
				return err.Error()
			}
			return differs(s, o.Overview)
		})
		t.Logf("%s: the screen agrees after %s", what, time.Since(begun).Round(10*time.Millisecond))
		b.picture("cluster-"+strings.ReplaceAll(what, " ", "-"), laptop, "dark")
		b.use(laptop, "dark")
	}

	agree("healthy", func(o drill.Overview) bool { return o.Holder() != "" && len(o.Members) == 3 })

	b.click("Hand over") // the first one
	b.picture("question", laptop, "dark")
	b.picture("question", phone, "light")
	b.use(laptop, "dark")
	if question := b.text("question") + " " + b.text("consequence"); !strings.Contains(question, "over to "+to.ID+"?") || !strings.Contains(question, "Cluster "+c.View().Cluster) {
		t.Fatalf("the question names another member or no cluster: %q", question)
	}
	b.click("Hand over to " + to.ID)
	agree("handoff", func(o drill.Overview) bool { return o.Holder() == to.ID })
	await(t, "the result in words", 10*time.Second, func() string {
		if text := b.text("outcome"); !strings.HasPrefix(text, to.ID+" signs now") {
			return text
		}
		return ""
	})
	b.click("Close")
	if seen := b.text("seen"); !strings.Contains(seen, "seen by "+to.ID) {
		t.Errorf("the page talks to another member than %s: %s", to.ID, seen)
	}

	if err := c.KillMember(t.Context(), to); err != nil {
		t.Fatal(err)
	}
	agree("killed", func(o drill.Overview) bool { return o.Holder() != "" && o.Holder() != to.ID })

	second := c.Other(to.ID)
	if err := c.KillMember(t.Context(), second); err != nil {
		t.Fatal(err)
	}
	agree("no quorum", func(o drill.Overview) bool { return o.Holder() == "" && o.Leader == "" })

	for _, m := range []*drill.Member{to, second} {
		if err := c.StartMember(m); err != nil {
			t.Fatal(err)
		}
	}
	agree("back", func(o drill.Overview) bool {
		fit := 0 // alerts keep changing until the restarted nodes have caught up
		for _, m := range o.Members {
			if m.Fit {
				fit++
			}
		}
		return o.Holder() != "" && fit == 3
	})
	if list := b.complaints(); len(list) > 0 {
		t.Errorf("the browser complains:\n%s", strings.Join(list, "\n"))
	}
	login(t, b, c)
}

// login uses the page that a manager serves itself.
func login(t *testing.T, b *browser, c *box.Box) {
	t.Helper()
	b.open(c.Members[0].API)
	give := func(token string) {
		t.Helper()
		await(t, "the form", 5*time.Second, func() string {
			var there bool
			if b.eval(`return document.getElementById('token')?.checkVisibility() ?? false`, &there); !there {
				return "it is not there"
			}
			return ""
		})
		b.eval(`document.getElementById('token').value = arguments[0]`, nil, token)
		b.click("Log in")
	}
	said := func(id, want string) {
		t.Helper()
		await(t, id, 5*time.Second, func() string {
			if text := b.text(id); !strings.Contains(text, want) {
				return text
			}
			return ""
		})
	}
	give("rt1_aaaaaaaa_aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")
	said("login-why", "the token is not known here")
	give(c.Token("read"))
	said("cluster", "on "+c.View().Cluster)
	await(t, "the way out", 5*time.Second, func() string {
		var there bool
		if b.eval(`return document.getElementById('logout').checkVisibility()`, &there); !there {
			return "it is not there"
		}
		return ""
	})
	var buttons []string
	b.eval(`return [...document.querySelectorAll('main button')].filter(b => b.checkVisibility()).map(b => b.textContent)`, &buttons)
	if len(buttons) > 0 {
		t.Errorf("who may only read has the buttons %v", buttons)
	}
	var kept string
	if b.eval(`return document.cookie`, &kept); kept != "" {
		t.Errorf("a script can read the cookie %.20s", kept)
	}
	b.click("Log out")
	said("login-why", "This page shows the cluster")
}

// dashboard runs the command, which knows one member and learns the others, and returns the address that it prints.
func dashboard(t *testing.T, program string, c *box.Box, m *drill.Member) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, "dashboard", "--listen", "127.0.0.1:0", "--output", "json", "--server", m.API, "--ca", m.Files().CA)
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
	if err := json.NewDecoder(bufio.NewReader(out)).Decode(&answer); err != nil {
		t.Fatal(err)
	}
	return answer.Address
}
