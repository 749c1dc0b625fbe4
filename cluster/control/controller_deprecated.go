package control

import (
	"context"

	"roundtable/chain"
	"roundtable/fsm"
)

// These duplicate the refusals of package operations, which imports this package. They match because errors.Is compares
// refusals by rule.
//
// Deprecated: use the variables of package operations, where ErrOperationLate is named ErrLate.
var (
	ErrRestart       = &fsm.Refusal{Rule: "restart.refused", Message: "the restart was refused"}
	ErrUpgrade       = &fsm.Refusal{Rule: "upgrade.refused", Message: "the upgrade was refused"}
	ErrRollout       = &fsm.Refusal{Rule: "rollout.refused", Message: "the rollout was refused"}
	ErrBackupRefused = &fsm.Refusal{Rule: "backup.refused", Message: "the request was refused"}
	ErrOperationLate = &fsm.Refusal{Rule: "operation.late", Message: "the operation has gone too far to be canceled"}
)

// Said is the old name of ReportedBlocks.
//
// Deprecated: use ReportedBlocks.
func (m *Manager) Said(slot chain.Slot) []chain.Block { return m.ReportedBlocks(slot) }

// SetMaintenance starts or ends the maintenance of a member, or of the cluster if member is "".
//
// Deprecated: use Change with fsm.SetMember or fsm.PatchCluster.
func (m *Manager) SetMaintenance(ctx context.Context, member string, on bool, key string) (uint64, error) {
	if member != "" {
		return m.Change(ctx, fsm.SetMember{ID: member, Maintenance: &on}, key)
	}
	return m.Change(ctx, fsm.PatchCluster{Maintenance: &on}, key)
}

// SetMember proposes fsm.SetMember.
//
// Deprecated: use Change.
func (m *Manager) SetMember(ctx context.Context, c fsm.SetMember, key string) (uint64, error) {
	return m.Change(ctx, c, key)
}

// PatchCluster proposes fsm.PatchCluster.
//
// Deprecated: use Change.
func (m *Manager) PatchCluster(ctx context.Context, c fsm.PatchCluster, key string) (uint64, error) {
	return m.Change(ctx, c, key)
}

// PutToken proposes fsm.PutToken.
//
// Deprecated: use Change.
func (m *Manager) PutToken(ctx context.Context, t fsm.Token, key string) (uint64, error) {
	return m.Change(ctx, fsm.PutToken{Token: t}, key)
}

// RemoveToken proposes fsm.RemoveToken.
//
// Deprecated: use Change.
func (m *Manager) RemoveToken(ctx context.Context, id, key string) (uint64, error) {
	return m.Change(ctx, fsm.RemoveToken{ID: id}, key)
}

// PutInvite proposes fsm.PutInvite.
//
// Deprecated: use Change.
func (m *Manager) PutInvite(ctx context.Context, n fsm.Invite, key string) (uint64, error) {
	return m.Change(ctx, fsm.PutInvite{Invite: n}, key)
}

// UseInvite proposes fsm.UseInvite.
//
// Deprecated: use Change.
func (m *Manager) UseInvite(ctx context.Context, c fsm.UseInvite, key string) (uint64, error) {
	return m.Change(ctx, c, key)
}

// SetBackup proposes fsm.SetBackup.
//
// Deprecated: use Change.
func (m *Manager) SetBackup(ctx context.Context, c fsm.SetBackup) error {
	_, err := m.Change(ctx, c, "")
	return err
}

// ExpireBackup proposes fsm.ExpireBackup.
//
// Deprecated: use Change.
func (m *Manager) ExpireBackup(ctx context.Context, id, why string) error {
	_, err := m.Change(ctx, fsm.ExpireBackup{ID: id, Why: why}, "")
	return err
}

// RemovePlan proposes fsm.RemovePlan.
//
// Deprecated: use Change.
func (m *Manager) RemovePlan(ctx context.Context, id string) error {
	_, err := m.Change(ctx, fsm.RemovePlan{ID: id}, "")
	return err
}
