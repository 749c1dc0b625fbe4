package download

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"

	"roundtable/internal/redact"
)

func TestAFailedConnectionShowsNoCredential(t *testing.T) {
	const secret = "8392"
	dial := func(cause error) error { return &net.OpError{Op: "dial", Addr: &net.TCPAddr{Port: 8392}, Err: cause} }
	lookup := dial(&net.DNSError{Name: secret, Err: "no such host"})
	for want, cause := range map[string]error{
		"dial: no such host":               lookup,
		"dial: invalid port":               dial(&net.AddrError{Addr: secret, Err: "invalid port"}),
		"dial: connection refused":         dial(syscall.ECONNREFUSED),
		"proxyconnect: dial: no such host": &net.OpError{Op: "proxyconnect", Err: lookup},
	} {
		err := new(Client).connectionProblem(t.Context(),
			redact.URL("https://user:"+secret+"/rest@example.org/file"), cause)
		if !errors.Is(err, ErrConnection) || strings.Contains(err.Error(), secret) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a connection error with %q and without the credential", err, want)
		}
	}
}
