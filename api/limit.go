package api

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"

	"golang.org/x/time/rate"

	"roundtable/api/wire"
	"roundtable/internal/pace"
	"roundtable/internal/security"
)

// Rate limits (per second) and burst sizes for one client. An authenticated client is limited by its identity and an
// anonymous client by its address, so an outsider behind an operator's proxy does not use up the operator's quota.
const (
	readRate, readBurst           = 10_000, 2_000
	changeRate, changeBurst       = 20, 40
	workRate, workBurst           = 100, 200 // job claims and reports; high because all workers may share a token
	failureRate, failureBurst     = 10, 20   // failed authentication or authorization; always by address
	handshakeRate, handshakeBurst = 200, 400 // TLS; always by address
)

// Limits on the resources that anonymous clients can hold.
const (
	maxLimiters             = 4096
	maxConnections          = 1024
	maxConnectionsPerClient = 256
)

type limiter struct {
	reads, changes, work, failures, handshakes *rate.Limiter

	place pace.Place
}

// limiters holds the rate limiters of recent clients in two generations. When the young generation is full it replaces
// the old one. A client in neither gets a new limiter.
type limiters struct {
	mu         sync.Mutex
	young, old map[string]*limiter
}

func (ls *limiters) of(client string) *limiter {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l := ls.young[client]; l != nil {
		return l
	}
	l := ls.old[client]
	if l == nil {
		l = &limiter{
			rate.NewLimiter(readRate, readBurst), rate.NewLimiter(changeRate, changeBurst),
			rate.NewLimiter(workRate, workBurst),
			rate.NewLimiter(failureRate, failureBurst), rate.NewLimiter(handshakeRate, handshakeBurst),
			pace.NewPlace(),
		}
	}
	if ls.young == nil || len(ls.young) >= maxLimiters/2 {
		ls.young, ls.old = map[string]*limiter{}, ls.young
	}
	ls.young[client] = l
	return l
}

// localClient is the address of every client of the local socket.
const localClient = "local"

// clientAddress returns the address used for a connection's limits. For IPv6 it is the /64, since one machine can own
// the whole prefix.
func clientAddress(remote string) string {
	host, _, err := net.SplitHostPort(remote)
	if err != nil {
		return localClient
	}
	a, err := netip.ParseAddr(host)
	switch {
	case err != nil:
		return host
	case a.Is6() && !a.Is4In6():
		p, _ := a.WithZone("").Prefix(64) // cannot fail for IPv6
		return p.String()
	}
	return a.Unmap().String()
}

func (s *Server) checkRate(r *http.Request, client Identity, required wire.Role) error {
	key := client.Actor
	name := client.Actor
	if key == "" {
		key = clientAddress(r.RemoteAddr)
		name = "one address"
	}
	l := s.limiters.of(key)
	mutates := r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions
	switch isWorker := required == wire.Worker && hasRole(client.Role, required); {
	case isWorker && !l.work.Allow():
		return rateLimited(workRate, "claims and reports", name)
	case !isWorker && mutates && !l.changes.Allow():
		return rateLimited(changeRate, "changes", name)
	}
	if !l.reads.Allow() {
		return rateLimited(readRate, "requests", name)
	}
	return nil
}

// throttleFailure replaces an authentication or authorization error with a 429 once its address has caused too many.
// An attacker who guesses tokens then learns nothing more, and the log stays readable.
func (s *Server) throttleFailure(r *http.Request, err error) error {
	if err == nil || s.limiters.of(clientAddress(r.RemoteAddr)).failures.Allow() {
		return err
	}
	return rateLimited(failureRate, "refused requests", "one address")
}

func rateLimited(limit int, requestKind, client string) error {
	message := fmt.Sprintf("at most %d %s per second are allowed from %s", limit, requestKind, client)
	return reject(reasonRate, newError(http.StatusTooManyRequests, wire.CodeRateLimited, message, "retry in a second"))
}

type connections struct {
	mu        sync.Mutex
	clientOf  map[net.Conn]string
	perClient map[string]int
}

// connState closes a connection over the limit before its TLS handshake. The local socket is exempt, so that an
// operator can always connect.
func (s *Server) connState(c net.Conn, state http.ConnState) {
	if state == http.StateActive || state == http.StateIdle { // these occur with every request
		return
	}
	client := clientAddress(c.RemoteAddr().String())
	open := &s.connections
	open.mu.Lock()
	defer open.mu.Unlock()
	switch state {
	case http.StateNew:
		_, secure := c.(*tls.Conn)
		tooFast := secure && !s.limiters.of(client).handshakes.Allow()
		tooMany := len(open.clientOf) >= maxConnections || open.perClient[client] >= maxConnectionsPerClient
		if client != localClient && (tooFast || tooMany) {
			s.Refuse(reasonConnections)
			go c.Close() // closing a TLS connection sends an alert, which can block
			return
		}
		open.clientOf[c] = client
		open.perClient[client]++
	case http.StateClosed, http.StateHijacked:
		if _, ok := open.clientOf[c]; !ok {
			return
		}
		delete(open.clientOf, c)
		open.perClient[client]--
		if open.perClient[client] == 0 {
			delete(open.perClient, client)
		}
	}
}

// Values of the reason label of roundtable_api_refused_total.
const (
	reasonNoToken            = "no_token"
	reasonBadToken           = "bad_token"
	reasonExpiredToken       = "expired_token"
	reasonExpiredCertificate = "expired_certificate"
	reasonRemoved            = "removed_member"
	reasonInvite             = "invite"
	reasonRole               = "role"
	reasonRate               = "rate"
	reasonTooLarge           = "too_large"
	reasonConnections        = "connections"
	reasonStreams            = "streams"
	reasonCrossOrigin        = "cross_origin"
)

var refusalReasons = []string{
	reasonNoToken, reasonBadToken, reasonExpiredToken, reasonExpiredCertificate, reasonRemoved, reasonInvite,
	reasonRole, reasonRate, reasonTooLarge, reasonConnections, reasonStreams, reasonCrossOrigin,
	security.ReasonForeign, security.ReasonPredecessor, security.ReasonOther,
}

// Refuse counts a refused request under a reason, such as "foreign_certificate" from the TLS handshake. Each reason
// creates a time series, so reasons must come from a small fixed set. It is safe for concurrent use.
func (s *Server) Refuse(reason string) { s.refusals.Add(reason, 1) }

// Refused returns the number of refused requests since this manager started, by reason.
func (s *Server) Refused() map[string]uint64 { return s.refusals.Read() }
