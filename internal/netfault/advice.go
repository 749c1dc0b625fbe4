package netfault

import (
	"crypto/x509"
	"errors"
	"net"
)

// Advice says what to do if a request failed because of a name, a clock, TLS or a proxy. It returns "" for any other
// error, and only then may the caller suspect a firewall or a server that is down.
func Advice(err error) string {
	if refusal, ok := errors.AsType[*ProxyError](err); ok {
		return refusal.Hint
	}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case isInvalid && invalid.Reason == x509.Expired: // or not valid yet
		return "check the clocks of both hosts; if they are right, renew the server's certificate"
	case has[x509.UnknownAuthorityError](err):
		return "the server's certificate is from another CA: check that this is the right host and port"
	case has[x509.HostnameError](err):
		return "use a name that the server's certificate has"
	case has[*net.DNSError](err):
		return "correct the name, DNS or /etc/hosts"
	case Of(err) != Untrusted:
		return ""
	case RefusesTLS(err):
		return "the server refuses this host's certificate or TLS settings: check both clocks, and read the server's log"
	}
	return "check the port, and whether it needs http:// or https://"
}
