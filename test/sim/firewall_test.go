package sim_test

import (
	"context"
	stdlog "log"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"roundtable/cluster"
)

// The faults of this file drop one kind of traffic between managers. The nodes' network is not affected.

// traffic is what a firewall rule applies to.
type traffic int

const (
	allUDP    traffic = iota
	documents         // the packets with a document's chunks, which are the largest
	gossipTCP
	raftTCP
)

// rule drops a kind of traffic from one member to another. For TCP, from is the member that dials.
type rule struct {
	traffic
	from, to string
}

// firewall is safe for concurrent use.
type firewall struct {
	mu     sync.Mutex
	rules  map[rule]int      // the number of faults that have added each rule
	owners map[string]string // member ids, by address
}

func newFirewall() *firewall { return &firewall{rules: map[rule]int{}, owners: map[string]string{}} }

// protect puts a member behind the firewall.
func (f *firewall) protect(c *cluster.Config) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.owners[c.GossipBind] = c.ID
	f.owners[c.RaftBind] = c.ID
	c.Network = filteredNetwork{c.Network, filter{f, c.ID}}
}

func (f *firewall) add(rules []rule, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range rules {
		f.rules[r] += n
	}
}

// dropping returns a kind of step that drops traffic between Who and To, or between Who and all others, or between all
// members. Way is seen from Who.
func dropping(kinds ...traffic) func(*world, step, *member) (func() error, error) {
	return func(w *world, st step, m *member) (func() error, error) {
		var rules []rule
		other := w.who(st.To)
		for _, from := range w.members {
			for _, to := range w.others(from) {
				out := from == m && st.Way != "in" && (other == nil || to == other)
				in := to == m && st.Way != "out" && (other == nil || from == other)
				if m != nil && !out && !in {
					continue
				}
				for _, t := range kinds {
					rules = append(rules, rule{t, from.id, to.id})
				}
			}
		}
		w.firewall.add(rules, 1)
		return func() error { w.firewall.add(rules, -1); return nil }, nil
	}
}

// filter is the firewall as one member sees it.
type filter struct {
	*firewall
	id string
}

func (f filter) drops(t traffic, address string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.rules) > 0 && f.rules[rule{t, f.id, f.owners[address]}] > 0
}

// connect calls dial once the firewall lets the handshake through.
func (f filter) connect(ctx context.Context, t traffic, address string, dial func() (net.Conn, error)) (net.Conn, error) {
	const synInterval = time.Second
	for f.drops(t, address) {
		pause(ctx, synInterval)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	c, err := dial()
	if err != nil {
		return nil, err
	}
	return &filteredConn{Conn: c, dropped: func() bool { return f.drops(t, address) }}, nil
}

// filteredConn is the dialer's end of a stream. A stream that has lost data is reset when the rule is gone.
type filteredConn struct {
	net.Conn
	dropped func() bool
	broken  atomic.Bool
}

func (c *filteredConn) Write(b []byte) (int, error) {
	if c.dropped() {
		c.broken.Store(true)
		return len(b), nil
	}
	if c.broken.Load() {
		_ = c.Close() // the write below then fails
	}
	return c.Conn.Write(b)
}

type filteredNetwork struct {
	cluster.Network
	filter filter
}

func (n filteredNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.filter.connect(ctx, raftTCP, address, func() (net.Conn, error) { return n.Network.Dial(ctx, address) })
}

func (n filteredNetwork) Gossip(bind string, l *stdlog.Logger) (memberlist.Transport, error) {
	t, err := n.Network.Gossip(bind, l)
	return filteredTransport{t, n.filter}, err
}

type filteredTransport struct {
	memberlist.Transport
	filter filter
}

func (t filteredTransport) WriteTo(packet []byte, address string) (time.Time, error) {
	if t.filter.drops(allUDP, address) || (t.filter.drops(documents, address) && carriesDocument(packet)) {
		return time.Now(), nil
	}
	return t.Transport.WriteTo(packet, address)
}

func (t filteredTransport) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	if t.filter.drops(gossipTCP, address) { // gossip's streams last for one exchange
		time.Sleep(timeout)
		return nil, context.DeadlineExceeded
	}
	return t.Transport.DialTimeout(address, timeout)
}

// carriesDocument reports whether an unencrypted packet is a chunk of a document.
func carriesDocument(packet []byte) bool {
	const label, checksum, userMessage = 244, 12, 8 // memberlist's types of message
	const chunkMarker = 1
	if packet[0] == label {
		packet = packet[2+int(packet[1]):]
	}
	if packet[0] == checksum {
		packet = packet[5:]
	}
	return packet[0] == userMessage && packet[1] == chunkMarker
}
