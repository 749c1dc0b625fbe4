package api

import (
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/wire"
)

// requestCounters counts responses. The label is the route's pattern, so that clients cannot create time series.
type requestCounters struct {
	total   *prometheus.CounterVec
	seconds *prometheus.HistogramVec
	streams prometheus.Gauge
}

func newRequestCounters() requestCounters {
	total := metricRequests
	seconds := metricAPISeconds
	streams := metricStreams
	buckets := []float64{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 1, 5}
	return requestCounters{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{Name: total.Name, Help: total.Help}, total.Labels),
		seconds: prometheus.NewHistogramVec(
			prometheus.HistogramOpts{Name: seconds.Name, Help: seconds.Help, Buckets: buckets}, seconds.Labels),
		streams: prometheus.NewGauge(prometheus.GaugeOpts{Name: streams.Name, Help: streams.Help}),
	}
}

const (
	noRoute     = "none" // the label for an unknown path or method
	eventsRoute = "GET /cluster/events"
)

// countRequests is the router's middleware. It writes error responses itself, so that it can count their status.
func (s *Server) countRequests() echo.MiddlewareFunc {
	timed := map[string]bool{} // false for a stream or a worker's request, whose duration is up to the client
	for _, rt := range s.routes {
		timed[rt.name()] = rt.stream == nil && rt.Role != wire.Worker
	}
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			method := c.Request().Method
			if method == http.MethodHead || (method == http.MethodOptions && isHealthPath(c.Path())) {
				method = http.MethodGet
			}
			route := method + " " + c.Path()
			if _, known := timed[route]; !known {
				route = noRoute
			}
			if route == eventsRoute {
				s.requests.streams.Inc()
				defer s.requests.streams.Dec()
			}
			started := time.Now()
			serve := next
			if route == noRoute { // Server.admit rate-limits known routes
				if err := s.checkRate(c.Request(), Identity{}, wire.None); err != nil {
					serve = func(echo.Context) error { return err }
				}
			}
			if err := serve(c); err != nil {
				c.Error(err)
			}
			s.requests.total.WithLabelValues(route, strconv.Itoa(c.Response().Status)).Inc()
			if took := time.Since(started); timed[route] {
				s.requests.seconds.WithLabelValues(route).Observe(took.Seconds())
			}
			return nil
		}
	}
}
