package download

import (
	"errors"
	"net/http"
	"net/url"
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

func TestATokenFollowsARedirectToAnySpellingOfItsServer(t *testing.T) {
	request := func(address string) *http.Request {
		u, err := url.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		return &http.Request{URL: u, Header: http.Header{}}
	}
	first := request("https://Git.Example:443/latest")
	c := New(Config{Transport: new(http.Transport), Token: "secret", Origin: Origin(first.URL)})
	defer c.Close()
	for to, want := range map[string]string{
		"https://git.example/file":      "Bearer secret",
		"https://GIT.example:443/file":  "Bearer secret",
		"https://git.example:8443/file": "",
		"https://cdn.git.example/file":  "",
	} {
		next := request(to)
		if err := c.http.CheckRedirect(next, []*http.Request{first}); err != nil {
			t.Fatal(err)
		}
		if got := next.Header.Get("Authorization"); got != want {
			t.Errorf("%s: got %q, want %q", to, got, want)
		}
	}
}
