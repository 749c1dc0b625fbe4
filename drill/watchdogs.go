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
	"roundtable/node"
)

// Scenarios for manager/watchdog. In each, a node must recover or production must leave it in time, without a missed slot.
var watchdogs = []scenario{
	stalled("silent-peers", "the peers of a standby's node stop sending", (*drill).silentPeers, needSilence),
	stalled("stalled-head", "like silent-peers, but reconnecting does not help", (*drill).stalledHead, needSilence),
	stalled("missing-votes", "kill the standby with the active finalizer key, for longer than nodeos waits for votes", (*drill).missingVotes,
		func(o *Options) { o.Savanna = true }),
	filling("disk-full", "the disk of the holder's node fills up", (*drill).diskFull),
	filling("state-full", "the state database of the holder's node fills up", (*drill).stateFull),
}

const noWatchdogs = "they have no watchdogs"

// stalled is a scenario in which the holder keeps producing.
func stalled(name, help string, act func(*drill, context.Context) (Event, error), needs func(*Options)) scenario {
	return scenario{name: name, help: help, act: act, needs: needs, harmless: true, planned: true, free: true, ours: noWatchdogs}
}

// filling is a scenario in which production must move. Only the stand-in can pretend to run out of space.
func filling(name, help string, act func(*drill, context.Context) (Event, error)) scenario {
	return scenario{name: name, help: help, act: act, planned: true, free: true, standIn: true, ours: noWatchdogs}
}

// needSilence adds a wire for a real nodeos. The stand-in can ignore its peers without one.
func needSilence(o *Options) { o.Wire = o.Wire || !isSimulated(o.Nodeos) }

// blockTime bounds the wait for a node that was restarted: the watchdog waits a minute before that.
const blockTime = 2 * time.Minute

func (d *drill) silentPeers(ctx context.Context) (Event, error) { return d.silence(ctx, false) }
func (d *drill) stalledHead(ctx context.Context) (Event, error) { return d.silence(ctx, true) }

// mute keeps a node from hearing its current peers; with all, any peer until the node restarts. The caller polls the returned function.
func (d *drill) mute(ctx context.Context, m *Member, all bool) (poll func(), err error) {
	if d.simulated() {
		which := ""
		if all {
			which = "all"
		}
		return func() {}, d.control(ctx, m, "mute", which)
	}
	w, ok := d.network.(*wire)
	if !ok {
		return nil, hint.New("drill: only the proxies can silence the peers of a real nodeos", "leave --netns out")
	}
	if !all {
		w.mute(m, time.Now())
		return func() {}, nil
	}
	w.mute(m, time.Now().Add(blockTime))
	pid, err := d.NodePID(m)
	return func() {
		if now, err := d.NodePID(m); err == nil && now != pid {
			w.mute(m, time.Time{})
		}
	}, err
}

// silence mutes the peers of a standby's node and waits for its next block.
func (d *drill) silence(ctx context.Context, all bool) (Event, error) {
	m, err := d.dialling(ctx)
	if err != nil {
		return Event{What: "silent peers"}, err
	}
	e, err := d.begin(ctx, "silent peers of "+m.ID)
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
	ctx, cancel := context.WithTimeout(ctx, blockTime)
	defer cancel()
	err = Poll(ctx, 50*time.Millisecond, func(ctx context.Context) error {
		poll()
		head, err := headOf(ctx, d.http, m.NodeHTTP())
		if err == nil && head <= before+1 { // one may have been on its way
			err = fmt.Errorf("drill: the node of %s stays at block %d", m.ID, head)
		}
		return err
	})
	e.Took = time.Since(e.At)
	e.What += fmt.Sprintf(", the next block came after %.1f s", e.Took.Seconds())
	return e, err
}

// begin is the event of a trouble that begins now.
func (d *drill) begin(ctx context.Context, what string) (Event, error) {
	e := Event{What: what}
	v, err := d.look(ctx)
	e.From, e.At = v.Holder, time.Now()
	e.FirstSlot = slotAt(e.At)
	return e, err
}

// dialling is a standby whose node has dialled a peer. Of two nodes with each other's address one connection is left, and only who dialled it
// can connect again.
func (d *drill) dialling(ctx context.Context) (*Member, error) {
	v, err := d.look(ctx)
	if err != nil {
		return nil, err
	}
	for _, i := range d.rand.Perm(len(d.Members)) {
		m := d.Members[i]
		if m.ID == v.Holder {
			continue
		}
		var all []node.Connection
		if err := post(ctx, d.http, m.NodeHTTP()+"/v1/net/connections", "", &all); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(c node.Connection) bool { return c.Peer != "" && c.Connected() }) {
			return m, nil
		}
	}
	return nil, errors.New("drill: no standby's node has dialled a peer")
}

// spaceFile has the room that a member's node pretends to have.
func (m *Member) spaceFile() string { return filepath.Join(m.Home, "space") }

func (d *drill) diskFull(ctx context.Context) (Event, error) {
	// nodeos stops at 90 %. So much of 1000 GiB, in MiB, is lost in a second that the last percent before it lasts 20.
	return d.fill(ctx, "disk", 1024000, 102400+11*1024, 512)
}

func (d *drill) stateFull(ctx context.Context) (Event, error) {
	// nodeos stops at 128 MiB. It is asked every 10 s only.
	return d.fill(ctx, "state", 10240, 128+110, 3)
}

// fill takes room from the holder's node until that stops. Production must have moved before.
func (d *drill) fill(ctx context.Context, what string, size, free, each int) (Event, error) {
	e, err := d.begin(ctx, what+" full")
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
	for stops := false; !stops && free > 0; free -= each {
		fresh := m.spaceFile() + ".new"
		if err := errors.Join(os.WriteFile(fresh, fmt.Appendf(nil, "%s %d %d\n", what, size, free), 0o600), os.Rename(fresh, m.spaceFile())); err != nil {
			return e, fmt.Errorf("drill: %w", err)
		}
		if err := d.watch(ctx, time.Second); err != nil {
			return e, err
		}
		now, err := d.NodePID(m)
		stops = err != nil || now != pid
	}
	e.Took = time.Since(e.At)
	if v, err := d.look(ctx); err != nil || v.Holder == m.ID {
		return e, errors.Join(err, fmt.Errorf("drill: %s still holds the lease after its node stopped", m.ID))
	}
	e.HealedAt = time.Now()
	if err := os.Remove(m.spaceFile()); err != nil {
		return e, fmt.Errorf("drill: %w", err)
	}
	return e, nil
}
