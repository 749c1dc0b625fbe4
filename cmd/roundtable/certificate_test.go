package main

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestRenewalPassesASilentMember(t *testing.T) {
	frozen, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0") // it never accepts
	must(t, err)
	defer frozen.Close()
	signer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"certificate":"signed"}`))
	}))
	defer signer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
	defer cancel()
	servers := []string{"http://" + frozen.Addr().String(), signer.URL}
	issued, err := requestCertificate(ctx, memberClient(nil), servers, nil)
	if string(issued.Cert) != "signed" {
		t.Errorf("got %q and %v, want the second member's certificate", issued.Cert, err)
	}
}
