package manager

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"sync"
	"syscall"
	"time"

	"roundtable/api"
	"roundtable/chain"
	"roundtable/clock"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/node"
	"roundtable/publicapi"
)

// closePublic limits the shutdown of the public API.
const closePublic = 5 * time.Second

// publicLag is how many blocks the node may be behind another member's and still serve the public.
const publicLag = 6

// publicFeature serves nodeos' API to everybody, if that is configured.
func (m *manager) publicFeature() feature {
	if m.cfg.PublicAPI.Listen == "" || !m.cfg.HasNode() {
		return feature{Name: "public api"}
	}
	server := sync.OnceValue(m.newPublic)
	m.service.public = server
	return feature{
		Name: "public api", Stage: afterLease, CloseTime: closePublic,
		Open: func(ctx context.Context) (func(context.Context) error, error) { return m.listenPublic(ctx, server()) },
		Expose: func(c *api.Config, g *guard) {
			s := server()
			c.Public = func() *api.PublicAPI {
				state := &api.PublicAPI{Closed: "the public API has stopped after a panic"}
				g.call(func() { state = m.publicMetrics(s) })
				return state
			}
		},
	}
}

func (m *manager) newPublic() *publicapi.Server {
	c := m.cfg
	return publicapi.New(publicapi.Config{
		Self: c.Manager.ID, Node: c.Node.HTTP, Requests: c.PublicAPI.MaxRequests, Now: m.opts.Now, Log: m.log.With(logkey.Part, "public"),
		Running: func() bool { return m.local.Supervisor.Status().State == node.StateRunning && !m.turnsClientsAway() },
		Watch: func() (publicapi.Condition, <-chan struct{}) {
			v, changed := m.local.Monitor.View()
			return condition(v, m.cluster.Peers()), changed
		},
		Members: func() []string {
			state, _ := m.cluster.View()
			return publicMembers(c.Manager.ID, c.PublicAPI.Listen, m.config().PublicAPI.Members, state, m.cluster.Peers())
		},
		Settings: func() publicapi.Settings {
			p := m.config().PublicAPI
			return publicapi.Settings{
				Paths: p.Paths, Origin: p.AllowOrigin, Headers: p.AllowHeaders, Credentials: p.AllowCredentials,
				MaxAge: p.MaxAge.D(), MaxBody: int64(p.MaxBody), Connections: p.MaxConnections, Timeout: p.Timeout.D(),
				Cache: int64(p.Cache),
			}
		},
		Producing: func() bool {
			state, _ := m.cluster.View()
			return producesSoon(state, c.Manager.ID, chain.SlotAt(m.opts.Now().UnixMilli()))
		},
	})
}

// producesSoon reports whether a member holds the lease, and one of our windows is under way or at most a window away.
func producesSoon(s *fsm.State, member string, now chain.Slot) bool {
	if !s.Lease.Open() || s.Lease.Holder != member {
		return false
	}
	next, ok := now.Next(s.Round.Schedule, func(name string) bool { return slices.Contains(s.Cluster.Producers, name) })
	return ok && next <= now+chain.WindowSlots
}

// publicRetry is the interval between attempts to bind a port that is in use.
const publicRetry = 200 * time.Millisecond

// listenPublic opens the port, and returns the loop that serves it. While another process has the port, such as the
// nodeos whose data this manager is to take over, the loop waits: production does not depend on it.
func (m *manager) listenPublic(ctx context.Context, s *publicapi.Server) (func(context.Context) error, error) {
	listener, err := listen(ctx, "public_api.listen", m.cfg.PublicAPI.Listen)
	if err != nil && !errors.Is(err, syscall.EADDRINUSE) {
		return nil, err
	}
	if err != nil {
		m.log.Warn("the public API waits for its port, which another process has", "addr", m.cfg.PublicAPI.Listen)
	}
	return func(ctx context.Context) error {
		if listener == nil {
			listener, err = listenWhenFree(ctx, "public_api.listen", m.cfg.PublicAPI.Listen)
		}
		switch {
		case ctx.Err() != nil && listener == nil: // the manager stops
			return nil
		case err != nil:
			return err
		}
		defer listener.Close() // in case Serve panics
		return s.Serve(ctx, listener)
	}, nil
}

// listenWhenFree listens on a port as soon as no other process does.
func listenWhenFree(ctx context.Context, key, addr string) (net.Listener, error) {
	for {
		listener, err := listen(ctx, key, addr)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return listener, err
		}
		if err := clock.Sleep(ctx, publicRetry); err != nil {
			return nil, err
		}
	}
}

func (m *manager) publicMetrics(s *publicapi.Server) *api.PublicAPI {
	now := s.Metrics()
	return &api.PublicAPI{
		Closed: now.Closed, Connections: now.Connections, Requests: now.Requests, Seconds: now.Seconds,
		Leaving: m.turnsClientsAway() || m.local.Supervisor.Status().State == node.StateStopping,
	}
}

// condition returns the state of the node for the public API.
func condition(v *node.View, peers map[string]health.Peer) publicapi.Condition {
	c := publicapi.Condition{Head: v.Head.Num, Made: time.UnixMilli(v.Head.Slot.UnixMilli()), Seen: v.HeadAt, Final: v.LIB}
	if !v.Healthy {
		c.Down = v.Reason
		return c
	}
	for _, p := range peers {
		if p.Alive && p.Report.Fit && p.Report.Head.Num > v.Head.Num+publicLag {
			c.Down = "the node is behind the other members'"
		}
	}
	return c
}

// publicMembers are the addresses of the other fit members' public APIs. The holder comes last: its node has blocks to produce.
func publicMembers(self, listen string, configured map[string]string, state *fsm.State, peers map[string]health.Peer) []string {
	_, port, _ := net.SplitHostPort(listen)
	var ids []string
	for id, p := range peers {
		if id != self && p.Alive && p.Report.Fit && !p.Report.Leaving && state.Members[id].TakesTransactions() {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b string) int {
		switch state.Lease.Holder {
		case a:
			return 1
		case b:
			return -1
		}
		return 0
	})
	var list []string
	for _, id := range ids {
		addr := configured[id]
		if u, err := url.Parse(state.Members[id].API); addr == "" && err == nil && u.Hostname() != "" {
			addr = net.JoinHostPort(u.Hostname(), port)
		}
		if addr != "" {
			list = append(list, addr)
		}
	}
	return list
}
