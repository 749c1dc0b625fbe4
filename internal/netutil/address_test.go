package netutil

import (
	"context"
	"errors"
	"net/netip"
	"testing"
)

// zone is a resolver with one address for each name.
type zone map[string]string

func (z zone) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if z[host] == "" {
		return nil, errors.New("no such host")
	}
	return []netip.Addr{netip.MustParseAddr(z[host])}, nil
}

func TestAddressesAreComparedByWhatTheyName(t *testing.T) {
	hosts := zone{"a.example": "::ffff:192.0.2.1", "alias.example": "192.0.2.1", "me.example": "192.0.2.9"}
	names := LookupWith(t.Context(), hosts, "A.example.:1", "alias.example:1", "me.example:1", "gone.example:1")
	names[ThisHost] = []netip.Addr{netip.MustParseAddr("192.0.2.9")}
	for _, c := range []struct {
		a, b          string
		same, collide bool
	}{
		{"localhost:8888", "127.0.0.1:8888", true, true},
		{"localhost:8888", "[::1]:8888", true, true},
		{"127.0.0.1:8888", "127.0.0.2:8888", false, false},
		{"a.example:9876:blk", "192.0.2.1:9876", true, true},
		{"a.example:9876", "alias.example:9876:trx", true, true},
		{"a.example:9876", "a.example:9877", false, false},
		{"GONE.example.:9876", "gone.example:9876", true, true},
		{"gone.example:9876", "192.0.2.1:9876", false, false},
		{"[2001:db8::1]:1", "[2001:DB8:0::1]:1", true, true},
		{"0.0.0.0:9876", "me.example:9876", true, true},
		{":9876", "[::]:9876", true, true},
		{"0.0.0.0:9876", "a.example:9876", false, true},
		{"0.0.0.0:9876", "0.0.0.0:9877", false, false},
	} {
		if got := names.Same(c.a, c.b); got != c.same || names.Same(c.b, c.a) != got {
			t.Errorf("%s and %s: got same = %v, want %v in both orders", c.a, c.b, got, c.same)
		}
		if got := names.Collide(c.a, c.b); got != c.collide {
			t.Errorf("%s and %s: got collide = %v, want %v", c.a, c.b, got, c.collide)
		}
	}
	if names.Knows("gone.example:1") {
		t.Error("got a known name, want it unknown after a failed lookup")
	}
}

func TestIsLoopback(t *testing.T) {
	for host, want := range map[string]bool{
		"localhost":             true,
		"LocalHost":             true,
		"127.0.0.1":             true,
		"127.8.9.10":            true,
		"::1":                   true,
		"::1%lo":                true,
		"::ffff:127.0.0.1":      true,
		"":                      false,
		"0.0.0.0":               false,
		"::":                    false,
		"192.0.2.1":             false,
		"[::1]":                 false,
		"127.0.0.1:80":          false,
		"127.0.0.1.example.com": false,
		"localhost.example.com": false,
		"localho\u017ft":        false, // Unicode folds this letter to s
	} {
		if got := IsLoopback(host); got != want {
			t.Errorf("IsLoopback(%q) = %v, want %v", host, got, want)
		}
	}
}
