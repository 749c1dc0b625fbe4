package firehose

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"connectrpc.com/connect"
	"golang.org/x/time/rate"

	"roundtable/internal/metrics"
	"roundtable/node/reader/internal/block"
)

// Server serves a block.Source over gRPC. Its methods are safe for concurrent use.
type Server struct {
	cfg         Config
	limits      Limits
	log         *slog.Logger
	http        *http.Server
	routes      map[string]route
	errorWriter *connect.ErrorWriter
	compressors map[string]*sync.Pool // by encoding
	packed      packedMessages
	relayers    relayers
	firstID     atomic.Pointer[block.ID] // cached once the first block is final
	readErrors  rate.Sometimes

	draining   context.Context // canceled when Drain starts
	startDrain context.CancelFunc
	reauthMu   sync.RWMutex

	mu        sync.Mutex
	calls     map[*call]struct{}
	streams   quota
	closed    bool
	streaming sync.WaitGroup // the calls that count as streams
	running   sync.WaitGroup // all calls

	connections                  atomic.Int64
	opened, blocks, undos, bytes atomic.Uint64
	refused                      metrics.Tally
}

// NewServer returns a server that does nothing until Serve is called.
func NewServer(cfg Config) *Server {
	limits := cfg.Limits.withDefaults()
	s := &Server{
		cfg: cfg, limits: limits, log: cmp.Or(cfg.Log, slog.New(slog.DiscardHandler)),
		errorWriter: connect.NewErrorWriter(),
		compressors: map[string]*sync.Pool{
			"gzip": {New: func() any { return newGzipWriter() }}, "zstd": {New: func() any { return newZstdWriter() }},
		},
		packed:     packedMessages{messages: map[string]weak.Pointer[block.Shared[bytes.Buffer]]{}},
		relayers:   relayers{disconnects: map[uint32]time.Time{}},
		readErrors: rate.Sometimes{Interval: time.Minute},
		calls:      map[*call]struct{}{},
		streams:    quota{limit: limits.Streams},
	}
	s.draining, s.startDrain = context.WithCancel(context.Background())
	s.routes = s.newRoutes()
	if span, _ := cfg.Source.Span(); cfg.Restarted {
		s.relayers.recordDisconnect(span.Final.Number())
	}
	for _, reason := range reasons {
		s.refused.Add(reason, 0)
	}
	var protocols http.Protocols
	protocols.SetHTTP1(true) // for the health check, and to tell curl and browsers what this port is
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	s.http = &http.Server{
		Handler: http.HandlerFunc(s.serveHTTP), Protocols: &protocols, ConnState: s.trackConnection,
		MaxHeaderBytes: maxHeader, ReadTimeout: requestTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelDebug), // mostly failed handshakes
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: limits.Streams + minCalls, MaxReadFrameSize: 16 << 10,
			MaxReceiveBufferPerConnection: 64 << 10, MaxReceiveBufferPerStream: 64 << 10,
			SendPingTimeout: pingInterval, PingTimeout: limits.SendTimeout,
			// A stream cannot be reset while the socket itself is full.
			WriteByteTimeout: 2 * limits.SendTimeout,
		},
	}
	return s
}

// Serve accepts connections and closes l when it returns. It returns nil after Drain or Close. Without Config.TLS, l
// may yield both plain connections and *tls.Conn.
func (s *Server) Serve(l net.Listener) error {
	if s.cfg.TLS != nil {
		l = tls.NewListener(l, withHTTP2(s.cfg.TLS))
	}
	var recheck sync.WaitGroup
	defer recheck.Wait()
	done := make(chan struct{})
	defer close(done)
	recheck.Go(func() {
		for tick := time.Tick(recheckInterval); ; {
			select {
			case <-tick:
				s.Reauthorize()
			case <-done:
				return
			}
		}
	})
	if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve gRPC: %w", err)
	}
	return nil
}

// withHTTP2 makes a TLS configuration offer HTTP/2, including per-client configurations.
func withHTTP2(c *tls.Config) *tls.Config {
	c = c.Clone()
	c.NextProtos = []string{"h2", "http/1.1"}
	if choose := c.GetConfigForClient; choose != nil {
		c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := choose(hello)
			if chosen == nil || err != nil {
				return nil, err
			}
			return withHTTP2(chosen), nil
		}
	}
	return c
}

func (s *Server) trackConnection(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		if s.connections.Add(1) > int64(s.limits.Connections) {
			s.refuse(ReasonConnections, conn.RemoteAddr().String())
			conn.Close()
		}
	case http.StateClosed:
		s.connections.Add(-1)
	}
}

// Reauthorize ends the running calls whose credentials Authorize no longer accepts. Call it when tokens have changed;
// the server also does so every five seconds.
func (s *Server) Reauthorize() {
	s.reauthMu.Lock()
	defer s.reauthMu.Unlock()
	for _, c := range s.runningCalls() {
		if c.revoked {
			continue
		}
		if err := s.authorize(c); err != nil {
			c.revoked = true
			s.refuse(ReasonRevoked, c.address)
			c.cancel(err)
		}
	}
}

func (s *Server) runningCalls() []*call {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.calls))
}

// Drain stops the server gracefully; call it after the Source's last block. It refuses new streams, and lets running
// ones send their remaining blocks and end with Unavailable. If ctx ends first, it aborts them and returns an error.
// Either way the server is closed, and no longer uses the Source.
func (s *Server) Drain(ctx context.Context) error {
	s.mu.Lock()
	s.startDrain()
	s.mu.Unlock()

	drained := make(chan struct{})
	go func() {
		s.streaming.Wait()
		close(drained)
	}()
	var err error
	select {
	case <-drained:
	case <-ctx.Done():
		if n := s.Status().Streams; n > 0 {
			err = fmt.Errorf("%d streams had not received all blocks: %w", n, context.Cause(ctx))
		}
	}
	s.endCalls()
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	_ = s.http.Shutdown(grace) // Close deals with the connections that remain
	s.Close()
	<-drained
	return err
}

// Close closes all connections immediately, and returns when the server no longer uses the Source.
func (s *Server) Close() {
	s.endCalls()
	_ = s.http.Close() // only closing the listener can fail, and we are done with it
	s.running.Wait()
}

func (s *Server) endCalls() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.startDrain()
	for c := range s.calls {
		c.cancel(errStopping())
	}
}

func (s *Server) count(step Step) {
	s.blocks.Add(1)
	if step == Undo {
		s.undos.Add(1)
	}
}

// Status returns the current state and the counters.
func (s *Server) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Status{
		Connections: int(s.connections.Load()), Streams: s.streams.used, MaxStreams: s.streams.limit,
		Relayers: int(s.relayers.open.Load()),
		Draining: s.draining.Err() != nil, Opened: s.opened.Load(),
		Blocks: s.blocks.Load(), Undos: s.undos.Load(), Bytes: s.bytes.Load(), Refused: s.refused.Read(),
	}
}
