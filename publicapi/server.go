package publicapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"roundtable/meter"
)

// Bounds of one request.
const (
	maxBody    = 2 << 20          // bytes, unless Settings.MaxBody says otherwise; nodeos' default
	maxHeader  = 8 << 10          // bytes
	headerTime = 10 * time.Second // to send the header
	readTime   = 30 * time.Second // to send all of it
	writeTime  = 2 * time.Minute  // from the header to the end of the answer
	idleTime   = 75 * time.Second // between two requests of a connection
	closeTime  = 3 * time.Second  // for requests under way when the server stops

	smallBody   = 64 << 10 // bytes; of larger ones only a few are held at a time
	largeBodies = 32
)

const allowOrigin = "Access-Control-Allow-Origin"

// HealthPath answers 200 while the local node answers the public, and 503 with the reason while it does not.
const HealthPath = "/v1/health"

// Settings may change while the server runs.
type Settings struct {
	Paths       []string      // further paths; those that CheckPath refuses are left out
	Origin      string        // of web pages that may read the answers; "*": all, "": none
	Headers     string        // request headers that those pages may send, as a CORS list
	Credentials bool          // whether they may send cookies
	MaxAge      time.Duration // that a browser may keep a preflight's answer; 0: the browser's default
	MaxBody     int64         // bytes of a request's body; 0: 2 MiB
	Connections int           // at a time
	Timeout     time.Duration // for the node to answer, and for the client to read the answer
	Cache       int64         // bytes of answers that are kept; 0: none
}

// Config connects a Server to its node and to the other members. All but Members and Producing is required. The functions must not block.
type Config struct {
	Self     string                              // this member's id
	Node     string                              // host:port of nodeos' API, as in its http-server-address
	Requests int                                 // that the node gets at a time; others wait
	Running  func() bool                         // whether the node runs and nobody has asked it to stop; called for each request
	Watch    func() (Condition, <-chan struct{}) // and a channel that is closed when it may have changed
	Members  func() []string                     // host:port of fit members' public APIs, the best first; nil: there are none
	Settings func() Settings                     // those in force; called about once a second
	Now      func() time.Time
	Log      *slog.Logger

	// Producing reports whether the node produces blocks now or soon. Other members answer the public meanwhile, if
	// they can. It is called for each request; nil: never.
	Producing func() bool
}

// rules are the settings as requests need them.
type rules struct {
	Settings
	paths  paths
	fields []field // added to every response
}

// Server answers the public.
type Server struct {
	cfg   Config
	gate  gate
	rules atomic.Pointer[rules]
	relay *relay
	large chan struct{}

	overdue chan struct{} // closed at the end of the shutdown period

	cache   cache
	flights singleflight.Group // equal reads under way
	final   atomic.Uint32      // number of the node's last irreversible block

	outcomes    meter.Tally
	seconds     *meter.Histogram
	connections atomic.Int64
}

// New makes a Server that is closed until Serve has seen the node synced.
func New(cfg Config) *Server {
	if cfg.Members == nil {
		cfg.Members = func() []string { return nil }
	}
	if cfg.Producing == nil {
		cfg.Producing = func() bool { return false }
	}
	s := &Server{cfg: cfg, large: make(chan struct{}, largeBodies), overdue: make(chan struct{}), seconds: meter.NewHistogram(meter.Latencies)}
	for _, outcome := range outcomes {
		s.outcomes.Add(outcome, 0)
	}
	why := "the node is not synced yet"
	s.gate.closed.Store(&why)
	s.configure(cfg.Settings())
	s.relay = newRelay(s)
	return s
}

func (s *Server) configure(set Settings) {
	s.cache.bound(set.Cache)
	set.MaxBody = cmp.Or(set.MaxBody, maxBody)
	s.rules.Store(&rules{set, allow(set.Paths), set.cors()})
}

// Serve answers on a listener until ctx ends, and closes it. Requests in progress then get a short time. Call it once.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler: s, ReadHeaderTimeout: headerTime, ReadTimeout: readTime, WriteTimeout: writeTime, IdleTimeout: idleTime, MaxHeaderBytes: maxHeader, ConnState: watchState,
		ErrorLog: slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
	}
	var watching sync.WaitGroup
	watching.Go(func() { s.watch(ctx) })
	defer watching.Wait()
	defer s.relay.close()
	served := make(chan error, 1)
	go func() { served <- server.Serve(&limited{l, s}) }()
	select {
	case err := <-served:
		return fmt.Errorf("publicapi: %w", err)
	case <-ctx.Done():
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
	defer cancel()
	context.AfterFunc(closing, func() { close(s.overdue) })
	if err := server.Shutdown(closing); err != nil {
		return server.Close() // what a slow client still waited for
	}
	return nil
}

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	set := s.rules.Load()
	for _, f := range set.fields {
		w.Header().Set(f.name, f.value)
	}
	if r.URL.Path == HealthPath {
		s.health(w)
		return
	}
	path, known := set.paths.canonical(r.URL)
	switch {
	case !known:
		s.refuse(unknownPath).write(w)
		return
	case r.Method == http.MethodOptions:
		preflight(w)
		return
	case r.Method != http.MethodPost && r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD, POST, OPTIONS")
		s.refuse(wrongMethod).write(w)
		return
	}
	body, release, err := s.read(w, r, set.MaxBody)
	defer release()
	if err != nil {
		s.refuse(refusalOf(err)).write(w)
		return
	}
	q := query{path: path, body: body, read: set.paths[path], forwarded: r.Header.Get(forwarded) != "", deadline: time.Now().Add(set.Timeout)}
	a := s.answer(r.Context(), q, set)
	_ = http.NewResponseController(w).SetWriteDeadline(q.writeDeadline()) // if it fails, so does the write
	a.write(w)
	s.seconds.Observe(time.Since(began))
}

// read reads a body. release must be called when it is no longer needed.
func (s *Server) read(w http.ResponseWriter, r *http.Request, limit int64) (body []byte, release func(), err error) {
	release = func() {}
	if r.ContentLength == 0 {
		return nil, release, nil
	}
	bounded := http.MaxBytesReader(w, r.Body, limit)
	body, err = io.ReadAll(io.LimitReader(bounded, smallBody))
	if err != nil || len(body) < smallBody {
		return body, release, err
	}
	select {
	case s.large <- struct{}{}:
		release = func() { <-s.large }
	default:
		return nil, release, errBusy
	}
	rest, err := io.ReadAll(bounded)
	return append(body, rest...), release, err
}

func preflight(w http.ResponseWriter) {
	w.Header().Set("Content-Type", jsonType)
	_, _ = io.WriteString(w, "{}")
}

func (s *Server) health(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	text := "ok"
	if why := cmp.Or(s.Closed(), s.relay.overload()); why != "" {
		text = why
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = io.WriteString(w, text+"\n")
}

// Metrics are counted since the start.
type Metrics struct {
	Closed      string // why the node here does not answer the public; "": it does
	Connections int64
	Requests    map[string]uint64 // by outcome
	Seconds     meter.Distribution
}

// Metrics returns them.
func (s *Server) Metrics() Metrics {
	return Metrics{Closed: s.Closed(), Connections: s.connections.Load(), Requests: s.outcomes.Read(), Seconds: s.seconds.Read()}
}

// errBusy means that too many large bodies are under way.
var errBusy = errors.New("too many large requests are under way")
