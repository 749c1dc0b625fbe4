package api

import (
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/internal/security"
)

func TestWhenAJoinCannotBeRepeated(t *testing.T) {
	key, first, err := security.NewRequest("d", nil)
	if err != nil {
		t.Fatal(err)
	}
	second, err := security.RequestFor(key, "d", nil)
	if err != nil {
		t.Fatal(err)
	}
	const at = 5000
	use := fsm.UseInvite{ID: "i", Hash: "secret", Member: "d"}
	invite := func(hash string, expires int64) map[string]fsm.Invite {
		return map[string]fsm.Invite{"i": {ID: "i", Member: "d", Hash: hash, Used: 1, Expires: expires}}
	}
	for name, change := range map[string]func(*fsm.State){
		"":                         func(*fsm.State) {},
		"the invite has expired":   func(s *fsm.State) { s.Invites = invite("secret", at) },
		"the secret is wrong":      func(s *fsm.State) { s.Invites = invite("other", at+1) },
		"the invite is replaced":   func(s *fsm.State) { s.Invites = nil },
		"the member has started":   func(s *fsm.State) { s.Members = map[string]fsm.Member{"d": {Raft: "d:9070"}} },
		"the member was removed":   func(s *fsm.State) { s.Banned = map[string]int64{"d": 1} },
		"the host had lost a race": func(s *fsm.State) { s.Requests[0].Refusal = fsm.ErrInviteUsed },
	} {
		state := &fsm.State{Invites: invite("secret", at+1), Requests: []fsm.Request{{Key: joinKey(use, string(first))}}}
		change(state)
		if got, want := isRepeatedJoin(state, use, string(second), time.UnixMilli(at)), name == ""; got != want {
			t.Errorf("%q: got %v, want %v", name, got, want)
		}
	}
}
