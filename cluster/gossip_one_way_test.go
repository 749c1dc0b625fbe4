package cluster

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/test/kit"
)

// A host starts with a new address, and its name follows later.
func TestADeafMemberSaysSoAndAnnouncesItsNewAddress(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for gossip's timeouts")
	}
	g := newGroup(t, 3)
	cfg := g.configs["m3"]
	g.stop("m3")
	var address atomic.Value
	address.Store("127.0.0.2")
	cfg.GossipAdvertise = strings.Replace(cfg.GossipBind, "127.0.0.1", "localhost", 1)
	cfg.names = newDNSCache(cfg.Dir, slog.New(slog.DiscardHandler))
	cfg.names.lookup = func(context.Context, string) (net.IP, error) { return net.ParseIP(address.Load().(string)), nil }
	m3 := g.start(cfg)
	deafAt := func() string {
		m3.Publish(health.Report{})
		return g.members["m1"].Peers()["m3"].Report.DeafAt
	}
	kit.AwaitEqual(t, time.Minute, "the report of m3", deafAt, strings.Replace(cfg.GossipBind, "127.0.0.1", "127.0.0.2", 1))

	address.Store("127.0.0.1")
	kit.AwaitEqual(t, time.Minute, "the report of m3", deafAt, "")
	if got := m3.GossipAddress(); got != cfg.GossipBind {
		t.Errorf("m3 announces %s, want %s", got, cfg.GossipBind)
	}
}
