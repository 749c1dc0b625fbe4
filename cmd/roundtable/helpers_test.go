package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"roundtable/cmd/roundtable/exit"
	"roundtable/test/kit"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files; review the diff")

// golden compares with testdata/name.golden.
func golden(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name+".golden")
	if *rewrite {
		must(t, os.WriteFile(file, []byte(got), 0o644))
	}
	if d := cmp.Diff(readFile(t, file), got); d != "" {
		t.Errorf("%s (-want +got):\n%s", file, d)
	}
}

// fakeAPI is a server with canned responses. It records the requests.
type fakeAPI struct {
	*httptest.Server
	mu       sync.Mutex
	requests []*http.Request
	bodies   []string
	reply    map[string]func() (int, any) // by "METHOD /path?query"
}

func newFakeAPI(t *testing.T) *fakeAPI {
	t.Helper()
	f := &fakeAPI{reply: map[string]func() (int, any){}}
	f.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent, _ := io.ReadAll(r.Body)
		f.mu.Lock()
		f.requests, f.bodies = append(f.requests, r), append(f.bodies, string(sent))
		answer, ok := f.reply[r.Method+" "+r.URL.RequestURI()]
		f.mu.Unlock()
		if !ok {
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"error":{"code":"unknown_path","message":"there is nothing at this path","hint":"start at GET /cluster"}}`)
			return
		}
		status, body := answer()
		if status == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", "1")
		}
		w.WriteHeader(status)
		if s, ok := body.(string); ok {
			_, _ = io.WriteString(w, s)
			return
		}
		_ = json.NewEncoder(w).Encode(body)
	}))
	t.Cleanup(f.Close)
	f.on("GET /cluster", `{"cluster":"demo"}`)
	return f
}

// changed reports whether the server got a request other than a read.
func (f *fakeAPI) changed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(f.requests, func(r *http.Request) bool { return r.Method != http.MethodGet })
}

func (f *fakeAPI) on(request string, bodies ...any) {
	f.answer(request, http.StatusOK, bodies...)
}

// answer responds with the bodies in turn, and then repeats the last one.
func (f *fakeAPI) answer(request string, status int, bodies ...any) {
	n := 0
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reply[request] = func() (int, any) {
		n++
		return status, bodies[min(n, len(bodies))-1]
	}
}

// frozen starts a server that accepts requests and never responds.
func frozen(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // otherwise a disconnect goes unnoticed
		<-r.Context().Done()
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// noLeaks checks for leaked goroutines after the test's other cleanups. Call it first.
func noLeaks(t *testing.T) { t.Cleanup(func() { goleak.VerifyNone(t) }) }

// fakeServerFlag matches how hints name a fake manager, whose port differs in each run.
var fakeServerFlag = regexp.MustCompile(` --server http://127\.0\.0\.1:\d+`)

// command runs a command line.
func command(args ...string) (code int, stdout, stderr string) {
	code, stdout, stderr = commandWithInput("", args...)
	return code, stdout, fakeServerFlag.ReplaceAllString(stderr, "")
}

// testNow is the current time for the examples.
var testNow = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// commandWithInput runs a command line with an input, isolated from this machine except for the environment.
func commandWithInput(stdin string, args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = run(args, machine{stdin: strings.NewReader(stdin), stdout: &out, stderr: &errs, getenv: os.Getenv,
		now: func() time.Time { return testNow }, socket: "/nowhere"})
	return code, out.String(), errs.String()
}

// mustRun runs a command line that must succeed, and returns its stdout.
func mustRun(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := command(args...)
	if code != exit.OK {
		t.Fatalf("roundtable %s: exit %d: %s%s", strings.Join(args, " "), code, out, errs)
	}
	return out
}

// TestMain: hides the user's own contexts and cluster from the tests.
func TestMain(m *testing.M) {
	home, err := os.MkdirTemp("", "roundtable-test-")
	if err != nil {
		panic(err)
	}
	for _, name := range []string{"SERVER", "HOME", "CA", "TOKEN", "TOKEN_FILE", "CONTEXT", "INSTANCE"} {
		_ = os.Unsetenv("ROUNDTABLE_" + name) // cannot fail for a valid name
	}
	_ = os.Setenv("XDG_CONFIG_HOME", home)
	// The tests make up host names. A query to a real name server could outlast its test, and count as another's leak.
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the tests have no name server")
	}}
	code := m.Run()
	_ = os.RemoveAll(home)
	os.Exit(code)
}

// secretToken must never appear in any output.
const secretToken = "rt1_abc_0123456789S3cret"

// configHome gives a test its own contexts.
func configHome(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir)
	return filepath.Join(dir, "roundtable", "contexts.toml")
}

func writeFile(t *testing.T, file, text string) string {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	must(t, err)
	return string(b)
}

// transcript runs command lines against a server, and records their requests and output.
type transcript struct {
	t      *testing.T
	server *fakeAPI
	text   strings.Builder
}

// keyPattern matches an idempotency key.
var keyPattern = regexp.MustCompile(`^[A-Z2-7]{26}$`)

func (s *transcript) run(line string) {
	s.t.Helper()
	s.server.requests, s.server.bodies = nil, nil
	code, out, errs := command(append(strings.Fields(line), "--server", s.server.URL)...)
	fmt.Fprintf(&s.text, "$ roundtable %s\n", line)
	for i, r := range s.server.requests {
		if r.Method == http.MethodGet {
			continue
		}
		if !keyPattern.MatchString(r.Header.Get("Idempotency-Key")) {
			s.t.Errorf("%s: no idempotency key", line)
		}
		fmt.Fprintf(&s.text, "> %s %s %s\n", r.Method, r.URL.Path, sortedJSON(s.server.bodies[i]))
	}
	s.text.WriteString(out)
	for l := range strings.Lines(errs) {
		s.text.WriteString("stderr: " + l)
	}
	if code != exit.OK {
		fmt.Fprintf(&s.text, "exit %d\n", code)
	}
	s.text.WriteString("\n")
}

// lines collects output that a test can wait for.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
	more chan struct{}
}

func newLines() *lines { return &lines{more: make(chan struct{}, 1000)} }

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.Write(p)
	l.more <- struct{}{}
	return len(p), nil
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// await waits until the output contains text.
func (l *lines) await(t *testing.T, text string) {
	t.Helper()
	kit.AwaitWatched(t, 10*time.Second, fmt.Sprintf("%q in the output", text),
		func() (string, <-chan struct{}) { return l.String(), l.more },
		func(output string) bool { return strings.Contains(output, text) })
}

// sortedJSON sorts an object's keys, so that golden files do not depend on the order of struct fields.
func sortedJSON(body string) string {
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(body), &fields) != nil {
		return body
	}
	sorted, _ := json.Marshal(fields)
	return string(sorted)
}

// must fails the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
