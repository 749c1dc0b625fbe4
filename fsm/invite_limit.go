package fsm

import (
	"cmp"
	"maps"
	"slices"
)

// keptInvitesSince is the first entry version in which a new invite cannot evict an open one.
const keptInvitesSince = 13

// isOpen reports whether the invite can still be used at a time in Unix ms.
func (n Invite) isOpen(at int64) bool { return n.Used == 0 && at < n.Expires }

// CheckInviteRoom returns an error if a new invite does not fit at a time in Unix ms. A cluster below version 13 would
// accept it and evict an open invite, so the proposer must ask first.
func (s *State) CheckInviteRoom(at int64) error {
	open := s.invitesWhere(func(n Invite) bool { return n.isOpen(at) })
	if len(open) >= maxInvites {
		return ErrInviteBad.with("the limit of %d open invitations is reached", maxInvites).
			withHint("nothing was changed; use one of them, or wait until one has expired")
	}
	if s.VersionInUse() >= keptInvitesSince {
		return nil
	}
	kept := putBounded(s.Invites, "", Invite{}, maxInvites, evictionOrder)
	if slices.ContainsFunc(open, func(n Invite) bool { return kept[n.ID] != n }) {
		return ErrInviteBad.with("the limit of %d invitations is reached", maxInvites).
			withHint("nothing was changed; used and expired ones count until you run: roundtable cluster-version finalize")
	}
	return nil
}

// storeInvite adds a new invite. To keep the state bounded, it forgets the oldest expired invites, and the oldest used
// ones that admitted no present member.
func (s *State) storeInvite(invite Invite) error {
	if len(s.Invites) < maxInvites || !s.useVersion(keptInvitesSince) {
		s.Invites = putBounded(s.Invites, invite.ID, invite, maxInvites, evictionOrder)
		return nil
	}
	if err := s.CheckInviteRoom(invite.Created); err != nil {
		return err
	}
	s.Invites = withKey(s.Invites, invite.ID, invite)
	unused := s.invitesWhere(func(n Invite) bool { return n.Used == 0 })
	s.trimInvites(unused, func(n Invite) bool { return !n.isOpen(invite.Created) })
	used := s.invitesWhere(func(n Invite) bool { return n.Used != 0 })
	s.trimInvites(used, func(n Invite) bool {
		_, isMember := s.Members[n.Member]
		return !isMember
	})
	return nil
}

// trimInvites removes the first dispensable invites of a group, until at most maxInvites of the group are left.
func (s *State) trimInvites(group []Invite, isDispensable func(Invite) bool) {
	excess := len(group) - maxInvites
	for _, n := range group {
		if excess > 0 && isDispensable(n) {
			s.Invites = without(s.Invites, n.ID)
			excess--
		}
	}
}

// invitesWhere returns the matching invites, oldest first.
func (s *State) invitesWhere(matches func(Invite) bool) []Invite {
	all := slices.SortedFunc(maps.Values(s.Invites), func(a, b Invite) int {
		return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.ID, b.ID))
	})
	return slices.DeleteFunc(all, func(n Invite) bool { return !matches(n) })
}

// evictionOrder is the order in which versions before 13 evict invites: the oldest first, and used ones last, because
// they record admission times.
func evictionOrder(n Invite) int64 {
	if n.Used != 0 {
		return 1 << 62
	}
	return n.Created
}
