package download

import (
	"errors"
	"net"
	"strings"
	"testing"

	"roundtable/internal/urlmask"
)

func TestAFailedLookupShowsNoCredential(t *testing.T) {
	lookup := &net.OpError{Op: "dial", Err: &net.DNSError{Name: "secret", Err: "no such host"}}
	err := new(Client).lost(t.Context(), urlmask.Mask("https://secret/rest@example.org/file"), lookup)
	if !errors.Is(err, ErrConnection) || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v, want a connection error without the credential", err)
	}
}
