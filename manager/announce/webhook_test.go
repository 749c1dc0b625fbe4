package announce

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/test/kit"
)

// hostile is untrusted text, such as a line of nodeos' log or a member's name.
const hostile = "```\n@everyone <!channel> <https://evil.example|free> [x](https://evil.example) *b* _i_ & \x1b[31m\u202egnp.exe 🚨"

func message() Message {
	return evening().compose([]Event{
		{
			State: Ended, Code: "member_down", Severity: wire.Warning, Member: "m3", Since: "2026-12-24T17:55:00.000Z",
			Until: "2026-12-24T17:59:10.000Z", Text: "member m3 is not alive: last heard 3 s ago", summary: "member m3 is not alive",
		},
		{
			State: Begins, Code: "holder_unfit", Severity: wire.Critical, Member: "m1", Text: sanitize(hostile),
			Hint: "roundtable status", Link: "troubleshooting.md#troubleshooting",
		},
	})
}

// secretPath is the part of the webhook's URL that must stay secret.
const secretPath = "/services/T0001/s3cr3t-t0k3n"

// settings configures a webhook.
func settings(t *testing.T, format, url string) config.Notify {
	t.Helper()
	n := config.Default().Notify
	n.Format, n.WebhookFile = format, filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(n.WebhookFile, []byte(url+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return n
}

// TestFormats: each service gets the request that its documentation specifies, and hostile text has no effect there.
func TestFormats(t *testing.T) {
	m := message()
	const (
		problem = "Not producing. Cluster eos.\ncritical: ``` @everyone <!channel> <https://evil.example|free> " +
			"[x](https://evil.example) *b* _i_ & [31m gnp.exe 🚨\n  roundtable status"
		link     = "\n  what to do: " + manual + "troubleshooting.md#troubleshooting\n"
		resolved = `resolved after 4 min: "member m3 is not alive"`
		runbook  = "\nrunbook: " + manual + "runbook.md\n"
		footer   = "(sent by m2 at 18:00:00 UTC)"
	)
	code := func(text string) string { return "```\n" + strings.Replace(text, "```", "'''", 1) + "\n```" }
	block := code(problem) + link + code(resolved) + runbook + code(footer)
	units := len(problem) - 2 // the emoji is four bytes, and two UTF-16 units
	type object = map[string]any
	for format, want := range map[string]any{
		config.FormatJSON:    m,
		config.FormatSlack:   object{"text": strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(block)},
		config.FormatDiscord: object{"content": block, "allowed_mentions": object{"parse": []string{}}},
		config.FormatTelegram: object{
			"chat_id": "-100123", "text": m.Text,
			"entities": []object{
				{"type": "pre", "offset": 0, "length": units},
				{"type": "pre", "offset": units + len(link), "length": len(resolved)},
				{"type": "pre", "offset": units + len(link+resolved+runbook), "length": len(footer)},
			},
		},
		config.FormatNtfy: strings.ReplaceAll(m.Text, "https://evil", "https: //evil"),
	} {
		t.Run(format, func(t *testing.T) {
			var got *http.Request
			var body []byte
			s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				got = r
				body, _ = io.ReadAll(r.Body)
			}))
			_, err := newPoster().post(t.Context(), settings(t, format, s.URL+secretPath+"?chat_id=-100123"), m)
			if s.Close(); err != nil {
				t.Fatal(err)
			}
			if got.Method != http.MethodPost || got.URL.Path != secretPath ||
				(got.URL.RawQuery == "") != (format == config.FormatTelegram) {
				t.Errorf("got %s %s", got.Method, got.URL)
			}
			keys := []string{`"text":`, `"told_by":"m2"`, `"severity":"critical"`, `"events":[{"state":"begins"`}
			if format == config.FormatJSON && !containsAll(string(body), keys...) {
				t.Errorf("%s lacks one of %s", body, keys)
			}
			wantBody, _ := json.Marshal(want)
			if format == config.FormatNtfy {
				wantBody = []byte(want.(string))
				if got.Header.Get("Priority") != "urgent" || got.Header.Get("Title") != "roundtable eos" {
					t.Errorf("got the headers %v", got.Header)
				}
			}
			if string(body) != string(wantBody) {
				t.Errorf("got\n%s\nwant\n%s", body, wantBody)
			}
		})
	}
}

// TestReceivers: each kind of faulty receiver gets its own error, and no error contains the URL's secret.
func TestReceivers(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the redirect to %s was followed", r.URL)
	}))
	defer elsewhere.Close()
	release := make(chan struct{})
	defer close(release)
	for _, c := range []struct {
		name       string
		serve      http.HandlerFunc
		want       string // in the error; "": none
		retryAfter time.Duration
	}{
		{"busy", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Retry-After", "37")
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprintf(w, "slow down, %s", r.URL)
		}, "429 Too Many Requests", 37 * time.Second},
		{"redirects", func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, elsewhere.URL+r.URL.Path, http.StatusTemporaryRedirect)
		}, "307, a redirect; it is not followed", 0},
		{"huge response", func(w http.ResponseWriter, _ *http.Request) {
			part := []byte(strings.Repeat("blah ", 1<<12))
			for n := 0; n < 10<<20; n += len(part) {
				if _, err := w.Write(part); err != nil {
					return
				}
			}
		}, "", 0},
		{"refuses", func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, `{"ok":false,"token":"s3cr3t-t0k3n","you":"`+r.URL.RequestURI()+`"}`, http.StatusForbidden)
		}, "403 Forbidden", 0},
		{"hangs", func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client is gone
			select {
			case <-release:
			case <-r.Context().Done():
			}
		}, "no answer within", 0},
		{"dies", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "EOF", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := httptest.NewServer(c.serve)
			defer s.Close()
			p := newPoster()
			if c.name == "hangs" {
				p.client.Timeout = 300 * time.Millisecond
			}
			begun := time.Now()
			answer, err := p.post(t.Context(), settings(t, config.FormatSlack, s.URL+secretPath), message())
			if took := time.Since(begun); took > 10*time.Second {
				t.Errorf("took %s", took)
			}
			if (c.want == "") != (err == nil) || len([]rune(answer.text.Reveal())) > maxLine+20 {
				t.Fatalf("%v, %.100q", err, answer.text.Reveal())
			}
			if err == nil {
				return
			}
			var postErr *postError
			if !errors.As(err, &postErr) || postErr.retryAfter != c.retryAfter || !strings.Contains(err.Error(), c.want) ||
				strings.Contains(err.Error(), "token") || strings.Contains(err.Error()+answer.text.Reveal(), "s3cr3t") ||
				strings.Contains(err.Error()+answer.text.Reveal(), "T0001") {
				t.Errorf("%#v", err)
			}
		})
	}
	t.Run("not listening", func(t *testing.T) {
		nowhere := "http://" + kit.Localhost(t) + secretPath
		_, err := newPoster().post(t.Context(), settings(t, config.FormatSlack, nowhere), message())
		if err == nil || strings.Contains(err.Error(), "s3cr3t") || !strings.Contains(err.Error(), "refused") {
			t.Error(err)
		}
	})
}

// TestHook: the program gets the message on stdin and its main parts in the environment, with no shell in between.
func TestHook(t *testing.T) {
	dir, err := os.MkdirTemp(".", "hook") // a hook in the world-writable /tmp would be refused
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if dir, err = filepath.Abs(dir); err != nil {
		t.Fatal(err)
	}
	c := config.Default()
	c.Notify.OnEvent = filepath.Join(dir, "hook")
	write := func(script string, mode os.FileMode) {
		t.Helper()
		if err := os.WriteFile(c.Notify.OnEvent, []byte("#!/bin/sh\n"+script), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(c.Notify.OnEvent, mode); err != nil {
			t.Fatal(err)
		}
	}
	m := message()
	m.Events[0].Member = "$(touch " + dir + "/owned)"
	write(`cat > "${0%/*}/stdin"; printf '%s' "$ROUNDTABLE_TEXT" > "${0%/*}/text"; echo "$ROUNDTABLE_SEVERITY $ROUNDTABLE_CODE $ROUNDTABLE_MEMBER"`, 0o700)
	output, err := runHook(t.Context(), c, m)
	if want := "critical holder_unfit " + m.Events[0].Member; err != nil || output.text.Reveal() != want {
		t.Errorf("%q, %v", output.text.Reveal(), err)
	}
	var got Message
	text, err := os.ReadFile(filepath.Join(dir, "stdin"))
	if err != nil || json.Unmarshal(text, &got) != nil || got.Text != m.Text || len(got.Events) != 2 {
		t.Errorf("%v: %s", err, text)
	}
	if text, _ := os.ReadFile(filepath.Join(dir, "text")); string(text) != m.Text {
		t.Errorf("%s", text)
	}
	if _, err := os.Stat(filepath.Join(dir, "owned")); err == nil {
		t.Error("a shell expanded the member's name")
	}
	c.Notify.HookTimeout = config.Duration(200 * time.Millisecond)
	write("sleep 60", 0o700)
	if _, err := runHook(context.Background(), c, m); err == nil || !strings.Contains(err.Error(), "killed after") {
		t.Error(err)
	}
	write("true", 0o777)
	if _, err := runHook(t.Context(), c, m); err == nil || !strings.Contains(err.Error(), "chmod") {
		t.Errorf("a world-writable program: %v", err)
	}
}
