package worker

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/netutil"
)

const (
	tlsHandshake     = 0x16 // the first byte that a TLS client sends
	firstByteTimeout = 5 * time.Second
	maxSilentConns   = 256 // connections that have not sent their first byte
)

// listen serves gRPC until the server is drained, and retries if listening fails.
func (c *child) listen(ctx context.Context) {
	defer c.update(func(s *wire.Reader) { s.ListenError = "" })
	for c.job.Load().Listen != "" {
		listener, err := c.openListener(ctx)
		if err == nil {
			c.update(func(s *wire.Reader) {
				s.Listen = listener.Addr().String()
				s.ListenError = ""
			})
			c.log.Info("serving gRPC", "address", listener.Addr().String())
			err = c.server.Serve(listener)
			c.update(func(s *wire.Reader) { s.Listen = "" })
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		if c.update(func(s *wire.Reader) { s.ListenError = err.Error() }) {
			c.log.Error("cannot serve gRPC: still reading blocks", logkey.Err, err)
		}
		if clock.Sleep(ctx, retryInterval) != nil {
			return
		}
	}
}

func (c *child) openListener(ctx context.Context) (net.Listener, error) {
	config, err := c.certificates.server()
	if err != nil {
		return nil, err
	}
	job := c.job.Load()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", job.Listen)
	if err != nil {
		return nil, err
	}
	listener = netutil.RetryingListener(listener, c.log)
	switch {
	case config == nil:
		return listener, nil
	case job.TLS:
		return tls.NewListener(listener, config), nil
	}
	return newMixedListener(listener, config), nil
}

// mixedListener accepts plaintext and TLS connections on one port. Members need TLS to identify themselves, even if
// clients do not use it.
type mixedListener struct {
	net.Listener
	config   *tls.Config
	accepted chan accepted
	closed   context.Context
	close    context.CancelFunc
}

type accepted struct {
	conn net.Conn
	err  error
}

func newMixedListener(inner net.Listener, config *tls.Config) *mixedListener {
	l := &mixedListener{Listener: inner, config: config, accepted: make(chan accepted)}
	l.closed, l.close = context.WithCancel(context.Background())
	go l.run()
	return l
}

func (l *mixedListener) run() {
	silent := make(chan struct{}, maxSilentConns)
	for l.closed.Err() == nil {
		conn, err := l.Listener.Accept()
		if err != nil {
			l.deliver(accepted{err: err}) // the server decides whether to continue
			continue
		}
		silent <- struct{}{}
		go func() {
			defer func() { <-silent }()
			if classified := l.classify(conn); classified == nil || !l.deliver(accepted{conn: classified}) {
				conn.Close()
			}
		}()
	}
}

// classify detects TLS from the first byte. It returns nil if the client sends nothing.
func (l *mixedListener) classify(conn net.Conn) net.Conn {
	peeked := &peekedConn{conn, bufio.NewReaderSize(conn, 0)}
	_ = conn.SetReadDeadline(time.Now().Add(firstByteTimeout)) // on failure the read fails too
	first, err := peeked.reader.Peek(1)
	_ = conn.SetReadDeadline(time.Time{})
	switch {
	case err != nil:
		return nil
	case first[0] == tlsHandshake:
		return tls.Server(peeked, l.config)
	}
	return peeked
}

func (l *mixedListener) deliver(a accepted) bool {
	select {
	case l.accepted <- a:
		return true
	case <-l.closed.Done():
		return false
	}
}

func (l *mixedListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

func (l *mixedListener) Close() error {
	l.close()
	return l.Listener.Close()
}

type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c *peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
