package cluster

import (
	"context"
	"net"
	"strconv"
	"time"

	"roundtable/clock"
	"roundtable/logkey"
)

// Raft dials names, but gossip announces one IP address. If that is wrong, a member is deaf: it works in raft and sends
// its reports, but receives none.

const (
	hearingCheck = time.Second
	deafAfter    = 5 // checks without a fresh heartbeat
)

// watchHearing finds out whether this member is deaf. While it hears nobody, it looks its own name up again.
func (c *Cluster) watchHearing() {
	unheard, led, leaderless := 0, 0, 0 // numbers of checks since the last fresh heartbeat
	for clock.Sleep(c.ctx, hearingCheck) == nil {
		if c.gossip.hearsAnyone() || len(c.gossip.addresses()) == 0 && len(c.otherVoters()) == 0 {
			unheard, led, leaderless = 0, 0, 0
			c.deaf.Store(false)
			continue
		}
		// Only a leader shows that raft reaches the others. An election does not count against that.
		if leader, _ := c.Leader(); leader != "" && len(c.otherVoters()) > 0 {
			led, leaderless = led+1, 0
		} else if leaderless++; leaderless >= deafAfter {
			led = 0
		}
		c.deaf.Store(led >= deafAfter)
		if unheard++; unheard%deafAfter == 0 {
			c.gossip.followOwnName(c.ctx)
		}
	}
}

// hearsAnyone reports whether any other manager's heartbeat is fresh.
func (g *gossip) hearsAnyone() bool {
	now := g.cfg.Now()
	for _, n := range g.snapshot() {
		if now.Sub(n.Seen) < freshFor {
			return true
		}
	}
	return false
}

// resolveOwnAddress returns the address to announce, as hosts.advertised does; "" if none is configured.
func (g *gossip) resolveOwnAddress(ctx context.Context) (ip string, port int, note string, err error) {
	if g.cfg.GossipAdvertise == "" {
		return "", 0, "", nil
	}
	ip, port, note, err = thisHost(ctx, g.cfg.names).advertised(g.cfg.GossipBind, g.cfg.GossipAdvertise)
	if host, _, _ := net.SplitHostPort(g.cfg.GossipAdvertise); err == nil && note == "" {
		g.cfg.names.learn(host, net.ParseIP(ip))
	}
	return ip, port, note, err
}

// followOwnName announces this manager's address if it has changed. memberlist cannot change its own, so it is replaced.
func (g *gossip) followOwnName(ctx context.Context) {
	ip, port, _, err := g.resolveOwnAddress(ctx)
	if err != nil || ip == "" || port == 0 || ctx.Err() != nil {
		return
	}
	g.listMu.Lock()
	defer g.listMu.Unlock()
	from, to := g.address(), net.JoinHostPort(ip, strconv.Itoa(port))
	if ctx.Err() != nil || from == to && g.listening {
		return
	}
	g.log.Warn("gossip announces a new address", "from", from, "to", to)
	g.leaveList()
	g.stopListening()
	g.mu.Lock()
	for _, n := range g.nodes {
		n.Alive = false // the new list does not know it, so join must introduce it
	}
	g.mu.Unlock()
	if err := g.listen(ip, port); err != nil {
		g.log.Error("gossip cannot listen, retrying", logkey.Err, err)
	}
}
