package api

import (
	"context"
	"net/http"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

// missingOperations replaces a nil Config.Operations. It starts nothing, because without a running coordinator an
// operation would be accepted but never executed.
type missingOperations struct{ cluster Cluster }

func errNoOperations() error {
	return newError(http.StatusNotImplemented, wire.CodeNotImplemented,
		"this server does not run restarts, upgrades, rollouts, backups or plans",
		"the program that embeds it must set api.Config.Operations to a running operations.Coordinator")
}

// Cancel only proposes an entry, so it works without a running coordinator. It is also needed to cancel handoffs.
func (m missingOperations) Cancel(ctx context.Context, id uint64, key string) (uint64, error) {
	if c, ok := m.cluster.(control.Cluster); ok {
		return operations.New(operations.Config{Cluster: c}).Cancel(ctx, id, key)
	}
	return 0, errNoOperations()
}

func (missingOperations) Restart(context.Context, operations.RestartRequest, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) Upgrade(context.Context, operations.UpgradeRequest, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) Rollout(context.Context, time.Duration, time.Duration, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) Backup(context.Context, operations.BackupRequest, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) Restore(context.Context, operations.RestoreRequest, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) Verify(context.Context, operations.VerifyRequest, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) Sweep(context.Context, operations.SweepRequest, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) Scan(context.Context, operations.ScanRequest, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) RunPlan(context.Context, string, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) PutPlan(context.Context, fsm.Plan, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) SetPlan(context.Context, string, bool, string) (uint64, error) {
	return 0, errNoOperations()
}

func (missingOperations) OperationReason(uint64) string { return "" }
func (missingOperations) PlanReason(string) string      { return "" }
