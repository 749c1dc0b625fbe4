package operations

import (
	"context"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// NodeUpdater is the interface to the local node's versions and configurations. Methods that take a context may block,
// and return early if it is canceled. Except for Resolve and Prove they are called from one goroutine at a time. All
// are idempotent, because they are called again after a crash. The progress callback receives a percentage and a short
// message, and never blocks.
type NodeUpdater interface {
	// View never blocks.
	View() UpdaterView
	// Changed is closed at the next change of the view.
	Changed() <-chan struct{}
	// Resolve returns the SHA-256 (64 hex digits) published for a version's download, so that all members install the
	// same bytes. It returns "" if versions are installed by hand, or if the request already has the checksum.
	Resolve(ctx context.Context, u fsm.Upgrade) (sha256 string, err error)
	// Stage installs a version without switching to it. It returns a summary for the operator: the checksum, the origin
	// and the version that the binary reports.
	Stage(ctx context.Context, u fsm.Upgrade, report func(percent int, text string)) (summary string, err error)
	// Ready runs the operator's hook before this node is stopped for an upgrade. If it fails, the node stays up.
	Ready(ctx context.Context, u fsm.Upgrade) error
	// CheckNextProgram checks the nodeos binary that a restart with a configuration would run. If it fails, the node
	// stays up.
	CheckNextProgram(ctx context.Context, operation uint64, config string) (warning string, err error)
	// NewProgramAt returns when the node first started after its binary was replaced; zero if something else changed
	// last.
	NewProgramAt() time.Time
	// SnapshotReason returns why the switch to a staged version needs a chain snapshot, or "" if it needs none.
	SnapshotReason(ctx context.Context, tag string) string
	// SnapshotBefore makes that snapshot and keeps it for a rollback. It returns a description for the operator.
	SnapshotBefore(ctx context.Context, tag string) (summary string, err error)
	// HasSnapshot reports whether the host is known to have any chain snapshot from which the node could start.
	HasSnapshot() bool
	// Become stops the node, switches to a version (tag) and configuration (hash), and starts the node; "" keeps the
	// current one. It returns once nodeos' HTTP API responds, and fails if it never does. The node is restarted even if
	// nothing changes. An unknown version or configuration is rejected before the node is stopped.
	Become(ctx context.Context, tag, config string, report func(percent int, text string)) error
	// Prove waits for the node to pass its health check: it is running, its head is within 2 slots of the others' best
	// head, it has p2p peers if any outside the cluster are configured, and 5 consecutive blocks arrived about 500 ms
	// apart.
	Prove(ctx context.Context, best func() chain.Slot, peers func() bool, report func(percent int, text string)) error
	// Snapshot makes nodeos write a chain snapshot.
	Snapshot(ctx context.Context) (summary string, err error)
	// Arm tells nodeos to pause at a block (pause_at_block). Disarm cancels that, but a node without the lease stays
	// paused.
	Arm(ctx context.Context, block uint32) error
	Disarm(ctx context.Context) error
	// Triggered reports whether the node sees the protocol feature or table row that triggers an upgrade, and describes
	// the evidence.
	Triggered(ctx context.Context, u fsm.Upgrade) (ok bool, evidence string, err error)
}

// UpdaterView is a snapshot of the local node's version and configuration. It is immutable.
type UpdaterView struct {
	Tag             string        // the version that the `current` link points to; "" if there are no versions
	StartedTag      string        // the version last started; "" if none could start, as when `current` dangles
	Config          string        // hash of the configuration last started
	OfferedConfig   string        // hash of a pending configuration on disk, even a failed one; "" for none
	OverlayRevision uint64        // revision (Cluster.OverlayRevision) of the cluster-wide settings that OfferedConfig includes
	Auto            bool          // pending configurations are rolled out automatically
	Limit           time.Duration // timeout to restart and pass the health check; a request may override it

	Replaces string // the version from which an operator has switched `current` by hand; "" if none
}

// updaterReporter reports the local node's version and its current and pending configurations.
type updaterReporter struct{ *Coordinator }

func (*updaterReporter) Name() string { return "home" }

// Reconcile proposes the report if it has changed.
func (c *updaterReporter) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	view := c.updater.View()
	home := s.Homes[c.id]
	report := fsm.PutHome{Member: c.id, Reported: reportFor(view)}
	if view.Replaces == home.Tag && view.StartedTag != "" && view.StartedTag == view.Tag {
		report.Reported.Replaces = view.Replaces // or the leader would undo the switch
	}
	if home.Reported == report.Reported || s.Members[c.id].Incarnation != c.incarnation {
		return 0, nil
	}
	return 0, control.Propose(ctx, c.cluster, report, "")
}

func reportFor(v UpdaterView) fsm.NodeReport {
	return fsm.NodeReport{Tag: v.StartedTag, Config: v.Config, OfferedConfig: v.OfferedConfig, Auto: v.Auto && v.OfferedConfig != "", OverlayRevision: v.OverlayRevision}
}
