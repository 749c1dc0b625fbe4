package api

import (
	"context"

	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/control/operations"
)

// These methods cannot be added to Cluster, Control and Operations, which other programs implement, so they are found
// by type assertion.
type (
	barrier interface {
		Barrier(ctx context.Context) error
	}
	ownCounter interface {
		OwnCount() control.OwnCount
	}
	snapshotRestorer interface {
		SnapshotRestores() operations.SnapshotRestores
	}
	leaseDecider interface {
		LeaseDecision() (string, control.LeaseCause)
	}
)

// Catch signature changes at compile time; the type assertions would fail silently.
var (
	_ barrier          = (*cluster.Cluster)(nil)
	_ control.Cluster  = (*cluster.Cluster)(nil)
	_ snapshotRestorer = (*operations.Coordinator)(nil)
	_ ownCounter       = (*control.Manager)(nil)
	_ leaseDecider     = (*control.Manager)(nil)
)
