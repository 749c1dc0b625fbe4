// Package netfault decides which errors of a store, a download server, a proxy or a token service pass by themselves,
// so that the request is worth repeating.
//
// It only judges. How often and how long to retry is up to the caller, and so are a service's own error codes. Read
// netfault.go first; proxy.go makes a proxy's refusal recognizable, and advice.go says what to do about an error that
// is not the network's fault.
package netfault

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// Kind is the nature of a failed request.
type Kind int

// The kinds of failures.
const (
	Other       Kind = iota // not a fault of the network or of the server's state, such as 404
	Untrusted               // the server's certificate is not trusted, or it speaks another protocol
	Barred                  // the proxy does not allow the request
	Unreachable             // there was no connection
	Lost                    // the connection broke
	Stalled                 // no answer came in time
	Busy                    // the server or proxy limits requests, or is unavailable for now
	Failing                 // the server or proxy has an error of its own, or cannot reach its backend
)

// Passes reports whether the same request may succeed later, without anybody changing a setting.
func (k Kind) Passes() bool {
	switch k {
	case Unreachable, Lost, Stalled, Busy, Failing:
		return true
	case Other, Untrusted, Barred:
	}
	return false
}

// OfStatus judges an HTTP status.
func OfStatus(status int) Kind {
	switch status {
	case http.StatusProxyAuthRequired:
		return Barred
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return Busy
	case http.StatusRequestTimeout:
		return Failing
	case http.StatusNotImplemented, http.StatusInsufficientStorage:
		return Other
	}
	if status >= http.StatusInternalServerError {
		return Failing
	}
	return Other
}

// Of judges the error of a request that got no complete response. It returns Other for nil.
func Of(err error) Kind {
	if err == nil {
		return Other
	}
	if refusal, ok := errors.AsType[*ProxyError](err); ok {
		return refusal.kind()
	}
	switch {
	case isUntrusted(err):
		return Untrusted
	case isUnreachable(err):
		return Unreachable
	case isLost(err):
		return Lost
	case isTimeout(err):
		return Stalled
	case interrupted.MatchString(err.Error()):
		return Lost
	}
	return Other
}

// interrupted matches errors whose types net/http does not export: a reset HTTP/2 stream, a GOAWAY, a closed
// connection, a response that ends within its head.
var interrupted = regexp.MustCompile(`stream error: |connection error: |http2: |server closed idle connection|` +
	`malformed HTTP response "H[TP/0-9.]*"|malformed HTTP status code "\d*"|malformed MIME header`)

// disconnected matches the texts of the system's network errors.
var disconnected = regexp.MustCompile(`dial tcp|connection re|broken pipe|EOF|[Tt]imeout`)

// OfText judges an error that a library has flattened into text. Prefer Of, wherever the error itself is available.
func OfText(text string) Kind {
	switch {
	case disconnected.MatchString(text):
		return Unreachable
	case interrupted.MatchString(text):
		return Lost
	}
	return Other
}

func isUntrusted(err error) bool {
	badCertificate := has[*tls.CertificateVerificationError](err) || has[x509.UnknownAuthorityError](err) ||
		has[x509.HostnameError](err) || has[x509.CertificateInvalidError](err)
	badHandshake := has[tls.RecordHeaderError](err) || has[tls.AlertError](err) || RefusesTLS(err)
	return badCertificate || badHandshake || strings.Contains(err.Error(), "server gave HTTP response to HTTPS client")
}

// refusingAlert matches the TLS alerts that a setting causes. Their type is not exported. Others, such as an internal
// error, may pass.
var refusingAlert = regexp.MustCompile(`remote error: tls: (handshake failure|protocol version not supported|` +
	`insufficient security level|unrecognized name|certificate required|(bad|unknown|expired|revoked) certificate)`)

// RefusesTLS reports whether err, which must not be nil, is a server's refusal of the client's TLS settings.
func RefusesTLS(err error) bool { return refusingAlert.MatchString(err.Error()) }

func isUnreachable(err error) bool {
	if operation, ok := errors.AsType[*net.OpError](err); ok {
		if operation.Op == "dial" || operation.Op == "proxyconnect" {
			return true
		}
	}
	return has[*net.DNSError](err) || isAny(err, syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.ENETUNREACH)
}

func isLost(err error) bool {
	return has[*net.OpError](err) ||
		isAny(err, io.ErrUnexpectedEOF, io.EOF, syscall.ECONNRESET, syscall.EPIPE, net.ErrClosed)
}

func isTimeout(err error) bool {
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return true
	}
	return errors.Is(err, context.DeadlineExceeded)
}

func has[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
