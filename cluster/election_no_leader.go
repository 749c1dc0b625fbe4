package cluster

import (
	"context"
	"errors"
	"time"

	"roundtable/internal/clock"
)

const (
	noLeaderTimeout    = 5 * time.Second // time without a leader; longer than an election
	noLeaderRetryDelay = 10 * time.Second
)

// diagnoseNoLeader waits until there has been no leader for a while, then checks if the others reject this member. A
// member that was removed while down, or belongs to another group, would otherwise wait forever without an explanation.
func (c *Cluster) diagnoseNoLeader() {
	since := time.Now()
	logged := ""
	for {
		s, changed := c.leadership.now.Watch()
		if s.leader != "" {
			since = time.Now()
			logged = ""
			c.removed.Store(false) // this member was invited again
		}
		if time.Since(since) >= noLeaderTimeout {
			err := c.refusal()
			if refusedWith(err, errBanned) {
				c.removed.Store(true)
			}
			if err != nil && err.Error() != logged {
				logged = err.Error()
				c.log.Warn("no known leader, and the other members reject this one", "err", err)
			}
			if clock.Sleep(c.ctx, noLeaderRetryDelay) != nil {
				return
			}
			continue
		}
		timer := time.NewTimer(noLeaderTimeout)
		select {
		case <-c.ctx.Done():
			timer.Stop()
			return
		case <-changed:
		case <-timer.C:
		}
		timer.Stop()
	}
}

// Removed reports whether an operator removed this member, according to its own state or to a peer that rejects it. A
// removed member no longer receives updates.
func (c *Cluster) Removed() bool { return c.removed.Load() || c.banned(c.cfg.ID) }

// refusal returns the error from a member that rejects this one, or nil if none does. A removal outranks any other
// reason.
func (c *Cluster) refusal() (first error) {
	for _, s := range c.servers() {
		if string(s.ID) == c.cfg.ID {
			continue
		}
		address, err := addressProvider{c}.ServerAddr(s.ID)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(c.ctx, responseTimeout)
		conn, err := c.streams.dial(ctx, kindForward, string(address), string(s.ID))
		cancel()
		if err == nil {
			_ = conn.Close()
		}
		if refusedWith(err, errBanned) {
			return err
		}
		if _, refused := errors.AsType[*refusedError](err); refused && first == nil {
			first = err
		}
	}
	return first
}
