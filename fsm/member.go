package fsm

import (
	"cmp"
	"fmt"
)

// Member is a manager's record in the cluster's state. It is independent of raft's configuration, so the record remains
// when dead-server cleanup removes a member from raft.
type Member struct {
	ID          string `json:"id"`
	Incarnation string `json:"incarnation"`                 // 32 random hex digits per process, which never saves it [S2]
	Raft        string `json:"raft"`                        // host:port of its raft transport
	API         string `json:"api"`                         // URL of its API
	P2P         string `json:"p2p,omitempty"`               // node's host:port, to tell members from other peers [L7]
	Priority    int    `json:"priority,omitempty"`          // higher is preferred as holder
	NoFailover  bool   `json:"nofailover,omitempty"`        // never chosen automatically; a planned handoff may name it
	Witness     bool   `json:"witness,omitempty"`           // only votes; prefer calling HasNode or MaySign
	Maintenance bool   `json:"maintenance,omitempty"`       // not a candidate while set
	Until       int64  `json:"maintenance_until,omitempty"` // maintenance end, Unix ms; 0: never. Since version 5
	// Paused means an operator moved production away; the member is not a candidate until resumed. Since version 5.
	Paused       bool     `json:"paused,omitempty"`
	EntryVersion uint32   `json:"entry_version"`            // highest it supports, capped at State.VersionInUse
	Version      string   `json:"version,omitempty"`        // of the roundtable binary
	Node         string   `json:"node,omitempty"`           // version of its nodeos
	Fence        string   `json:"fence,omitempty"`          // "gate" or "pause": how its node is fenced
	Finalizers   []string `json:"finalizer_keys,omitempty"` // public BLS keys of its node; no two members share one
	Joined       int64    `json:"joined"`                   // Unix ms of its first join
	Started      int64    `json:"started"`                  // Unix ms: start of this incarnation
	Nonvoter     bool     `json:"nonvoter,omitempty"`       // an operator removed its vote; version 2

	Reader   bool   `json:"reader,omitempty"`   // has a node and never signs; version 6
	Firehose string `json:"firehose,omitempty"` // host:port of a reader's gRPC service; version 6

	Producers []string `json:"producers,omitempty"` // the accounts that its node and gate sign for; version 7

	Relay bool `json:"relay,omitempty"` // its node serves clients in a cluster without a producer; version 8
}

// HasNode reports whether the member runs a node, which can be restarted, upgraded and backed up.
func (m Member) HasNode() bool { return !m.Witness }

// MaySign reports whether the member's role allows it to hold the lease.
func (m Member) MaySign() bool { return !m.Witness && !m.Reader && !m.Relay }

func (m Member) cannotSignError() error {
	if m.Relay {
		return errNoProducer()
	}
	if m.Reader {
		return ErrHolder.with("%q is a reader: it never signs", m.ID)
	}
	return ErrHolder.with("%q is a witness: it votes and has no node", m.ID)
}

func errNoProducer() error {
	return ErrHolder.with("this cluster has no producer").withHint("name the producers' cluster: roundtable clusters")
}

// TakesTransactions reports whether the member has a node that accepts transactions. A reader's deep-mind nodeos does
// not.
func (m Member) TakesTransactions() bool { return m.HasNode() && !m.Reader }

// PutMember adds a member, or renews its addresses, versions and incarnation whenever its process starts. The
// operator's settings (maintenance, paused, nonvoter) are kept. It refuses another member's finalizer key, a removed
// member that has not been invited again, and a binary too old for the log. (Version 1 binaries never apply that last
// rule, since they cannot read such a log.)
type PutMember struct {
	Member Member `json:"member"`
}

// SetMember changes a member's operator-controlled settings. Nil fields are left unchanged.
type SetMember struct {
	ID          string `json:"id"`
	Priority    *int   `json:"priority,omitempty"`
	NoFailover  *bool  `json:"nofailover,omitempty"`
	Maintenance *bool  `json:"maintenance,omitempty"`
	Nonvoter    *bool  `json:"nonvoter,omitempty"` // version 2; refused for the last member with a vote
	// Until is when the maintenance that this command turns on ends, in Unix ms; 0: indefinite. Since version 5.
	Until  int64 `json:"maintenance_until,omitempty"`
	Paused *bool `json:"paused,omitempty"` // version 5
}

// RemoveMember removes a member. Refused for the holder of an open lease. Ban (version 2) blocks the id until an invite
// for it is used. The id to ban need not have a record, but must not be the source or target of a running handoff.
type RemoveMember struct {
	ID  string `json:"id"`
	Ban bool   `json:"ban,omitempty"`
}

func (PutMember) Kind() string { return "member.put" }

func (SetMember) Kind() string { return "member.set" }

func (RemoveMember) Kind() string { return "member.remove" }

func (c PutMember) minVersion() uint32 {
	m := c.Member
	return max(versionIf(2, m.Nonvoter), versionIf(5, m.Until != 0 || m.Paused),
		versionIf(6, m.Reader || m.Firehose != ""),
		versionIf(7, len(m.Producers) > 0), versionIf(8, m.Relay))
}

func (c SetMember) minVersion() uint32 {
	return max(versionIf(2, c.Nonvoter != nil), versionIf(5, c.Until != 0 || c.Paused != nil))
}

func (c RemoveMember) minVersion() uint32 { return versionIf(2, c.Ban) }

// versionIf returns version if a field that requires it is used, otherwise 1.
func versionIf(version uint32, used bool) uint32 {
	if used {
		return version
	}
	return 1
}

func (c PutMember) apply(s *State, e Entry) error {
	m := c.Member
	if _, banned := s.Banned[m.ID]; banned {
		return ErrRemoved.with("%q", m.ID)
	}
	if m.ID == "" || len(m.Incarnation) != 32 {
		return ErrMemberBad.with("it needs an ID and an incarnation of 32 digits, but has ID %q and %d digits",
			m.ID, len(m.Incarnation))
	}
	if m.Reader && (m.Witness || len(m.Finalizers) > 0) {
		return ErrMemberBad.with("%q is a reader, so it cannot be a witness or have a finalizer key", m.ID)
	}
	if s.Cluster.Name != "" && m.TakesTransactions() && m.Relay != s.Cluster.NoProducer {
		return ErrConfig.with("%q cannot be a member: relays and producers never share a cluster", m.ID).
			withHint(fmt.Sprintf("set cluster.no_producer = %t in its config.toml", s.Cluster.NoProducer))
	}
	if version := max(m.EntryVersion, 1); version < s.Level { // it cannot read the log, and would hold others back
		return ErrTooOld.with("%q supports entry version %d, but the log has version %d", m.ID, version, s.Level)
	}
	for _, id := range s.MemberIDs() { // sorted, because the refusal names the first conflict and may be stored
		other := s.Members[id]
		if id == m.ID {
			continue
		}
		if key, ok := firstShared(other.Finalizers, m.Finalizers); ok {
			return ErrFinalizer.with("%s is used by %q and %q", key, id, m.ID)
		}
		if other.Incarnation == m.Incarnation {
			return ErrMemberBad.with("%q has the same incarnation as another member: was its process image copied?", m.ID)
		}
	}
	old, known := s.Members[m.ID]
	if known {
		m.Maintenance = old.Maintenance
		m.Until = old.Until
		m.Paused = old.Paused
		m.Nonvoter = old.Nonvoter
		m.Joined = old.Joined
	} else {
		if len(s.Members) >= maxMembers {
			return ErrMemberBad.with("the limit of %d members is reached: remove the dead ones", len(s.Members))
		}
		m.Joined = e.At
		m.Nonvoter = false
		m.Until = 0
		m.Paused = false
	}
	s.Members = withMember(s.Members, m)
	if before := cmp.Or(old.P2P, s.Lost[m.ID]); before != m.P2P {
		s.rememberPeer(before) // after the new record, whose entry version may be lower
	}
	s.Lost = without(s.Lost, m.ID)
	if !known {
		s.Invites = dropInvites(s.Invites, unusedInviteOf(m.ID)) // it no longer needs an invite
	}
	switch {
	case !known:
		s.addHistory(e, "member.joined", m.ID, "raft %s", m.Raft)
	case old.Incarnation != m.Incarnation:
		s.addHistory(e, "member.started", m.ID, "a new incarnation")
	}
	return nil
}

func (c SetMember) apply(s *State, e Entry) error {
	m, ok := s.Members[c.ID]
	if !ok {
		return ErrMember.with("%q", c.ID)
	}
	if err := checkMaintenanceEnd(e, c.Maintenance, c.Until); err != nil {
		return err
	}
	if c.Priority != nil {
		m.Priority = *c.Priority
	}
	if c.NoFailover != nil {
		m.NoFailover = *c.NoFailover
	}
	if c.Maintenance != nil {
		m.Maintenance = *c.Maintenance
		m.Until = c.Until
	}
	suffix := ""
	if c.Nonvoter != nil {
		if *c.Nonvoter && !s.hasOtherVoter(c.ID) {
			return ErrLastVoter.with("%q", c.ID)
		}
		m.Nonvoter = *c.Nonvoter
		suffix = fmt.Sprintf(", nonvoter %v", m.Nonvoter)
	}
	if c.Paused != nil {
		m.Paused = *c.Paused
	}
	if c.Paused != nil || m.Paused {
		suffix += fmt.Sprintf(", paused %v", m.Paused)
	}
	s.Members = withMember(s.Members, m)
	s.record(e, Event{
		Kind: "member.set", Subject: c.ID, Data: Details{Maintenance: m.Maintenance, Paused: m.Paused},
		Text: fmt.Sprintf("priority %d, nofailover %v, maintenance %v%s%s",
			m.Priority, m.NoFailover, m.Maintenance, untilText(m.Until), suffix),
	})
	return nil
}

func (s *State) hasOtherVoter(except string) bool {
	for id, m := range s.Members {
		if id != except && !m.Nonvoter {
			return true
		}
	}
	return false
}

func (c RemoveMember) apply(s *State, e Entry) error {
	_, known := s.Members[c.ID]
	if !known && (!c.Ban || c.ID == "") {
		return ErrMember.with("%q", c.ID)
	}
	if s.Lease.Open() && s.Lease.Holder == c.ID {
		return ErrHolds.with("%q", c.ID)
	}
	if known && !s.hasOtherVoter(c.ID) {
		return ErrLastVoter.with("%q", c.ID)
	}
	// Check only entries with a ban: version 1 binaries lack this check, and all replicas must agree on other entries.
	if o, ok := s.HandoffOf(c.ID); ok && c.Ban {
		return ErrBusy.with("%s %d from %q to %q involves this member", o.Kind, o.ID, o.Handoff.From, o.Handoff.To)
	}
	if o, ok := s.OperationStopping(c.ID); ok {
		return ErrBusy.with("%s %d has stopped the node of %q", o.Kind, o.ID, c.ID)
	}
	s.Invites = dropInvites(s.Invites, unusedInviteOf(c.ID))
	if c.Ban {
		s.Invites = dropInvites(s.Invites, func(n Invite) bool { return n.Member == c.ID }) // the ban supersedes its admission time
		s.ban(c.ID, e.At)
	}
	s.rememberPeer(s.Members[c.ID].P2P)
	members := make(map[string]Member, len(s.Members))
	for id, m := range s.Members {
		if id != c.ID {
			members[id] = m
		}
	}
	s.Members = members
	s.forgetMember(e, c.ID)
	s.confirmOverlayAfterRemoval()
	s.addHistory(e, "member.removed", c.ID, "")
	return nil
}

// withMember returns a copy of the map with one record replaced, because published states share the old map.
func withMember(members map[string]Member, m Member) map[string]Member {
	next := make(map[string]Member, len(members)+1)
	for id, o := range members {
		next[id] = o
	}
	next[m.ID] = m
	return next
}

func firstShared(a, b []string) (string, bool) {
	for _, x := range a {
		for _, y := range b {
			if x == y {
				return x, true
			}
		}
	}
	return "", false
}
