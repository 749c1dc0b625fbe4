package cluster

import (
	"context"
	"encoding/json"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/internal/clock"
)

// A report stream begins as a forwarding stream. A member of entry version 12 closes that at an unknown field, and
// warns of an unknown kind of stream. Without its reports, nothing tells its version: its record stays at 12 until an
// upgrade is finalized. So the opening is an ordinary ping, with the dialer's metadata as its entry. An old member
// answers it like any ping. A newer one answers with its own metadata, and then both send frames (gossip_stream.go).

// reportStreamsSince is the first entry version whose programs have report streams.
const reportStreamsSince = 13

// keepReportStreams keeps a report stream to each other member of raft's configuration. Each has its own goroutine, so
// that a dead member delays no others.
func (c *Cluster) keepReportStreams() {
	running := map[raft.ServerID]context.CancelFunc{}
	for {
		servers := c.servers()
		for _, s := range servers {
			if running[s.ID] == nil && string(s.ID) != c.cfg.ID {
				ctx, stop := context.WithCancel(c.streams.ctx) // outlives c.ctx, for the last heartbeat
				running[s.ID] = stop
				c.wg.Go(func() { c.keepReportStream(ctx, string(s.ID)) })
			}
		}
		for id, stop := range running {
			if !containsServer(servers, string(id)) {
				stop()
				delete(running, id)
			}
		}
		if clock.Sleep(c.ctx, clock.NextTick(tick)) != nil {
			return
		}
	}
}

// keepReportStream dials a member once per maxBeatInterval while there is no stream to it.
func (c *Cluster) keepReportStream(ctx context.Context, id string) {
	for c.ctx.Err() == nil {
		next := time.Now().Add(maxBeatInterval)
		if c.mayAcceptReportStream(id) {
			c.runReportStream(ctx, id)
		}
		if clock.Sleep(ctx, time.Until(next)) != nil {
			return
		}
	}
}

// mayAcceptReportStream is false if the member is known to refuse the stream, of which it would warn. A new member
// does that until the leader has reached it.
func (c *Cluster) mayAcceptReportStream(id string) bool {
	n, _ := c.gossip.node(id)
	isOutside := n.Alive && n.Group != c.streams.groupID()
	return !isOutside && !c.Removed() && !c.banned(id)
}

// runReportStream opens a report stream to a member, and returns when it has ended.
func (c *Cluster) runReportStream(ctx context.Context, id string) {
	conn := c.dialMember(ctx, id)
	if conn == nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	opening := request{Op: opPing, Entry: c.gossip.document(c.meta()).data}
	for {
		opened := time.Now()
		_ = conn.SetDeadline(opened.Add(helloTimeout))
		var answer response
		if writeFrame(conn, opening) != nil || readFrame(conn, &answer) != nil {
			return
		}
		s := &reportStream{conn: conn, peer: id, dialed: true, opened: opened, received: time.Now()}
		if json.Unmarshal(answer.Meta, &s.meta) == nil {
			c.gossip.carry(s)
			return
		}
		// The member is too old. The stream stays open, and a ping on it fails once that process has ended.
		if clock.Sleep(ctx, maxBeatInterval) != nil {
			return
		}
	}
}

// dialMember tries a member's addresses in the order that raft does. It returns nil if none works.
func (c *Cluster) dialMember(ctx context.Context, id string) net.Conn {
	tried := ""
	for _, address := range []string{c.gossipedAddress(id), c.configuredAddress(id)} {
		if address == "" || address == tried {
			continue
		}
		if conn, err := c.dialForward(ctx, address, id); err == nil {
			return conn
		}
		tried = address
	}
	return nil
}

func (r request) opensReportStream() bool { return r.Op == opPing && r.Entry != nil }

// serveReportStream answers the opening of a report stream, and returns when the stream has ended.
func (c *Cluster) serveReportStream(conn net.Conn, from string, opening request) {
	now := time.Now()
	s := &reportStream{conn: conn, peer: from, opened: now, received: now}
	if from == c.cfg.ID || json.Unmarshal(opening.Entry, &s.meta) != nil {
		return
	}
	_ = conn.SetWriteDeadline(now.Add(forwardWriteTimeout))
	if writeFrame(conn, response{Number: opening.Number, Meta: c.gossip.document(c.meta()).data}) == nil {
		c.gossip.carry(s)
	}
}
