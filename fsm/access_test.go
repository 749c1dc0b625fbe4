package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

var hash1, hash2 = strings.Repeat("0123456789abcdef", 4), strings.Repeat("f", 64)

func tokenOf(id string) Token {
	return Token{ID: id, Name: "alice", Role: RoleOperate, Hash: hash1, Expires: 1 << 40}
}

func inviteOf(id, member string) Invite {
	return Invite{ID: id, Member: member, Hash: hash1, Expires: 1 << 40}
}

// withInvite is born with a token, and an invite for x.
func withInvite(t testing.TB) *State {
	return must(t, withoutLease(t), PutToken{tokenOf("t1")}, PutInvite{inviteOf("i1", "x")})
}

func admitted(t testing.TB) *State {
	return must(t, withInvite(t), UseInvite{"i1", hash1, "x"})
}

// banned is leased without b, which an operator removed.
func banned(t testing.TB) *State { return must(t, leased(t), RemoveMember{ID: "b", Ban: true}) }

// invitedBack is banned with an unused invite for b.
func invitedBack(t testing.TB) *State {
	return must(t, banned(t), PutInvite{inviteOf("i1", "b")}, alarmOf("test", "", ""))
}

// withThreeInvites is guarded with a second invite for x, and one for y.
func withThreeInvites(t testing.TB) *State {
	return must(t, withInvite(t), PutInvite{inviteOf("i2", "x")}, PutInvite{inviteOf("i3", "y")})
}

// withJoinedMember is admitted with x as a member.
func withJoinedMember(t testing.TB) *State { return must(t, admitted(t), PutMember{member("x", 5)}) }

func manyTokens(expires int64) func(testing.TB) *State {
	return func(t testing.TB) *State {
		s := withoutLease(t)
		for i := range maxTokens {
			k := tokenOf(fmt.Sprintf("t%02d", i))
			if i < 2 {
				k.Expires = expires
			}
			s = must(t, s, PutToken{k})
		}
		return s
	}
}

func change[T any](v T, f func(*T)) T {
	f(&v)
	return v
}

var accessRules = []rule{
	{name: "a token", on: withoutLease, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Created, k.Actor = 7, "forged" })}, check: func(s *State) bool {
		k := s.Tokens["t1"] // time and actor come from the entry
		return k.Created == 6000 && k.Actor == "" && k.Hash == hash1 && s.History[5].Kind == "token.created" && s.History[5].Text == "alice, role operate"
	}},
	{name: "the same token again", on: withInvite, do: PutToken{tokenOf("t1")}, check: func(s *State) bool { return len(s.History) == 7 && s.Tokens["t1"].Created == 6000 }},
	{name: "another token of one id", on: withInvite, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Hash = hash2 })}, want: ErrToken},
	{name: "the same token with more rights", on: withInvite, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Role = RoleAdmin })}, want: ErrToken},
	{name: "a token of no role", on: withoutLease, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Role = "root" })}, want: ErrToken},
	{name: "a token without an id", on: withoutLease, do: PutToken{tokenOf("")}, want: ErrToken},
	{name: "a token with a newline in its name", on: withoutLease, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Name = "a\nb" })}, want: ErrToken},
	{name: "a token with a long name", on: withoutLease, do: PutToken{change(tokenOf("t1"),
		func(k *Token) { k.Name = strings.Repeat("x", maxNameLength+1) })}, want: ErrToken},
	{name: "a token with its text for a hash", on: withoutLease, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Hash = "rt1_abc_secret" })}, want: ErrToken},
	{name: "a token with a hash in capitals", on: withoutLease, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Hash = strings.ToUpper(hash1) })}, want: ErrToken},
	{name: "a token of long ago", on: withoutLease, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Expires = -1 })}, want: ErrToken},
	{name: "a token for ever", on: withoutLease, do: PutToken{change(tokenOf("t1"), func(k *Token) { k.Expires = 0 })}, check: func(s *State) bool { return s.Tokens["t1"].Expires == 0 }},
	{name: "one token too many", on: manyTokens(0), do: PutToken{tokenOf("t99")}, want: ErrToken},
	{name: "a token in the place of an expired one", on: manyTokens(1), do: PutToken{tokenOf("t99")}, check: func(s *State) bool {
		_, old := s.Tokens["t00"]
		_, ok := s.Tokens["t99"]
		return ok && !old && len(s.Tokens) == maxTokens-1
	}},
	{name: "a token taken away", on: withInvite, do: RemoveToken{"t1"}, check: func(s *State) bool { return s.Tokens == nil && s.History[7].Kind == "token.removed" }},
	{name: "a token that nobody knows taken away", on: withInvite, do: RemoveToken{"t2"}, want: ErrNoToken},

	{name: "an invite", on: withoutLease, do: PutInvite{change(inviteOf("i1", "x"), func(n *Invite) { n.Created, n.Used, n.Actor = 1, 2, "forged" })}, check: func(s *State) bool {
		n := s.Invites["i1"]
		return n.Created == 6000 && n.Used == 0 && n.Actor == "" && s.History[5].Kind == "member.invited" && s.History[5].Subject == "x"
	}},
	{name: "an invite for a member", on: withoutLease, do: PutInvite{inviteOf("i1", "b")}, want: ErrInviteBad},
	{name: "an invite for nobody", on: withoutLease, do: PutInvite{inviteOf("i1", "")}, want: ErrInviteBad},
	{name: "an invite of yesterday", on: withoutLease, do: PutInvite{change(inviteOf("i1", "x"), func(n *Invite) { n.Expires = 6000 })}, want: ErrInviteBad},
	{name: "an invite with a secret for a hash", on: withoutLease, do: PutInvite{change(inviteOf("i1", "x"), func(n *Invite) { n.Hash = "secret" })}, want: ErrInviteBad},
	{name: "a second invite of one id", on: withInvite, do: PutInvite{inviteOf("i1", "y")}, want: ErrInviteBad},
	{name: "a second invite for one member", on: withInvite, do: PutInvite{inviteOf("i2", "x")}, check: func(s *State) bool { return len(s.Invites) == 2 }},
	{name: "an invite for who was removed", on: banned, do: PutInvite{inviteOf("i1", "b")}, check: func(s *State) bool { return s.Banned["b"] == 7000 && len(s.Invites) == 1 }},
	{name: "an invite for who was removed, unused: its record", on: invitedBack, do: PutMember{member("b", 1)}, want: ErrRemoved},
	{name: "an invite for who was removed, used too late", on: invitedBack, at: 1 << 40, do: UseInvite{"i1", hash1, "b"}, want: ErrInviteLate},
	{name: "an invite for who was removed, used", on: invitedBack, do: UseInvite{"i1", hash1, "b"}, check: func(s *State) bool { return s.Banned == nil && s.InviteUsedAt("b") == 10_000 && len(s.Invites) == 1 }},

	{name: "an invite used", on: withInvite, do: UseInvite{"i1", hash1, "x"}, check: func(s *State) bool {
		return s.Invites["i1"].Used == 8000 && s.History[7].Kind == "member.admitted" && s.History[7].Subject == "x"
	}},
	{name: "an invite of who is there", on: func(t testing.TB) *State {
		s := *withInvite(t)
		s.Members = withMember(s.Members, member("x", 0)) // a program that kept the invite
		return &s
	}, do: UseInvite{"i1", hash1, "x"}, want: ErrInviteBad},
	{name: "one of two invites used", on: withThreeInvites, do: UseInvite{"i2", hash1, "x"}, check: func(s *State) bool {
		return len(s.Invites) == 2 && s.Invites["i2"].Used != 0 && s.Invites["i3"].Member == "y"
	}},
	{name: "one comes, another way, and leaves an invite", on: withThreeInvites, do: PutMember{member("x", 5)}, check: func(s *State) bool { return len(s.Invites) == 1 && s.Invites["i3"].Member == "y" }},
	{name: "one comes by its invite", on: admitted, do: PutMember{member("x", 5)}, check: func(s *State) bool { return s.InviteUsedAt("x") == 8000 }},
	{name: "one goes that has an invite", on: withThreeInvites, do: RemoveMember{ID: "x", Ban: true}, check: func(s *State) bool { return len(s.Invites) == 1 && s.InviteUsedAt("x") == 0 && s.Banned["x"] != 0 }},
	{name: "one goes that came by an invite", on: withJoinedMember, do: RemoveMember{ID: "x", Ban: true}, check: func(s *State) bool { return s.Invites == nil && s.Banned["x"] != 0 }},
	{name: "one goes that came by an invite, without a ban", on: withJoinedMember, do: RemoveMember{ID: "x"}, check: func(s *State) bool { return s.InviteUsedAt("x") == 8000 }},
	{name: "an invite used twice", on: admitted, do: UseInvite{"i1", hash1, "x"}, want: ErrInviteUsed},
	{name: "an invite that nobody made", on: withInvite, do: UseInvite{"i2", hash1, "x"}, want: ErrInvite},
	{name: "an invite guessed", on: withInvite, do: UseInvite{"i1", hash2, "x"}, want: ErrInviteWrong},
	{name: "a used invite guessed", on: admitted, do: UseInvite{"i1", hash2, "x"}, want: ErrInviteWrong}, // without the secret nothing is revealed
	{name: "an invite for another", on: withInvite, do: UseInvite{"i1", hash1, "y"}, want: ErrInviteWrong},
	{name: "an invite at its end", on: withInvite, at: 1 << 40, do: UseInvite{"i1", hash1, "x"}, want: ErrInviteLate},
	{name: "an invite a moment before", on: withInvite, at: 1<<40 - 1, do: UseInvite{"i1", hash1, "x"}, check: func(s *State) bool { return s.Invites["i1"].Used == 1<<40-1 }},

	{name: "remove and ban", on: leased, do: RemoveMember{ID: "b", Ban: true}, check: func(s *State) bool {
		_, member := s.Members["b"]
		return !member && s.Banned["b"] == 7000 && s.History[len(s.History)-1].Kind == "member.removed"
	}},
	{name: "ban the holder", on: leased, do: RemoveMember{ID: "a", Ban: true}, want: ErrHolds},
	{name: "ban who never came", on: leased, do: RemoveMember{ID: "x", Ban: true}, check: func(s *State) bool { return s.Banned["x"] == 7000 && len(s.Members) == 4 }},
	{name: "ban nobody", on: leased, do: RemoveMember{Ban: true}, want: ErrMember},
	{name: "ban the target of a handoff", on: atStep(StepAwait), do: RemoveMember{ID: "b", Ban: true}, want: ErrBusy},
	{name: "ban the source of a handoff", on: atStep(StepVerify), do: RemoveMember{ID: "a", Ban: true}, want: ErrBusy},
	{name: "ban one that a handoff does not name", on: atStep(StepAwait), do: RemoveMember{ID: "c", Ban: true}, check: func(s *State) bool { return s.Banned["c"] != 0 }},
	{name: "remove the target of a handoff, as version 1 does", on: atStep(StepAwait), do: RemoveMember{ID: "b"}, check: func(s *State) bool { return len(s.Members) == 3 }},
	{name: "ban the last one", on: oneMember, do: RemoveMember{ID: "a", Ban: true}, want: ErrLastVoter},
	{name: "ban the last one with a vote", on: oneVote, do: RemoveMember{ID: "a", Ban: true}, want: ErrLastVoter},
	{name: "the banned one comes back", on: banned, do: PutMember{member("b", 1)}, want: ErrRemoved},
	{name: "another one comes", on: banned, do: PutMember{member("e", 0)}, check: func(s *State) bool { return len(s.Members) == 4 }},

	{name: "demote", on: withoutLease, do: SetMember{ID: "b", Nonvoter: ptr(true)}, check: func(s *State) bool {
		return s.Members["b"].Nonvoter && strings.HasSuffix(s.History[5].Text, "nonvoter true")
	}},
	{name: "promote", on: oneVote, do: SetMember{ID: "b", Nonvoter: ptr(false)}, check: func(s *State) bool { return !s.Members["b"].Nonvoter }},
	{name: "demote the last one", on: oneVote, do: SetMember{ID: "a", Nonvoter: ptr(true)}, want: ErrLastVoter},
	{name: "a demoted one restarts", on: oneVote, do: PutMember{member("b", 1)}, check: func(s *State) bool { return s.Members["b"].Nonvoter }},
	{name: "one comes and says it is demoted", on: withoutLease, do: PutMember{change(member("e", 0), func(m *Member) { m.Nonvoter = true })}, check: func(s *State) bool { return !s.Members["e"].Nonvoter }},
	{name: "one restarts and says it is demoted", on: withoutLease, do: PutMember{change(member("b", 1), func(m *Member) { m.Nonvoter = true })}, check: func(s *State) bool { return !s.Members["b"].Nonvoter }},

	{name: "leader noted", on: withoutLease, do: NoteLeader{"b", 9}, check: func(s *State) bool {
		last := s.History[len(s.History)-1]
		return last.Kind == "leader.transferred" && last.Subject == "b" && last.Text == "term 9"
	}},
	{name: "a strange leader noted", on: withoutLease, do: NoteLeader{"x", 9}, want: ErrMember},
}

// oneVote has removed all votes except a's.
func oneVote(t testing.TB) *State {
	return must(t, withoutLease(t), SetMember{ID: "b", Nonvoter: ptr(true)}, SetMember{ID: "c", Nonvoter: ptr(true)}, SetMember{ID: "w", Nonvoter: ptr(true)})
}

func TestOldestInvitesAndBansMakeRoom(t *testing.T) {
	s := heldAt(keptInvitesSince-1, withoutLease(t))
	for i := range maxInvites + 3 {
		s = must(t, s, PutInvite{inviteOf(fmt.Sprintf("i%03d", i), "x")})
	}
	if ids := slices.Sorted(maps.Keys(s.Invites)); len(ids) != maxInvites || ids[0] != "i003" {
		t.Errorf("%d invites, from %s", len(ids), ids[0])
	}
	used := heldAt(keptInvitesSince-1, admitted(t))
	for i := range maxInvites + 3 {
		used = must(t, used, PutInvite{inviteOf(fmt.Sprintf("j%03d", i), "y")})
	}
	if len(used.Invites) != maxInvites || used.InviteUsedAt("x") != 8000 {
		t.Errorf("%d invites, and x was admitted at %d: a certificate of who had the id before counts again", len(used.Invites), used.InviteUsedAt("x"))
	}
	for i := range maxBanned + 3 {
		s = must(t, s, RemoveMember{ID: fmt.Sprintf("b%03d", i), Ban: true})
	}
	if ids := slices.Sorted(maps.Keys(s.Banned)); len(ids) != maxBanned || ids[0] != "b003" {
		t.Errorf("%d bans, from %s", len(ids), ids[0])
	}
	if raw := bytesOf(t, s); len(raw) > 128<<10 {
		t.Errorf("the state has grown to %d bytes", len(raw))
	}
}

func TestHistoryNamesTheActor(t *testing.T) {
	s := leased(t)
	e := stamp(s, start("b", "now"))
	e.Actor = "token:" + strings.Repeat("ä", maxText)
	id := e.Index
	s, r := s.Apply(e)
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	o, _ := s.Operation(id)
	if last := s.History[len(s.History)-1]; last.Actor != o.Actor || !strings.HasPrefix(o.Actor, "token:ä") || len(o.Actor) > maxText {
		t.Fatalf("operation of %q, history of %q", o.Actor, last.Actor)
	}
	again, err := Unmarshal(bytesOf(t, s))
	if err != nil || !bytes.Equal(bytesOf(t, s), bytesOf(t, again)) {
		t.Fatalf("%v: the restored state differs", err)
	}
}

// TestAnEntryHasTheLowestVersion: an entry is encoded with the lowest version that supports it; the state's level depends
// on that.
func TestAnEntryHasTheLowestVersion(t *testing.T) {
	type wanted struct {
		e Entry
		v uint32
	}
	var list []wanted
	for _, table := range [][]rule{leaseRules, memberRules, clusterRules, roundRules, operationRules} {
		for _, r := range table {
			if release, ok := r.do.(Release); ok && release.Cause != "" {
				list = append(list, wanted{Entry{At: 1, By: "a", Command: release}, ReleaseCauseSince})
			} else if VersionOfKind(r.do.Kind()) == 1 { // none of the others uses newer fields
				list = append(list, wanted{Entry{At: 1, By: "a", Key: "k", Command: r.do}, 1})
			}
		}
	}
	if len(list) < 100 {
		t.Fatalf("only %d entries of version 1", len(list))
	}
	one := func(c Command) wanted { return wanted{Entry{At: 1, By: "a", Command: c}, 1} }
	two := func(c Command) wanted { return wanted{Entry{At: 1, By: "a", Command: c}, 2} }
	three := func(c Command) wanted { return wanted{Entry{At: 1, By: "a", Command: c}, 3} }
	five := func(c Command) wanted { return wanted{Entry{At: 1, By: "a", Command: c}, 5} }
	list = append(list,
		five(PutWindow{Window{Slots: "s"}}), five(PatchCluster{Until: 1}), five(SetMember{Until: 1}), five(SetMember{Paused: ptr(false)}), five(PutMember{Member{Paused: true}}), five(SetCluster{Cluster{MaintenanceUntil: 1}}), five(PutMember{Member{Until: 1}}),
		five(lost("b")), five(EndMaintenance{}), five(planHandoff("b")), five(fireHandoff("b")),
		wanted{Entry{At: 1, By: "a", Actor: "token:alice", Command: extendOf(1, "x", 2)}, 2},
		two(SetMember{ID: "a", Nonvoter: ptr(false)}), two(RemoveMember{ID: "a", Ban: true}),
		two(PutMember{change(member("a", 0), func(m *Member) { m.Nonvoter = true })}),
		two(PutToken{tokenOf("t")}), two(RemoveToken{"t"}), two(PutInvite{inviteOf("i", "x")}), two(UseInvite{"i", hash1, "x"}), two(PatchCluster{Slots: ptr(uint64(5))}), two(NoteLeader{"a", 1}),
		three(restart()), three(queued(start("b", "now"))), three(child(3, "b", 0)), three(finish(1, StepRestart, Failed)), three(ExpireOperation{ID: 3, Number: 1}),
		three(turn(1, StepRestart)), three(report(1, "b")), three(CancelOperation{ID: 1}), three(PutHome{Member: "a"}),
		three(PatchCluster{Overlay: ptr("")}), three(PatchCluster{TakeOver: ptr(false)}), three(PatchCluster{Slots: ptr(uint64(5)), TakeOver: ptr(false)}),
		three(SetCluster{Cluster{Overlay: "x"}}), three(SetCluster{Cluster{OverlayRevision: 1}}), three(SetCluster{Cluster{PreviousOverlay: ptr("")}}), three(SetCluster{Cluster{TakeOver: true}}),
		one(SetCluster{Cluster{Overlay: "x", OverlayRevision: 1, PreviousOverlay: ptr(""), TakeOver: true}.Version1()}),
		wanted{Entry{At: 1, By: "a", Actor: "token:alice", Command: restart()}, 3},
	)
	for _, w := range list {
		raw, err := Encode(w.e)
		if err != nil {
			t.Fatal(err)
		}
		var got struct {
			V uint32 `json:"v"`
		}
		if err := json.Unmarshal(raw, &got); err != nil || got.V != w.v {
			t.Errorf("version %d, not %d (%v): %s", got.V, w.v, err, raw)
		}
		if w.v == 1 {
			for _, key := range []string{`"actor"`, `"nonvoter"`, `"ban"`, `"roll"`, `"parent"`, `"queue"`, `"number"`, `"overlay"`, `"overlaid"`, `"proven"`, `"take_over"`, `"slots":"`, `"maintenance_until"`} {
				if bytes.Contains(raw, []byte(key)) {
					t.Errorf("an entry of version 1 has %s: %s", key, raw)
				}
			}
			continue
		}
		// An entry must not be readable under an older version's number: a program of that version would have stopped on
		// it.
		if _, err := Decode(bytes.Replace(raw, fmt.Appendf(nil, `"v":%d`, w.v), fmt.Appendf(nil, `"v":%d`, w.v-1), 1)); err == nil {
			t.Errorf("read as version %d: %s", w.v-1, raw)
		}
	}
}

// TestLevel: the state remembers the highest entry version of its log, refused entries included.
func TestLevel(t *testing.T) {
	s := withoutLease(t)
	for _, c := range []struct {
		do   Command
		want uint32
	}{{alarmOf("test", "", ""), 0}, {RemoveToken{"nobody"}, 2}, {CancelOperation{ID: 1}, 3}, {alarmOf("test", "", ""), 3}, {RemovePlan{"none"}, 4}, {EndMaintenance{}, 5}, {RemovePlan{"none"}, 5}} {
		if s, _ = s.Apply(stamp(s, c.do)); s.Level != c.want {
			t.Errorf("level %d after a %s, want %d", s.Level, c.do.Kind(), c.want)
		}
	}
}

// TestAdmitted: the time of admission is when the member's newest invite was used.
func TestAdmitted(t *testing.T) {
	s := New()
	s.Invites = map[string]Invite{
		"a": {ID: "a", Member: "m2", Used: 100}, "b": {ID: "b", Member: "m2", Used: 300}, "c": {ID: "c", Member: "m2", Used: 200},
		"d": {ID: "d", Member: "m3"}, "e": {ID: "e", Member: "m4", Used: 400},
	}
	for member, want := range map[string]int64{"m1": 0, "m2": 300, "m3": 0, "m4": 400} {
		if got := s.InviteUsedAt(member); got != want {
			t.Errorf("%s: %d, not %d", member, got, want)
		}
	}
}

func TestAnUnknownRoleIsRefusedWithAllRoles(t *testing.T) {
	s := leased(t)
	token := Token{ID: "t", Name: "t", Role: "work", Hash: strings.Repeat("ab", 32)}
	_, r := s.Apply(stamp(s, PutToken{token}))
	const want = "read, operate, admin or worker"
	if r.Err == nil || !strings.Contains(r.Err.Error(), want) {
		t.Errorf("got %v, want a refusal with %q", r.Err, want)
	}
}
