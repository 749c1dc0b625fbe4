// Package page_test drives the web page in a headless Chromium: with answers that are made up, and against a real cluster.
package page_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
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
)

// browser is a headless Chromium, driven over the WebDriver protocol.
type browser struct {
	unread  []logLine // read from the console, but not yet by complaints
	t       *testing.T
	session string // URL
}

// browserTime bounds one command.
const browserTime = 20 * time.Second

var startedOn = regexp.MustCompile(`started successfully on port (\d+)`)

// openBrowser starts Chromium, which reaches this machine only.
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
	port, err := drill.FreePort() // with port 0 it binds one number on both IPv6 and IPv4, and exits if the second is taken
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
	go func() {
		for lines.Scan() { // nobody must wait for a full pipe
		}
	}()
	var made struct {
		Session string `json:"sessionId"`
	}
	b.call(http.MethodPost, "", map[string]any{"capabilities": map[string]any{"alwaysMatch": map[string]any{
		"browserName": "chrome", "acceptInsecureCerts": true, "goog:loggingPrefs": map[string]string{"browser": "ALL"},
		"goog:chromeOptions": map[string]any{"args": []string{
			"--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", "--hide-scrollbars", "--no-first-run", "--disable-sync",
			"--disable-background-networking", "--disable-component-update", "--disable-default-apps", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
		}},
	}}}, &made)
	b.session += "/" + made.Session
	t.Cleanup(func() { b.call(http.MethodDelete, "", nil, nil) })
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
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.t.Context()), browserTime)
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
	b.call(http.MethodPost, "/execute/sync", map[string]any{"script": script, "args": append([]any{}, args...)}, v)
}

// text is what an element shows.
func (b *browser) text(id string) (text string) {
	b.t.Helper()
	b.eval(`return document.getElementById(arguments[0]).textContent`, &text, id)
	return text
}

// click finds a visible button by its text, and clicks it as a person does.
func (b *browser) click(text string) {
	b.t.Helper()
	var found map[string]string
	b.eval(`return [...document.querySelectorAll('button')].find(b => b.textContent === arguments[0] && b.checkVisibility()) ?? null`, &found, text)
	for _, id := range found {
		b.call(http.MethodPost, "/element/"+id+"/click", nil, nil)
		return
	}
	b.t.Fatalf("there is no button %q", text)
}

// devtools sends a command of Chromium's own protocol.
func (b *browser) devtools(command string, params, v any) {
	b.t.Helper()
	b.call(http.MethodPost, "/goog/cdp/execute", map[string]any{"cmd": command, "params": params}, v)
}

// screen is what the page is looked at with.
type screen struct {
	name          string
	width, height int
}

var (
	phone  = screen{"phone", 360, 740}
	laptop = screen{"laptop", 1440, 900}
	wall   = screen{"4k", 3840, 2160}
)

// use takes another screen and theme.
func (b *browser) use(s screen, theme string) {
	b.t.Helper()
	b.devtools("Emulation.setDeviceMetricsOverride", map[string]any{"width": s.width, "height": s.height, "deviceScaleFactor": 1, "mobile": s.width < 600}, nil)
	b.devtools("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": theme}, {"name": "prefers-reduced-motion", "value": "reduce"}}}, nil)
}

// picture stores what the page looks like in the folder that ROUNDTABLE_SCREENSHOTS names; without one it does nothing.
func (b *browser) picture(name string, s screen, theme string) {
	b.t.Helper()
	dir := os.Getenv("ROUNDTABLE_SCREENSHOTS")
	if dir == "" {
		return
	}
	b.use(s, theme)
	err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%s-%s.png", name, s.name, theme)), b.shot(s == phone), 0o644))
	if err != nil {
		b.t.Fatal(err)
	}
}

// shot is the screen as a PNG; whole: with what one must scroll to.
func (b *browser) shot(whole bool) []byte {
	b.t.Helper()
	var shot struct{ Data string }
	b.devtools("Page.captureScreenshot", map[string]any{"format": "png", "captureBeyondViewport": whole}, &shot)
	text, err := base64.StdEncoding.DecodeString(shot.Data)
	if err != nil {
		b.t.Fatal(err)
	}
	return text
}

// complaints are the errors in the browser's console, since the last call.
func (b *browser) complaints() (list []string) {
	b.t.Helper()
	lines := slices.Concat(b.unread, b.readLog())
	b.unread = nil
	for _, l := range lines {
		if l.Level == "SEVERE" && !strings.Contains(l.Message, "Failed to load resource") { // an answer that is no 200 is the page's affair
			list = append(list, l.Message)
		}
	}
	return list
}
