package main

import (
	"net"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/setup"
)

func TestAttachRefusesAPortInUse(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	o := setup.Options{API: "127.0.0.1:0", Raft: l.Addr().String(), Gossip: "127.0.0.1:0"}
	if err := checkManagerPorts(t.Context(), o); err == nil || !strings.Contains(err.Error(), o.Raft+" is in use") {
		t.Errorf("got %v, want a refusal of %s", err, o.Raft)
	}
	o.Raft = "127.0.0.1:0"
	if err := checkManagerPorts(t.Context(), o); err != nil {
		t.Errorf("got %v for free ports, want no error", err)
	}
}

func TestAttachRefusesAGossipPortInUseForUDP(t *testing.T) {
	c, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	o := setup.Options{API: "127.0.0.1:0", Raft: "127.0.0.1:0", Gossip: c.LocalAddr().String()}
	if err := checkManagerPorts(t.Context(), o); err == nil || !strings.Contains(err.Error(), o.Gossip+" is in use") {
		t.Errorf("got %v, want a refusal of %s", err, o.Gossip)
	}
}
