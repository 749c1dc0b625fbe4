package control_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/cluster/control"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

func TestDeprecatedMethodsPropose(t *testing.T) {
	g := controltest.NewGroup(controltest.World())
	m := control.NewManager(control.Config{Record: fsm.Member{ID: "a"}, Cluster: g, MinSlots: 4})
	var proposed fsm.Command
	g.Before = func(c fsm.Command) error {
		proposed = c
		return controltest.ErrLost
	}
	expect := func(want fsm.Command, err error) {
		t.Helper()
		if diff := cmp.Diff(want, proposed); diff != "" || !errors.Is(err, controltest.ErrLost) {
			t.Errorf("%T: %v\n%s", want, err, diff)
		}
	}
	errOf := func(_ uint64, err error) error { return err }
	ctx, on := t.Context(), new(true)
	expect(fsm.SetMember{ID: "b", Maintenance: on}, errOf(m.SetMaintenance(ctx, "b", true, "")))
	expect(fsm.PatchCluster{Maintenance: on}, errOf(m.SetMaintenance(ctx, "", true, "")))
	expect(fsm.SetMember{ID: "b"}, errOf(m.SetMember(ctx, fsm.SetMember{ID: "b"}, "")))
	expect(fsm.PatchCluster{}, errOf(m.PatchCluster(ctx, fsm.PatchCluster{}, "")))
	expect(fsm.PutToken{Token: fsm.Token{ID: "t"}}, errOf(m.PutToken(ctx, fsm.Token{ID: "t"}, "")))
	expect(fsm.RemoveToken{ID: "t"}, errOf(m.RemoveToken(ctx, "t", "")))
	expect(fsm.PutInvite{Invite: fsm.Invite{ID: "i"}}, errOf(m.PutInvite(ctx, fsm.Invite{ID: "i"}, "")))
	expect(fsm.UseInvite{Member: "d"}, errOf(m.UseInvite(ctx, fsm.UseInvite{Member: "d"}, "")))
	expect(fsm.SetBackup{ID: "x"}, m.SetBackup(ctx, fsm.SetBackup{ID: "x"}))
	expect(fsm.ExpireBackup{ID: "x", Why: "old"}, m.ExpireBackup(ctx, "x", "old"))
	expect(fsm.RemovePlan{ID: "p"}, m.RemovePlan(ctx, "p"))

	if _, err := m.PatchCluster(ctx, fsm.PatchCluster{Slots: new(uint64(3))}, ""); !errors.Is(err, fsm.ErrConfig) {
		t.Errorf("a lease that is too short: %v", err)
	}
	if got := m.Said(100); len(got) != 0 {
		t.Errorf("nothing was signed, but Said returns %v", got)
	}
}

func TestDeprecatedRefusalsMatch(t *testing.T) {
	for old, current := range map[error]error{
		control.ErrRestart:       operations.ErrRestart,
		control.ErrUpgrade:       operations.ErrUpgrade,
		control.ErrRollout:       operations.ErrRollout,
		control.ErrBackupRefused: operations.ErrBackupRefused,
		control.ErrOperationLate: operations.ErrLate,
	} {
		if !errors.Is(current, old) {
			t.Errorf("%v does not match %v", current, old)
		}
	}
}
