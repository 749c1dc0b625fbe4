package public

import (
	"cmp"
	"container/list"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"roundtable/cluster/health"
	"roundtable/internal/metrics"
	"roundtable/internal/netutil"
	"roundtable/internal/pace"
	"roundtable/internal/panics"
)

// Limits of a request.
const (
	defaultMaxBody = 2 << 20 // bytes, as in nodeos
	maxHeader      = 8 << 10 // bytes
	smallBody      = 64 << 10
	maxLargeBodies = 32 // bodies of at least smallBody held in memory concurrently

	headerTimeout = 10 * time.Second
	readTimeout   = 30 * time.Second // for the whole request
	idleTimeout   = 75 * time.Second
)

// HealthPath returns 200 while the local node is serving public requests, and otherwise 503 with the reason. On a
// member with a signing key, overload also causes a 503.
const HealthPath = "/v1/health"

// Settings may change while the server runs.
type Settings struct {
	Paths       []string      // additional paths; those that CheckPath refuses are ignored
	Origin      string        // the allowed CORS origin; "*" for all, "" for none
	Headers     string        // the allowed request headers, as a CORS list
	Credentials bool          // whether web pages may send cookies
	MaxAge      time.Duration // how long a browser may cache a preflight; 0 leaves it to the browser
	MaxBody     int64         // request body limit in bytes; 0 means 2 MiB
	Connections int           // how many connections are served at a time; new ones replace idle ones
	Timeout     time.Duration // for the node to respond, and for the client to read the response
	Cache       int64         // bytes of cached responses; 0 disables the cache

	// RetryTimeout replaces a shorter Timeout for a transaction that nodeos may hold until its block is irreversible.
	RetryTimeout time.Duration
}

func (s Settings) timeoutFor(path string) time.Duration {
	if path == retryPath {
		return max(s.Timeout, s.RetryTimeout)
	}
	return s.Timeout
}

// corsHeaders are sent with every response, not only preflights, as in nodeos. The validator that grades producers'
// endpoints expects them in get_info.
func (s Settings) corsHeaders() http.Header {
	if s.Origin == "" {
		return nil
	}
	header := http.Header{"Access-Control-Allow-Origin": {s.Origin}}
	if s.Headers != "" {
		header.Set("Access-Control-Allow-Headers", s.Headers)
	}
	if s.MaxAge > 0 {
		header.Set("Access-Control-Max-Age", strconv.FormatInt(int64(s.MaxAge/time.Second), 10))
	}
	if s.Credentials {
		header.Set("Access-Control-Allow-Credentials", "true")
	}
	return header
}

// Config connects a Server to its node and to the other members. The functions must not block.
type Config struct {
	Self     string                              // this member's id
	Node     string                              // host:port of nodeos' API, as in its http-server-address
	Requests int                                 // concurrent requests to the node; others wait
	Running  func() bool                         // whether the node is running and not stopping; called per request
	Watch    func() (Condition, <-chan struct{}) // the channel is closed when the condition may have changed
	Settings func() Settings                     // called about once a second
	Log      *slog.Logger

	// Substitutes returns the members that may answer a request for a path, best first. producing is set if the local
	// node could answer but should be spared the load. It defaults to Members.
	Substitutes func(path string, producing bool) []health.Substitute
	// Members returns the host:port of the public APIs that may answer any request. It may be nil.
	Members func() []string

	// Fallback reports whether the node may be queried while not ready, if no member responds.
	Fallback func() bool

	// Producing reports whether the node is producing blocks or is about to. Other members serve public requests
	// meanwhile, if they can. It is called for each request. It is nil if the member has no signing key.
	Producing func() bool
}

func (c Config) substitutes(string, bool) (list []health.Substitute) {
	if c.Members != nil {
		for _, address := range c.Members() {
			list = append(list, health.Substitute{Address: address, HasAllBlocks: true})
		}
	}
	return list
}

// rules are the settings, prepared for use by requests.
type rules struct {
	Settings
	paths paths
	cors  http.Header
}

// Server serves the public API.
type Server struct {
	cfg          Config
	closedReason atomic.Pointer[string] // why the node is not ready; nil if it is
	rules        atomic.Pointer[rules]
	relay        *relay
	connections  connections
	largeBodies  chan struct{} // semaphore

	cache   cache
	flights singleflight.Group
	final   atomic.Uint32 // number of the node's last irreversible block

	outcomes metrics.Tally
	seconds  *metrics.Histogram
}

// New returns a Server that treats the node as not synced until Serve finds it ready.
func New(cfg Config) *Server {
	if cfg.Substitutes == nil {
		cfg.Substitutes = cfg.substitutes
	}
	s := &Server{
		cfg:         cfg,
		connections: connections{open: map[net.Conn]*list.Element{}},
		largeBodies: make(chan struct{}, maxLargeBodies),
		seconds:     metrics.NewHistogram(metrics.LatencyBuckets),
	}
	for _, outcome := range outcomes {
		s.outcomes.Add(outcome, 0)
	}
	s.closedReason.Store(new(notSynced))
	s.configure(cfg.Settings())
	s.relay = newRelay(s)
	return s
}

func (s *Server) configure(set Settings) {
	s.cache.setLimit(set.Cache)
	set.MaxBody = cmp.Or(set.MaxBody, defaultMaxBody)
	s.rules.Store(&rules{set, newAllowList(set.Paths), set.corsHeaders()})
}

// Serve serves l until ctx is done, then closes it. Requests in progress get a short grace period. Call it once.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler:           s,
		MaxHeaderBytes:    maxHeader,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      readTimeout + writeGrace, // for net/http's own responses; ServeHTTP sets its own deadline
		IdleTimeout:       idleTimeout,
		ErrorLog:          slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
		ConnContext:       s.accept,
		ConnState: func(conn net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				s.connections.remove(conn)
			}
		},
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	open, stop := context.WithCancel(context.WithoutCancel(ctx)) // keep using the node for the last requests
	defer stop()
	s.refreshGate()
	watching.Go(func() {
		defer panics.Recover(ctx)
		s.watch(open)
	})
	defer s.relay.upstreams.closeIdle(0)
	served := make(chan error, 1)
	go func() {
		defer panics.Recover(ctx)
		served <- server.Serve(pace.Listener(netutil.RetryingListener(l, s.cfg.Log)))
	}()
	select {
	case err := <-served:
		return fmt.Errorf("publicapi: %w", err)
	case <-ctx.Done():
	}
	return s.shutDown(open, server)
}

type connKey struct{}

func (s *Server) accept(ctx context.Context, conn net.Conn) context.Context {
	for _, evicted := range s.connections.add(conn, s.rules.Load().Connections) {
		s.outcomes.Add(tooManyConnections.outcome, 1)
		evicted.Close()
	}
	return context.WithValue(ctx, connKey{}, conn)
}

// ServeHTTP serves one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	set := s.rules.Load()
	maps.Copy(w.Header(), set.cors)
	path, allowed := set.paths.canonical(r.URL)
	var resp response
	switch {
	case r.URL.Path == HealthPath:
		w.Header().Set("Cache-Control", "no-store")
		resp = s.health(set)
	case !allowed:
		resp = s.refuse(unknownPath)
	case r.Method == http.MethodPost || r.Method == http.MethodGet || r.Method == http.MethodHead:
		s.proxy(w, r, path, set)
		return
	case r.Method == http.MethodOptions:
		resp = response{status: http.StatusOK, contentType: jsonType, body: []byte("{}")}
	default:
		w.Header().Set("Allow", "GET, HEAD, POST, OPTIONS")
		resp = s.refuse(wrongMethod)
	}
	resp.write(w, time.Now().Add(set.Timeout))
}

func (s *Server) proxy(w http.ResponseWriter, r *http.Request, path string, set *rules) {
	began := time.Now()
	if conn, ok := r.Context().Value(connKey{}).(net.Conn); ok { // absent under another http.Server
		if !s.connections.acquire(conn, set.Connections) {
			w.Header().Set("Connection", "close")
			s.refuse(tooManyConnections).write(w, began.Add(set.Timeout))
			return
		}
		defer s.connections.release(conn)
	}
	body, release, err := s.readBody(w, r, set.MaxBody)
	defer release()
	deadline := time.Now().Add(set.timeoutFor(path))
	if err != nil {
		w.Header().Set("Connection", "close") // otherwise net/http would wait for the rest of the body
		s.refuse(bodyRefusal(err, r.ContentLength)).write(w, deadline)
		return
	}
	q := query{path: path, body: body, read: set.paths[path], deadline: deadline}
	q.forwarded = r.Header.Get(forwardedHeader) != ""
	q.shed = q.forwarded && r.Header.Get(shedHeader) != ""
	s.respond(r.Context(), q, set).write(w, deadline)
	s.seconds.Observe(time.Since(began))
}

// readBody reads a request's body. Call release when it is no longer needed.
func (s *Server) readBody(w http.ResponseWriter, r *http.Request, limit int64) (body []byte, release func(), _ error) {
	release = func() {}
	if r.ContentLength == 0 {
		return nil, release, nil
	}
	if r.ContentLength > 0 && r.ContentLength < min(smallBody, limit) {
		body = make([]byte, r.ContentLength)
		_, err := io.ReadFull(r.Body, body)
		return body, release, err
	}
	bounded := http.MaxBytesReader(w, r.Body, limit)
	body, err := io.ReadAll(io.LimitReader(bounded, smallBody))
	if err != nil || len(body) < smallBody {
		return body, release, err
	}
	select {
	case s.largeBodies <- struct{}{}:
		release = func() { <-s.largeBodies }
	default:
		return nil, release, errBusy
	}
	rest, err := io.ReadAll(bounded)
	return append(body, rest...), release, err
}

func (s *Server) health(set *rules) response {
	status := http.StatusOK
	problem := cmp.Or(s.Closed(), s.overload(set))
	if problem != "" {
		status = http.StatusServiceUnavailable
	}
	return response{status: status, contentType: "text/plain; charset=utf-8", body: []byte(cmp.Or(problem, "ok") + "\n")}
}

// hasSigningKey reports whether the member can sign blocks, so its node needs spare capacity.
func (s *Server) hasSigningKey() bool { return s.cfg.Producing != nil }

// overload returns why a load balancer should avoid a node that may have to produce, or "". A member without a key
// never reports overload: such members share the load, so they would all drop out together.
func (s *Server) overload(set *rules) string {
	if !s.hasSigningKey() {
		return ""
	}
	if open, busy := s.connections.count(); open > 0 && busy >= set.Connections {
		return "overloaded: all connections are busy"
	}
	if s.relay.congested() {
		return "overloaded: requests wait more than " + maxQueueTime.String() + " for the node"
	}
	return ""
}

// Metrics holds the server's state and its counters since startup.
type Metrics struct {
	Closed      string // why the local node is not serving public requests; empty if it is
	Connections int64
	Requests    map[string]uint64 // by outcome
	Seconds     metrics.Distribution
}

// Metrics returns the current values.
func (s *Server) Metrics() Metrics {
	open, _ := s.connections.count()
	return Metrics{Closed: s.Closed(), Connections: int64(open), Requests: s.outcomes.Read(), Seconds: s.seconds.Read()}
}
