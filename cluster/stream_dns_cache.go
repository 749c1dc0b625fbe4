package cluster

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"roundtable/internal/durable"
	"roundtable/internal/logkey"
)

const (
	// cachedLookupTimeout is the lookup timeout for a name with a cached address. Raft has one second to resolve and
	// dial.
	cachedLookupTimeout = 400 * time.Millisecond
	selfLookupTimeout   = 5 * time.Second // the timeout for this machine's own name, at startup
)

// dnsCache stores the last known address of each member's host name, across restarts, so that members find each other
// while DNS is down. The addresses come from gossip; TLS verifies the peer's identity. A nil cache stores nothing.
type dnsCache struct {
	file   addressFile // without a path: memory only
	lookup func(ctx context.Context, host string) (net.IP, error)

	mu    sync.Mutex
	known map[string]string
}

func newDNSCache(dir string, log *slog.Logger) *dnsCache {
	n := &dnsCache{lookup: lookupIP, known: map[string]string{}}
	if dir != "" {
		n.file.path = filepath.Join(dir, "hosts.json")
		n.known = readAddresses(n.file.path, log)
	}
	n.file.saved = maps.Clone(n.known)
	return n
}

// lookupIP returns a host's address, an IPv4 one if there is any.
func lookupIP(ctx context.Context, host string) (net.IP, error) {
	all, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	return all[max(0, slices.IndexFunc(all, func(ip net.IP) bool { return ip.To4() != nil }))], nil
}

// learn records a host's address, unless the host is already an IP address.
func (n *dnsCache) learn(host string, ip net.IP) {
	if n == nil || host == "" || ip == nil || net.ParseIP(host) != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.known[host] = ip.String()
}

// last returns the last address of a host; "" if unknown.
func (n *dnsCache) last(host string) string {
	if n == nil {
		return ""
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.known[host]
}

// reachable returns a host:port to dial: the given one, or the last known address if its name cannot be resolved now.
func (n *dnsCache) reachable(ctx context.Context, address string) string {
	host, port, err := net.SplitHostPort(address)
	last := n.last(host)
	if err != nil || last == "" {
		return address
	}
	ctx, cancel := context.WithTimeout(ctx, cachedLookupTimeout)
	defer cancel()
	if _, err := n.lookup(ctx, host); err != nil {
		return net.JoinHostPort(last, port)
	}
	return address
}

// save writes the cache if it has changed.
func (n *dnsCache) save(log *slog.Logger) {
	if n == nil {
		return
	}
	n.mu.Lock()
	known := maps.Clone(n.known)
	n.mu.Unlock()
	n.file.save(known, log)
}

// addressFile is a file of addresses that one goroutine keeps up to date.
type addressFile struct {
	path    string // "": nothing is saved
	saved   map[string]string
	failing bool
}

// save writes the addresses unless the file has them. The next call repeats a failed write, without another warning.
func (f *addressFile) save(known map[string]string, log *slog.Logger) {
	if f.path == "" || maps.Equal(known, f.saved) {
		return
	}
	if f.failing {
		log = quiet
	}
	f.failing = !writeAddresses(f.path, known, log)
	if !f.failing {
		f.saved = known
	}
}

func readAddresses(file string, log *slog.Logger) map[string]string {
	known, _, err := durable.Load[map[string]string](file)
	if err != nil {
		log.Warn("saved addresses are unreadable", "file", file, logkey.Err, err)
	}
	if known == nil { // the file is missing or unreadable, or contains null
		known = map[string]string{}
	}
	return known
}

func writeAddresses(file string, known map[string]string, log *slog.Logger) (written bool) {
	b, err := json.Marshal(known)
	if err == nil {
		if err = os.WriteFile(file+".new", b, 0o600); err == nil {
			err = os.Rename(file+".new", file)
		}
	}
	if err != nil {
		log.Warn("addresses not saved", "file", file, logkey.Err, err)
	}
	return err == nil
}
