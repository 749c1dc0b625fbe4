package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// The roles of a token; each includes the rights of those before it.
const (
	RoleRead    = "read"
	RoleOperate = "operate"
	RoleAdmin   = "admin"
)

// RoleWorker is the role of a remote worker's token, which may claim and report work, and nothing else.
// Since version 6.
const RoleWorker = "worker"

// Token is an API token. Only its owner knows the secret; the state stores its SHA-256.
type Token struct {
	ID      string `json:"id"`
	Name    string `json:"name"` // appears in the history as the actor "token:NAME"
	Role    string `json:"role"`
	Hash    string `json:"hash"`              // SHA-256 of the whole token, in lowercase hex
	Created int64  `json:"created"`           // Unix ms, from the entry
	Expires int64  `json:"expires,omitempty"` // Unix ms, checked by the member that receives the token; 0: never
	Actor   string `json:"actor,omitempty"`   // its creator, from the entry
}

// Invite lets one new member join once and get its certificate.
type Invite struct {
	ID      string `json:"id"`
	Member  string `json:"member"` // id of the new member
	Hash    string `json:"hash"`   // SHA-256 of its secret, in lowercase hex
	Created int64  `json:"created"`
	Expires int64  `json:"expires"`
	Used    int64  `json:"used,omitempty"` // 0 if unused
	Actor   string `json:"actor,omitempty"`
}

// PutToken adds a token. Repeating it changes nothing; a different token with the same id is refused. When the limit is
// reached, expired tokens (by the entry's time) are removed.
type PutToken struct {
	Token Token `json:"token"`
}

// RemoveToken revokes a token.
type RemoveToken struct {
	ID string `json:"id"`
}

// PutInvite invites a new member. Any ban remains until the invite is used. It is refused if the limit on open invites
// is reached; before version 13, it removed the oldest unused one instead.
type PutInvite struct {
	Invite Invite `json:"invite"`
}

// UseInvite redeems an invite, lifts the member's ban, and removes its other invites. It is refused if the secret is
// wrong, or if the invite is unknown, used, expired (by the entry's time), or for a different or existing member.
type UseInvite struct {
	ID     string `json:"id"`
	Hash   string `json:"hash"`
	Member string `json:"member"`
}

func (PutToken) Kind() string { return "token.put" }

func (RemoveToken) Kind() string { return "token.remove" }

func (PutInvite) Kind() string { return "invite.put" }

func (UseInvite) Kind() string { return "invite.use" }

func (c PutToken) minVersion() uint32 { return versionIf(6, c.Token.Role == RoleWorker) }

func (c PutToken) apply(s *State, e Entry) error {
	t := c.Token
	t.Created, t.Actor = e.At, clip(e.Actor)
	switch old, known := s.Tokens[t.ID]; {
	case !isValidName(t.ID) || !isValidName(t.Name):
		return ErrToken.with("ID %q and name %q must each have 1 to %d bytes and no control characters",
			t.ID, t.Name, maxNameLength)
	case t.Role != RoleRead && t.Role != RoleOperate && t.Role != RoleAdmin && t.Role != RoleWorker:
		return ErrToken.with("role %q is not %s, %s, %s or %s", t.Role, RoleRead, RoleOperate, RoleAdmin, RoleWorker)
	case !isSHA256(t.Hash):
		return ErrToken.with("its hash must be a SHA-256 in lowercase hex")
	case t.Expires < 0:
		return ErrToken.with("its expiry time is before 1970")
	case known && (old.Hash != t.Hash || old.Role != t.Role):
		return ErrToken.with("token ID %q is already in use", t.ID)
	case known:
		return nil
	}
	tokens := maps.Clone(s.Tokens)
	if len(tokens) >= maxTokens {
		maps.DeleteFunc(tokens, func(_ string, t Token) bool { return t.Expires != 0 && t.Expires <= e.At })
	}
	if len(tokens) >= maxTokens {
		return ErrToken.with("the limit of %d tokens is reached: remove unused ones", len(tokens))
	}
	if tokens == nil {
		tokens = map[string]Token{}
	}
	tokens[t.ID] = t
	s.Tokens = tokens
	s.addHistory(e, "token.created", t.ID, "%s, role %s", t.Name, t.Role)
	return nil
}

func (c RemoveToken) apply(s *State, e Entry) error {
	t, ok := s.Tokens[c.ID]
	if !ok {
		return ErrNoToken.with("%q", c.ID)
	}
	s.Tokens = without(s.Tokens, c.ID)
	s.addHistory(e, "token.removed", c.ID, "%s, role %s", t.Name, t.Role)
	return nil
}

// keptAdmissionsSince is the first entry version in which a token cannot evict a used invite.
const keptAdmissionsSince = 12

func (c PutInvite) apply(s *State, e Entry) error {
	n := c.Invite
	n.Created = e.At
	n.Used = 0
	n.Actor = clip(e.Actor)
	_, known := s.Invites[n.ID]
	_, member := s.Members[n.Member]
	switch {
	case !isValidName(n.ID) || !isValidName(n.Member):
		return ErrInviteBad.with("ID %q and member %q must each have 1 to %d bytes and no control characters",
			n.ID, n.Member, maxNameLength)
	case !isSHA256(n.Hash):
		return ErrInviteBad.with("its hash must be a SHA-256 in lowercase hex")
	case n.Expires <= e.At:
		return ErrInviteBad.with("its expiry time is in the past")
	case known:
		return ErrInviteBad.with("invite ID %q is already in use", n.ID)
	case member:
		return ErrInviteBad.with("%q is already a member: to replace its machine, remove it first", n.Member)
	}
	// Otherwise a token could evict the invite that keeps a member unconfirmed, and then promote that member.
	used := dropInvites(s.Invites, func(o Invite) bool { return o.Used == 0 })
	if n.ByToken() && len(used) >= maxInvites {
		if s.useVersion(keptAdmissionsSince) {
			return ErrInviteBad.with("the limit of %d invited members is reached: remove the dead ones", len(used))
		}
	}
	if err := s.storeInvite(n); err != nil {
		return err
	}
	s.addHistory(e, "member.invited", n.Member, "invite %s", n.ID)
	return nil
}

func (c UseInvite) apply(s *State, e Entry) error {
	n, ok := s.Invites[c.ID]
	switch {
	case !ok:
		return ErrInvite.with("%q", c.ID)
	case n.Hash != c.Hash: // checked first, so that nothing is revealed without the secret
		return ErrInviteWrong.with("wrong secret for invite %q", c.ID)
	case n.Used != 0:
		return ErrInviteUsed.with("%q", c.ID)
	case e.At >= n.Expires:
		return ErrInviteLate.with("%q, %d s ago", c.ID, (e.At-n.Expires)/1000)
	case n.Member != c.Member:
		return ErrInviteWrong.with("%q is for member %q, not %q", c.ID, n.Member, c.Member)
	}
	if _, member := s.Members[n.Member]; member { // otherwise it could get a second certificate for, say, the holder
		return ErrInviteBad.with("%q is already a member: to replace its machine, remove it first", n.Member)
	}
	n.Used = e.At
	invites := maps.Clone(dropInvites(s.Invites, func(o Invite) bool { return o.Member == n.Member && o.ID != n.ID }))
	invites[n.ID] = n
	s.Invites, s.Banned = invites, without(s.Banned, n.Member)
	s.addHistory(e, "member.admitted", n.Member, "invite %s", n.ID)
	return nil
}

// dropInvites removes the matching invites. It returns nil if none is left.
func dropInvites(old map[string]Invite, matches func(Invite) bool) map[string]Invite {
	for _, id := range slices.Sorted(maps.Keys(old)) {
		if matches(old[id]) {
			old = without(old, id)
		}
	}
	return old
}

func unusedInviteOf(member string) func(Invite) bool {
	return func(n Invite) bool { return n.Member == member && n.Used == 0 }
}

// InviteUsedAt returns when the member's newest invite was used, in Unix ms; 0 if it joined without one or long ago. A
// certificate issued earlier belongs to a previous machine with this id.
func (s *State) InviteUsedAt(member string) (at int64) {
	for _, n := range s.Invites {
		if n.Member == member {
			at = max(at, n.Used)
		}
	}
	return at
}

// maxNameLength limits the length of ids and names, in bytes.
const maxNameLength = 128

// isValidName reports whether text is a valid id or name: short, without control characters or surrounding spaces. It uses no
// Unicode table, since those differ between Go versions.
func isValidName(text string) bool {
	return text != "" && len(text) <= maxNameLength && strings.Trim(text, " ") == text &&
		!strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}

func isSHA256(text string) bool {
	return len(text) == 64 && strings.Trim(text, "0123456789abcdef") == ""
}

// putBounded returns a copy of the map with one value set. If the map would exceed limit, it drops the entry with the
// lowest age value, breaking ties by the lower key.
func putBounded[V any](old map[string]V, key string, v V, limit int, age func(V) int64) map[string]V {
	next := make(map[string]V, len(old)+1)
	maps.Copy(next, old)
	delete(next, key)
	for len(next) >= limit {
		delete(next, slices.MinFunc(slices.Sorted(maps.Keys(next)), func(a, b string) int { return cmp.Compare(age(next[a]), age(next[b])) }))
	}
	next[key] = v
	return next
}

// without returns the map without a key; nil if it becomes empty, so that raft snapshots omit it.
func without[V any](old map[string]V, key string) map[string]V {
	if _, ok := old[key]; !ok {
		return old
	}
	if len(old) == 1 {
		return nil
	}
	next := maps.Clone(old)
	delete(next, key)
	return next
}
