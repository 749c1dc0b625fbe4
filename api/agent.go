package api

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"roundtable/internal/netutil"
	"roundtable/internal/pace"
)

// Limits of HAProxy's agent-check.
const (
	maxAgentConns     = 64
	agentTimeout      = 2 * time.Second
	agentQueryTimeout = 50 * time.Millisecond // for the client's query; by default HAProxy sends none
)

// ServeAgent serves HAProxy's agent-check until ctx is done, and closes the listener. Each connection gets one line:
// "up" if this member passes the health check named by role, otherwise "down" and a fixed phrase. Like /health it needs no
// token.
//
// It also supports the protocol of a separate health checker that many producers run next to HAProxy: a query such as
// `v1|http://host:8888|10` gets a bare "up" or "down". The address in the query is ignored; the result always describes
// this member.
func (s *Server) ServeAgent(ctx context.Context, l net.Listener, role string) error {
	if !slices.Contains(healthChecks, role) {
		return fmt.Errorf("api: agent-check: there is no health check %q", role)
	}
	l = netutil.RetryingListener(l, s.cfg.Log)
	var handlers sync.WaitGroup
	defer handlers.Wait()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	slots := make(chan struct{}, maxAgentConns)
	place := pace.NewPlace()
	for {
		conn, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("api: agent-check: %w", err)
		}
		select {
		case slots <- struct{}{}:
			handlers.Go(func() {
				defer func() { <-slots }()
				s.serveAgentConn(ctx, conn, role, place)
			})
		default:
			_ = conn.Close()
		}
	}
}

const fullWeight = "up 100%" // a bare "up" would leave a weight of 0 in place

// agentLine returns the response for HAProxy. Before its node stops, a member reports weight 0, so that it keeps its
// connections but gets no new ones. Sending "drain" instead would require a later "ready", which would also cancel a
// drain that an operator had set.
func (s *Server) agentLine(check string) string {
	problem, _ := s.healthPhrase(check)
	reason := " #" + problem
	switch public := s.cfg.Public(); {
	case check != "public" && problem == "":
		return "up"
	case problem == "":
		return fullWeight
	case check == "public" && public != nil && public.Leaving:
		return "up 0%" + reason
	}
	return "down" + reason
}

// readCheckerQuery reads the client's query, and reports whether it is in the health checker's protocol; see ServeAgent.
func readCheckerQuery(conn net.Conn) bool {
	_ = conn.SetReadDeadline(time.Now().Add(agentQueryTimeout))
	defer func() { _ = conn.SetReadDeadline(time.Now().Add(agentTimeout)) }()
	query := make([]byte, 256)
	n, _ := conn.Read(query)
	return slices.Contains(query[:n], '|')
}

func (s *Server) serveAgentConn(ctx context.Context, conn net.Conn, check string, place pace.Place) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(agentTimeout))
	leave, err := s.anonymousLane.Enter(ctx, place)
	if err != nil {
		return
	}
	line := s.agentLine(check)
	leave()
	if line != "up" && readCheckerQuery(conn) {
		line = map[bool]string{true: "up", false: "down"}[line == fullWeight]
	}
	if _, err := io.WriteString(conn, line+"\n"); err != nil {
		return
	}
	// Closing with unread input would reset the connection before the client has read the line.
	if half, ok := conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(conn, 4<<10))
	}
}
