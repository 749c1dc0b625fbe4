package cluster

import (
	"context"
	"fmt"
	"log"
	"net"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
)

// Network connects the members. Tests replace it with an in-memory network (package clustertest). Package cluster adds
// TLS on top. All methods are safe for concurrent use.
type Network interface {
	// Listen accepts streams at a host:port.
	Listen(addr string) (net.Listener, error)
	// Dial opens a stream to a host:port.
	Dial(ctx context.Context, addr string) (net.Conn, error)
	// Gossip opens memberlist's transport at a host:port.
	Gossip(bind string, log *log.Logger) (memberlist.Transport, error)
}

// realNetwork is TCP and UDP. Between two loopback addresses it dials from the address that it listens on, so that the
// drills' network simulation can tell the members of a sandbox apart.
type realNetwork struct {
	local string // the listening host:port
	names *dnsCache
}

func (realNetwork) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) } //nolint:noctx // only at the start

func (n realNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	addr = n.names.reachable(ctx, addr)
	return dialer(n.local, addr).DialContext(ctx, "tcp", addr)
}

// dialer returns a dialer for addr. Between loopback addresses it uses the listening address as the source.
func dialer(listenAddr, addr string) *net.Dialer {
	from := loopbackIP(listenAddr)
	to := loopbackIP(addr)
	if from == nil || to == nil || (from.To4() == nil) != (to.To4() == nil) {
		return &net.Dialer{}
	}
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}
}

// loopbackIP returns the IP in host:port if it is a loopback address, else nil.
func loopbackIP(addr string) net.IP {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() {
		return ip
	}
	return nil
}

func (realNetwork) Gossip(bind string, l *log.Logger) (memberlist.Transport, error) {
	ip, port, err := resolve(bind)
	if err != nil {
		return nil, err
	}
	t, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{ip}, BindPort: port, Logger: l})
	if err != nil {
		return nil, err
	}
	return gossipTransport{t, bind}, nil
}

// gossipTransport is memberlist's transport with the source address chosen by dialer.
type gossipTransport struct {
	*memberlist.NetTransport
	local string
}

// DialTimeout implements memberlist.Transport.
func (t gossipTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	d := dialer(t.local, addr)
	d.Timeout = timeout
	return d.Dial("tcp", addr)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t gossipTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// resolve converts host:port to an IP address and a port, because memberlist does not accept host names. An empty host
// means all interfaces.
func resolve(addr string) (string, int, error) {
	host, p, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, fmt.Errorf("address %q: %w", addr, err)
	}
	port, err := strconv.Atoi(p)
	if err != nil || port < 0 || port > 65535 {
		return "", 0, fmt.Errorf("address %q: %q is not a valid port", addr, p)
	}
	if host == "" {
		return "0.0.0.0", port, nil
	}
	if ip := net.ParseIP(host); ip != nil {
		return ip.String(), port, nil
	}
	ip, err := net.ResolveIPAddr("ip", host)
	if err != nil {
		return "", 0, fmt.Errorf("address %q: %w", addr, err)
	}
	return ip.String(), port, nil
}
