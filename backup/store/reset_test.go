package store

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// TestResetConnection: each store declines HTTP/2, and retries when its server drops the connection.
func TestResetConnection(t *testing.T) {
	offline(t)
	for _, store := range []string{
		"s3://kept?region=x&anonymous=true&endpoint=https://", "gs://kept?anonymous=true&endpoint=https://",
		"azblob://kept?localemu=true&protocol=https&domain=",
	} {
		for _, moment := range []string{"read", "body", "write"} {
			t.Run(store[:2]+" "+moment, func(t *testing.T) {
				var requests atomic.Int32
				server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(io.Discard, r.Body)
					if requests.Add(1) == 1 {
						if moment == "body" {
							_, _ = io.WriteString(w, "{")
							_ = http.NewResponseController(w).Flush()
						}
						panic(http.ErrAbortHandler)
					}
					if r.ProtoMajor != 1 {
						t.Errorf("got %s, want HTTP/1.1", r.Proto)
					}
					if r.Header.Get("X-Ms-Blob-Type") != "" {
						w.WriteHeader(http.StatusCreated)
					}
					_, _ = io.WriteString(w, "{}")
				}))
				server.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
				server.StartTLS()
				t.Cleanup(server.Close)
				ca := writeFile(t, filepath.Join(t.TempDir(), "ca.pem"),
					string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
				b := open(t, store+server.Listener.Addr().String(), Options{
					Env: []string{"SSL_CERT_FILE=" + ca, "AZURE_STORAGE_ACCOUNT=account", "AZURE_STORAGE_KEY=a2V5"},
				})
				var err error
				if moment == "write" {
					err = b.Put(t.Context(), "packs/a", []byte("{}"))
				} else if body, failed := b.Get(t.Context(), "packs/a"); string(body) != "{}" {
					err = errors.Join(failed, fmt.Errorf("read %q", body))
				}
				if err != nil || requests.Load() != 2 {
					t.Errorf("%d requests: %v", requests.Load(), err)
				}
			})
		}
	}
}

// TestHTTP2Errors are temporary, also as the text that a sign-in library has made of them.
func TestHTTP2Errors(t *testing.T) {
	for _, text := range []string{
		"stream error: stream ID 1; INTERNAL_ERROR; received from peer",
		`http2: server sent GOAWAY and closed the connection; LastStreamID=1, ErrCode=NO_ERROR, debug=""`,
		"connection error: PROTOCOL_ERROR",
	} {
		err := errors.New(text)
		if v, _ := diagnoseNetwork(err); !v.temporary || !(&tokenError{err}).classify().temporary {
			t.Errorf("%s: %+v", text, v)
		}
	}
}
