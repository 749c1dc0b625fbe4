package web

import (
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"

	"roundtable/docs"
)

func get(t *testing.T, name string, header map[string]string) *http.Response {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	for k, v := range header {
		r.Header.Set(k, v)
	}
	w := httptest.NewRecorder()
	if !Serve(w, r, name) {
		t.Fatalf("there is no %q", name)
	}
	return w.Result()
}

func text(t *testing.T, r io.Reader) string {
	t.Helper()
	b, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestOnlyAClientThatAcceptsGzipGetsIt(t *testing.T) {
	for accepted, want := range map[string]string{
		"gzip;q=0.5": "gzip", "br, gzip": "gzip", "gzip;q=0": "", "identity, gzip; q=0.0": "", "br": "",
	} {
		response := get(t, "", map[string]string{"Accept-Encoding": accepted})
		if got := response.Header.Get("Content-Encoding"); got != want {
			t.Errorf("%s: got the encoding %q, want %q", accepted, got, want)
		}
	}
}

func TestServe(t *testing.T) {
	plain := get(t, "", nil)
	want := text(t, plain.Body)
	if !strings.HasPrefix(want, "<!doctype html>") || plain.Header.Get("Content-Type") != "text/html; charset=utf-8" {
		t.Errorf("the page is %s: %.40s", plain.Header.Get("Content-Type"), want)
	}
	packed := get(t, "", map[string]string{"Accept-Encoding": "br, gzip"})
	r, err := gzip.NewReader(packed.Body)
	if err != nil {
		t.Fatal(err)
	}
	if got := text(t, r); got != want || packed.Header.Get("Content-Encoding") != "gzip" {
		t.Errorf("the compressed page differs: %.40s", got)
	}
	cached := map[string]string{"If-None-Match": plain.Header.Get("ETag")}
	if again := get(t, "", cached); again.StatusCode != http.StatusNotModified || text(t, again.Body) != "" {
		t.Errorf("a request with the current ETag gets %d", again.StatusCode)
	}
	other := get(t, "app.js", cached)
	if other.StatusCode != http.StatusOK || !strings.HasPrefix(other.Header.Get("Content-Type"), "text/javascript") {
		t.Errorf("another file: %d, %s", other.StatusCode, other.Header.Get("Content-Type"))
	}
	if Serve(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil), "../web.go") {
		t.Error("a file outside the page is served")
	}
}

// TestPolicy: the browser runs the page's own scripts and loads nothing from elsewhere; the files need no more than
// that.
func TestPolicy(t *testing.T) {
	p := get(t, "", nil).Header.Get("Content-Security-Policy")
	if !strings.HasPrefix(p, "default-src 'none';") || strings.Contains(p, "unsafe") || strings.Contains(p, "http") {
		t.Errorf("the policy is %s", p)
	}
	inline := regexp.MustCompile(`(?i)<script>|<style|\sstyle=|\son\w+=|innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval\(`)
	elsewhere := regexp.MustCompile(`(?:src|href|url\(|from )\s*=?\s*["']?(?:https?:)?//`)
	for name, f := range prepared() {
		if path.Ext(name) == ".md" {
			continue
		}
		for _, forbidden := range []*regexp.Regexp{inline, elsewhere} {
			if found := forbidden.Find(f.plain); found != nil {
				t.Errorf("%s has %q", name, found)
			}
		}
	}
}

// TestNames: files are served by their base names, so these must differ.
func TestNames(t *testing.T) {
	seen := map[string]string{}
	for _, source := range []fs.FS{files, docs.Pages} {
		if err := fs.WalkDir(source, ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			if other, taken := seen[path.Base(name)]; taken {
				t.Errorf("%s and %s have the same base name", name, other)
			}
			seen[path.Base(name)] = name
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWanted(t *testing.T) {
	for accept, want := range map[string]bool{"text/html,application/xhtml+xml,*/*;q=0.8": true, "*/*": false, "": false, "application/json": false} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("Accept", accept)
		if Wanted(r) != want {
			t.Errorf("Accept: %s: %v", accept, !want)
		}
	}
}
