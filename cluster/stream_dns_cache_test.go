package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// reachedAs gives a member fixed ports, which others reach by a host name.
func reachedAs(t *testing.T, cfg Config, host string) Config {
	t.Helper()
	for _, p := range []struct{ bind, advertise *string }{{&cfg.RaftBind, &cfg.RaftAdvertise}, {&cfg.GossipBind, &cfg.GossipAdvertise}} {
		*p.bind = kit.Localhost(t)
		_, port, _ := net.SplitHostPort(*p.bind)
		*p.advertise = net.JoinHostPort(host, port)
	}
	return cfg
}

// TestRestartWithoutDNS: members that go by names and restart while no name can be resolved find each other at their last known addresses.
func TestRestartWithoutDNS(t *testing.T) {
	g := newGroup(t, 0)
	var configs []Config
	for _, id := range []string{"m1", "m2"} {
		cfg := reachedAs(t, g.config(id), id+".invalid")
		if err := os.WriteFile(filepath.Join(cfg.Dir, "hosts.json"), []byte(`{"m1.invalid":"127.0.0.1","m2.invalid":"127.0.0.1"}`), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg.names = newDNSCache(cfg.Dir, slog.New(slog.DiscardHandler))
		cfg.names.lookup = func(context.Context, string) (net.IP, error) { return nil, errors.New("no name server answers") }
		configs = append(configs, cfg)
	}
	configs[0].Found, configs[1].Join = true, []string{configs[0].GossipAdvertise}
	for _, cfg := range configs {
		g.start(cfg)
	}
	g.waitVoters(2)
}

// TestAddressesAreRemembered for the next restart.
func TestAddressesAreRemembered(t *testing.T) {
	g := newGroup(t, 0)
	cfg := reachedAs(t, g.config("m1"), "localhost")
	cfg.Found = true
	g.start(cfg)
	other := reachedAs(t, g.config("m2"), "LOCALHOST") // another name that needs no name server
	other.Join = []string{g.members["m1"].GossipAddress()}
	g.start(other)
	for _, dir := range []string{cfg.Dir, other.Dir} {
		eventually(t, "its own and the other's address are saved", func() bool {
			text, err := os.ReadFile(filepath.Join(dir, "hosts.json"))
			return err == nil && string(text) == `{"LOCALHOST":"127.0.0.1","localhost":"127.0.0.1"}`
		})
	}

	n := newDNSCache(cfg.Dir, slog.New(slog.DiscardHandler))
	n.lookup = func(_ context.Context, host string) (net.IP, error) {
		if strings.HasPrefix(host, "up") {
			return net.IPv4(10, 0, 0, 9), nil
		}
		return nil, errors.New("no name server answers")
	}
	n.learn("up.example", net.IPv4(10, 0, 0, 1))
	n.learn("down.example", net.IPv4(10, 0, 0, 2))
	n.learn("10.0.0.3", net.IPv4(10, 0, 0, 4))
	for address, want := range map[string]string{
		"up.example:9070": "up.example:9070", "down.example:9070": "10.0.0.2:9070", "localhost:1": "127.0.0.1:1", "new.example:9070": "new.example:9070",
		"10.0.0.3:9070": "10.0.0.3:9070",
	} {
		if got := n.reachable(t.Context(), address); got != want {
			t.Errorf("%s is dialed at %s, want %s", address, got, want)
		}
	}
}
