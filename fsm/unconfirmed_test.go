package fsm

import (
	"errors"
	"fmt"
	"testing"
)

// tokenInvited is a state in which x was invited with a token, and has no vote.
func tokenInvited(t testing.TB) *State {
	t.Helper()
	s := withoutLease(t)
	e := stamp(s, PutInvite{inviteOf("i1", "x")})
	e.Actor = "token:alice"
	s, result := s.Apply(e)
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	return must(t, s, UseInvite{"i1", hash1, "x"}, PutMember{member("x", 5)}, SetMember{ID: "x", Nonvoter: ptr(true)})
}

// TestUnconfirmed: a member that a token invited may speak for itself, but not change who belongs to the cluster, until it has a vote.
func TestUnconfirmed(t *testing.T) {
	s := tokenInvited(t)
	if !s.Unconfirmed("x") || s.Unconfirmed("a") || withJoinedMember(t).InvitedByToken("x") || must(t, s, SetMember{ID: "a", Nonvoter: ptr(true)}).Unconfirmed("a") {
		t.Error("who is unconfirmed?")
	}
	allowed := []Command{PutMember{member("x", 6)}, SetMember{ID: "x", Priority: ptr(3)}, PutHome{Member: "x"}, ReportOperation{Member: "x"}, alarmOf("test", "x", "")}
	refused := []Command{
		PutMember{member("a", 6)}, SetMember{ID: "a", Priority: ptr(3)}, SetMember{ID: "x", Nonvoter: ptr(false)}, RemoveMember{ID: "x"}, PutToken{tokenOf("t9")}, RemoveToken{"t1"},
		PutInvite{inviteOf("i2", "y")}, UseInvite{"i1", hash1, "x"}, PutHome{Member: "a"}, ReportOperation{Member: "a"}, Release{}, Extend{}, Grant{}, SetCluster{}, SetBackup{},
	}
	for _, c := range allowed {
		if err := s.MayPropose("x", c); err != nil {
			t.Errorf("%s: got %v, want it to be allowed", c.Kind(), err)
		}
	}
	if err := must(t, s, Grant{Epoch: s.Lease.Epoch + 1, Holder: "x", Incarnation: member("x", 5).Incarnation, First: 100, Last: 103}).MayPropose("x", Release{}); err != nil {
		t.Errorf("it lost its vote while it held the lease: %v", err)
	}
	confirmed := must(t, s, SetMember{ID: "x", Nonvoter: ptr(false)})
	for _, c := range refused {
		if err := s.MayPropose("x", c); !errors.Is(err, ErrUnconfirmed) {
			t.Errorf("%s %+v: got %v, want %v", c.Kind(), c, err, ErrUnconfirmed)
		}
		if err := errors.Join(s.MayPropose("a", c), confirmed.MayPropose("x", c)); err != nil {
			t.Errorf("%s of a member with a vote: %v", c.Kind(), err)
		}
	}
}

// TestUnconfirmedAfterARecovery: a lost member that nobody had confirmed does not come back with a vote.
func TestUnconfirmedAfterARecovery(t *testing.T) {
	s := tokenInvited(t).Recovered(Recovery{By: "a", Lost: []string{"b", "w", "x"}, At: 9_000_000})
	if _, result := s.Apply(stamp(s, PutMember{member("x", 6)})); !errors.Is(result.Err, ErrRemoved) {
		t.Errorf("got %v, want %v", result.Err, ErrRemoved)
	}
	if _, result := s.Apply(stamp(s, PutMember{member("b", 6)})); result.Err != nil {
		t.Errorf("another one: %v", result.Err)
	}
}

func TestATokensInviteEvictsNoRecordOfAnAdmission(t *testing.T) {
	for version, want := range map[uint32]error{keptAdmissionsSince - 1: nil, keptAdmissionsSince: ErrInviteBad} {
		s := tokenInvited(t)
		for i := range maxInvites - 1 {
			id := fmt.Sprint("j", i)
			s = must(t, s, PutInvite{inviteOf(id, id)}, UseInvite{id, hash1, id})
		}
		s = heldAt(version, s)
		e := stamp(s, PutInvite{inviteOf("k", "y")})
		e.Actor = "token:alice"
		s, result := s.Apply(e)
		if !errors.Is(result.Err, want) {
			t.Errorf("version %d: got %v, want %v", version, result.Err, want)
		}
		if want != nil && !s.Unconfirmed("x") {
			t.Errorf("version %d: got a confirmed member, want it to stay unconfirmed", version)
		}
	}
}
