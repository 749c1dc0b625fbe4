package store

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestAProxyWithoutARouteMakesNoObjectMissing(t *testing.T) {
	offline(t)
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	endpoint := url.QueryEscape(proxy.URL)
	for _, raw := range []string{
		"s3://kept?region=x&anonymous=true&endpoint=" + endpoint,
		"gs://kept?endpoint=" + endpoint,
		"azblob://kept?storage_account=account&protocol=http&domain=" + proxy.Listener.Addr().String(),
	} {
		b := open(t, raw, Options{Patience: -1, Env: []string{"AZURE_STORAGE_KEY=" + azureKey}})
		_, getErr := b.Get(t.Context(), "config")
		_, streamErr := b.Stream(t.Context(), "config")
		for _, err := range []error{getErr, streamErr, b.Delete(t.Context(), "config"), b.Put(t.Context(), "config", nil)} {
			if CodeOf(err) != Refused || !strings.Contains(Hint(err), "proxy") {
				t.Errorf("%s: got %v with the hint %q, want a refusal that names the proxy", raw, err, Hint(err))
			}
		}
	}
}

func TestAPlain404CountsIfTheListingAgrees(t *testing.T) {
	offline(t)
	mock := &s3Mock{conditions: true, before: func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut || r.URL.Query().Has("list-type") {
			return false
		}
		w.WriteHeader(http.StatusNotFound)
		return true
	}}
	b := open(t, mock.url(t, "kept/prefix"), noRetries)
	if err := b.Put(t.Context(), "packs/12", nil); err != nil {
		t.Fatal(err)
	}
	_, err := b.Get(t.Context(), "packs/1")
	expectProblem(t, err, NotFound)
	if err := b.Delete(t.Context(), "packs/1"); err != nil {
		t.Errorf("delete a missing object: %v", err)
	}
	_, err = b.Get(t.Context(), "packs/12")
	expectProblem(t, err, Server)
	expectProblem(t, b.Delete(t.Context(), "packs/12"), Server)
}

func TestAnEndpointThatNamesTheBucket(t *testing.T) {
	offline(t)
	mock := &s3Mock{conditions: true}
	err := open(t, mock.url(t, "kept")+url.QueryEscape("/kept"), noRetries).Check(t.Context())
	if CodeOf(err) != BadURL || !strings.Contains(Hint(err), "remove the bucket's name from the endpoint") {
		t.Errorf("got %v with the hint %q", err, Hint(err))
	}
	if len(mock.objects) > 0 {
		t.Errorf("the check left %d objects", len(mock.objects))
	}
}
