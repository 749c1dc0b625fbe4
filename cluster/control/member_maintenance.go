package control

import (
	"context"
	"errors"
	"time"

	"roundtable/fsm"
)

// maintenanceLeader ends maintenances whose time is over; it runs only while this member leads. The state accepts each end
// once, and none of a maintenance that was prolonged.
type maintenanceLeader struct {
	*Manager
}

func (*maintenanceLeader) Name() string { return "maintenance" }

// Reconcile proposes the ends that are due.
func (c *maintenanceLeader) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	now := c.now().UnixMilli()
	var errs error
	end := func(member string, until int64) {
		if until != 0 && until <= now && !c.clockOff() {
			errs = errors.Join(errs, Propose(ctx, c.cluster, fsm.EndMaintenance{Member: member, Until: until}, ""))
		}
	}
	end("", s.Cluster.MaintenanceUntil)
	for _, id := range s.MemberIDs() {
		end(id, s.Members[id].Until)
	}
	return 0, errs
}
