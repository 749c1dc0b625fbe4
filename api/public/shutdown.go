package public

import (
	"context"
	"net/http"
	"time"

	"roundtable/internal/clock"
)

const (
	// shutdownTimeout is how long shutDown waits for a pause between requests.
	shutdownTimeout = 3 * time.Second
	// drainTimeout is how long requests may still run after the port closes. During a reload, no new request is
	// accepted for that long.
	drainTimeout     = 500 * time.Millisecond
	idlePollInterval = 2 * time.Millisecond
)

// shutDown stops a server. It keeps accepting requests until none is in progress, so that the port stays closed only as
// long as the next manager takes to open it.
func (s *Server) shutDown(ctx context.Context, server *http.Server) error {
	server.SetKeepAlivesEnabled(false)
	for began := time.Now(); time.Since(began) < shutdownTimeout; {
		if _, busy := s.connections.count(); busy == 0 || clock.Sleep(ctx, idlePollInterval) != nil {
			break
		}
	}
	closing, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if err := server.Shutdown(closing); err != nil {
		return server.Close() // disconnects slow clients
	}
	return nil
}
