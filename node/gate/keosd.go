package gate

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"roundtable/chain/k1"
)

const (
	keosdSignPath        = "/v1/wallet/sign_digest"
	keosdKeysPath        = "/v1/wallet/get_public_keys"
	maxKeosdResponseSize = 1 << 20 // the list of a wallet with about 18,000 keys
)

// ErrKeosd is wrapped by every error about reaching a keosd.
var ErrKeosd = errors.New("keosd")

// ErrSignerUnavailable is wrapped by errors that persist until an operator acts: a locked wallet, a missing key, a
// keosd that is not running. Timeouts are not included.
var ErrSignerUnavailable = errors.New("the signer is unavailable")

// unavailableError marks an error as ErrSignerUnavailable and keeps its message.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() []error { return []error{e.error, ErrSignerUnavailable} }

// KeosdSigner forwards requests to a keosd, or to any server with its wallet protocol. It is safe for concurrent use.
type KeosdSigner struct {
	base        string // scheme and host for the requests
	displayAddr string // the address for messages, without a user or password
	user        *url.Userinfo
	client      *http.Client
	timeout     time.Duration
	names       atomic.Pointer[[]string]
}

// NewKeosdSigner is like OpenKeosd, but requires keosd to be reachable.
func NewKeosdSigner(ctx context.Context, address string, timeout time.Duration) (*KeosdSigner, error) {
	s, err := OpenKeosd(address, timeout)
	if err == nil {
		err = s.Refresh(ctx)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// OpenKeosd creates a signer for the keosd at address: http://host:port, https://host:port or unix:///path.sock. It
// sends nothing yet, so the signer has no keys before the first Refresh. timeout limits each request; 0 means 500 ms.
func OpenKeosd(address string, timeout time.Duration) (*KeosdSigner, error) {
	if timeout <= 0 {
		timeout = 500 * time.Millisecond
	}
	u, err := url.Parse(address)
	if err != nil { // the error contains the address, which may contain a password
		return nil, fmt.Errorf("%w: its address is not a URL; write http://host:port or unix:///path.sock", ErrKeosd)
	}
	s := &KeosdSigner{user: u.User, timeout: timeout}
	s.names.Store(new([]string))
	// No keep-alive: a connection that died between requests would cost a slot (docs/design/nodeos.md, fact 45).
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true}
	path := strings.TrimSuffix(u.Path, keosdSignPath) // as in a signature-provider line
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	switch {
	case u.Scheme == "unix" && u.Host == "" && strings.HasPrefix(path, "/"):
		s.base = "http://localhost"
		s.displayAddr = "unix://" + path
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}
	case isHTTP && u.Host != "" && (path == "" || path == "/"):
		s.base = u.Scheme + "://" + u.Host
		s.displayAddr = s.base
	default:
		return nil, fmt.Errorf("%w: its address must be http://host:port, https://host:port or unix:///path.sock",
			ErrKeosd)
	}
	s.client = &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return s, nil
}

// Refresh fetches the K1 public keys of the unlocked wallets. It also keeps the wallets unlocked: after idling for its
// unlock-timeout, keosd locks them at the next request, which would be the first signature after a failover. An error
// leaves the keys unchanged.
func (s *KeosdSigner) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	var all []string
	if err := s.call(ctx, keosdKeysPath, nil, &all); err != nil {
		return err
	}
	var names []string
	for _, text := range all {
		if key, err := k1.ParsePublic(text); err == nil { // other keys in a wallet cannot sign blocks here
			names = append(names, key.String())
		}
	}
	if len(names) == 0 {
		return unavailableError{fmt.Errorf("%w: %s: its unlocked wallets hold no K1 key; import the producer's key "+
			"(cleos wallet import) or unlock the wallet that has it", ErrKeosd, s.displayAddr)}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	s.names.Store(&names)
	return nil
}

// Keys returns the public keys (EOS...) that keosd last reported.
func (s *KeosdSigner) Keys() []string { return slices.Clone(*s.names.Load()) }

// Sign forwards the digest to the keosd.
func (s *KeosdSigner) Sign(ctx context.Context, digest [32]byte, key string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	var signature string
	err := s.call(ctx, keosdSignPath, []string{hex.EncodeToString(digest[:]), key}, &signature)
	return signature, err
}

// call posts a request and decodes the response; keosd returns 200 or 201, or the EOSIO error JSON on failure.
func (s *KeosdSigner) call(ctx context.Context, path string, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return fmt.Errorf("%w: %w", ErrKeosd, err)
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.base+path, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrKeosd, err)
	}
	req.Header.Set("Content-Type", "application/json")
	if s.user != nil {
		password, _ := s.user.Password()
		req.SetBasicAuth(s.user.Username(), password)
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return s.transportError(err)
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxKeosdResponseSize))
	if err != nil {
		return s.transportError(err)
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusCreated {
		return s.responseError(resp.StatusCode, answer)
	}
	if err := json.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("%w: %s: its response cannot be parsed; is it a keosd?", ErrKeosd, s.displayAddr)
	}
	return nil
}

func (s *KeosdSigner) transportError(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // strip the method and the URL
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %s: no answer within %s; check its load and its log: %w", ErrKeosd, s.displayAddr, s.timeout, err)
	}
	remedy := "start it, or correct signer.url"
	switch {
	case errors.Is(err, fs.ErrPermission):
		remedy = "give the manager's user write access to the socket, and access to its folder"
	case errors.Is(err, fs.ErrNotExist):
		remedy += "; the service cannot see /home, /root or /tmp"
	}
	err = fmt.Errorf("%w: %s: %w; %s", ErrKeosd, s.displayAddr, err, remedy)
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return unavailableError{err}
	}
	return err
}

// keosdRemedies maps keosd's error names to remedies (Spring's exceptions.hpp and wallet_manager.cpp).
var keosdRemedies = map[string]string{
	"wallet_locked_exception":          "unlock its wallet: cleos wallet unlock",
	"wallet_not_available_exception":   "open and unlock its wallet: cleos wallet unlock",
	"wallet_missing_pub_key_exception": "unlock the wallet that has the key, or import the key: cleos wallet import",
}

// responseError describes an error response. It quotes only a known exception name, since the rest is untrusted.
func (s *KeosdSigner) responseError(status int, answer []byte) error {
	var e struct {
		Error struct{ Name string }
	}
	_ = json.Unmarshal(answer, &e) // other responses have no error name
	if remedy := keosdRemedies[e.Error.Name]; remedy != "" {
		return unavailableError{fmt.Errorf("%w: %s: %s; %s", ErrKeosd, s.displayAddr, e.Error.Name, remedy)}
	}
	if status == http.StatusBadRequest && s.base == s.displayAddr { // over TCP keosd checks the Host header, and logs nothing
		return fmt.Errorf("%w: %s: status 400; it accepts only its http-server-address as the host, so put that IP address "+
			"into signer.url, or give keosd an http-alias", ErrKeosd, s.displayAddr)
	}
	return fmt.Errorf("%w: %s: status %d; check its log, and that it is a keosd with the wallet API", ErrKeosd, s.displayAddr, status)
}
