package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/internal/hint"
	"roundtable/node/nodeapi"
)

// Scenarios for manager/watchdog. In each, a node must recover, or the lease must move to another member in time,
// without a missed slot.
var watchdogScenarios = []scenario{
	stuckNodeScenario("silent-peers", "the peers of a standby's node stop sending", (*drill).silentPeers, needMuting),
	stuckNodeScenario("stalled-head", "like silent-peers, but reconnecting does not help",
		(*drill).stalledHead, needMuting),
	stuckNodeScenario("missing-votes", "kill the standby with the active finalizer key, for longer than nodeos waits for votes",
		(*drill).missingVotes,
		func(o *Options) { o.Savanna = true }),
	fullSpaceScenario("disk-full", "the disk of the holder's node fills up", (*drill).diskFull),
	fullSpaceScenario("state-full", "the state database of the holder's node fills up", (*drill).stateFull),
}

const reasonNoWatchdogs = "they have no watchdogs"

// stuckNodeScenario builds a scenario in which the holder keeps producing.
func stuckNodeScenario(name, help string, act func(*drill, context.Context) (Event, error), needs func(*Options)) scenario {
	return scenario{
		name: name, help: help, act: act, needs: needs, keepsHolder: true, planned: true, mustMissNothing: true,
		skipBaselines: reasonNoWatchdogs,
	}
}

// fullSpaceScenario builds a scenario in which the holder must change. Only the stand-in can simulate running out of
// space.
func fullSpaceScenario(name, help string, act func(*drill, context.Context) (Event, error)) scenario {
	return scenario{name: name, help: help, act: act, planned: true, mustMissNothing: true, standIn: true,
		skipBaselines: reasonNoWatchdogs}
}

// needMuting adds the network proxies that silence a real nodeos' peers. The stand-in needs none.
func needMuting(o *Options) { o.Wire = o.Wire || !isSimulated(o.Nodeos) }

// nextBlockTimeout bounds the wait for a muted node's next block. The watchdog waits a minute before it restarts the
// node.
const nextBlockTimeout = 2 * time.Minute

func (d *drill) silentPeers(ctx context.Context) (Event, error) { return d.silence(ctx, false) }
func (d *drill) stalledHead(ctx context.Context) (Event, error) { return d.silence(ctx, true) }

// mute blocks a node's traffic from its current peers or, if all is true, from every peer until the node restarts. The
// caller must call poll regularly.
func (d *drill) mute(ctx context.Context, m *Member, all bool) (poll func(), err error) {
	if d.simulated() {
		which := ""
		if all {
			which = "all"
		}
		return func() {}, d.control(ctx, m, "mute", which)
	}
	w, ok := d.network.(*proxyNetwork)
	if !ok {
		return nil, hint.New("drill: only the proxies can silence the peers of a real nodeos", "omit --netns")
	}
	if !all {
		w.mute(m, time.Now())
		return func() {}, nil
	}
	w.mute(m, time.Now().Add(nextBlockTimeout))
	pid, err := d.NodePID(m)
	return func() {
		if now, err := d.NodePID(m); err == nil && now != pid {
			w.mute(m, time.Time{})
		}
	}, err
}

// silence mutes the peers of a standby's node and waits for its next block.
func (d *drill) silence(ctx context.Context, all bool) (Event, error) {
	m, err := d.standbyWithOutboundPeer(ctx)
	if err != nil {
		return Event{What: "silent peers"}, err
	}
	e, err := d.beginEvent(ctx, "silent peers of "+m.ID)
	if err != nil {
		return e, err
	}
	poll, err := d.mute(ctx, m, all)
	if err != nil {
		return e, err
	}
	before, err := headOf(ctx, d.http, m.NodeHTTP())
	if err != nil {
		return e, err
	}
	ctx, cancel := context.WithTimeout(ctx, nextBlockTimeout)
	defer cancel()
	err = Poll(ctx, 50*time.Millisecond, func(ctx context.Context) error {
		poll()
		head, err := headOf(ctx, d.http, m.NodeHTTP())
		if err == nil && head <= before+1 { // one block may have been in flight
			err = fmt.Errorf("drill: %s's node is stuck at block %d", m.ID, head)
		}
		return err
	})
	e.Took = time.Since(e.At)
	e.What += fmt.Sprintf(", the next block came after %.1f s", e.Took.Seconds())
	return e, err
}

// beginEvent creates the event for a fault that starts now.
func (d *drill) beginEvent(ctx context.Context, what string) (Event, error) {
	e := Event{What: what}
	v, err := d.currentView(ctx)
	e.From = v.Holder
	e.At = time.Now()
	e.FirstSlot = slotAt(e.At)
	return e, err
}

// standbyWithOutboundPeer returns a standby whose node has dialed a peer. Two nodes that list each other keep only one
// connection, and only the node that dialed it can reconnect.
func (d *drill) standbyWithOutboundPeer(ctx context.Context) (*Member, error) {
	v, err := d.currentView(ctx)
	if err != nil {
		return nil, err
	}
	for _, i := range d.rand.Perm(len(d.Members)) {
		m := d.Members[i]
		if m.ID == v.Holder {
			continue
		}
		var all []nodeapi.Connection
		if err := post(ctx, d.http, m.NodeHTTP()+"/v1/net/connections", "", &all); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(c nodeapi.Connection) bool { return c.Peer != "" && c.Connected() }) {
			return m, nil
		}
	}
	return nil, errors.New("drill: no standby's node has dialed a peer")
}

// spaceFile returns the file that sets a node's simulated free space.
func (m *Member) spaceFile() string { return filepath.Join(m.Home, "space") }

func (d *drill) diskFull(ctx context.Context) (Event, error) {
	// nodeos stops at 90% full. Sizes are in MiB. At this rate, the 1000 GiB disk goes from 89% to 90% in 20 s.
	return d.fill(ctx, "disk", 1024000, 102400+11*1024, 512)
}

func (d *drill) stateFull(ctx context.Context) (Event, error) {
	// nodeos stops with 128 MiB free. The manager checks only every 10 s.
	return d.fill(ctx, "state", 10240, 128+110, 3)
}

// fill reduces the free space of the holder's node by step MiB per second, until the node stops. Another member must
// have taken over by then.
func (d *drill) fill(ctx context.Context, what string, size, free, step int) (Event, error) {
	e, err := d.beginEvent(ctx, what+" full")
	if err != nil {
		return e, err
	}
	m, err := d.Member(e.From)
	if err != nil {
		return e, err
	}
	e.What += " at " + m.ID
	pid, err := d.NodePID(m)
	if err != nil {
		return e, err
	}
	for stopped := false; !stopped && free > 0; free -= step {
		fresh := m.spaceFile() + ".new"
		if err := errors.Join(os.WriteFile(fresh, fmt.Appendf(nil, "%s %d %d\n", what, size, free), 0o600),
			os.Rename(fresh, m.spaceFile())); err != nil {
			return e, fmt.Errorf("drill: %w", err)
		}
		if err := d.sleepAndRevive(ctx, time.Second); err != nil {
			return e, err
		}
		now, err := d.NodePID(m)
		stopped = err != nil || now != pid
	}
	e.Took = time.Since(e.At)
	if v, err := d.currentView(ctx); err != nil || v.Holder == m.ID {
		return e, errors.Join(err, fmt.Errorf("drill: %s still holds the lease after its node stopped", m.ID))
	}
	e.HealedAt = time.Now()
	if err := os.Remove(m.spaceFile()); err != nil {
		return e, fmt.Errorf("drill: %w", err)
	}
	return e, nil
}
