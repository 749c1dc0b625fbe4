package drill

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"roundtable/internal/proc"
)

var errNoProxies = errors.New("drill: the sandbox has no network proxies (Options.Wire)")

// network connects the members and injects faults between them: in-process proxies, or a kernel bridge.
type network interface {
	change(f func(cuts map[link]bool)) error
	setLatency(d time.Duration) error
	setLoss(p float64) error
	close()
}

// openNetwork starts the network unless it is running.
func (s *Sandbox) openNetwork() error {
	if !s.opts.Wire || s.network != nil {
		return nil
	}
	if !s.opts.Namespaces {
		return s.openProxies()
	}
	b, err := openBridge(s.endpoints(), s.opts.Latency, s.opts.Loss)
	if err != nil {
		return err
	}
	s.network = b
	return nil
}

func (s *Sandbox) openProxies() error {
	w := newProxyNetwork(s.caller, s.opts.Latency, s.opts.Loss)
	var all error
	for _, m := range s.endpoints() {
		if m.raft != 0 {
			all = errors.Join(all,
				w.tcp(m, false, m.raftAddress(), m.raftBind()),
				w.tcp(m, false, m.gossipAddress(), m.gossipBind()),
				w.udp(m, m.gossipAddress(), m.gossipBind(), s.sender),
				w.tcp(m, false, hostPort(m.proxyHost, m.api), m.apiBind()))
		}
		if !m.witness {
			all = errors.Join(all, w.tcp(m, true, m.p2pAddress(), m.p2pBind()))
		}
	}
	if all != nil {
		w.close()
		return all
	}
	s.network = w
	return nil
}

func (s *Sandbox) closeNetwork() {
	s.http.CloseIdleConnections() // a socket keeps its namespace alive
	if s.network != nil {
		s.network.close()
		s.network = nil
	}
}

// client returns the drill's client for the members' APIs and nodes. With namespaces, it dials from inside the
// member's namespace, so no network fault affects it.
func (s *Sandbox) client() *http.Client {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		for _, m := range s.endpoints() {
			if address == m.apiBind() || address == m.httpBind() {
				return m.namespace.Load().dial(ctx, address)
			}
		}
		return nil, fmt.Errorf("drill: no member listens on %s", address)
	}
	return &http.Client{Timeout: 10 * time.Second, Transport: s.credentials(t)}
}

// Cut blocks all traffic from one member's manager and node to another member. The opposite direction is unchanged.
func (s *Sandbox) Cut(from, to *Member) error { return s.cut(link{from, to, false}) }

// CutP2P is like Cut, but only for the traffic between the nodes.
func (s *Sandbox) CutP2P(from, to *Member) error { return s.cut(link{from, to, true}) }

func (s *Sandbox) cut(l link) error {
	return s.change(func(cuts map[link]bool) { cuts[l] = true })
}

// Heal restores every link.
func (s *Sandbox) Heal() error {
	return s.change(func(cuts map[link]bool) { clear(cuts) })
}

// HealPair restores the links between two members, both ways.
func (s *Sandbox) HealPair(a, b *Member) error {
	return s.change(func(cuts map[link]bool) {
		for _, p2p := range []bool{false, true} {
			delete(cuts, link{a, b, p2p})
			delete(cuts, link{b, a, p2p})
		}
	})
}

func (s *Sandbox) change(f func(cuts map[link]bool)) error {
	if s.network == nil {
		return errNoProxies
	}
	return s.network.change(f)
}

// SetLatency sets the one-way latency between the members, for data sent from now on.
func (s *Sandbox) SetLatency(d time.Duration) error {
	if s.network == nil {
		return errNoProxies
	}
	return s.network.setLatency(d)
}

// SetLoss sets the fraction (0..1) of traffic that is lost. The proxies drop datagrams, and deliver a lost TCP chunk
// 200 ms late. With namespaces, the kernel drops packets and TCP retransmits them.
func (s *Sandbox) SetLoss(p float64) error {
	if s.network == nil {
		return errNoProxies
	}
	return s.network.setLoss(p)
}

// sender returns the member that sent a datagram. Gossip sends from its listening socket.
func (s *Sandbox) sender(a *net.UDPAddr) *Member { return s.memberAt(a.IP) }

// memberAt returns the member that listens at an address.
func (s *Sandbox) memberAt(ip net.IP) *Member {
	host := ip.String()
	for _, m := range s.endpoints() {
		if m.host == host && m.proxyHost != host {
			return m
		}
	}
	return nil
}

// caller returns the member that dialed a connection. It checks the source address first. nodeos cannot be configured
// with a source address, so caller falls back to finding the process that owns the other end.
func (s *Sandbox) caller(c net.Conn) *Member {
	remote, ok1 := c.RemoteAddr().(*net.TCPAddr)
	here, ok2 := c.LocalAddr().(*net.TCPAddr)
	if !ok1 || !ok2 {
		return nil
	}
	if m := s.memberAt(remote.IP); m != nil {
		return m // our managers dial from the address that they listen on
	}
	inode, err := socketInode(remote, here)
	if err != nil {
		return nil // the socket is already closed
	}
	name := "socket:[" + inode + "]"
	for _, m := range s.endpoints() {
		for _, pid := range []int64{m.nodePid.Load(), m.pid.Load()} {
			if pid != 0 && hasOpen(int(pid), name) {
				return m
			}
		}
	}
	for _, m := range s.endpoints() {
		pid := int(m.pid.Load())
		if pid == 0 {
			continue
		}
		nodes, err := children(pid)
		if err != nil {
			continue
		}
		for _, node := range nodes {
			if hasOpen(node, name) {
				m.nodePid.Store(int64(node)) // cached, since a full scan takes milliseconds
				return m
			}
		}
	}
	return nil
}

// hasOpen reports whether a process is known to have the named file open.
func hasOpen(pid int, name string) bool {
	files, _ := proc.Default.Files(pid)
	return slices.ContainsFunc(files, func(f proc.File) bool { return f.Target == name })
}

// socketInode finds the inode of the IPv4 socket with these addresses.
func socketInode(own, peer *net.TCPAddr) (string, error) {
	// tcp6 lists a dual-stack socket, even if it has dialed 127.0.0.1.
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		want := []byte(procAddress(own, file) + " " + procAddress(peer, file))
		i := bytes.Index(table, want)
		if i < 0 {
			continue
		}
		line, _, _ := bytes.Cut(table[i:], []byte("\n"))
		if fields := strings.Fields(string(line)); len(fields) > 8 && fields[8] != "0" {
			return fields[8], nil
		}
	}
	return "", fmt.Errorf("drill: no socket from %s to %s", own, peer)
}

// procAddress formats an address as /proc/net/tcp does: 32-bit words in native byte order, then the port.
func procAddress(a *net.TCPAddr, file string) string {
	ip := a.IP.To4()
	if strings.HasSuffix(file, "6") {
		ip = a.IP.To16()
	}
	var b strings.Builder
	for ; len(ip) >= 4; ip = ip[4:] {
		fmt.Fprintf(&b, "%08X", binary.NativeEndian.Uint32(ip))
	}
	fmt.Fprintf(&b, ":%04X", a.Port)
	return b.String()
}
