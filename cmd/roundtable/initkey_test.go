package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/term"
)

func TestInitComparesTheKeyFileWithTheChain(t *testing.T) {
	p := newPatient(t)
	// The fake chain's own port may equal another one in config.toml, which would make that invalid.
	listener, err := net.Listen("tcp", p.http)
	must(t, err)
	node := &httptest.Server{Listener: listener, Config: &http.Server{Handler: p.chain.Config.Handler}}
	node.Start()
	defer node.Close()
	right, wrong := p.key.Export()+"\n", newKey(t).Export()+"\n"
	for name, keys := range map[string]string{"right": right, "both": wrong + right, "wrong": wrong} {
		p.write("keys", keys)
		var warnings strings.Builder
		err := checkInstalledKey(t.Context(), &console{err: &term.Printer{Writer: &warnings}}, p.home)
		if want := name == "wrong"; (err != nil) != want || warnings.Len() > 0 {
			t.Errorf("%s: got %v and %q, want no warning, and an error: %t", name, err, &warnings, want)
		}
	}
}
