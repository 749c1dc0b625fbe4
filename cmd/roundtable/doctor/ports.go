package doctor

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"

	"roundtable/cmd/roundtable/setup"
	"roundtable/internal/netutil"
)

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

// checkAddress checks whether other machines could reach this member's advertised address.
func (e *exam) checkAddress() {
	l := e.checkFor("address", "")
	m := e.cfg.Manager
	if e.skipIfInvalid(l, "manager.advertise", "manager.api", "manager.raft", "manager.gossip") {
		return
	}
	const fix = "set manager.advertise to the address at which the other members reach this host, or correct /etc/hosts"
	ip, note, err := e.Host.Advertised(m.Gossip, e.cfg.GossipAddr())
	remote := slices.IndexFunc(m.Join, func(address string) bool {
		return net.ParseIP(hostOf(address)) != nil && !netutil.IsLoopback(hostOf(address))
	})
	shared := setup.Listeners(e.cfg)[:3]
	loopback := slices.IndexFunc(shared, func(p setup.Listener) bool {
		return netutil.IsLoopback(hostOf(p.Address))
	})
	switch {
	case err != nil:
		l.failWith(err, fix)
	case note != "":
		l.warn(fix, "%s; gossip falls back to %s", note, ip)
	case netutil.IsLoopback(ip) && remote >= 0:
		l.fail(fix, "this member advertises %s, which %s cannot reach", ip, hostOf(m.Join[remote]))
	case !netutil.IsLoopback(ip) && loopback >= 0:
		l.fail("listen on 0.0.0.0", "this member advertises %s, but %s listens on loopback only",
			ip, shared[loopback].Key)
	case ip == hostOf(e.cfg.GossipAddr()):
		l.ok("this member advertises %s", ip)
	default:
		l.ok("this member advertises %s, which is %s", hostOf(e.cfg.GossipAddr()), ip)
	}
}

func (e *exam) checkPorts(ctx context.Context) {
	var good []string
	for _, p := range setup.Listeners(e.cfg) {
		l := e.checkFor("ports", p.Key)
		if e.skipIfInvalid(l, p.Key) {
			continue
		}
		if (e.running && e.checkOpen(ctx, l, p)) || (!e.running && checkFree(ctx, l, p)) {
			good = append(good, portOf(p.Address))
		}
	}
	switch l := e.checkFor("ports", ""); {
	case len(good) == 0:
	case e.running:
		l.ok("%s: listening on this host; not tested: whether a firewall blocks other hosts", strings.Join(good, ", "))
	default:
		l.ok("%s: free", strings.Join(good, ", "))
	}
}

// checkFree reports whether a listener's address can be bound. On error it reports the cause on l.
func checkFree(ctx context.Context, l line, p setup.Listener) bool {
	var network net.ListenConfig
	tcp, err := network.Listen(ctx, "tcp", p.Address)
	if err == nil {
		tcp.Close()
	}
	if err == nil && p.Key == "manager.gossip" {
		var udp net.PacketConn
		if udp, err = network.ListenPacket(ctx, "udp", p.Address); err == nil {
			_ = udp.Close() // nothing was sent
		}
	}
	switch {
	case err == nil:
	case errors.Is(err, syscall.EADDRINUSE):
		l.fail(portInUseFix(p), "%s is in use by another program", p.Address)
	case errors.Is(err, syscall.EACCES):
		l.warn("choose a port above 1023, unless the service has CAP_NET_BIND_SERVICE",
			"user %s may not listen on %s", userName(), p.Address)
	default:
		l.fail("use 0.0.0.0 or an address of this host", "%v", err)
	}
	return err == nil
}

func portInUseFix(p setup.Listener) string {
	return "stop it, or choose another port; to find the program: ss -tulpn 'sport = :" + portOf(p.Address) + "'"
}

// checkOpen tests an address by connecting, since binding could steal the port from a restarting node. On error it
// reports the cause on l.
func (e *exam) checkOpen(ctx context.Context, l line, p setup.Listener) bool {
	self, _ := e.self()
	// Do not probe the p2p port: nodeos logs probes as errors, and exits if it cannot bind the port.
	if p.Key == "node.p2p" && !e.nodeIsDown() {
		return self.Node == "running"
	}
	_, err := e.Host.Connect(ctx, p.Address)
	switch {
	case p.OfNode && err == nil && e.nodeIsDown():
		l.fail(portInUseFix(p), "%s is in use, although this member's node is down", p.Address)
	case p.OfNode && self.Node != "running":
		l.unknown("the node is not running")
	case err != nil:
		l.warn("if config.toml has changed: roundtable reload; otherwise read the log", "%v", err)
	default:
		return true
	}
	return false
}
