package fsm

import "strings"

// ByToken reports whether a token made the invite, not somebody on a member's host.
func (n Invite) ByToken() bool { return strings.HasPrefix(n.Actor, "token:") }

// ErrUnconfirmed refuses a vote to a member that was invited with a token, and what could bring it one. It is no result of an entry: whoever passes
// one on checks it.
var ErrUnconfirmed = &Refusal{"member.unconfirmed", "the member was invited with a token and has not been confirmed from a member's host",
	"run as root on a voting member's host: roundtable members promote ID"}

// InvitedByToken reports whether the newest invite that a member used was made with a token. Only somebody on a host may give it a vote, so that
// a stolen token is not enough for one.
func (s *State) InvitedByToken(member string) bool {
	var newest Invite
	for _, n := range s.Invites {
		if n.Member == member && n.Used > newest.Used {
			newest = n
		}
	}
	return newest.ByToken()
}

// Unconfirmed reports whether a member has no vote, and only somebody on a host may give it one. Such a member is not trusted, and gets no lease
// either; one that lost its vote while it holds the lease may go on.
func (s *State) Unconfirmed(member string) bool {
	holds := s.Lease.Open() && s.Lease.Holder == member
	return s.Members[member].Nonvoter && !holds && s.InvitedByToken(member)
}

// MayPropose refuses what an unconfirmed member must not change: it may speak for itself only. Otherwise it could give itself a vote, or release
// another member's lease. The leader asks before it appends what a member has forwarded.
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
