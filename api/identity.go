package api

import (
	"crypto/subtle"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/security"
)

// roleOrder lists the client roles, except wire.Worker. Each includes the ones before it.
var roleOrder = []wire.Role{wire.None, wire.Read, wire.Operate, wire.Admin}

func hasRole(have, required wire.Role) bool {
	switch {
	case required == wire.Worker:
		return have == wire.Worker || have == wire.Admin
	case have == wire.Worker:
		return required == wire.None
	}
	rank := slices.Index(roleOrder, required)
	return rank >= 0 && slices.Index(roleOrder, have) >= rank
}

// Identity is the client of a request.
type Identity struct {
	Actor  string // as recorded in the history: token:NAME, member:ID, local:UID, sandbox; "" if anonymous
	Role   wire.Role
	Member string // the member's id, if it authenticated with a member's certificate
	OnHost bool   // the client is on the manager's host and owns its home; always true in a sandbox
}

// identify authenticates the client by the local socket, a token or a certificate, in that order. A request without
// credentials is anonymous, but one with a bad token is refused. A removed member no longer learns of revoked tokens,
// so it accepts only local clients.
func (s *Server) identify(r *http.Request) (Identity, error) {
	if uid, ok := localUser(r); ok {
		return Identity{Actor: fmt.Sprintf("local:%d", uid), Role: wire.Admin, OnHost: true}, nil
	}
	if s.cfg.Sandbox {
		return Identity{Actor: "sandbox", Role: wire.Admin, OnHost: true}, nil
	}
	if s.cfg.Cluster.Removed() {
		return Identity{}, reject(reasonRemoved, unavailable(wire.CodeRemoved,
			"this member was removed from the cluster, and can no longer check credentials",
			"try another member; on this machine use --home DIR, which needs no token"))
	}
	if header := r.Header["Authorization"]; len(header) > 0 {
		return s.identifyByToken(header)
	}
	if id := security.Peer(r.TLS); id != "" {
		return s.identifyByCertificate(id, r.TLS.PeerCertificates[0])
	}
	return Identity{Role: wire.None}, nil
}

func (s *Server) identifyByToken(header []string) (Identity, error) {
	secret, id, ok := parseBearer(header)
	if !ok {
		return Identity{}, unauthenticated(reasonBadToken,
			"the Authorization header does not contain a roundtable token")
	}
	s.noteCaughtUp() // for every token, so that a later election does not look like a start
	catchingUp := !s.caughtUp.Load()
	state := s.state()
	t, known := state.ValidTokens()[id]
	switch {
	case state.Hold != nil:
		return Identity{}, reject(reasonBadToken, unavailable(fsm.ErrHeld.Rule,
			"the cluster is held, so it accepts no token", fsm.ErrHeld.Hint))
	case !known && catchingUp:
		return Identity{}, unavailable(wire.CodeStarting, "this manager has just started and has not loaded all tokens yet",
			"retry in a second, or try another member")
	case subtle.ConstantTimeCompare([]byte(security.HashToken(secret)), []byte(t.Hash)) != 1 || !known:
		return Identity{}, unauthenticated(reasonBadToken, "this member does not recognize the token")
	}
	if s.cfg.UsedTokens != nil {
		s.cfg.UsedTokens.Note(id, s.cfg.Now())
	}
	if t.Expires != 0 && s.cfg.Now().UnixMilli() >= t.Expires {
		return Identity{}, unauthenticated(reasonExpiredToken,
			"the token %s expired at %s", t.Name, wire.FormatMillis(t.Expires))
	}
	return Identity{Actor: "token:" + t.Name, Role: wire.Role(t.Role)}, nil
}

// noteCaughtUp sets caughtUp once this manager has applied the entries committed before it started.
func (s *Server) noteCaughtUp() {
	if s.caughtUp.Load() {
		return
	}
	leader, _ := s.cfg.Cluster.Leader()
	m := s.cfg.Cluster.Metrics()
	if leader == "" || m.CommitIndex == 0 || m.AppliedIndex < m.CommitIndex { // the commit index comes from the leader
		return
	}
	s.caughtUp.Store(true)
}

func parseBearer(header []string) (secret, id string, ok bool) {
	if len(header) != 1 {
		return "", "", false
	}
	scheme, secret, _ := strings.Cut(header[0], " ")
	secret = strings.TrimSpace(secret)
	id, err := security.ParseToken(secret)
	return secret, id, err == nil && strings.EqualFold(scheme, "bearer")
}

// identifyByCertificate rechecks what may have changed since the TLS handshake verified the certificate.
func (s *Server) identifyByCertificate(id string, c *x509.Certificate) (Identity, error) {
	switch state := s.state(); {
	case s.cfg.Now().After(c.NotAfter):
		return Identity{}, unauthenticated(reasonExpiredCertificate,
			"the certificate of %.64q expired at %s", id, wire.FormatTime(c.NotAfter))
	case security.Predates(c, state.InviteUsedAt(id)):
		return Identity{}, unauthenticated(security.ReasonPredecessor,
			"the certificate belongs to another machine, which had the id %.64q before", id)
	case isBanned(state, id):
		return Identity{}, unauthenticated(reasonRemoved, "the member %.64q was removed from the cluster", id)
	}
	return Identity{Actor: "member:" + id, Role: wire.Read, Member: id}, nil
}

func authorize(c Identity, required wire.Role) error {
	forbidden := func(message, hint string) error {
		return reject(reasonRole, newError(http.StatusForbidden, wire.CodeForbidden, message, hint))
	}
	switch {
	case required == wire.Peer && c.Member != "", required == wire.Host && c.OnHost, hasRole(c.Role, required):
		return nil
	case c.Role == wire.None:
		return unauthenticated(reasonNoToken, "this request needs a token")
	case required == wire.Peer:
		return forbidden("this needs another member's certificate; you are "+c.Actor,
			"this endpoint is only for calls between managers")
	case required == wire.Host:
		return forbidden("this must be run on the manager's host, as root or the manager's user; you are "+c.Actor,
			"run the command on that host, without --server and without a token")
	}
	return forbidden(fmt.Sprintf("this needs the role %s; %s has %s", required, c.Actor, c.Role),
		"use a token with that role; an admin can create one: roundtable token create")
}

func unauthenticated(reason, format string, args ...any) error {
	return reject(reason, newError(http.StatusUnauthorized, wire.CodeUnauthenticated, fmt.Sprintf(format, args...),
		"send Authorization: Bearer rt1_..., or on the manager's own machine use --home DIR, which needs no token"))
}
