package manager

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"roundtable/api"
	"roundtable/api/public"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node"
)

const publicCloseTimeout = 5 * time.Second

func (m *manager) hasPublicAPI() bool { return m.cfg.PublicAPI.Listen != "" && m.cfg.HasNode() }

// publicFeature serves nodeos' API to the public, if configured.
func (m *manager) publicFeature() feature {
	if !m.hasPublicAPI() {
		return feature{Name: "public api"}
	}
	server := sync.OnceValue(m.newPublic)
	m.service.public = server
	openStage := afterNode // opening early means closing last, so a reload causes less downtime
	if m.cfg.MaySign() {
		openStage = afterLease
	}
	rejections := new(rejectionLog)
	return feature{
		Name: "public api", Stage: openStage, CloseTime: publicCloseTimeout, Extension: rejections.extension,
		Run: func(ctx context.Context) {
			rejections.follow(ctx, func() map[string]uint64 { return server().Metrics().Requests })
		},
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

func (m *manager) newPublic() *public.Server {
	c := m.cfg
	conf := public.Config{
		Self: c.Manager.ID, Node: c.Node.HTTP, Requests: c.PublicAPI.MaxRequests, Log: m.log.With(logkey.Part, "public"),
		Running: func() bool {
			state := m.local.Supervisor.Status().State // an adopted node counts as starting at first
			return (state == node.StateRunning || state == node.StateStarting) && !m.isDraining()
		},
		Watch: func() (public.Condition, <-chan struct{}) {
			v, changed := m.service.verdict.Watch()
			view, _ := m.local.Monitor.View()
			return public.Condition{Down: v.Problem, Final: view.LIB}, changed
		},
		Fallback: func() bool {
			v := m.service.verdict.Load()
			return m.local.Supervisor.Status().PID != 0 && !v.yielding && !v.onOtherChain
		},
		Substitutes: m.substitutes,
		Settings: func() public.Settings {
			p := m.config().PublicAPI
			return public.Settings{
				Paths: p.Paths, Origin: p.AllowOrigin, Headers: p.AllowHeaders, Credentials: p.AllowCredentials,
				MaxAge: p.MaxAge.D(), MaxBody: int64(p.MaxBody), Connections: p.MaxConnections, Timeout: p.Timeout.D(),
				Cache: int64(p.Cache), RetryTimeout: m.config().RetryTimeout(),
			}
		},
	}
	if c.MaySign() {
		conf.Producing = func() bool {
			state, _ := m.cluster.View()
			return producesSoon(state, c.Manager.ID, chain.SlotAt(m.clock.Now().UnixMilli()))
		}
	}
	return public.New(conf)
}

// producesSoon reports whether a member holds the lease, and one of our windows is in progress or at most one window
// away.
func producesSoon(s *fsm.State, member string, now chain.Slot) bool {
	if !s.Lease.Open() || s.Lease.Holder != member {
		return false
	}
	next, ok := now.Next(s.Round.Schedule, func(name string) bool { return slices.Contains(s.Cluster.Producers, name) })
	return ok && next <= now+chain.WindowSlots
}

const bindRetryInterval = 200 * time.Millisecond

// listenPublic opens the port and returns the loop that serves it. If another process, such as the nodeos being taken
// over, holds the port, the loop waits for it: production does not depend on the port.
func (m *manager) listenPublic(ctx context.Context, s *public.Server) (func(context.Context) error, error) {
	listener, err := listen(ctx, "public_api.listen", m.cfg.PublicAPI.Listen)
	if err != nil && !errors.Is(err, syscall.EADDRINUSE) {
		return nil, err
	}
	if err != nil {
		m.service.portTaken.Store(true)
		m.log.Warn("the public API is waiting for its port, which another process holds",
			"addr", m.cfg.PublicAPI.Listen)
	}
	return func(ctx context.Context) error {
		if listener == nil {
			listener, err = listenWhenFree(ctx, "public_api.listen", m.cfg.PublicAPI.Listen)
			m.service.portTaken.Store(false)
		}
		switch {
		case ctx.Err() != nil && listener == nil: // shutting down
			return nil
		case err != nil:
			return err
		}
		defer listener.Close() // in case Serve panics
		m.service.listening.Store(true)
		defer m.service.listening.Store(false)
		return s.Serve(ctx, listener)
	}, nil
}

func listenWhenFree(ctx context.Context, key, addr string) (net.Listener, error) {
	for {
		listener, err := listen(ctx, key, addr)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return listener, err
		}
		if err := clock.Sleep(ctx, bindRetryInterval); err != nil {
			return nil, err
		}
	}
}

func (m *manager) publicMetrics(s *public.Server) *api.PublicAPI {
	now := s.Metrics()
	return &api.PublicAPI{
		Closed: now.Closed, Connections: now.Connections, Requests: now.Requests, Seconds: now.Seconds,
		Leaving: m.isDraining() || m.local.Supervisor.Status().State == node.StateStopping,
	}
}

// substitutes returns the members that may answer a request on this member's behalf. If producing is set, the node is
// only shedding load and still serves other requests, so a substitute only has to answer this path the same way.
func (m *manager) substitutes(path string, producing bool) []health.Substitute {
	others := m.otherMembers(m.service.verdict.Load().chain)
	if len(others) == 0 {
		return nil
	}
	view, _ := m.local.Monitor.View()
	own := health.Report{Offer: m.service.offer.Load(), Head: view.Head}
	maps.DeleteFunc(others, func(_ string, p health.Peer) bool {
		if producing {
			return !serving.InService(p) || !p.Report.Offer.Answers(path, own.Offer)
		}
		return !serving.Covers(p, own)
	})
	state, _ := m.cluster.View()
	return publicAddresses(own.Offer, others, m.config().PublicAPI.Members, state)
}

// publicAddresses returns the members' public API addresses. The holder comes last, because it is producing.
func publicAddresses(
	own *health.Offer, members map[string]health.Peer, configured map[string]string, state *fsm.State,
) (list []health.Substitute) {
	ids := slices.SortedFunc(maps.Keys(members), func(a, b string) int {
		return control.CompareBool(a == state.Lease.Holder, b == state.Lease.Holder)
	})
	for _, id := range ids {
		theirs := members[id].Report.Offer
		address := configured[id]
		if u, err := url.Parse(state.Members[id].API); address == "" && err == nil && u.Hostname() != "" {
			address = net.JoinHostPort(u.Hostname(), strconv.Itoa(int(cmp.Or(theirs, own).Port)))
		}
		if address != "" {
			list = append(list, health.Substitute{Address: address, HasAllBlocks: theirs.HasBlocksOf(own)})
		}
	}
	return list
}
