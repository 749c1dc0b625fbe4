package download

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

func TestAMalformedRedirectIsRefusedWithoutQuotingIt(t *testing.T) {
	s, transport := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "/100%/file?signature=secret")
		w.WriteHeader(http.StatusFound)
	})
	pauses, err := failedDownload(t, Config{Transport: transport}, s.URL)
	if !errors.Is(err, ErrSource) || strings.Contains(err.Error(), "secret") || len(pauses) > 0 {
		t.Errorf("got %v after %d retries, want an unusable source at once, without the query", err, len(pauses))
	}
}

func TestALoginFollowsARedirectOnlyToItsOwnServer(t *testing.T) {
	other, _ := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization") + r.Referer(); got != "" {
			t.Errorf("another server got %q, want neither a login nor a referrer", got)
		}
	})
	s, transport := serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch {
		case password != "secret":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/latest":
			http.Redirect(w, r, "https://"+r.Host+"/file", http.StatusFound)
		default:
			http.Redirect(w, r, other.URL, http.StatusFound)
		}
	})
	address := strings.Replace(s.URL, "://", "://user:secret@", 1) + "/latest"
	if _, err := failedDownload(t, Config{Transport: transport}, address); err != nil {
		t.Errorf("got %v, want the document", err)
	}
}
