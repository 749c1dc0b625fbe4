package source

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"roundtable/download"
	"roundtable/internal/lib/hint"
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
	o := Options{
		Dir: t.TempDir(), Name: "the URL", Room: func(int64) error { return nil },
		Report: func(int64, int64, string) {}, Step: func(string) {},
	}
	for path, want := range map[string]error{
		"/missing/SECRET?k=SECRET": download.ErrMissing, "/a b/k=SECRET#SECRET": download.ErrChecksum,
	} {
		s, err := Parse(strings.Replace(server.URL, "://", "://me:SECRET@", 1)+path, strings.Repeat("A", 64))
		if err != nil {
			t.Fatal(err)
		}
		_, err = s.Open(t.Context(), o)
		if !errors.Is(err, want) || !strings.HasPrefix(err.Error(), o.Name) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v, want %q about %q, without the secret", path, err, want, o.Name)
		}
	}
}
