package store

import (
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"roundtable/internal/netfault"
)

// signIn keeps the reason why a token service could not be reached. Google's and Azure's libraries flatten it into
// text, which no longer tells a proxy's outage from its refusal.
type signIn struct {
	mu    sync.Mutex            // held during a sign-in
	fault atomic.Pointer[error] // the result of its last request
}

// signInError is a failed sign-in whose last request got no response.
type signInError struct {
	error       // the library's
	fault error // the transport's
}

func (e *signInError) Unwrap() error { return e.error }

// run calls getToken, whose requests must be passed to observe.
func (s *signIn) run(getToken func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.observe(nil)
	err := getToken()
	fault := *s.fault.Load()
	if err == nil || fault == nil {
		return err
	}
	return &signInError{err, fault}
}

func (s *signIn) observe(err error) { s.fault.Store(&err) }

// signInTransport sends the requests of a sign-in.
type signInTransport struct {
	base   http.RoundTripper
	signIn *signIn
}

// RoundTrip implements http.RoundTripper.
func (t signInTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.base.RoundTrip(req)
	t.signIn.observe(err)
	return resp, err
}

// diagnoseSignIn interprets a sign-in that failed below the HTTP layer; ok is false for any other error.
func diagnoseSignIn(err error) (v diagnosis, ok bool) {
	failed, ok := errors.AsType[*signInError](err)
	if !ok {
		return diagnosis{}, false
	}
	v, ok = diagnoseNetwork(failed.fault)
	if v.temporary {
		v.code = Unreachable
	}
	return v, ok
}

// diagnoseTokenResponse interprets a token service's error response.
func diagnoseTokenResponse(resp *http.Response) diagnosis {
	answer := netfault.OfResponse(resp)
	if !answer.Kind.Passes() {
		return diagnosis{code: Credentials}
	}
	v := diagnoseKind(answer.Kind)
	v.after = answer.After
	return v
}
