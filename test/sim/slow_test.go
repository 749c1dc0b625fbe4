package sim_test

import (
	"context"
	"errors"
	"sync"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/drill/standin"
)

// slowNode adds the durations of a profile to a member's node, with the default settings.
type slowNode struct {
	*node
	profile standin.Profile

	guard     sync.Mutex
	phase     string    // "stopping", "starting", writing, catchingUp or ""
	worked    time.Time // when the last phase ended
	up        time.Time
	snapshot  time.Time // when the newest local one was finished
	ofBlock   time.Time // the time of its block
	rebuilds  int
	snapshots int // local ones
}

const writing, catchingUp = "writing a snapshot", "catching up"

func (n *slowNode) View() control.NodeView {
	v := n.node.View()
	n.guard.Lock()
	defer n.guard.Unlock()
	if v.WorkedAt = n.worked; n.phase == "" {
		return v
	}
	v.WorkedAt, v.Work, v.Healthy, v.Reason = time.Now(), n.phase, false, n.phase
	if n.phase != writing && n.phase != catchingUp {
		v.State = n.phase
	}
	return v
}

func (n *slowNode) update(change func()) {
	n.guard.Lock()
	defer n.guard.Unlock()
	change()
}

func (n *slowNode) work(ctx context.Context, phase string, d time.Duration) {
	n.update(func() { n.phase = phase })
	pause(ctx, d)
	n.update(func() { n.phase, n.worked = "", time.Now() })
}

// replayTime is how long the blocks since a moment take, with those that come meanwhile.
func (n *slowNode) replayTime(since time.Time) time.Duration {
	return time.Since(since) / (500*time.Millisecond - n.profile.Block) * n.profile.Block
}

// write halts the node for a chain snapshot.
func (n *slowNode) write(ctx context.Context, local bool) error {
	if v := n.gate.View(); v.Permitted > v.Closed {
		n.peers.complain(n.id + " writes a snapshot while its gate signs")
	}
	began := time.Now()
	n.deaf(true)
	defer n.deaf(false)
	if n.work(ctx, writing, n.profile.Write); local {
		n.update(func() { n.snapshot, n.ofBlock = time.Now(), began; n.snapshots++ })
	}
	n.work(ctx, catchingUp, n.replayTime(began))
	return ctx.Err()
}

// shutDown stops the node cleanly, and returns the time of its head.
func (n *slowNode) shutDown(ctx context.Context) time.Time {
	head := time.Now()
	if wrong := n.stop(); wrong != "" {
		n.peers.complain(n.id + " " + wrong)
	}
	n.work(ctx, "stopping", n.profile.Stop)
	return head
}

// load takes the time of a start on the state at a head or, without one, of a rebuild from the local snapshot.
func (n *slowNode) load(ctx context.Context, head time.Time) {
	if head.IsZero() {
		n.update(func() { head = n.ofBlock; n.rebuilds++ })
		n.work(ctx, "starting", n.profile.Load)
	}
	n.work(ctx, "starting", n.replayTime(head))
	n.update(func() { n.up = time.Now() })
}

// slowHome is home for a slowNode.
type slowHome struct {
	*home
	slow *slowNode
}

func (h slowHome) View() operations.UpdaterView {
	v := h.home.View()
	v.Limit = config.Default().Upgrade.StepTimeout.D()
	return v
}

func (h slowHome) Become(ctx context.Context, tag, config string, say func(int, string)) error {
	head := h.slow.shutDown(ctx)
	if tag != "" && h.SnapshotReason(ctx, tag) != "" {
		head = time.Time{}
	}
	h.slow.load(ctx, head)
	return h.home.Become(ctx, tag, config, say)
}

func (h slowHome) SnapshotBefore(ctx context.Context, _ string) (string, error) {
	h.disk.mu.Lock()
	h.disk.snapshots = append(h.disk.snapshots, h.node.top().Num)
	h.disk.mu.Unlock()
	return "snapshot", h.slow.write(ctx, true)
}

// slowVault is vault for a slowNode.
type slowVault struct {
	*vault
	slow *slowNode
}

func (v slowVault) Copy(ctx context.Context, t operations.BackupTask, say func(int, string)) error {
	head := v.slow.shutDown(ctx)
	pause(ctx, v.slow.profile.Stop) // copying the state takes as long as writing it
	v.slow.load(ctx, head)
	return v.vault.Copy(ctx, t, say)
}

func (v slowVault) Snapshot(ctx context.Context, _ operations.BackupTask, _ func(int, string)) error {
	return v.slow.write(ctx, false)
}

func (v slowVault) WriteSnapshot(ctx context.Context) error { return v.slow.write(ctx, true) }

func (v slowVault) LocalSnapshots() (s operations.Snapshots) {
	n := v.slow
	n.update(func() {
		s = operations.Snapshots{Every: snapshotEvery, Newest: n.snapshot, Up: n.up, Takes: n.profile.Write}
	})
	return s
}

var snapshotEvery = config.Default().SnapshotInterval(standin.Mainnet.Write)

// Without a profile, members take no local snapshots.

func (*vault) LocalSnapshots() operations.Snapshots { return operations.Snapshots{} }
func (*vault) WriteSnapshot(context.Context) error  { return errors.ErrUnsupported }
