package netfault

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"
)

func TestOf(t *testing.T) {
	for _, c := range []struct {
		err  error
		want Kind
	}{
		{nil, Other},
		{context.Canceled, Other},
		{errors.New("the listing is not valid"), Other},
		{x509.UnknownAuthorityError{}, Untrusted},
		{&net.OpError{Op: "proxyconnect", Err: x509.UnknownAuthorityError{}}, Untrusted},
		{&net.OpError{Op: "proxyconnect", Err: io.EOF}, Unreachable},
		{&net.DNSError{}, Unreachable},
		{syscall.ECONNREFUSED, Unreachable},
		{io.ErrUnexpectedEOF, Lost},
		{errors.New("stream error: stream ID 1; INTERNAL_ERROR"), Lost},
		{context.DeadlineExceeded, Stalled},
		{&ProxyError{Status: 502}, Failing},
		{&ProxyError{Status: 503}, Busy},
		{&ProxyError{Status: 403}, Barred},
		{&ProxyError{Status: 404}, Barred},
		{&ProxyError{Status: 407}, Barred},
	} {
		err := c.err
		if err != nil {
			err = fmt.Errorf("read: %w", err)
		}
		if got := Of(err); got != c.want {
			t.Errorf("%v: got kind %d, want %d", err, got, c.want)
		}
	}
}

func TestOfResponse(t *testing.T) {
	usedUp := http.Header{
		"X-Ratelimit-Remaining": {"0"}, "X-Ratelimit-Reset": {"600"}, "Date": {"Thu, 01 Jan 1970 00:01:00 GMT"},
	}
	for _, c := range []struct {
		header http.Header
		want   Answer
	}{
		{nil, Answer{Status: 403}},
		{http.Header{"X-Ratelimit-Remaining": {"59"}}, Answer{Status: 403}},
		{usedUp, Answer{Status: 403, Kind: Busy, RateLimited: true, After: 9 * time.Minute}},
		{http.Header{"Retry-After": {"7"}}, Answer{Status: 403, Kind: Busy, RateLimited: true, After: 7 * time.Second}},
		{usedUp, Answer{Status: 404}},
		{nil, Answer{Status: 408, Kind: Failing}},
		{nil, Answer{Status: 429, Kind: Busy, RateLimited: true}},
		{nil, Answer{Status: 501}},
		{nil, Answer{Status: 504, Kind: Failing}},
	} {
		if got := *OfResponse(&http.Response{StatusCode: c.want.Status, Header: c.header}); got != c.want {
			t.Errorf("%v: got %#v, want %#v", c.header, got, c.want)
		}
	}
}

func TestATLSRefusalDoesNotPass(t *testing.T) {
	for want, config := range map[Kind]*tls.Config{
		Untrusted: {MinVersion: tls.VersionTLS13},
		Lost: { // the server reports an internal error
			GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, io.EOF },
		},
	} {
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.TLS = config
		server.StartTLS()
		t.Cleanup(server.Close)
		dialer := tls.Dialer{Config: &tls.Config{MaxVersion: tls.VersionTLS12}}
		_, err := dialer.DialContext(t.Context(), "tcp", server.Listener.Addr().String())
		if got := Of(err); got != want {
			t.Errorf("%v: got kind %d, want %d", err, got, want)
		}
	}
}
