package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/metrics"
	"roundtable/internal/netutil"
	"roundtable/internal/pace"
)

// Limits of one request.
const (
	maxBody           = 64 << 10         // bytes
	maxHeader         = 16 << 10         // bytes
	maxMemberResponse = 1 << 20          // bytes
	maxWait           = time.Hour        // for ?wait=
	headerTimeout     = 5 * time.Second  // to receive the header
	readTimeout       = 10 * time.Second // to receive the whole request
	writeTimeout      = 10 * time.Second // to send the response
	idleTimeout       = 2 * time.Minute  // between two requests
	proposeTimeout    = 10 * time.Second // to commit a change
	memberTimeout     = time.Second      // for another member to respond
	leaderTimeout     = time.Second      // for a leader to be known; longer than an election
	shutdownTimeout   = 3 * time.Second  // for requests in progress when the server stops
)

// Server serves the API. Its only state is caches, rate limits and counters.
type Server struct {
	cfg           Config
	source        *source
	status        *status.Evaluator
	routes        []Route
	handler       http.Handler
	registry      *prometheus.Registry
	scrape        http.Handler
	limiters      limiters
	connections   connections
	streams       streams
	tokenLane     *pace.Lane // see lane.go
	anonymousLane *pace.Lane
	refusals      metrics.Tally
	requests      requestCounters
	transfers     resultCache[wire.LeaderMoved]
	localRestores resultCache[uint64]
	joinAlarms    *rate.Limiter
	stopping      atomic.Bool // set by Drain, never cleared
	caughtUp      atomic.Bool // set by noteCaughtUp
}

// New returns a Server. It starts nothing.
func New(cfg Config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{
		cfg: cfg.withDefaults(), status: cfg.Status, registry: prometheus.NewRegistry(),
		tokenLane: pace.NewLane(), anonymousLane: pace.NewLane(),
		joinAlarms:  rate.NewLimiter(rate.Every(joinAlarmInterval), 1),
		connections: connections{clientOf: map[net.Conn]string{}, perClient: map[string]int{}},
	}
	s.source, s.routes = newSource(&s.cfg), s.builtInRoutes()
	extensions := s.cfg.extensions()
	if err := checkExtensions(extensions, s.routes); err != nil {
		return nil, err
	}
	if s.status == nil {
		var err error
		if s.status, err = s.source.evaluator(); err != nil {
			return nil, err
		}
	}
	if err := s.registerMetrics(); err != nil {
		return nil, err
	}
	for _, e := range extensions {
		if err := s.extend(e); err != nil {
			return nil, fmt.Errorf("api: extension %q: %w", e.Name, err)
		}
	}
	for _, reason := range refusalReasons {
		s.refusals.Add(reason, 0)
	}
	s.handler = s.router()
	return s, nil
}

// extend adds an extension's routes and metrics, and checks that the evaluator has its alerts.
func (s *Server) extend(e Extension) error {
	for _, t := range e.Alerts.Types {
		if !slices.Contains(s.status.Types(), t) {
			return hint.With(fmt.Errorf("the alert %q is not in Config.Status", t.Code),
				"pass the same Config to NewEvaluator")
		}
	}
	s.routes = append(s.routes, e.Routes...)
	if e.Metrics == nil {
		return nil
	}
	return s.registry.Register(e.Metrics)
}

func (s *Server) state() *fsm.State {
	state, _ := s.cfg.Cluster.View()
	return state
}

// Alerts returns the current alerts, most severe first. It is safe for concurrent use.
func (s *Server) Alerts() []wire.Alert { return s.status.Alerts() }

// Registry returns the registry that GET /metrics serves.
func (s *Server) Registry() *prometheus.Registry { return s.registry }

// Routes returns the built-in routes and those of the extensions.
func (s *Server) Routes() []Route { return slices.Clone(s.routes) }

// ServeHTTP serves one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// Drain prepares for a shutdown: the manager reports that it is not ready and refuses changes, but still serves reads.
// It is safe for concurrent use.
func (s *Server) Drain() { s.stopping.Store(true) }

// Serve serves requests and runs the alert evaluator until ctx is done. Requests in progress then have a few seconds to
// finish, and those waiting for an operation get a 202 immediately. Serve closes the listeners, and returns nil after a
// clean shutdown.
//
// Clients of a listener from ListenLocal need no token. A TLS listener must verify any certificate that a client
// presents (security.CertManager.API). Below its TLS, a port needs a pace.Listener, or requests can delay signing.
func (s *Server) Serve(ctx context.Context, listeners ...net.Listener) error {
	srv := &http.Server{
		Handler: s, MaxHeaderBytes: maxHeader,
		ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, IdleTimeout: idleTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx }, ConnContext: withLocalUser, ConnState: s.connState,
		ErrorLog: slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
	}
	var evaluator sync.WaitGroup
	defer evaluator.Wait()
	evaluating, stop := context.WithCancel(ctx)
	defer stop()
	evaluator.Go(func() { s.status.Run(evaluating) })
	served := make(chan error, len(listeners))
	for _, l := range listeners {
		go func() { served <- srv.Serve(netutil.RetryingListener(l, s.cfg.Log)) }()
	}
	var failed error
	select {
	case failed = <-served:
		served <- http.ErrServerClosed
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	err := srv.Shutdown(grace)
	if err != nil {
		err = errors.Join(err, srv.Close())
	}
	for range listeners {
		if end := <-served; !errors.Is(end, http.ErrServerClosed) {
			err = errors.Join(err, end)
		}
	}
	return errors.Join(failed, err)
}
