package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestBlockEstimatesAFutureTime(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("estimate") {
			fmt.Fprint(w, `{"estimate":4711}`)
			return
		}
		http.Error(w, `{"error":{"code":"block.not_yet","message":"in the future"}}`, http.StatusNotFound)
	}))
	defer server.Close()
	for flags, want := range map[string]bool{
		"": false, "--output json": false, // scripts wait for a time by the exit code
		"--estimate": true, "--output json --estimate": true,
	} {
		code, out, _ := command(strings.Fields("block 2099-01-01 --server " + server.URL + " " + flags)...)
		if (code == 0) != want || strings.Contains(out, "4711") != want {
			t.Errorf("%q: got exit code %d and %q, want an estimate: %v", flags, code, out, want)
		}
	}
}
