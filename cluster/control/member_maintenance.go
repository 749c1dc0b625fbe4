package control

import (
	"context"
	"errors"
	"time"

	"roundtable/fsm"
)

// maintenanceLeader ends maintenance when it expires; it runs only while this member leads. The state machine refuses
// EndMaintenance if the maintenance has already ended or was extended.
type maintenanceLeader struct {
	*Manager
}

func (*maintenanceLeader) Name() string { return "maintenance" }

// Reconcile ends any maintenance that has expired.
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
