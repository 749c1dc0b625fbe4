package store

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/test/fakes"
)

func TestURLs(t *testing.T) {
	for raw, want := range map[string]Code{
		"":                          BadURL,
		"/folder":                   BadURL,
		"file://folder/x":           BadURL,
		"file:///":                  BadURL,
		"file:///x?region=y":        BadURL,
		"ftp://host/x":              BadURL,
		"s3:///x":                   BadURL,
		"s3://b/a/../c":             BadURL,
		"s3://b?colour=red":         BadURL,
		"s3://b?anonymous=perhaps":  BadURL,
		"s3://b?endpoint=localhost": BadURL,
		"s3://b?endpoint=http://a&s3ForcePathStyle=maybe": BadURL,
		"s3://key:wrong-secret@b":                         BadURL,
		"s3://b?endpoint=http://key:wrong-secret@host":    BadURL,
		"gs://b?colour=red":                               BadURL,
		"gs://b?region=x":                                 BadURL,
		"gs://b?a;b":                                      BadURL,
		"file:///x#1":                                     BadURL,
		"file:///x?create_dir=perhaps":                    BadURL,
		"azblob://b?sig=wrong-secret":                     BadURL,
		"s3://b%zz/wrong-secret":                          BadURL,
		"s3://b":                                          Region,
	} {
		t.Setenv("AWS_REGION", "")
		b, err := Open(t.Context(), raw, noRetries)
		if b != nil {
			t.Errorf("%s is open", raw)
		}
		expectProblem(t, err, want)
		if err := CheckURL(raw); want == BadURL {
			expectProblem(t, err, want)
		} else if err != nil {
			t.Error(err)
		}
	}
	for scheme, names := range parameters { // each is accepted by its store
		for _, name := range names {
			raw := scheme + "://b?" + name + "=" + map[string]string{
				"endpoint": "http://host", "awssdk": "v2", "rate_limiter_capacity": "5", "request_checksum_calculation": "when_required",
				"response_checksum_validation": "when_required", "ssetype": "AES256", "kmskeyid": "x", "role": "arn:aws:iam::123456789012:role/x", "region": "y", "storage_account": "x", "domain": "x", "protocol": "http",
			}[name]
			if slices.Contains(boolParameters, name) {
				raw += "true"
			}
			raw = strings.Replace(raw, "file://b", "file://"+t.TempDir(), 1)
			if err := CheckURL(raw); err != nil {
				t.Error(err)
			}
			if b, err := Open(t.Context(), raw, noRetries); CodeOf(err) == BadURL {
				t.Errorf("%s: %v", raw, err)
			} else if b != nil {
				_ = b.Close()
			}
		}
	}
}

func TestMask(t *testing.T) {
	for raw, want := range map[string]string{
		"s3://bucket/prefix?region=eu&endpoint=http://u:p@h:1": "s3://bucket/prefix?endpoint=http://h:1&region=eu",
		"s3://key:secret@bucket/p?secret=x":                    "s3://bucket/p?secret=***",
		"azblob://c?sig=abc&storage_account=a":                 "azblob://c?sig=***&storage_account=a",
		"file:///a/b":                                          "file:///a/b",
		"s3://u:p%zz@host":                                     "s3://***",
		"%zz":                                                  "***",
	} {
		if got := Mask(raw); got != want {
			t.Errorf("%s is shown as %s, want %s", raw, got, want)
		}
	}
	s := newSecrets([]string{"AWS_SECRET_ACCESS_KEY=abc/def+1", "AZURE_STORAGE_CONNECTION_STRING=AccountKey=1234"})
	for raw, want := range map[string]string{
		"with abc/def+1 in it":                     "with *** in it",
		"GET https://a/b?sv=1&sig=x%2By&se=2: bad": "GET https://a/b?sv=1&sig=***&se=2: bad",
		"at http://user:pass@host/x\n\tand more":   "at http://host/x and more",
		"AccountKey=1234 is wrong":                 "*** is wrong",
		strings.Repeat("ä", 400):                   strings.Repeat("ä", 200) + "...",
	} {
		if got := s.mask(raw); got != want {
			t.Errorf("%q is shown as %q, want %q", raw, got, want)
		}
	}
}

func TestReadEnv(t *testing.T) {
	path := filepath.Join(t.TempDir(), "env")
	write := func(text string, mode os.FileMode) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	write("# credentials\n\nexport AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY = \"b=c # d\"\r\nAWS_REGION=\n", 0o600)
	env, err := ReadEnv(path)
	if want := []string{"AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b=c # d", "AWS_REGION="}; err != nil || strings.Join(env, "|") != strings.Join(want, "|") {
		t.Errorf("%q %v", env, err)
	}
	for text, mode := range map[string]os.FileMode{
		"AWS_REGION=x": 0o640, "AWS_REGION=y": 0o604, "LD_PRELOAD=wrong-secret": 0o600, "wrong-secret": 0o600, "AWS_X=\"wrong-secret": 0o600,
		"AWS_X=\x00": 0o600, "AWS_X=" + strings.Repeat("x", maxEnv): 0o600,
	} {
		write(text, mode)
		_, err := ReadEnv(path)
		expectProblem(t, err, BadEnv)
	}
	_, err = ReadEnv(path + "2")
	expectProblem(t, err, BadEnv)
	_, err = ReadEnv(filepath.Dir(path))
	expectProblem(t, err, BadEnv)
}

func FuzzParseEnv(f *testing.F) {
	f.Add([]byte("AWS_A=b\n#\nexport AWS_B='c'"))
	f.Fuzz(func(t *testing.T, data []byte) {
		env, _, err := parseEnv(data)
		if err != nil {
			return
		}
		for _, pair := range env {
			name, value, ok := strings.Cut(pair, "=")
			if !ok || !envNames.MatchString(name) || strings.ContainsAny(value, "\x00\n") {
				t.Errorf("%q", pair)
			}
		}
	})
}

// TestLimit: four transfers share the bandwidth limit.
func TestLimit(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		limits := NewLimits(1<<20, 2<<20)
		for i := range 4 {
			go func() {
				b, err := Open(t.Context(), "file://"+dir, Options{Limits: limits})
				if err != nil {
					t.Error(err)
					return
				}
				name := fmt.Sprintf("packs/a/%d", i)
				if err := b.Put(t.Context(), name, make([]byte, 2<<20)); err != nil {
					t.Error(err)
				}
				if _, err := b.Get(t.Context(), name); err != nil {
					t.Error(err)
				}
			}()
		}
		time.Sleep(time.Hour)
		synctest.Wait()
	})
	start := time.Now()
	b := open(t, "file://"+dir, Options{Limits: NewLimits(0, 4<<20)})
	if _, err := b.Get(t.Context(), "packs/a/1"); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took < 350*time.Millisecond { // 2 MiB, of which a burst of 256 KiB is sent at once
		t.Errorf("took %s", took)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := open(t, "file://"+dir, Options{Limits: NewLimits(1, 0)}).Put(ctx, "packs/b", make([]byte, 1<<20)); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

// TestStall uses a server that stops in the middle of a response, one that never responds, and one that stops reading a
// body.
func TestStall(t *testing.T) {
	if testing.Short() {
		t.Skip("a busy machine stalls, too")
	}
	for name, stop := range map[string]func(http.ResponseWriter, *http.Request){
		"in an answer": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "1000000")
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			_, _ = w.Write(make([]byte, 1000))
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		},
		"before an answer": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		t.Run(name, func(t *testing.T) {
			var asked atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if asked.Add(1) <= 2 {
					stop(w, r)
					return
				}
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				_, _ = w.Write([]byte("whole"))
			}))
			defer server.Close()
			raw := "s3://kept?anonymous=true&region=x&endpoint=" + url.QueryEscape(server.URL)
			_, err := open(t, raw, Options{Stall: 100 * time.Millisecond, Patience: -1}).Get(t.Context(), "config")
			expectProblem(t, err, Stalled)
			retries := 0
			got, err := open(t, raw, Options{Stall: 100 * time.Millisecond, Retry: func(r Retry) {
				expectProblem(t, r.Err, Stalled)
				retries++
			}}).Get(t.Context(), "config")
			if err != nil || string(got) != "whole" || retries != 1 {
				t.Errorf("%q %v after %d", got, err, retries)
			}
		})
	}
	t.Run("in a body", func(t *testing.T) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() {
			var held []net.Conn
			for {
				c, err := l.Accept()
				if err != nil {
					for _, c := range held {
						c.Close()
					}
					return
				}
				held = append(held, c) // never reads
			}
		}()
		b := open(t, "s3://kept?anonymous=true&region=x&endpoint=http%3A%2F%2F"+l.Addr().String(), Options{Stall: 100 * time.Millisecond, Patience: -1})
		expectProblem(t, b.Put(t.Context(), "packs/a/1", make([]byte, 32<<20)), Stalled)
	})
}

// TestRetries: temporary errors are retried, permanent ones are not.
func TestRetries(t *testing.T) {
	for status, temporary := range map[int]bool{500: true, 502: true, 503: true, 429: true, 408: true, 400: false, 401: false, 403: false, 404: false, 501: false, 507: false} {
		var asked atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if asked.Add(1) == 1 {
				w.WriteHeader(status)
			}
		}))
		err := open(t, "s3://kept?anonymous=true&region=x&endpoint="+url.QueryEscape(server.URL), Options{}).Put(t.Context(), "config", []byte("x"))
		if temporary != (err == nil) || temporary != (asked.Load() == 2) {
			t.Errorf("%d: %v after %d", status, err, asked.Load())
		}
		server.Close()
	}
}

// TestPatienceEnds: retries end after their time limit, or with the context.
func TestPatienceEnds(t *testing.T) {
	o := Options{Patience: 700 * time.Millisecond, Env: rootOf()}
	raw := "s3://kept?region=x&endpoint=http%3A%2F%2F127.0.0.1:1"
	start := time.Now()
	expectProblem(t, open(t, raw, o).Put(t.Context(), "config", nil), Unreachable)
	if took := time.Since(start); took > 10*time.Second {
		t.Errorf("took %s", took)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := open(t, raw, Options{Env: rootOf()}).Put(ctx, "config", nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

// TestOutage: retries last longer for a store that has responded than for one that never did.
func TestOutage(t *testing.T) {
	var down atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if down.Add(-1) >= 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	b := open(t, "s3://kept?anonymous=true&region=x&endpoint="+url.QueryEscape(server.URL), Options{Patience: -1, Outage: time.Minute})
	down.Store(1)
	if err := b.Put(t.Context(), "config", []byte("x")); !errors.Is(err, Throttled) && !errors.Is(err, Server) {
		t.Errorf("it was waited for: %v", err)
	}
	for range 2 {
		if err := b.Put(t.Context(), "config", []byte("x")); err != nil {
			t.Error(err)
		}
		down.Store(2)
	}
}

// TestCheckFindsBadStores: a server that ignores conditions, and one that returns different data.
func TestCheckFindsBadStores(t *testing.T) {
	for want, answer := range map[Code][]byte{Replaces: nil, Wrong: []byte("something else")} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			switch {
			case r.Method == http.MethodGet:
				_, _ = w.Write(answer)
			case r.Method == http.MethodPut && answer != nil && bytes.HasSuffix(body, []byte(".")):
				w.WriteHeader(http.StatusPreconditionFailed)
			}
		}))
		err := open(t, "s3://kept?anonymous=true&region=x&endpoint="+url.QueryEscape(server.URL), noRetries).Check(t.Context())
		expectProblem(t, err, want)
		server.Close()
	}
}

func TestTooBig(t *testing.T) {
	dir := t.TempDir()
	o := noRetries
	o.MaxObject = 10
	b := open(t, "file://"+dir, o)
	if err := b.Put(t.Context(), "config", make([]byte, 11)); err != nil {
		t.Fatal(err)
	}
	_, err := b.Get(t.Context(), "config")
	expectProblem(t, err, TooBig)
}

// TestDeadConnection drops a connection silently, as a firewall does: the next attempt opens a new one.
func TestDeadConnection(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 1 {
			t.Errorf("asked by %s", r.Proto)
		}
		_, _ = w.Write([]byte("whole"))
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	wall := fakes.NewFirewall(t, server.Listener.Addr().String())
	authority := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	b := open(t, "gs://kept?endpoint=https%3A%2F%2F"+wall.Addr, Options{Stall: 2 * time.Second, Env: []string{"SSL_CERT_FILE=" + authority}})
	for range 2 {
		if got, err := b.Get(t.Context(), "config"); err != nil || string(got) != "whole" {
			t.Errorf("%q %v", got, err)
		}
		wall.Forget()
	}
	if n := wall.Opened(); n != 2 {
		t.Errorf("%d connections, want 2", n)
	}
}
