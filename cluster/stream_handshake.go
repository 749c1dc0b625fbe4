package cluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// A stream begins with the dialer's hello: one byte for the stream's kind, then three names, each with a one-byte
// length prefix: the dialer, the member it wants to reach ("" if unknown), and the group's id ("" if it has none yet).
// The answer is one byte: 0 accepts the stream; any other value is the length of the rejection reason that follows,
// after which the stream is closed. A stream that only asks for the group is answered with 0 and the group's id, and is
// then closed.
//
// The group's id is generated when the group is founded, and adopted by each added member. It separates clusters that
// reach each other by mistake: a manager that lost its disk and founded a new group must never replicate to the old
// one.
const (
	kindRaft    = 'R'
	kindForward = 'F'
	kindGroup   = 'G'
	maxName     = 128

	helloTimeout = 2 * time.Second
)

type hello struct {
	kind            byte
	from, to, group string
}

func writeHello(w io.Writer, h hello) error {
	b := []byte{h.kind}
	for _, s := range []string{h.from, h.to, h.group} {
		if len(s) > maxName {
			return fmt.Errorf("hello: name is too long (%d bytes)", len(s))
		}
		b = append(append(b, byte(len(s))), s...)
	}
	_, err := w.Write(b)
	return err
}

// readName reads a length-prefixed name.
func readName(r io.Reader) (string, error) {
	var b [maxName]byte
	if _, err := io.ReadFull(r, b[:1]); err != nil {
		return "", err
	}
	n := int(b[0])
	if n > maxName {
		return "", fmt.Errorf("name is too long (%d bytes)", n)
	}
	_, err := io.ReadFull(r, b[:n])
	return string(b[:n]), err
}

func readHello(r io.Reader) (hello, error) {
	var h hello
	var b [1]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return h, err
	}
	h.kind = b[0]
	if h.kind != kindRaft && h.kind != kindForward && h.kind != kindGroup {
		return h, fmt.Errorf("a stream of unknown kind %d", h.kind)
	}
	for _, s := range []*string{&h.from, &h.to, &h.group} {
		name, err := readName(r)
		if err != nil {
			return h, err
		}
		*s = name
	}
	if h.from == "" {
		return h, errors.New("the stream has no sender")
	}
	return h, nil
}

func writeWelcome(w io.Writer, refusal error) error {
	if refusal == nil {
		_, err := w.Write([]byte{0})
		return err
	}
	reason := refusal.Error()
	reason = reason[:min(len(reason), 255)]
	_, err := w.Write(append([]byte{byte(len(reason))}, reason...))
	return err
}

func readWelcome(r io.Reader) error {
	var b [256]byte
	if _, err := io.ReadFull(r, b[:1]); err != nil {
		return err
	}
	n := int(b[0])
	if n == 0 {
		return nil
	}
	if _, err := io.ReadFull(r, b[1:1+n]); err != nil {
		return err
	}
	return &refusedError{string(b[1 : 1+n])}
}

type refusedError struct{ reason string }

// Error includes the peer's reason.
func (e *refusedError) Error() string { return "refused by the peer: " + e.reason }

// certifiedMember returns the member named by the stream's certificate; "" for a plain stream.
func certifiedMember(conn net.Conn) string {
	t, ok := conn.(*tls.Conn)
	if !ok {
		return ""
	}
	if certs := t.ConnectionState().PeerCertificates; len(certs) > 0 {
		return certs[0].Subject.CommonName
	}
	return ""
}
