package fakes

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/chain/k1"
)

// Keosd stands in for keosd. It serves the two requests of the wallet protocol that sign blocks, on TCP or a unix
// socket, with wallets that lock as Spring's do (plugins/wallet_plugin/wallet_manager.cpp) and errors in the form of
// its http_plugin.

// Keosd is a keosd. Its exported methods are what operators do with cleos, and what happens to machines.
type Keosd struct {
	URL string // http://host:port or unix:///path, as in signer.url

	t       testing.TB
	mu      sync.Mutex
	server  *http.Server // nil while it is down
	wallets map[string]*wallet
	timeout time.Duration // unlock-timeout; 0: none
	asked   time.Time     // the last request
	delay   time.Duration // before each answer
	signed  int
}

type wallet struct {
	keys   map[k1.PublicKey]*k1.PrivateKey
	others []string // public keys of other curves
	locked bool
}

// NewKeosd creates a keosd without wallets for an address, host:port or an absolute path. It is down until Start.
func NewKeosd(t testing.TB, address string) *Keosd {
	s := &Keosd{t: t, URL: "http://" + address, wallets: map[string]*wallet{}, asked: time.Now()}
	if strings.HasPrefix(address, "/") {
		s.URL = "unix://" + address
	}
	t.Cleanup(s.Stop)
	return s
}

// Start makes it listen.
func (s *Keosd) Start() {
	s.t.Helper()
	network, address := "tcp", strings.TrimPrefix(s.URL, "http://")
	if path, ok := strings.CutPrefix(s.URL, "unix://"); ok {
		network, address = "unix", path
	}
	l, err := new(net.ListenConfig).Listen(context.Background(), network, address)
	if err != nil {
		s.t.Fatal(err)
	}
	server := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second}
	s.mu.Lock()
	s.server = server
	s.mu.Unlock()
	go func() { _ = server.Serve(l) }() // until Stop
}

// Stop ends it with all connections. Its wallets are locked after that.
func (s *Keosd) Stop() {
	s.mu.Lock()
	server := s.server
	s.server = nil
	for _, w := range s.wallets {
		w.locked = true
	}
	s.mu.Unlock()
	if server != nil {
		_ = server.Close()
	}
}

// Import puts a private key into a wallet, which is made and unlocked if it does not exist.
func (s *Keosd) Import(name string, key *k1.PrivateKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wallet(name).keys[key.Public()] = key
}

// Create puts a key of another curve into a wallet.
func (s *Keosd) Create(name, public string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.wallet(name)
	w.others = append(w.others, public)
}

func (s *Keosd) wallet(name string) *wallet {
	if s.wallets[name] == nil {
		s.wallets[name] = &wallet{keys: map[k1.PublicKey]*k1.PrivateKey{}}
	}
	return s.wallets[name]
}

// Lock locks a wallet.
func (s *Keosd) Lock(name string) { s.setLocked(name, true) }

// Unlock unlocks a wallet.
func (s *Keosd) Unlock(name string) { s.setLocked(name, false) }

func (s *Keosd) setLocked(name string, locked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wallet(name).locked, s.asked = locked, time.Now()
}

// SetTimeout sets unlock-timeout.
func (s *Keosd) SetTimeout(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timeout, s.asked = d, time.Now()
}

// Pass lets a time pass without a request.
func (s *Keosd) Pass(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = s.asked.Add(-d)
}

// Slow makes it wait before each answer.
func (s *Keosd) Slow(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

// Signed is how many signatures it has made.
func (s *Keosd) Signed() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.signed
}

// ServeHTTP implements http.Handler. Like keosd it looks at the path alone, not at the method.
func (s *Keosd) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	s.mu.Lock()
	delay := s.delay
	s.mu.Unlock()
	if delay > 0 {
		select {
		case <-time.After(delay):
		case <-r.Context().Done():
			return
		}
	}
	status, answer := s.answer(r.URL.Path, body)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer) // the client may have gone
}

func (s *Keosd) answer(path string, body []byte) (status int, answer any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch path {
	case "/v1/wallet/get_public_keys":
		if text := strings.TrimSpace(string(body)); text != "" && text != "{}" {
			return walletFailure(400, "Invalid Request", 3200006, "invalid_http_request", "invalid http request", "no parameter should be given")
		}
		s.checkTimeout()
		return s.publicKeys()
	case "/v1/wallet/sign_digest":
		s.checkTimeout()
		return s.signDigest(body)
	}
	return walletFailure(404, "Not Found", 0, "exception", "unspecified", "Unknown Endpoint")
}

// checkTimeout locks every wallet if the last request is too long ago, and begins the time anew.
func (s *Keosd) checkTimeout() {
	if s.timeout > 0 && time.Since(s.asked) >= s.timeout {
		for _, w := range s.wallets {
			w.locked = true
		}
	}
	s.asked = time.Now()
}

func (s *Keosd) publicKeys() (int, any) {
	if len(s.wallets) == 0 {
		return walletFailure(500, walletInternalError, 3120006, "wallet_not_available_exception", "No available wallet", "You don't have any wallet!")
	}
	keys, locked := []string{}, true
	for _, w := range s.wallets {
		if w.locked {
			continue
		}
		locked = false
		keys = append(keys, w.others...)
		for key := range w.keys {
			keys = append(keys, key.String())
		}
	}
	if locked {
		return walletFailure(500, walletInternalError, 3120003, "wallet_locked_exception", "Locked wallet", "You don't have any unlocked wallet!")
	}
	slices.Sort(keys)
	return 200, keys
}

func (s *Keosd) signDigest(body []byte) (int, any) {
	var in []string
	if err := json.Unmarshal(body, &in); err != nil || len(in) != 2 {
		return walletFailure(400, "Invalid Request", 3200006, "invalid_http_request", "invalid http request", "Missing valid input from POST body")
	}
	digest, err := hex.DecodeString(in[0])
	key, wrong := k1.ParsePublic(in[1])
	if err != nil || len(digest) != 32 || wrong != nil {
		return walletFailure(500, walletInternalError, 10, "assert_exception", "Assert Exception", "invalid digest or key")
	}
	for _, w := range s.wallets {
		if private := w.keys[key]; private != nil && !w.locked {
			s.signed++
			return 201, private.Sign([32]byte(digest)).String()
		}
	}
	return walletFailure(500, walletInternalError, 3120004, "wallet_missing_pub_key_exception", "Missing public key", "Public key not found in unlocked wallets "+in[1])
}

const walletInternalError = "Internal Service Error"

// walletFailure is an error as http_plugin writes it.
func walletFailure(status int, message string, code int, name, what, detail string) (int, any) {
	return status, map[string]any{"code": status, "message": message, "error": map[string]any{"code": code, "name": name, "what": what, "details": []any{
		map[string]any{"message": detail, "file": "wallet_manager.cpp", "line_number": 1, "method": "call"},
	}}}
}
