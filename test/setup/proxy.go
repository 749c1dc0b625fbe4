package setup

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"time"
)

// StoreHost is the name of the store behind a Proxy. Nothing resolves it, so no client gets around the proxy.
const StoreHost = "store.test"

// failEvery is the distance between two tunnels that the proxy refuses.
const failEvery = 4

// A Proxy is an HTTPS proxy that leads to one store, and fails now and then. It is safe for concurrent use.
type Proxy struct {
	Certificate string // the store's, as PEM

	t       testing.TB
	store   *httptest.Server
	down    atomic.Bool
	tunnels atomic.Int64 // that clients have asked for
}

// NewProxy puts TLS in front of the server at an HTTP URL, until the test ends. Serve makes the proxy reachable.
func NewProxy(t testing.TB, server string) *Proxy {
	t.Helper()
	target, err := url.Parse(server)
	must(t, err)
	certificate := storeCertificate(t)
	p := &Proxy{t: t}
	p.Certificate = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}))

	quiet := log.New(io.Discard, "", 0) // the tests kill clients and servers
	relay := httputil.NewSingleHostReverseProxy(target)
	relay.ErrorLog = quiet
	p.store = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.down.Load() {
			panic(http.ErrAbortHandler) // an outage also cuts the tunnels that are open
		}
		relay.ServeHTTP(w, r)
	}))
	p.store.Config.ErrorLog = quiet
	p.store.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}
	p.store.StartTLS()
	t.Cleanup(func() {
		p.store.CloseClientConnections()
		p.store.Close()
	})
	return p
}

// storeCertificate returns a certificate that is its own CA.
func storeCertificate(t testing.TB) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		DNSNames:              []string{StoreHost},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// Serve accepts clients on a listener until the test ends.
func (p *Proxy) Serve(listener net.Listener) {
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: p, ReadHeaderTimeout: time.Minute}}
	server.Start()
	p.t.Cleanup(server.Close)
}

// SetDown begins or ends an outage, in which the proxy refuses every tunnel.
func (p *Proxy) SetDown(down bool) { p.down.Store(down) }

// Refused returns how many tunnels the proxy has refused outside of outages.
func (p *Proxy) Refused() int64 { return p.tunnels.Load() / failEvery }

// ServeHTTP implements http.Handler. It connects to nothing but its store.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodConnect || r.Host != StoreHost+":443" {
		p.t.Errorf("the proxy got %s %s, want only tunnels to the store", r.Method, r.Host)
		http.Error(w, "only the store is allowed", http.StatusForbidden)
		return
	}
	if p.down.Load() {
		http.Error(w, "the proxy is down", http.StatusServiceUnavailable)
		return
	}
	count := p.tunnels.Add(1)
	if count%failEvery == 0 {
		failures := []int{http.StatusGatewayTimeout, http.StatusServiceUnavailable, http.StatusBadGateway}
		http.Error(w, "try again", failures[count/failEvery%int64(len(failures))])
		return
	}
	p.tunnel(w, r)
}

func (p *Proxy) tunnel(w http.ResponseWriter, r *http.Request) {
	store, err := new(net.Dialer).DialContext(r.Context(), "tcp", p.store.Listener.Addr().String())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer store.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return // the client has left
	}
	defer client.Close()
	if _, err := io.WriteString(client, "HTTP/1.1 200 Connection established\r\n\r\n"); err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(store, buffered) // either side may end the tunnel in any way
		store.Close()
	}()
	_, _ = io.Copy(client, store)
}
