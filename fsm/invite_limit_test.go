package fsm

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
)

// withOpenInvites returns a state with as many open invites as fit: i0 for the member m0, and so on.
func withOpenInvites(t *testing.T) *State {
	s := withoutLease(t)
	for i := range maxInvites {
		s = must(t, s, PutInvite{inviteOf(fmt.Sprint("i", i), fmt.Sprint("m", i))})
	}
	return s
}

func TestOneInviteTooManyIsRefused(t *testing.T) {
	full := withOpenInvites(t)
	next, result := full.Apply(stamp(full, PutInvite{inviteOf("more", "y")}))
	if !errors.Is(result.Err, ErrInviteBad) || !strings.Contains(result.Err.Error(), "limit of 64") {
		t.Errorf("got %v, want a refusal that names the limit", result.Err)
	}
	if !maps.Equal(next.Invites, full.Invites) {
		t.Error("the refusal changed the invites")
	}
}

func TestUsedAndExpiredInvitesLeaveRoom(t *testing.T) {
	s := must(t, withOpenInvites(t), UseInvite{"i9", hash1, "m9"})
	brief := inviteOf("brief", "y")
	brief.Expires = stamp(s, nil).At + 1
	s = must(t, s, PutInvite{brief}, PutInvite{inviteOf("last", "z")})
	if _, kept := s.Invites["brief"]; kept || len(s.Invites) != maxInvites+1 || s.InviteUsedAt("m9") == 0 {
		t.Errorf("got %d invites, want all but the expired one", len(s.Invites))
	}
	must(t, s, UseInvite{"i0", hash1, "m0"})
}

func TestUsedInvitesAreBoundedButMembersKeepTheirs(t *testing.T) {
	s := must(t, admitted(t), PutMember{Member{ID: "x", Incarnation: member("a", 7).Incarnation, Witness: true, EntryVersion: EntryVersion}})
	for i := range 3 * maxInvites {
		id := fmt.Sprint("j", i)
		s = must(t, s, PutInvite{inviteOf(id, id)}, UseInvite{id, hash1, id})
	}
	if len(s.Invites) > maxInvites+1 || s.InviteUsedAt("x") == 0 {
		t.Errorf("got %d invites and the admission time %d", len(s.Invites), s.InviteUsedAt("x"))
	}
}

func TestAnOlderClusterHasNoRoomIfItWouldEvictAnOpenInvite(t *testing.T) {
	s := heldAt(keptInvitesSince-1, must(t, withOpenInvites(t), UseInvite{"i9", hash1, "m9"}))
	if err := s.CheckInviteRoom(stamp(s, nil).At); !errors.Is(err, ErrInviteBad) {
		t.Errorf("got %v, want a refusal", err)
	}
	if err := s.CheckInviteRoom(inviteOf("", "").Expires); err != nil {
		t.Errorf("after all have expired: %v", err)
	}
}
