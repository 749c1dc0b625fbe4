package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// snapshotTime is longer than a member's limit of 20 s, which must not count it.
const snapshotTime = 30 * time.Second

func hasOtherFormat(tag string) bool { return strings.Contains(tag, "-format") }

// load reports whether a version can start: on a state of its format, or from a snapshot. The caller holds d.mu.
func (d *homeDisk) load(tag string) bool {
	if d.formatted != hasOtherFormat(tag) && len(d.snapshots) == 0 {
		return false
	}
	d.formatted = hasOtherFormat(tag)
	return true
}

func (h *home) SnapshotReason(_ context.Context, tag string) string {
	if hasOtherFormat(tag) != hasOtherFormat(h.View().StartedTag) {
		return "another format"
	}
	return ""
}

func (h *home) HasSnapshot() bool {
	h.disk.mu.Lock()
	defer h.disk.mu.Unlock()
	return len(h.disk.snapshots) > 0
}

// SnapshotBefore freezes the node for a moment, and ends only if the chain goes on, like nodeos.
func (h *home) SnapshotBefore(ctx context.Context, _ string) (string, error) {
	defer h.alone()()
	if !hasOtherFormat(h.View().StartedTag) && !h.disk.hasOtherFormatStaged() { // requested, in a test of something else
		return "snapshot", nil
	}
	at := h.node.View().Head.Num
	h.node.freeze(3 * time.Second)
	for pause(ctx, snapshotTime); h.node.View().Head.Num < at+2 && ctx.Err() == nil; {
		pause(ctx, time.Second)
	}
	h.disk.mu.Lock()
	defer h.disk.mu.Unlock()
	switch {
	case ctx.Err() != nil || h.isDead():
		return "", context.Canceled
	case h.disk.diskFull:
		return "", errors.New("no room")
	}
	h.disk.snapshots = append(h.disk.snapshots, at)
	return "snapshot", nil
}

func (d *homeDisk) hasOtherFormatStaged() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.staged[otherFormat] || d.staged[otherUneven]
}

// snapshotsOf returns the blocks of a member's snapshots.
func snapshotsOf(m *member) []uint32 {
	m.home.mu.Lock()
	defer m.home.mu.Unlock()
	return slices.Clone(m.home.snapshots)
}

// tookSnapshots compares the number of each member's snapshots.
func (w *world) tookSnapshots(want ...int) error {
	var got []int
	for _, m := range w.members {
		got = append(got, len(snapshotsOf(m)))
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("the members took %v snapshots, want %v", got, want)
	}
	return nil
}

// upgradeEnds runs an upgrade to its end.
func (w *world) upgradeEnds(u fsm.Upgrade, members []string, outcome fsm.Outcome, reason string) error {
	id, err := w.someone().operations.Upgrade(context.Background(), u, members, operations.RequestOptions{})
	if err != nil {
		return err
	}
	return w.ends(id, outcome, reason)
}

// TestUpgradeTakesSnapshots: each member takes its own, the holder after its handoff, and no slot is missed.
func TestUpgradeTakesSnapshots(t *testing.T) {
	for name, c := range map[string]struct {
		upgrade   fsm.Upgrade
		members   []string
		full      bool // m2 has no room
		outcome   fsm.Outcome
		reason    string
		snapshots []int
		runs      string // on m1, the holder
	}{
		"without a flag":    {fsm.Upgrade{Tag: otherFormat}, nil, false, fsm.Done, "", []int{1, 1, 1}, otherFormat},
		"with the flag":     {fsm.Upgrade{Tag: otherFormat, Snapshot: true}, nil, false, fsm.Done, "", []int{1, 1, 1}, otherFormat},
		"none is needed":    {fsm.Upgrade{Tag: newVersion}, nil, false, fsm.Done, "", []int{0, 0, 0}, newVersion},
		"the holder alone":  {fsm.Upgrade{Tag: otherFormat}, []string{"m1"}, false, fsm.Done, "", []int{1, 0, 0}, otherFormat},
		"that, with a flag": {fsm.Upgrade{Tag: otherFormat, Snapshot: true}, []string{"m1"}, false, fsm.Done, "", []int{1, 0, 0}, otherFormat},
		"all go back":       {fsm.Upgrade{Tag: otherUneven, UndoAll: true}, nil, false, fsm.Failed, "m1: nodeos ended", []int{1, 1, 1}, oldVersion},
		"a snapshot fails":  {fsm.Upgrade{Tag: otherFormat}, nil, true, fsm.Failed, "m2: the node was not stopped", []int{0, 0, 1}, oldVersion},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 4, func(w *world) error {
				m1, m2 := w.members[0], w.members[1]
				m2.home.mu.Lock()
				m2.home.diskFull = c.full
				m2.home.mu.Unlock()
				from, starts := uint64(w.peers.next()), m2.node.View().Run
				err := w.upgradeEnds(c.upgrade, c.members, c.outcome, c.reason)
				if runs := m1.homeNow.View().StartedTag; runs != c.runs {
					err = errors.Join(err, fmt.Errorf("m1 runs %s", runs))
				}
				if c.full && m2.node.View().Run != starts {
					err = errors.Join(err, errors.New("the node without a snapshot was restarted"))
				}
				return errors.Join(err, w.tookSnapshots(c.snapshots...), w.gapless(from))
			})
		})
	}
}

// TestLimitStartsAfterTheSnapshot: the time for a snapshot is not given to a node that does not catch up.
func TestLimitStartsAfterTheSnapshot(t *testing.T) {
	play(t, 4, func(w *world) error {
		u := fsm.Upgrade{Tag: deafVersion, Snapshot: true}
		return w.upgradeEnds(u, nil, fsm.Failed, "m3: not done within 20s: catching up")
	})
}

// TestKillAroundTheSnapshot: a member that is killed at any moment of its switch finishes it when it is back.
func TestKillAroundTheSnapshot(t *testing.T) {
	for _, moment := range []string{"snapshot switch", "while it writes", "stop switch", "prove switch", "after switch"} {
		t.Run(moment, func(t *testing.T) {
			play(t, 4, func(w *world) error {
				w.hold.at(strings.Replace(moment, "while it writes", "snapshot switch", 1))
				id, err := w.upgrade(fsm.Upgrade{Tag: otherFormat})
				if err != nil {
					return err
				}
				m, err := w.reached(2 * time.Minute)
				if err != nil {
					return err
				}
				if moment == "while it writes" {
					w.hold.let()
					err = w.pass(snapshotTime / 2)
				}
				err = errors.Join(err, w.kill(m))
				w.hold.let()
				err = errors.Join(err, w.pass(2*time.Second), w.start(m))
				return errors.Join(err, w.ends(id, fsm.Done, ""), w.runAll(otherFormat))
			})
		})
	}
}

// TestMemberLostAtItsSnapshot: the upgrade fails after a minute of silence, not after the time allowed for the snapshot.
func TestMemberLostAtItsSnapshot(t *testing.T) {
	play(t, 4, func(w *world) error {
		w.hold.at("snapshot switch")
		id, err := w.upgrade(fsm.Upgrade{Tag: otherFormat})
		if err != nil {
			return err
		}
		m, err := w.reached(time.Minute)
		if err != nil {
			return err
		}
		err = w.kill(m)
		w.hold.let()
		_, late := w.await(id, 70*time.Second, over)
		return errors.Join(err, late, w.start(m), w.ends(id, fsm.Failed, "has not reported for"), w.runAll(oldVersion))
	})
}

// TestHardForkTakesSnapshots: all members have one before the chain stops, and taking them costs no slot. If the fork is
// far away, a standby renews its snapshot shortly before.
func TestHardForkTakesSnapshots(t *testing.T) {
	for name, c := range map[string]struct {
		blocks  uint32
		renewed bool
	}{"soon": {400, false}, "in half an hour": {3400, true}} {
		t.Run(name, func(t *testing.T) {
			play(t, 21, func(w *world) error {
				w.peers.fork = true
				from, at := uint64(w.peers.next()), w.members[0].node.top().Num+c.blocks
				id, err := w.upgrade(fsm.Upgrade{Tag: otherFormat, AtBlock: at, HardFork: true})
				if err == nil {
					_, err = w.await(id, time.Hour, func(o fsm.Operation) bool { return o.Current().Name == fsm.StepFork || over(o) })
				}
				first := 1
				if c.renewed {
					first = 2
				}
				err = errors.Join(err, w.gapless(from), w.tookSnapshots(first, 1, 1))
				return errors.Join(err, w.ends(id, fsm.Done, "has passed the hard fork and is at block"), w.runAll(otherFormat))
			})
		})
	}
}

// TestAMemberMakesUpForItsHardForkSnapshot: m1's node is down during the staging. It takes its snapshot later, even if
// it has got the lease by then, and that costs no slot. If it returns too late, it is not switched at the block, and
// follows afterwards.
func TestAMemberMakesUpForItsHardForkSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		down    time.Duration
		outcome fsm.Outcome
		reason  string
	}{
		"it returns and gets the lease": {84 * time.Second, fsm.Done, "has passed the hard fork"},
		"it returns after the staging":  {150 * time.Second, fsm.Done, "has passed the hard fork"},
		"it returns too late":           {8 * time.Minute, fsm.Failed, "m1: the node was not stopped, because it has no chain snapshot"},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 21, func(w *world) error {
				w.peers.fork = true
				at := w.members[0].node.top().Num + 1400
				id, err := w.upgrade(fsm.Upgrade{Tag: otherFormat, AtBlock: at, HardFork: true})
				err = errors.Join(err, w.pass(750*time.Millisecond), w.begin(step{Kind: "kill-node", Who: "m1", For: span(c.down)}))
				err = errors.Join(err, w.pass(time.Minute))
				from := uint64(w.peers.next())
				_, late := w.await(id, 20*time.Minute, func(o fsm.Operation) bool { return o.Current().Name == fsm.StepFork })
				err = errors.Join(err, late, w.gapless(from), w.ends(id, c.outcome, c.reason))
				for until := time.Now().Add(10 * time.Minute); err == nil && w.runAll(otherFormat) != nil && time.Now().Before(until); {
					err = w.pass(time.Second)
				}
				return errors.Join(err, w.runAll(otherFormat), w.tookSnapshots(1, 1, 1))
			})
		})
	}
}
