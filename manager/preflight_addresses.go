package manager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"syscall"

	"roundtable/cluster"
	"roundtable/config"
)

// checkAdvertised rejects a wildcard as an advertised address.
func (p *preflight) checkAdvertised(context.Context) error {
	for _, addr := range []string{p.cfg.RaftAddr(), p.cfg.GossipAddr()} {
		host, _, err := net.SplitHostPort(addr)
		if err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
			err = fmt.Errorf("the other members cannot reach this one at %s", addr)
		}
		if err != nil {
			return p.problem("manager.advertise", err, "set manager.advertise")
		}
	}
	return nil
}

// listenAddresses returns the addresses that a manager and its reader bind, by key. nodeos' are tried by a rollout.
func listenAddresses(c *config.Config) map[string]string {
	all := map[string]string{
		"manager.api": c.Manager.API, "manager.raft": c.Manager.Raft, "manager.gossip": c.Manager.Gossip,
		"manager.agent_check": c.Manager.AgentCheck, "public_api.listen": c.PublicAPI.Listen, "reader.listen": c.Reader.Listen,
		"page.listen": c.Page.Listen,
	}
	maps.DeleteFunc(all, func(_, addr string) bool { return addr == "" })
	return all
}

// checkAddresses refuses an address that this host cannot use. A home that has never started may be meant for another
// host, so it is not checked.
func (p *preflight) checkAddresses(ctx context.Context) error {
	c := p.cfg
	if !hasStarted(c) {
		return nil
	}
	err := cluster.CheckGossipAddress(ctx, c.RaftDir(), c.Manager.Gossip, c.GossipAddr())
	found := []error{p.problem("manager.advertise", err, "correct it, or DNS or /etc/hosts")}
	addresses := listenAddresses(c)
	for _, key := range slices.Sorted(maps.Keys(addresses)) {
		err := p.tryListen(ctx, key, addresses[key])
		found = append(found, p.problem(key, err, "choose a free port, on an address of this host"))
	}
	return errors.Join(found...)
}

// tryListen binds an address for a moment, unless the last start had it.
func (p *preflight) tryListen(ctx context.Context, key, addr string) error {
	if p.last != nil && p.last.Listen[key] == addr {
		return nil
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	switch {
	case err == nil:
		return listener.Close()
	case errors.Is(err, syscall.EADDRINUSE) && p.mayBeOwnPort(addr):
		return nil
	case errors.Is(err, syscall.EACCES) && p.occasion != AtReload:
		p.NotChecked = append(p.NotChecked, "whether the service may listen on "+addr+"; a reload checks that")
		return nil
	}
	return err
}

// mayBeOwnPort reports whether the home's last manager may have had an address's port.
func (p *preflight) mayBeOwnPort(addr string) bool {
	if p.last == nil {
		return true
	}
	_, port, _ := net.SplitHostPort(addr) // config.Load has checked it
	for _, own := range p.last.Listen {
		if _, ownPort, _ := net.SplitHostPort(own); ownPort == port {
			return true
		}
	}
	return false
}
