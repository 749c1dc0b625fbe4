package source

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"roundtable/internal/download"
	"roundtable/internal/hint"
)

func TestParseRefusesWithoutQuoting(t *testing.T) {
	for _, name := range []string{
		"", "SECRET.bin", "https:/me:SECRET@host/s.bin", "https://me:SECRET/x@host/s.bin", "ftp://me:SECRET@host/s.bin",
		"file:///SECRET",
	} {
		if _, err := Parse(name, ""); err == nil || strings.Contains(err.Error(), "SECRET") || hint.Of(err) == "" {
			t.Errorf("%q: got %v, want an error with a hint and without the secret", name, err)
		}
	}
}

func TestErrorsOfADownloadNameNoURL(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/missing") {
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	o := &Transfer{
		Dir: t.TempDir(), Name: "the URL", Disk: Disk{Free: func(string) (uint64, error) { return 1 << 40, nil }},
		Report: func(int64, int64, string) {}, Step: func(string) {},
	}
	for path, want := range map[string]error{
		"/missing/SECRET?k=SECRET": download.ErrMissing, "/a b/k=SECRET#SECRET": download.ErrChecksum,
	} {
		s, err := Parse(strings.Replace(server.URL, "://", "://me:SECRET@", 1)+path, strings.Repeat("A", 64))
		if err != nil {
			t.Fatal(err)
		}
		o.From = s
		_, err = o.Snapshot(t.Context(), Destination{})
		if !errors.Is(err, want) || !strings.HasPrefix(err.Error(), o.Name) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v, want %q about %q, without the secret", path, err, want, o.Name)
		}
	}
}

func TestPlainHTTPNeedsAChecksumOrThisHost(t *testing.T) {
	for name, want := range map[string]error{
		"http://example.invalid/s": ErrUnprotected, "HTTP://example.invalid/s": ErrUnprotected,
		"http://localhost.example.invalid/s": ErrUnprotected, "https://example.invalid/s": nil,
		"http://127.0.0.1:1/s": nil, "http://[::1]/s": nil, "http://LocalHost/s": nil, "/s": nil,
	} {
		if _, err := Parse(name, ""); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
		if _, err := Parse(name, strings.Repeat("a", 64)); err != nil {
			t.Errorf("%s with a checksum: got %v, want no error", name, err)
		}
	}
}
