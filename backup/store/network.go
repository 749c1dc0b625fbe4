package store

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// maxSkew is the largest tolerated clock difference. S3 and Azure reject requests at 15 min, Google at 5 to 10.
const maxSkew = 4 * time.Minute

// interruptedPattern matches errors whose types net/http does not export: a reset HTTP/2 stream, a GOAWAY, a closed
// connection.
var interruptedPattern = regexp.MustCompile(`stream error: |connection error: |http2: |server closed idle connection`)

// diagnoseNetwork interprets errors below the HTTP layer; ok is false for any other error.
func diagnoseNetwork(err error) (v diagnosis, ok bool) {
	var dns *net.DNSError
	var operation *net.OpError
	var timeout net.Error
	switch {
	case errors.Is(err, errStalled):
		return diagnosis{code: Stalled, temporary: true}, true
	case isTLSError(err):
		return diagnosis{code: TLS}, true
	case errors.As(err, &dns):
		return diagnosis{code: Unreachable, temporary: true}, true
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return diagnosis{code: Unreachable, temporary: true}, true
	case errors.As(err, &operation) && operation.Op == "dial":
		return diagnosis{code: Unreachable, temporary: true}, true
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE),
		errors.Is(err, net.ErrClosed), operation != nil:
		return diagnosis{code: Lost, temporary: true}, true
	case errors.As(err, &timeout) && timeout.Timeout(), errors.Is(err, context.DeadlineExceeded):
		return diagnosis{code: Stalled, temporary: true}, true
	case interruptedPattern.MatchString(err.Error()):
		return diagnosis{code: Lost, temporary: true}, true
	}
	return diagnosis{}, false
}

// isTLSError reports whether the server's identity or protocol is the problem.
func isTLSError(err error) bool {
	var (
		record      tls.RecordHeaderError
		certificate *tls.CertificateVerificationError
		authority   x509.UnknownAuthorityError
		hostname    x509.HostnameError
		invalid     x509.CertificateInvalidError
		alert       tls.AlertError
	)
	return errors.As(err, &record) || errors.As(err, &certificate) || errors.As(err, &authority) || errors.As(err, &hostname) ||
		errors.As(err, &invalid) || errors.As(err, &alert) || strings.Contains(err.Error(), "server gave HTTP response to HTTPS client")
}

// diagnoseStatus interprets an HTTP status without a more specific error code.
func diagnoseStatus(code int) diagnosis {
	switch {
	case code == http.StatusUnauthorized:
		return diagnosis{code: Credentials}
	case code == http.StatusForbidden:
		return diagnosis{code: Permission}
	case code == http.StatusNotFound:
		return diagnosis{code: NotFound}
	case code == http.StatusConflict, code == http.StatusRequestTimeout:
		return diagnosis{code: Server, temporary: true}
	case code == http.StatusPreconditionFailed:
		return diagnosis{code: Exists}
	case code == http.StatusTooManyRequests, code == http.StatusServiceUnavailable:
		return diagnosis{code: Throttled, temporary: true}
	case code == http.StatusInsufficientStorage:
		return diagnosis{code: NoSpace}
	case code == http.StatusNotImplemented:
		return diagnosis{code: Refused}
	case code >= 500:
		return diagnosis{code: Server, temporary: true}
	}
	return diagnosis{code: Refused}
}

// blameClockSkew reports a clock problem instead of an authentication or permission error if the clocks differ too much
// for any signature to be valid.
func (t *transport) blameClockSkew(v diagnosis) diagnosis {
	skew := time.Duration(t.skew.Load())
	if skew.Abs() < maxSkew || v.code != Credentials && v.code != Permission && v.code != Clock {
		return v
	}
	direction := "ahead of"
	if skew < 0 {
		direction = "behind"
	}
	return diagnosis{code: Clock, text: fmt.Sprintf("it is %s %s the store's", skew.Abs().Round(time.Second), direction)}
}
