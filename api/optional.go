package api

import (
	"context"

	"roundtable/cluster"
	"roundtable/cluster/control"
)

// These methods cannot be added to Cluster and Control, which other programs implement, so they are found by type
// assertion.
type (
	barrier interface {
		Barrier(ctx context.Context) error
	}
	ownCounter interface {
		OwnCount() control.OwnCount
	}
	leaseDecider interface {
		LeaseDecision() (string, control.LeaseCause)
	}
)

// A changed signature must fail to compile, not make the assertions fail silently.
var (
	_ barrier         = (*cluster.Cluster)(nil)
	_ control.Cluster = (*cluster.Cluster)(nil)
	_ ownCounter      = (*control.Manager)(nil)
	_ leaseDecider    = (*control.Manager)(nil)
)
