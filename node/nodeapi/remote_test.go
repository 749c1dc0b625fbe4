package nodeapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestARemoteErrorHidesAnAPIKeyThatNeedsEscaping(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	for _, path := range []string{"/horse|1", "/horse^1/", "/horse%2F1", "/é/horse"} {
		c := must[*Client](t)(NewRemote(server.URL+path, time.Minute))
		err := c.do(t.Context(), "/v1/chain/get_info", nil, nil, false)
		if err == nil || strings.Contains(err.Error(), "horse") {
			t.Errorf("%s: got %v, want an error without the key", path, err)
		}
	}
}

func TestARemoteAddressWithAQueryIsRefused(t *testing.T) {
	for _, api := range []string{"https://api.example.org/?key=horse", "https://api.example.org#horse"} {
		if _, err := NewRemote(api, time.Minute); err == nil || strings.Contains(err.Error(), "horse") {
			t.Errorf("%s: got %v, want a refusal without the key", api, err)
		}
	}
}
