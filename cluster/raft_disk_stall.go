package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/internal/clock"
	"roundtable/internal/notify"
)

const (
	canaryInterval = 500 * time.Millisecond
	// deposedDiskTimeout is how long a deposed leader waits for its disk before exiting.
	deposedDiskTimeout = 5 * time.Second
)

// diskMonitor detects a stalled disk. Raft alone does not: a leader whose writes hang keeps sending heartbeats, so no other
// member is elected and nothing is committed. Two writes are timed: a canary (one write and sync in the same folder, on
// its own goroutine) and the current write of raft's main loop.
type diskMonitor struct {
	canary  func() error
	watch   *ioWatch
	now     func() time.Time
	began   atomic.Int64 // Unix ns when the current canary write started
	stalled atomic.Bool
	resumed atomic.Int64  // Unix ns when this process last resumed after a freeze
	failed  atomic.Uint64 // canary writes that failed

	limit    time.Duration // a write that takes this long counts as hung
	writeNow chan struct{} // capacity 1: write the canary now
	written  notify.Value[canaryWrites]
}

// canaryWrites holds the end times of the last fast canary write, and of the last one that hung or failed.
type canaryWrites struct{ quick, bad time.Time }

// provesHealthy reports whether the disk is known to work: it has just completed a fast write, and has not just
// recovered from a stall, which may have hit the other disks too. A write that takes limit or longer counts as hung.
func (w canaryWrites) provesHealthy(now time.Time, limit time.Duration) bool {
	return now.Sub(w.quick) < limit && now.Sub(w.bad) >= 2*limit
}

// proven reports whether the canary proves that the disk works. It is true if there is no canary.
func (d *diskMonitor) proven() bool {
	return d.canary == nil || d.written.Load().provesHealthy(time.Now(), d.limit)
}

// probe triggers a canary write unless the disk is known to work, and waits until it completes or counts as hanging.
func (d *diskMonitor) probe() {
	_, changed := d.written.Watch()
	if d.proven() {
		return
	}
	poke(d.writeNow)
	timer := time.NewTimer(d.limit - d.pendingFor())
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	}
}

// pendingFor is the age of the oldest pending write.
func (d *diskMonitor) pendingFor() time.Duration {
	busy := d.watch.pendingFor()
	if began := d.began.Load(); began != 0 {
		busy = max(busy, d.now().Sub(time.Unix(0, began)))
	}
	sinceFreeze := d.now().Sub(time.Unix(0, d.resumed.Load()))
	if sinceFreeze < 0 { // the clock was set back
		return busy
	}
	return min(busy, sinceFreeze)
}

// resetIfFrozen resets the age of pending writes if a late timer shows that this process was frozen: the disk may have
// finished those writes long ago.
func (d *diskMonitor) resetIfFrozen(late time.Duration) {
	if late > tick {
		d.resumed.Store(d.now().UnixNano())
	}
}

// writeCanary writes the canary periodically until ctx ends, except when raft has just written and synced. It blocks
// while the disk hangs.
func (d *diskMonitor) writeCanary(ctx context.Context) {
	written := d.watch.done.Load()
	for {
		start := time.Now()
		writes := d.written.Load()
		d.began.Store(d.now().UnixNano())
		err := d.canary()
		if err != nil {
			d.failed.Add(1)
		}
		if err == nil && time.Since(start) < d.limit {
			writes.quick = time.Now()
		} else {
			writes.bad = time.Now()
		}
		d.began.Store(0)
		d.written.Store(writes)
		for due := false; !due; {
			select {
			case <-ctx.Done():
				return
			case <-d.writeNow:
				due = true
			case <-time.After(clock.NextTick(canaryInterval)):
				due, written = d.watch.done.Load() == written, d.watch.done.Load()
			}
		}
	}
}

// guardDisk detects stalls and makes a stalled leader transfer its leadership. If raft's main loop hangs too, the
// process must exit, because its heartbeats prevent an election. A leader keeps the leadership if the others have no
// majority without it.
func (c *Cluster) guardDisk(ctx context.Context) {
	every := clock.TickPeriod(tick, c.cfg.StallAfter/2)
	timer := time.NewTimer(every)
	defer timer.Stop()
	for {
		due := time.Now().Add(clock.NextTick(every))
		timer.Reset(time.Until(due))
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		c.disk.resetIfFrozen(time.Since(due))
		busy := c.disk.pendingFor()
		stalled := busy > c.cfg.StallAfter
		if c.disk.stalled.Swap(stalled) != stalled {
			if stalled {
				c.log.Error("disk stalled", "for", busy, "leader", c.IsLeader())
			} else {
				c.log.Info("disk answers again")
			}
			poke(c.gossip.publish)
		}
		if stalled && c.raft.State() == raft.Leader && c.replaceable(ctx) {
			c.stepDown(ctx, busy)
		}
		if c.leadership.steppedDown.Load() {
			return // the process is about to exit
		}
	}
}

// replaceable reports whether the other voters have elected a leader, or could elect one and commit without this member.
func (c *Cluster) replaceable(ctx context.Context) bool {
	if c.transport.rivalTerm.Load() > c.raft.CurrentTerm() {
		return true
	}
	others := c.otherVoters()
	peers := c.Peers()
	needed := (len(others)+1)/2 + 1
	var unheard []raft.Server
	for _, s := range others {
		if p := peers[string(s.ID)]; !p.Alive {
			unheard = append(unheard, s)
		} else if !p.Report.Stalled && p.Report.LogProblem == "" {
			needed--
		}
	}
	for i := 0; needed > 0 && needed <= len(unheard)-i; i++ { // perhaps only their reports are missing
		pingCtx, cancel := context.WithTimeout(ctx, c.cfg.StallAfter/2)
		if c.isResponsive(pingCtx, unheard[i]) {
			needed--
		}
		cancel()
	}
	return needed <= 0
}

// stepDown transfers the leadership because of a stalled disk, or terminates the process.
func (c *Cluster) stepDown(ctx context.Context, busy time.Duration) {
	tctx, cancel := context.WithTimeout(ctx, c.cfg.StallAfter/2)
	defer cancel()
	mainLoop := make(chan error, 1) // a transfer may also run out of time because no other voter is ready
	go func() { mainLoop <- c.wait(tctx, c.raft.VerifyLeader) }()
	s, err := c.firstReady(tctx, c.otherVoters())
	// Do not queue a transfer behind a hung main loop, or to a voter whose disk is also stalled: the transfer would
	// start just as the disk recovers.
	hangs := errors.Is(<-mainLoop, context.DeadlineExceeded)
	if err == nil && !hangs && c.Stalled() {
		err = c.transferTo(tctx, s)
	}
	if ctx.Err() != nil {
		return
	}
	if c.raft.State() != raft.Leader {
		c.log.Warn("leadership transferred: the disk is stalled", "for", busy)
		return
	}
	if c.disk.pendingFor() < c.cfg.StallAfter {
		return // the disk is responding again
	}
	if c.transport.rivalTerm.Load() > c.raft.CurrentTerm() && busy < deposedDiskTimeout {
		return // another member already leads, so this one blocks nothing
	}
	if !hangs {
		c.log.Warn("leadership not transferred, trying again", "err", err)
		return
	}
	c.fatal(fmt.Errorf("%w for %v: this member is the leader, and its raft loop does not respond",
		ErrStalled, busy.Round(time.Millisecond)))
}

func (c *Cluster) otherVoters() []raft.Server {
	var out []raft.Server
	for _, s := range c.servers() {
		if s.Suffrage == raft.Voter && string(s.ID) != c.cfg.ID {
			out = append(out, s)
		}
	}
	return out
}

// fatal stops this member from acting as the leader, as far as possible, and makes the process exit.
func (c *Cluster) fatal(err error) {
	c.fatalOnce.Do(func() {
		c.log.Error("fatal: this process must exit", "err", err)
		c.leadership.steppedDown.Store(true)
		c.leadership.set(leaderState{})
		go c.cfg.OnFatal(err)
	})
}
