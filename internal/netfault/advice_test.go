package netfault

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestAdviceNamesCausesOtherThanTheNetwork(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want string
	}{
		{&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}, "clocks"},
		{x509.UnknownAuthorityError{}, "another CA"},
		{x509.HostnameError{Certificate: new(x509.Certificate)}, "a name that"},
		{&net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host"}}, "DNS"},
		{&net.OpError{Op: "remote error", Err: errors.New("tls: expired certificate")}, "refuses"},
		{http.ErrSchemeMismatch, "http://"},
		{&ProxyError{Status: http.StatusForbidden, Hint: "ask the proxy"}, "ask the proxy"},
		{&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, ""},
		{os.ErrDeadlineExceeded, ""},
	} {
		got := Advice(fmt.Errorf("a request: %w", tc.err))
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%v: got %q, want %q", tc.err, got, tc.want)
		}
	}
}
