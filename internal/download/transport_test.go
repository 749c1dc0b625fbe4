package download

import (
	"bytes"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/test/fakes"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serve starts a server with TLS and HTTP/2.
func serve(t *testing.T, handle http.HandlerFunc) (*httptest.Server, *http.Transport) {
	t.Helper()
	s := httptest.NewUnstartedServer(handle)
	s.EnableHTTP2 = true
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // it would log each interrupted connection
	s.StartTLS()
	t.Cleanup(s.Close)
	return s, s.Client().Transport.(*http.Transport)
}

func at(t *testing.T, text string) Request {
	t.Helper()
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return Request{URL: u}
}

// file is a download without a checksum into a new folder.
func file(t *testing.T, from string) File {
	t.Helper()
	return File{
		Request: at(t, from), Dir: t.TempDir(),
		Room: func(int64, int64) error { return nil }, Report: func(int64, int64, string) {}, Step: func(string) {},
	}
}

// TestForgottenConnection: a firewall forgets an HTTP/2 connection in the middle of a download. The next attempt goes on over a new one.
func TestForgottenConnection(t *testing.T) {
	whole := bytes.Repeat([]byte("0123456789abcdef"), 64<<10)
	half := make(chan struct{})
	var asked []string
	s, transport := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 2 {
			t.Errorf("asked by %s", r.Proto)
		}
		w.Header().Set("ETag", `"1"`)
		asked = append(asked, r.Header.Get("Range"))
		if len(asked) > 1 {
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(whole))
			return
		}
		w.Header().Set("Content-Length", "1048576")
		_, _ = w.Write(whole[:len(whole)/2])
		_ = http.NewResponseController(w).Flush()
		close(half)
		<-r.Context().Done() // the client gives the connection up, and the firewall does not tell
	})
	wall := fakes.NewFirewall(t, s.Listener.Addr().String())
	c := New(Config{Transport: transport, Stall: 2 * time.Second, Retries: 1})
	defer c.Close()
	f := file(t, "https://"+wall.Addr+"/latest")
	f.Report = func(done, _ int64, _ string) {
		if done == int64(len(whole)/2) {
			<-half
			wall.Forget()
		}
	}
	path, _, err := c.Fetch(t.Context(), f)
	s.CloseClientConnections()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, whole) {
		t.Errorf("%d bytes %v", len(got), err)
	}
	if len(asked) != 2 || asked[1] != "bytes=524288-" || wall.Opened() != 2 {
		t.Errorf("asked for %q over %d connections", asked, wall.Opened())
	}
}

// TestLatestChanges: a provider replaces its latest file while it is downloaded. What arrives is one of the two, not half of each.
func TestLatestChanges(t *testing.T) {
	asked := 0
	s, transport := serve(t, func(w http.ResponseWriter, r *http.Request) {
		asked++
		whole := bytes.Repeat([]byte{byte('0' + asked)}, 1<<20)
		w.Header().Set("ETag", strconv.Quote(strconv.Itoa(asked)))
		if asked > 1 {
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(whole))
			return
		}
		_, _ = w.Write(whole[:1<<19])
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	})
	c := New(Config{Transport: transport, Stall: time.Minute, Retries: 1})
	defer c.Close()
	path, _, err := c.Fetch(t.Context(), file(t, s.URL+"/latest"))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, bytes.Repeat([]byte("2"), 1<<20)) {
		t.Errorf("%d bytes, %.1q to %.1q: %v", len(got), got, got[len(got)-1:], err)
	}
}

// TestOtherHost: another host learns neither the token nor the query that may be a signature.
func TestOtherHost(t *testing.T) {
	var got http.Header
	other, _ := serve(t, func(_ http.ResponseWriter, r *http.Request) { got = r.Header })
	first, transport := serve(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, other.URL+"/x", http.StatusFound) })
	c := New(Config{Transport: transport, Stall: time.Minute, Token: "s3cret", Origin: first.URL})
	defer c.Close()
	if _, err := c.Small(t.Context(), at(t, strings.Replace(first.URL, "://", "://u:s3cret@", 1)+"/latest?signature=s3cret")); err != nil {
		t.Fatal(err)
	}
	for name, values := range got {
		if strings.Contains(strings.Join(values, " "), "s3cret") || name == "Authorization" {
			t.Errorf("%s: %q", name, values)
		}
	}
}

// TestLies: servers that contradict themselves fill no disk, and a later attempt begins anew.
func TestLies(t *testing.T) {
	for name, handle := range map[string]func(w http.ResponseWriter, r *http.Request){
		"longer than it said": func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Range") == "" {
				w.Header().Set("Content-Length", "8")
				_, _ = w.Write([]byte("0123"))
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("Content-Range", "bytes 4-7/8")
			w.WriteHeader(http.StatusPartialContent)
			for range 100 {
				_, _ = w.Write([]byte("4567"))
				_ = http.NewResponseController(w).Flush()
			}
		},
		"without an end": func(w http.ResponseWriter, r *http.Request) {
			for r.Context().Err() == nil {
				_, _ = w.Write(make([]byte, 1<<20))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, transport := serve(t, func(w http.ResponseWriter, r *http.Request) { w.Header().Set("ETag", `"1"`); handle(w, r) })
			c := New(Config{Transport: transport, Stall: time.Minute, Retries: 1})
			defer c.Close()
			f := file(t, s.URL)
			left := int64(100 << 20)
			f.Report = func(done, _ int64, _ string) { left = 100<<20 - done }
			f.Room = func(missing, _ int64) error {
				if left < max(missing, spaceCheckBytes) {
					return NewProblem(ErrNoSpace, "free some", "too little")
				}
				return nil
			}
			path, size, err := c.Fetch(t.Context(), f)
			if err == nil || Hint(err) == "" {
				t.Fatalf("%s, %d bytes: %v", path, size, err)
			}
			if left, _ := filepath.Glob(filepath.Join(f.Dir, "*")); len(left) > 0 {
				t.Errorf("left: %q", left)
			}
		})
	}
}
