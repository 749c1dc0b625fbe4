package drill

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"roundtable/chain/k1"
	"roundtable/internal/clock"
	"roundtable/internal/netutil"
)

var errNoSigner = errors.New("drill: the sandbox has no signers (Options.Keosd)")

// keySigner is a fake keosd for one member. It holds the producer's key, and can be slowed, hung or killed.
type keySigner struct {
	address   string
	namespace func() *namespace
	key       *k1.PrivateKey

	mu      sync.Mutex
	server  *http.Server // nil while it is down
	served  chan struct{}
	delay   time.Duration
	hangs   bool
	changed chan struct{} // closed when the delay or hangs field is next set
}

func newKeySigner(address string, where func() *namespace, key *k1.PrivateKey) *keySigner {
	return &keySigner{address: address, namespace: where, key: key, changed: make(chan struct{})}
}

func (k *keySigner) open() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.server != nil {
		return nil
	}
	l, err := k.namespace().listen(k.address)
	if err != nil {
		return fmt.Errorf("drill: signer: %w", err)
	}
	server := &http.Server{Handler: k.handler(), ReadHeaderTimeout: 10 * time.Second}
	served := make(chan struct{})
	k.server = server
	k.served = served
	go func() {
		defer close(served)
		_ = server.Serve(netutil.RetryingListener(l, nil)) // runs until k.close
	}()
	return nil
}

// close stops the server and closes its connections. New ones are refused.
func (k *keySigner) close() {
	k.mu.Lock()
	server := k.server
	served := k.served
	k.server = nil
	k.mu.Unlock()
	if server != nil {
		_ = server.Close()
		<-served
	}
}

func (k *keySigner) set(delay time.Duration, hangs bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.delay = delay
	k.hangs = hangs
	close(k.changed)
	k.changed = make(chan struct{})
}

func (k *keySigner) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/wallet/get_public_keys", func(w http.ResponseWriter, r *http.Request) {
		if k.applyFault(r.Context()) {
			writeJSON(w, []string{k.key.Public().String()})
		}
	})
	mux.HandleFunc("POST /v1/wallet/sign_digest", func(w http.ResponseWriter, r *http.Request) {
		var params [2]string
		var digest [32]byte
		if err := json.NewDecoder(r.Body).Decode(&params); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if b, err := hex.DecodeString(params[0]); err != nil || copy(digest[:], b) != len(digest) || len(b) != len(digest) {
			http.Error(w, "no digest", http.StatusBadRequest)
			return
		}
		if key, err := k1.ParsePublic(params[1]); err != nil || key != k.key.Public() {
			http.Error(w, "no such key", http.StatusInternalServerError)
			return
		}
		if k.applyFault(r.Context()) {
			writeJSON(w, k.key.Sign(digest).String())
		}
	})
	return mux
}

// applyFault applies the injected delay or hang. It returns false if the client has disconnected.
func (k *keySigner) applyFault(ctx context.Context) bool {
	k.mu.Lock()
	delay := k.delay
	hangs := k.hangs
	changed := k.changed
	k.mu.Unlock()
	for hangs {
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
		k.mu.Lock()
		hangs = k.hangs
		changed = k.changed
		k.mu.Unlock()
	}
	return clock.Sleep(ctx, delay) == nil
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // the client may have disconnected
}

// signerURL is the URL of the member's signer, or "" if it has none.
func (m *Member) signerURL() string {
	if m.signer == nil {
		return ""
	}
	return "http://" + m.signer.address
}

func (s *Sandbox) openSigners() error {
	if !s.opts.Keosd || s.signersOpen {
		return nil
	}
	for _, m := range s.Members {
		if err := m.signer.open(); err != nil {
			return err
		}
	}
	s.signersOpen = true
	return nil
}

func (s *Sandbox) closeSigners() {
	for _, m := range s.Members {
		if m.signer != nil {
			m.signer.close()
		}
	}
	s.signersOpen = false
}

// SlowSigner delays each answer of a member's signer.
func (s *Sandbox) SlowSigner(m *Member, delay time.Duration) error {
	return m.setSignerFault(delay, false)
}

// HangSigner stops a member's signer from answering.
func (s *Sandbox) HangSigner(m *Member) error { return m.setSignerFault(0, true) }

func (m *Member) setSignerFault(delay time.Duration, hangs bool) error {
	if m.signer == nil {
		return errNoSigner
	}
	m.signer.set(delay, hangs)
	return nil
}

// KillSigner shuts down a member's signer, so that connections are refused.
func (s *Sandbox) KillSigner(m *Member) error {
	if m.signer == nil {
		return errNoSigner
	}
	m.signer.close()
	return nil
}

// HealSigner clears the faults of a member's signer, and restarts it if it was killed.
func (s *Sandbox) HealSigner(m *Member) error {
	if m.signer == nil {
		return errNoSigner
	}
	m.signer.set(0, false)
	return m.signer.open()
}
