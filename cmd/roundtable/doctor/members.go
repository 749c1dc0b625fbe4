package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/internal/netfault"
	"roundtable/internal/netutil"
)

// roundTripSamples is the number of connection attempts per port; the fastest counts.
const roundTripSamples = 3

// peer is another member and its probe results.
type peer struct {
	name   string
	status *wire.Member // nil if it is known only from manager.join
	ports  []*probe

	raft wire.RaftPeer // as the running manager sees it; zero if that is unknown
}

// probe is one TCP port of a peer.
type probe struct {
	use, address string
	assumed      bool // the port is a guess, based on our own
	rtt          time.Duration
	err          error
}

// refused reports whether the host answered, but nothing listens on the port.
func (p *probe) refused() bool { return errors.Is(p.err, syscall.ECONNREFUSED) }

func (p *probe) run(ctx context.Context, h Host) {
	for i := range roundTripSamples {
		var took time.Duration
		took, p.err = h.Connect(ctx, p.address)
		if p.err != nil && !p.refused() {
			return
		}
		if i == 0 || took < p.rtt {
			p.rtt = took
		}
	}
}

// peers lists the other members from the cluster's status, and those known only from manager.join. It omits their
// p2p ports: nodeos logs a probe as an error, and counts it against p2p-max-nodes-per-host.
func (e *exam) peers() (all []peer) {
	var members []wire.Member
	if e.cluster != nil {
		members = e.cluster.Members
	}
	known := map[string]int{} // maps a host to its index in all; -1 if members share it
	for _, m := range members {
		api, err := url.Parse(m.API)
		if m.ID == e.cfg.Manager.ID || m.Raft == "" || err != nil {
			continue
		}
		p := peer{name: m.ID, status: &m, ports: []*probe{{use: "raft", address: m.Raft}, {use: "API", address: api.Host}}}
		if _, shared := known[hostOf(m.Raft)]; shared {
			known[hostOf(m.Raft)] = -1
		} else {
			known[hostOf(m.Raft)] = len(all)
		}
		all = append(all, p)
	}
	own := hostOf(e.cfg.GossipAddr())
	for _, address := range e.cfg.Manager.Join {
		gossip, host := &probe{use: "gossip", address: address}, hostOf(address)
		switch i, ok := known[host]; {
		case netutil.SameAddress(address, e.cfg.GossipAddr()) || host == "":
		case ok && i >= 0 && host != own:
			all[i].ports = append(all[i].ports, gossip)
		case len(known) > 0 && e.running: // gossip has found the members, so manager.join no longer matters
		case host == own || len(known) > 0:
			all = append(all, peer{name: address, ports: []*probe{gossip}})
		default:
			all = append(all, peer{name: host, ports: []*probe{
				gossip,
				{use: "raft", address: net.JoinHostPort(host, portOf(e.cfg.Manager.Raft)), assumed: true},
				{use: "API", address: net.JoinHostPort(host, portOf(e.cfg.Manager.API)), assumed: true},
			}})
		}
	}
	return all
}

func (e *exam) checkMembers(ctx context.Context) {
	peers := e.peers()
	if len(peers) == 0 {
		e.checkFor("member", "").unknown("no other member is known yet%s", because(e.silence))
	}
	var wg sync.WaitGroup
	for _, p := range peers {
		for _, port := range p.ports {
			wg.Go(func() { port.run(ctx, e.Host) })
		}
	}
	wg.Wait()
	raftPeers := e.raftPeers(ctx)
	for _, p := range peers {
		p.raft = raftPeers[p.name]
		l := e.checkFor("member", p.name)
		if rtt, reached := p.checkReached(l); reached && e.checkRoundTrip(l, rtt) && e.checkTLS(ctx, l, p) {
			e.checkListening(l, p, rtt)
		}
	}
}

// raftPeers returns the members as the running manager's raft and gossip see them. It is empty if that is unknown.
func (e *exam) raftPeers(ctx context.Context) map[string]wire.RaftPeer {
	peers := map[string]wire.RaftPeer{}
	if !e.running || e.manager == nil {
		return peers
	}
	raft, _ := e.manager.Raft(ctx) // a silent member is reported in any case
	for _, p := range raft.Peers {
		peers[p.ID] = p
	}
	return peers
}

// checkReached returns the round-trip time, or reports the first port that did not answer.
func (p peer) checkReached(l line) (rtt time.Duration, reached bool) {
	rtt = p.ports[0].rtt
	for _, port := range p.ports {
		if port.err == nil || port.refused() {
			rtt = min(rtt, port.rtt)
			continue
		}
		result := Failed
		fix := "check that the host is up, and that firewalls allow this port from here"
		if advice := netfault.Advice(port.err); advice != "" {
			fix = advice
		} else if port.assumed {
			result = Warning
			fix += ", unless that member uses another port"
		}
		l.add(result, fix, "its %s port %s cannot be reached: %v", port.use, port.address, port.err)
		return 0, false
	}
	return rtt, true
}

func (e *exam) checkRoundTrip(l line, rtt time.Duration) bool {
	needed := status.HeartbeatNeeded(rtt, e.cfg.Raft.Heartbeat.D())
	if needed == 0 {
		return true
	}
	raft := config.Raft{Heartbeat: config.Duration(needed), Election: config.Duration(needed)}
	fix := fmt.Sprintf("choose closer hosts, or set raft.heartbeat and raft.election to %s and lease.slots to %d "+
		"on every member", needed, raft.MinSlots())
	l.fail(fix, "the round trip takes %s, too long to keep a raft leader with raft.heartbeat = %s",
		millis(rtt), e.cfg.Raft.Heartbeat)
	return false
}

// checkTLS returns false if a peer and this member do not accept each other's certificates. The peer's
// ports are open then, and yet it stays silent, which looks like a firewall for UDP. On error it reports that
// error as a finding, and returns false.
func (e *exam) checkTLS(ctx context.Context, l line, p peer) bool {
	i := slices.IndexFunc(p.ports, func(port *probe) bool { return port.use == "API" && port.err == nil })
	if i < 0 || e.cfg.Plain() {
		return true
	}
	api := p.ports[i]
	transport, err := e.memberTransport()
	if err != nil {
		l.unknown("%v", err)
		return false
	}
	err = e.Host.Ping(ctx, transport, api.address)
	advice := netfault.Advice(err)
	switch {
	case err == nil:
		return true
	case advice == "":
		l.unknown("its API port %s is open, but does not answer: %v", api.address, err)
	case api.assumed:
		l.warn(advice+"; that member may use another port", "TLS fails on its API port %s: %v", api.address, err)
	default:
		l.warn(advice, "TLS fails on its API port %s: %v", api.address, err)
	}
	return false
}

// checkListening checks the ports of a peer whose host answers in time.
func (e *exam) checkListening(l line, p peer, rtt time.Duration) {
	var open []string
	for _, port := range p.ports {
		if port.err == nil {
			open = append(open, port.use)
		}
	}
	closed := slices.IndexFunc(p.ports, func(port *probe) bool { return port.refused() && !port.assumed })
	alive := p.status != nil && p.status.Alive
	reached := "round trip " + millis(rtt) + "; reached over TCP: " + strings.Join(open, ", ")
	switch {
	case closed >= 0 && alive:
		l.fail("check its listen addresses and manager.advertise, and the firewalls", "it is alive, but its %s port %s "+
			"refuses connections", p.ports[closed].use, p.ports[closed].address)
	case closed >= 0 && p.status != nil:
		l.warn("start its manager", "nothing listens on %s (round trip %s)", p.ports[closed].address, millis(rtt))
	case closed >= 0:
		l.unknown("%s refuses connections, as it does before its manager starts (round trip %s)",
			p.ports[closed].address, millis(rtt))
	case !e.running || p.status == nil:
		l.ok("%s (UDP is checked once this manager is running)", reached)
	case p.raft.RejectsGossip:
		l.warn(status.RejectedAdvice, "%s; but for gossip, %s", reached, p.raft.Trouble)
	case !alive || p.status.RTTMs == 0:
		l.warn("allow its gossip port for UDP too, in both directions; if it just started, wait a few seconds",
			"%s; but it has not answered any gossip ping over UDP", reached)
	case p.raft.Trouble != "": // it is heard only on the raft port
		l.warn("allow the gossip port for UDP and TCP, in both directions",
			"%s; but for gossip: %s", reached, p.raft.Trouble)
	default:
		l.ok("%s; over UDP: gossip", reached)
	}
}
