package fsm

import "strings"

// ByToken reports whether the invite was created with an API token rather than on a member's host.
func (n Invite) ByToken() bool { return strings.HasPrefix(n.Actor, "token:") }

// ErrUnconfirmed refuses any change that could give a raft vote to a member that was invited with a token. Apply
// never returns it: the check happens before an entry is appended.
var ErrUnconfirmed = &Refusal{"member.unconfirmed", "the member was invited with a token and has not been confirmed from a member's host",
	"run as root on a voting member's host: roundtable members promote ID"}

// InvitedByToken reports whether the newest invite that a member used was created with a token. Such a member can only
// be promoted from a member's host, so that a stolen token cannot gain a vote.
func (s *State) InvitedByToken(member string) bool {
	var newest Invite
	for _, n := range s.Invites {
		if n.Member == member && n.Used > newest.Used {
			newest = n
		}
	}
	return newest.ByToken()
}

// Unconfirmed reports whether a member is a nonvoter that can only be promoted from a member's host. It is not trusted
// and gets no lease, though a holder that loses its vote may continue.
func (s *State) Unconfirmed(member string) bool {
	holds := s.Lease.Open() && s.Lease.Holder == member
	return s.Members[member].Nonvoter && !holds && s.InvitedByToken(member)
}

// MayPropose limits an unconfirmed member to changes about itself. Otherwise it could give itself a vote, or release
// another member's lease. The leader calls it before appending a forwarded command.
func (s *State) MayPropose(from string, c Command) error {
	if !s.Unconfirmed(from) {
		return nil
	}
	own := false
	switch v := c.(type) {
	case PutMember:
		own = v.Member.ID == from
	case SetMember:
		own = v.ID == from && v.Nonvoter == nil
	case PutHome:
		own = v.Member == from
	case ReportOperation:
		own = v.Member == from
	case RaiseAlarm:
		own = true
	}
	if own {
		return nil
	}
	return ErrUnconfirmed.with("%q may only change its own record", from)
}
