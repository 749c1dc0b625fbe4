// Package page drives the web page in a headless Chromium: against fake responses, and against a real cluster.
package page_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/kit"
)

// browser is a headless Chromium, driven over the WebDriver protocol.
type browser struct {
	unread  []logLine // read from the console, but not yet checked
	t       *testing.T
	session string // URL
}

// timeout limits one command or one wait. It is generous because it only has to end a test that has failed: no result
// depends on how fast the machine is.
const timeout = time.Minute

var startedOn = regexp.MustCompile(`started successfully on port (\d+)`)

// openBrowser starts Chromium, which can reach only this machine. The test fails if the page logs an error.
func openBrowser(t *testing.T) *browser {
	t.Helper()
	driver, err := exec.LookPath("chromedriver")
	if err != nil {
		const missing = "the page is not tested: install Debian's packages chromium and chromium-driver"
		if os.Getenv("CI") == "true" {
			t.Fatal(missing)
		}
		t.Skip(missing)
	}
	// With port 0, chromedriver binds the same number on IPv6 and IPv4, and exits if the second is taken.
	port, err := drill.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	cmd := exec.CommandContext(ctx, driver, fmt.Sprintf("--port=%d", port))
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir())
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed
	})
	b := &browser{t: t}
	lines := bufio.NewScanner(out)
	var printed []string
	for b.session == "" && lines.Scan() {
		printed = append(printed, lines.Text())
		if m := startedOn.FindStringSubmatch(lines.Text()); m != nil {
			b.session = "http://127.0.0.1:" + m[1] + "/session"
		}
	}
	if b.session == "" {
		t.Fatalf("chromedriver did not start: %v: %q", lines.Err(), printed)
	}
	go func() { _, _ = io.Copy(io.Discard, out) }() // a full pipe would block chromedriver
	var made struct {
		Session string `json:"sessionId"`
	}
	b.call(http.MethodPost, "", map[string]any{"capabilities": map[string]any{"alwaysMatch": map[string]any{
		"browserName": "chrome", "acceptInsecureCerts": true, "goog:loggingPrefs": map[string]string{"browser": "ALL"},
		"goog:chromeOptions": map[string]any{"args": []string{
			"--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", "--hide-scrollbars",
			"--no-first-run", "--disable-sync", "--disable-background-networking", "--disable-component-update",
			"--disable-default-apps", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
		}},
	}}}, &made)
	b.session += "/" + made.Session
	t.Cleanup(func() { b.call(http.MethodDelete, "", nil, nil) })
	t.Cleanup(b.checkConsole)
	b.use(laptop, "dark")
	return b
}

// call sends a command of the protocol.
func (b *browser) call(method, path string, body, v any) {
	b.t.Helper()
	if err := b.try(method, path, body, v); err != nil {
		b.t.Fatalf("the browser, %s: %v", path, err)
	}
}

func (b *browser) try(method, path string, body, v any) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.t.Context()), timeout)
	defer cancel()
	text := []byte("{}")
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, b.session+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var answer struct {
		Value json.RawMessage `json:"value"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return errors.New(string(answer.Value))
	}
	if v == nil {
		return nil
	}
	return json.Unmarshal(answer.Value, v)
}

func (b *browser) open(url string) {
	b.t.Helper()
	// Chromium aborts its requests, also to loopback, whenever an address of the machine changes, as it does when another
	// test starts a container. Only that cause makes the page load again.
	const networkChanged = "ERR_NETWORK_CHANGED"
	for range 10 {
		err := b.try(http.MethodPost, "/url", map[string]string{"url": url}, nil)
		if err != nil && !strings.Contains(err.Error(), networkChanged) {
			b.t.Fatalf("the browser, /url: %v", err)
		}
		lines := b.readLog()
		if err == nil && !slices.ContainsFunc(lines, func(l logLine) bool { return strings.Contains(l.Message, networkChanged) }) {
			b.unread = append(b.unread, lines...)
			return
		}
		b.t.Log("the network changed while the page was loading")
	}
	b.t.Fatal("the machine's network keeps changing")
}

// logLine is a message of the browser's console.
type logLine struct{ Level, Message string }

// readLog returns the console's messages since the last call.
func (b *browser) readLog() (lines []logLine) {
	b.t.Helper()
	b.call(http.MethodPost, "/se/log", map[string]string{"type": "browser"}, &lines)
	return lines
}

// eval runs the body of a function in the page.
func (b *browser) eval(script string, v any, args ...any) {
	b.t.Helper()
	b.call(http.MethodPost, "/execute/sync", scriptCall(script, args), v)
}

func scriptCall(script string, args []any) any {
	return map[string]any{"script": script, "args": append([]any{}, args...)}
}

// await polls until check returns "".
func (b *browser) await(what string, check func() string) {
	b.t.Helper()
	kit.Await(b.t, timeout, what, func() error {
		if wrong := check(); wrong != "" {
			return errors.New(wrong)
		}
		return nil
	})
}

// awaitScript polls a script until it returns "". An error counts as "not yet": the page may be loading.
func (b *browser) awaitScript(what, script string, args ...any) {
	b.t.Helper()
	b.await(what, func() (wrong string) {
		if err := b.try(http.MethodPost, "/execute/sync", scriptCall(script, args), &wrong); err != nil {
			return err.Error()
		}
		return wrong
	})
}

// awaitText waits until the element with an ID is visible and contains a text.
func (b *browser) awaitText(id, want string) {
	b.t.Helper()
	b.awaitScript(fmt.Sprintf("%q in #%s", want, id), `const e = document.getElementById(arguments[0])
		return !e.checkVisibility() ? 'it is hidden' : e.textContent.includes(arguments[1]) ? '' : 'got ' + e.textContent`,
		id, want)
}

// awaitVerdict waits until the page's first two lines are exactly these.
func (b *browser) awaitVerdict(headline, summary string) {
	b.t.Helper()
	b.awaitScript(headline+" "+summary, `const got = ['headline', 'summary'].map(id => document.getElementById(id).textContent)
		return got[0] === arguments[0] && got[1] === arguments[1] ? '' : 'got ' + got.join(' ')`, headline, summary)
}

// visit changes the address to a view such as member/m1, or to the overview, and waits until the page has followed.
func (b *browser) visit(view string) {
	b.t.Helper()
	b.eval(`return new Promise(done => {
		addEventListener('hashchange', () => done(true), {once: true})
		location.hash = arguments[0]
	})`, nil, view)
}

// The codes of keys in WebDriver.
const (
	enterKey  = "\ue007"
	escapeKey = "\ue00c"
)

// press presses a key in the element that has the focus.
func (b *browser) press(key string) {
	b.t.Helper()
	b.call(http.MethodPost, "/actions", json.RawMessage(fmt.Sprintf(`{"actions": [{"type": "key", "id": "keyboard",
		"actions": [{"type": "keyDown", "value": %+[1]q}, {"type": "keyUp", "value": %+[1]q}]}]}`, key)), nil)
}

func (b *browser) text(id string) (text string) {
	b.t.Helper()
	b.eval(`return document.getElementById(arguments[0]).textContent`, &text, id)
	return text
}

// click waits for a visible button or link with a label, and clicks it with the mouse. If member is not "", it must be
// in that member's row.
func (b *browser) click(label, member string) {
	b.t.Helper()
	b.await("the button "+label, func() string {
		var found map[string]string
		b.eval(`const [label, member] = arguments
			return [...document.querySelectorAll('button, a')].find(b => b.textContent === label && b.checkVisibility() &&
				(!member || b.closest('.member')?.querySelector('.id').textContent === member)) ?? null`, &found, label, member)
		for _, id := range found {
			b.call(http.MethodPost, "/element/"+id+"/click", nil, nil)
			return ""
		}
		return "it is not visible"
	})
}

// expectNone runs a script that returns a list of defects, and fails the test if there are any.
func (b *browser) expectNone(what, script string) {
	b.t.Helper()
	var found []string
	if b.eval(script, &found); len(found) > 0 {
		b.t.Errorf("%s:\n%s", what, strings.Join(found, "\n"))
	}
}

// devtools sends a command of Chromium's own protocol.
func (b *browser) devtools(command string, params, v any) {
	b.t.Helper()
	b.call(http.MethodPost, "/goog/cdp/execute", map[string]any{"cmd": command, "params": params}, v)
}

type screen struct {
	name          string
	width, height int
}

var (
	phone  = screen{"phone", 360, 740}
	laptop = screen{"laptop", 1440, 900}
	small  = screen{"small-laptop", 1366, 768}
	wall   = screen{"4k", 3840, 2160}
)

// use switches to a screen and a theme.
func (b *browser) use(s screen, theme string) {
	b.t.Helper()
	b.devtools("Emulation.setDeviceMetricsOverride",
		map[string]any{"width": s.width, "height": s.height, "deviceScaleFactor": 1, "mobile": s.width < 600}, nil)
	b.devtools("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{
		{"name": "prefers-color-scheme", "value": theme}, {"name": "prefers-reduced-motion", "value": "reduce"},
	}}, nil)
}

// picture saves a screenshot in the folder that ROUNDTABLE_SCREENSHOTS names, if it is set.
func (b *browser) picture(name string, s screen, theme string) {
	b.t.Helper()
	dir := os.Getenv("ROUNDTABLE_SCREENSHOTS")
	if dir == "" {
		return
	}
	b.use(s, theme)
	defer b.use(laptop, "dark")
	file := filepath.Join(dir, fmt.Sprintf("%s-%s-%s.png", name, s.name, theme))
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(file, b.screenshot(s == phone), 0o644)); err != nil {
		b.t.Fatal(err)
	}
}

// screenshot returns the viewport, or the whole page, as a PNG.
func (b *browser) screenshot(whole bool) []byte {
	b.t.Helper()
	var shot struct{ Data []byte }
	b.devtools("Page.captureScreenshot", map[string]any{"format": "png", "captureBeyondViewport": whole}, &shot)
	return shot.Data
}

// checkConsole fails the test for each error in the console, except failed requests: the page handles those.
func (b *browser) checkConsole() {
	for _, l := range slices.Concat(b.unread, b.readLog()) {
		if l.Level == "SEVERE" && !strings.Contains(l.Message, "Failed to load resource") {
			b.t.Errorf("the browser's console has an error: %s", l.Message)
		}
	}
}
